"""Create a container of Docker or Podman, with its mounts, GPUs and input."""

from __future__ import annotations

from ipaddress import IPv4Address
from itertools import chain
from typing import Any, Final

from docker.api.client import APIClient
from docker.errors import APIError

from actors.backends.engines.podman_version import GPUS_SINCE
from actors.backends.machine.wsl import is_wsl
from actors.core.supervisor.container_rules import Injection
from actors.core.supervisor.cuda import cuda_variables
from actors.core.supervisor.launch import Container, Launch
from actors.runners.job_supervisor.containers.devices import GivenDevices, given_devices
from actors.runners.job_supervisor.containers.docker.daemon import Daemon, remove_if_possible
from actors.runners.job_supervisor.containers.docker.files import files
from actors.runners.job_supervisor.containers.docker.gpus import NO_GPUS, Gpus, given_gpus, way_of
from actors.runners.job_supervisor.containers.docker.mounts import (
    engine_mount,
    image_mounts,
    mounts,
    tmpfs_mounts,
)
from actors.runners.job_supervisor.containers.docker.names import (
    inspect,
    owner_of,
    set_aside,
    unused_volume_prefix,
)
from actors.runners.job_supervisor.containers.docker.request import create_request
from actors.runners.job_supervisor.containers.docker.traits import Traits, host_address
from actors.runners.job_supervisor.containers.docker.user import name_user
from actors.runners.job_supervisor.containers.docker.work import give_folder_to_root, work_mount
from actors.runners.job_supervisor.containers.engine import (
    ATTEMPT_LABEL,
    HOME_LABEL,
    IMAGE_LABEL,
    OWNER_LABEL,
    Image,
    name_of,
)
from actors.runners.job_supervisor.containers.problems import CannotStartError
from actors.runners.job_supervisor.containers.work import WORK

OUTLIVES_LABEL: Final = "jobd.outlives_engine"


def create(
    client: APIClient, daemon: Daemon, key: str, launch: Launch, image: Image, work_at: str = WORK
) -> str:
    """Create it, and return its id. Raises CannotStartError, and as its client does."""
    container = launch.container
    assert container is not None, "what this runner starts is a container"
    traits = daemon.traits(client)
    given = mounts(container, has_selinux=traits.has_selinux)
    given += tmpfs_mounts(container)
    if container.engine_socket:
        given.append(engine_mount(daemon.socket))
    labels = {OWNER_LABEL: daemon.owner, ATTEMPT_LABEL: key, IMAGE_LABEL: image.digest}
    if traits.has_live_restore:
        labels[OUTLIVES_LABEL] = "1"
    has_work = launch.work is not None and launch.work.has_volume
    if has_work or image.volumes:
        prefix = unused_volume_prefix(client, daemon.owner, key)
        given += [work_mount(prefix, labels, work_at)] if has_work else []
        given += image_mounts(image.volumes, given, labels, prefix)
    request = create_request(
        launch,
        key,
        image=image,
        host_address=host_address(client, traits, container.network),
        directory=launch.cwd,
        mounts=given,
        labels=labels | {HOME_LABEL: daemon.home},
        proxies=client._proxy_configs.get_environment(),
        gpus=_gpus(client, traits, key, launch, container.gpu_injection),
        devices=_devices(traits, container),
        memory_bytes=traits.memory_bytes,
    )
    if traits.podman and container.network != "host":  # Docker does this by itself
        request["HostConfig"]["Sysctls"] = {"net.ipv4.ip_unprivileged_port_start": "0"}
    if traits.podman:
        _omit_unspecified(request["HostConfig"]["PortBindings"])
        for mount in given:  # it drops these labels, by which leftover volumes are found
            if own := mount.get("VolumeOptions", {}).get("Labels"):
                client.create_volume(mount["Source"], labels=own)
    created = _create_as(client, name_of(key), request, daemon.owner)
    client.put_archive(created, "/", files(launch))
    give_folder_to_root(client, created, launch)
    name_user(client, created, launch.user or image.user, (each["Target"] for each in given))
    return created


def _create_as(client: APIClient, name: str, request: dict[str, Any], owner: str) -> str:
    """Create a container, in place of the remains of an earlier try if they hold its name."""
    try:
        created = client.create_container_from_config(request, name)
    except APIError as error:
        if "already in use" not in str(error) or not _free_name(client, name, owner):
            raise
        created = client.create_container_from_config(request, name)
    return str(created["Id"])


def _free_name(client: APIClient, name: str, owner: str) -> bool:
    found = inspect(client, name)  # a Podman that was killed has the container only in its storage
    if found is None or (owner_of(found), found["State"]["Status"]) == (owner, "created"):
        remove_if_possible(client.remove_container, name, force=True)
    elif owner_of(found) not in (None, owner) and found["State"]["Status"] == "exited":
        set_aside(client, found)
    else:
        return False
    return True


def _omit_unspecified(bindings: dict[str, list[dict[str, str]]]) -> None:
    """Podman 4.3 passes on no connection to a port on 0.0.0.0. An empty address means the same."""
    for binding in chain.from_iterable(bindings.values()):
        if binding["HostIp"] == str(IPv4Address(0)):
            binding["HostIp"] = ""


def _devices(traits: Traits, container: Container) -> GivenDevices:
    devices = given_devices(container)
    for device in devices.files:
        if traits.podman and ":" in device.target:
            raise CannotStartError(
                f"Podman can't create the device {device.target}, because its name contains a "
                "colon; give it another name in `devices`, as in SOURCE:/dev/ttyUSB0"
            )
    return devices


def _gpus(client: APIClient, traits: Traits, key: str, launch: Launch, way: Injection) -> Gpus:
    if not launch.gpus:
        return NO_GPUS
    if traits.is_podman_before(*GPUS_SINCE):
        raise CannotStartError(
            "this node's Podman ignores requests for GPUs; upgrade it to version 5.4 or later, or "
            "use Docker"
        )
    if traits.podman:  # it ignores the other ways
        way = "cdi"
    cards = ("all",) if is_wsl() else launch.gpus
    gpus = given_gpus(cards, way_of(client, cards) if way == "auto" else way, key)
    if cards == launch.gpus:
        return gpus
    # Windows gives all of them or none; CUDA uses those that it is told.
    return gpus._replace(environment={**gpus.environment, **cuda_variables(launch)})
