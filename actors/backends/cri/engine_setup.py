"""How an engine is set up, and which parts of that setup keep JobD from using it."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

from actors.backends.cri import messages as cri
from actors.backends.cri.client import info_of

_POD_LABEL: Final = "io.kubernetes.pod.uid"  # a kubelet sets it on each of its sandboxes


class Obstacle(NamedTuple):
    """A fault in an engine's setup. Both parts begin in lower case and have no full stop."""

    cause: str
    remedy: str


KUBELET: Final = Obstacle(
    "a kubelet uses this containerd, and stops every container that isn't one of its Pods",
    "run jobs there through a Kubernetes pool (execution.pools), or give JobD a containerd of its "
    "own",
)


class Setup(NamedTuple):
    """The parts of an engine's configuration that matter to JobD."""

    network_fault: Obstacle | None = None
    pause_image: str = ""  # empty if the engine doesn't say
    maps_ports: bool = True
    has_cdi: bool = False
    has_systemd_cgroups: bool = False
    cdi_folders: tuple[str, ...] = ()


def setup_of(status: cri.Status) -> Setup:
    """Read an engine's setup from its status."""
    info = status.info
    runtime = info_of(info, "config", "containerd", "defaultRuntimeName")
    options = info_of(info, "config", "containerd", "runtimes", runtime, "options") or {}
    cdi_switch = info_of(info, "config", "enableCDI")  # containerd plans to drop it, with CDI on
    cdi_folders = info_of(info, "config", "cdiSpecDirs")
    return Setup(
        network_fault=_network_fault(status),
        pause_image=info_of(info, "config", "sandboxImage") or "",
        maps_ports='"portMappings":true' in info.get("cniconfig", '"portMappings":true'),
        has_cdi=cdi_folders is not None if cdi_switch is None else bool(cdi_switch),
        has_systemd_cgroups=bool(options.get("SystemdCgroup")),
        cdi_folders=tuple(cdi_folders or ()),
    )


def _network_fault(status: cri.Status) -> Obstacle | None:
    if all(each.status for each in status.conditions.items if each.type == "NetworkReady"):
        return None
    directory = info_of(status.info, "config", "cni", "confDir") or "/etc/cni/net.d"
    return Obstacle(
        f"containerd has no valid CNI configuration in {directory}, so containers get no network",
        "install the CNI plugins, and put a configuration with `bridge` and `portmap` there",
    )


def has_kubelet(sandboxes: Iterable[cri.Sandbox]) -> bool:
    """Return whether any of an engine's sandboxes is a running Pod of Kubernetes."""
    return any(_POD_LABEL in each.labels and not each.is_stopped for each in sandboxes)
