"""Build the body of the engine's `POST /containers/create` request.

This module does no I/O: the paths of mounts and devices are resolved beforehand.

If the request has any ulimit, Podman 4.3 raises the container's other limits to its own defaults.
The container fails to start if Podman's service isn't allowed to do that.
"""

from __future__ import annotations

import json
import math
from collections.abc import Mapping, Sequence
from typing import Any, Final

from actors.core.supervisor.launch import Container, Launch
from actors.core.supervisor.published_port import published_port
from actors.limits import SHUTDOWN_GRACE_S
from actors.runners.job_supervisor.containers.devices import NO_DEVICES, GivenDevices
from actors.runners.job_supervisor.containers.docker.gpus import NO_GPUS, Gpus
from actors.runners.job_supervisor.containers.engine import NO_IMAGE, Image
from actors.runners.job_supervisor.containers.environment import extra_hosts, variables_of
from actors.runners.job_supervisor.containers.placeholder import COMMAND_LABEL
from actors.runners.job_supervisor.containers.program import own_command, program_of
from actors.runners.job_supervisor.containers.shell import SHELL_LABEL

# The engine's own log is read only if a job supervisor or the engine dies: it needs to reach back
# over that time. It would have secrets in clear.
_KEPT: Final = {"Type": "json-file", "Config": {"max-size": "64m", "max-file": "2"}}
_NOT_KEPT: Final = {"Type": "none"}
_WITHOUT_NAMES: Final = ("bridge", "default", "none", "host")  # networks that refuse aliases


def create_request(
    launch: Launch,
    key: str,
    *,
    image: Image = NO_IMAGE,
    host_address: str = "",
    directory: str | None = None,
    mounts: Sequence[Mapping[str, Any]] = (),
    labels: Mapping[str, str] | None = None,
    proxies: Mapping[str, str] | None = None,
    gpus: Gpus = NO_GPUS,
    devices: GivenDevices = NO_DEVICES,
    memory_bytes: int = 0,
) -> dict[str, Any]:
    """Return what makes the container of an attempt. A None is as if it weren't there.

    It starts in `directory`. `proxies` are variables of its node's
    user. `host_address` is where it reaches the node's machine. `memory_bytes` is the memory
    of the engine's machine, half of which Linux allows for /dev/shm.
    """
    container = launch.container
    assert container is not None, "a launch of this runner has a container"
    has_stdin = launch.stdin_input and launch.input_json is not None
    environment = {**variables_of(launch, key, image, proxies), **gpus.environment}
    program = program_of(launch, image)
    own = {COMMAND_LABEL: json.dumps(own_command(launch, image))} if launch.interactive else {}
    all_labels = {**(labels or {}), **own, SHELL_LABEL: program.shell}
    # The name of a built image may have passed to a newer build.
    image_name = container.image if container.build is None else image.id
    # An empty list would leave the image's own; one empty word takes it away.
    entrypoint = program.entrypoint if program.entrypoint != () else [""]
    grace_s = min(math.ceil(launch.kill_grace_ms / 1000), SHUTDOWN_GRACE_S)
    shm_bytes = container.shm_bytes
    if not container.has_shm_size:
        shm_bytes = max(shm_bytes, memory_bytes // 2)
    return {
        "Image": image_name,
        "Cmd": program.command,
        "Entrypoint": entrypoint,
        "StopSignal": str(program.stop_signal),
        "StopTimeout": grace_s if launch.checkpoint else None,
        "Env": [f"{name}={value}" for name, value in environment.items()],
        "WorkingDir": directory,
        "User": launch.user,
        "ExposedPorts": {published_port(port).inside: {} for port in container.ports},
        "AttachStdin": has_stdin,
        "OpenStdin": has_stdin,
        "StdinOnce": has_stdin,
        "Labels": all_labels,
        "NetworkingConfig": _names(container),
        "HostConfig": {
            **_host(launch, container, gpus),
            **_mounted(mounts),
            **_with_devices(devices),
            "ShmSize": shm_bytes,
            "Init": program.has_init,
            "ExtraHosts": [":".join(each) for each in extra_hosts(container, host_address)],
        },
    }


def _with_devices(devices: GivenDevices) -> dict[str, Any]:
    files = [
        {"PathOnHost": source, "PathInContainer": target, "CgroupPermissions": permissions}
        for source, target, permissions in devices.files
    ]
    return {"Devices": files, "GroupAdd": list(map(str, devices.groups))}


def _names(container: Container) -> dict[str, Any] | None:
    """Return what makes it known by its job's name in a network of its own choice."""
    if container.network in _WITHOUT_NAMES:
        return None
    return {"EndpointsConfig": {container.network: {"Aliases": [container.name]}}}


def _mounted(mounts: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """Engines take an SELinux label only in the older, textual form of a mount."""
    plain, labelled = [], []
    for mount in mounts:
        if "Label" in mount:
            access = "ro" if mount["ReadOnly"] else "rw"
            labelled.append(f"{mount['Source']}:{mount['Target']}:{access},{mount['Label']}")
        else:
            plain.append(mount)
    return {"Mounts": plain, "Binds": labelled}


def _host(launch: Launch, container: Container, gpus: Gpus) -> dict[str, Any]:
    bindings: dict[str, list[dict[str, str]]] = {}
    for address, port, inside in map(published_port, container.ports):
        bindings.setdefault(inside, []).append({"HostIp": address, "HostPort": port})
    limits = [
        {"Name": name, "Soft": value, "Hard": value}
        for name, value in (("nofile", launch.nofile), ("fsize", launch.fsize_bytes))
        if value is not None
    ]
    limits += [
        {"Name": name, "Soft": soft, "Hard": hard}
        for name, (soft, hard) in container.ulimits.items()
    ]
    return {
        **gpus.host,
        "SecurityOpt": [] if container.new_privileges else ["no-new-privileges"],
        "NetworkMode": container.network,
        "PortBindings": bindings,
        "NanoCpus": launch.cpu_milli * 1_000_000,
        "Memory": launch.memory_bytes,
        "MemorySwap": launch.memory_bytes,
        "PidsLimit": launch.nproc,
        "Ulimits": [*gpus.ulimits, *limits],
        "LogConfig": _NOT_KEPT if launch.secrets.to_mask else _KEPT,
    }
