"""Check that containerd is set up to run jobs. Importing this module needs the extra `cri`."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from typing import Final

from actors.backends.cri.client import Cri, CriError
from actors.backends.cri.dns import container_dns
from actors.backends.cri.engine_setup import KUBELET, Obstacle, has_kubelet, setup_of
from jobd.api.views.diagnosis_views import Finding
from jobd.node.doctor.subject import ok, problem, warning
from jobd.node.doctor.toolkit import cdi_file

_CHECK: Final = "containers"
_ANSWER_S: Final = 5.0


def containerd(path: str, *, has_gpus: bool) -> Iterator[Finding]:
    """Check the engine at a socket."""
    try:
        with closing(Cri(path)) as client:
            version = client.version(_ANSWER_S)
            faults = list(_faults(client, has_gpus=has_gpus))
    except CriError as error:
        yield problem(
            _CHECK,
            f"no engine serves CRI v1 at {path}: {error}",
            "Start containerd 1.6 or later, and remove `cri` from `disabled_plugins` in its "
            "config.toml.",
        )
    else:
        responds = f"{version.runtime_name} {version.runtime_version} responds at {path}"
        yield from faults or [ok(_CHECK, responds)]


def _faults(client: Cri, *, has_gpus: bool) -> Iterator[Finding]:
    setup = setup_of(client.status())
    if has_kubelet(client.sandboxes({})):
        yield _problem(KUBELET)
    if setup.network_fault is not None:
        yield _problem(setup.network_fault)
    elif not setup.maps_ports:
        yield warning(
            _CHECK,
            "containerd's CNI configuration has no `portmap`, so jobs can't publish `ports`",
            "Add the plugin `portmap` with the capability `portMappings` to that configuration.",
        )
    if container_dns() is None:
        yield warning(
            _CHECK,
            "containers can reach none of this machine's DNS servers, so they can't resolve names",
            "Add a `nameserver` that isn't a loopback address to /etc/resolv.conf.",
        )
    if setup.pause_image and client.image(setup.pause_image).image is None:
        yield warning(
            _CHECK,
            f"containerd lacks its pause image {setup.pause_image}, which every container needs",
            "containerd pulls it for the first job. If this machine can't reach that registry, "
            "import the image with `ctr --namespace k8s.io images import FILE`.",
        )
    if has_gpus and not setup.has_cdi:
        yield warning(
            "toolkit",
            "containerd doesn't have CDI enabled, so containers can't use the GPUs",
            "Use containerd 1.7 or later with `enable_cdi = true`, and run "
            "`nvidia-ctk cdi generate`.",
        )
    elif has_gpus and (found := cdi_file(setup.cdi_folders)).status != "ok":
        yield found


def _problem(obstacle: Obstacle) -> Finding:
    cause, remedy = obstacle
    return problem(_CHECK, cause, f"{remedy[0].upper()}{remedy[1:]}.")
