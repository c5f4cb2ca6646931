"""The variables and host names that a container gets, whichever engine runs it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from actors.core.supervisor.launch import Container, Launch
from actors.runners.job_supervisor.containers.engine import Image
from actors.runners.job_supervisor.environment import JOB_DEFAULTS

HOME: Final = "/jobd/home"  # of a user that the image knows only by number
INPUT: Final = "/jobd/input.json"  # in the container
OUTPUT: Final = "/jobd/output"
HOST_GATEWAY: Final = "host-gateway"  # in `extra_hosts`, the address of the node's machine
# An image may ask for all GPUs through this variable, so JobD always sets it.
VISIBLE_GPUS: Final = "NVIDIA_VISIBLE_DEVICES"
CDI_GPU: Final = "nvidia.com/gpu="  # before the id of a GPU, in the Container Device Interface
_HOST_NAME: Final = "host.docker.internal"


def variables_of(
    launch: Launch, key: str, image: Image, proxies: Mapping[str, str] | None = None
) -> dict[str, str]:
    """Return the variables that are added to those of the image."""
    variables = {
        **{name: value for name, value in JOB_DEFAULTS.items() if name not in image.variables},
        **(proxies or {}),
        **launch.secrets.by_variable,
        **launch.environment,
        "JOBD_OUTPUT": OUTPUT,
        "JOBD_ATTEMPT_KEY": key,
    }
    if launch.input_json is not None:
        variables["JOBD_INPUT"] = INPUT
    return variables


def extra_hosts(container: Container, host_address: str) -> list[tuple[str, str]]:
    """Return names with their addresses. The container reaches the machine at `host_address`."""
    hosts = [(name, at) for name, _, at in (each.partition(":") for each in container.extra_hosts)]
    if host_address and _HOST_NAME not in dict(hosts):
        hosts.append((_HOST_NAME, HOST_GATEWAY))
    return [(name, (at == HOST_GATEWAY and host_address) or at) for name, at in hosts]
