"""Check that the node can use a container engine, and that containers can use the GPUs."""

from __future__ import annotations

import grp
import os
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from actors.backends.container_engine import CRI_EXTRA, describe_engine, engine_sockets, lacks_extra
from actors.backends.engine_address import is_cri, socket_of
from actors.backends.gpu.probe import has_driver
from jobd.api.views.diagnosis_views import Finding
from jobd.doctor.subject import Subject, ok, problem, warning


def containers(subject: Subject) -> Iterator[Finding]:
    """Check the sockets that the node would try, in the same order."""
    configured = subject.config.execution.container.address
    failures = []
    for address in engine_sockets(configured, subject.environment):
        path = socket_of(address)
        if not os.access(path, os.F_OK):
            continue
        if is_cri(address):
            yield from _cri(subject, address)
            return
        try:
            engine = describe_engine(path)
        except PermissionError:
            failures.append(_denied(subject, path))
        except OSError as error:
            message = f"no engine responds at {path}: {error.strerror or error}"
            remedy = "Start the engine, for example with `sudo systemctl enable --now docker`."
            failures.append(problem("containers", message, remedy))
        else:
            yield ok("containers", f"engine {engine.get('ServerVersion', '')} responds at {path}")
            if has_driver(subject.environment):
                yield _toolkit(subject, engine)
            return
    yield from failures or [_missing(configured or subject.environment.get("DOCKER_HOST", ""))]


def _cri(subject: Subject, address: str) -> Iterator[Finding]:
    path = socket_of(address)
    if lacks_extra(address):
        message = "containerd needs the package grpcio, which isn't installed"
        yield problem("containers", message, f"Run `{CRI_EXTRA.command}`.")
    elif not os.access(path, os.R_OK | os.W_OK):
        yield _denied(subject, path)
    else:
        from jobd.doctor.containerd import containerd  # it imports the extra

        yield from containerd(path, has_gpus=has_driver(subject.environment))


def _missing(named: str) -> Finding:
    if named:
        remedy = "Start the engine, or correct its address in execution.container or DOCKER_HOST."
        return problem("containers", f"{named} is not a socket on this machine", remedy)
    return warning(
        "containers",
        "no container engine was found, so this node can't run container jobs",
        "To run containers here, install Docker or Podman, and then run `jobd install` again.",
    )


def _denied(subject: Subject, path: str) -> Finding:
    gid = Path(path).stat().st_gid
    group = next((each.gr_name for each in grp.getgrall() if each.gr_gid == gid), str(gid))
    remedy = f"Run `sudo usermod -aG {group} {subject.user}`, and restart the machine."
    if gid == 0:
        remedy = f"Give the socket a group other than root, and add {subject.user} to that group."
    return problem("containers", f"{subject.user} may not use the engine at {path}", remedy)


def _toolkit(subject: Subject, engine: dict[str, Any]) -> Finding:
    """Look for any of the three ways in which an engine can give a GPU to a container."""
    devices = [str(device.get("ID")) for device in engine.get("DiscoveredDevices") or ()]
    if (
        any(device.startswith("nvidia.com/gpu") for device in devices)
        or "nvidia" in (engine.get("Runtimes") or ())
        or shutil.which("nvidia-container-runtime-hook", path=subject.environment.get("PATH"))
    ):
        return ok("toolkit", "the NVIDIA Container Toolkit is installed")
    return warning(
        "toolkit",
        "the NVIDIA Container Toolkit is missing, so containers can't use the GPUs",
        "Install it, run `sudo nvidia-ctk runtime configure --runtime=docker`, and restart Docker.",
    )
