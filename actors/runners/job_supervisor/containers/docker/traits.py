"""The differences between the engines that serve Docker's API."""

from __future__ import annotations

from typing import NamedTuple

from docker.api.client import APIClient
from docker.errors import NotFound

from actors.backends.engines.podman_version import podman_version
from actors.runners.job_supervisor.containers.environment import HOST_GATEWAY


class Traits(NamedTuple):
    """The properties of an engine that don't change while it runs."""

    podman: tuple[int, ...] = ()  # its major and minor version; empty for Docker
    has_live_restore: bool = False  # Docker leaves its containers running when it stops
    has_selinux: bool = False
    memory_bytes: int = 0  # of its machine, which may be a virtual one
    processor: str = ""  # as images name it

    def is_podman_before(self, major: int, minor: int) -> bool:
        """Return whether the engine is a Podman that is older than this version."""
        return bool(self.podman) and self.podman < (major, minor)


def traits_of(client: APIClient) -> Traits:
    """Ask an engine for its traits. Raises as its client does."""
    version, info = client.version(), client.info()
    return Traits(
        podman=podman_version(version),
        has_live_restore=bool(info.get("LiveRestoreEnabled")),
        memory_bytes=info.get("MemTotal", 0),
        processor=version.get("Arch", ""),
        has_selinux=any("name=selinux" in each for each in info.get("SecurityOptions") or ()),
    )


def host_address(client: APIClient, traits: Traits, network: str) -> str:
    """Return the address at which a container reaches the node's machine; empty if it can't.

    Raises as its client does.
    """
    if network in ("none", "host"):
        return "127.0.0.1" if network == "host" else ""
    try:
        if not traits.is_podman_before(5, 3):
            client.inspect_network("bridge")  # without it, Docker rejects the keyword
            return HOST_GATEWAY
        subnets = client.inspect_network("bridge" if network == "default" else network)["IPAM"]
    except NotFound:
        return ""
    return next((each["Gateway"] for each in subnets["Config"] or () if "Gateway" in each), "")
