"""Give a container the GPUs of its attempt, and no others.

An image may ask for all GPUs, and gets them if NVIDIA's runtime is the engine's default. A
container without GPUs is therefore told explicitly that it has none.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from docker.api.client import APIClient

from actors.backends.engines.cdi import find_cdi_file
from actors.core.supervisor.attempt_mark import mark_of
from actors.core.supervisor.container_rules import Injection
from actors.runners.job_supervisor.containers.environment import CDI_GPU, VISIBLE_GPUS


class Gpus(NamedTuple):
    """What the request for a container has for its GPUs: variables, and parts of HostConfig."""

    environment: Mapping[str, str]
    host: Mapping[str, Any]
    ulimits: Sequence[Mapping[str, Any]] = ()


NO_GPUS: Final = Gpus({VISIBLE_GPUS: "void"}, {})


def way_of(client: APIClient, cards: Sequence[str]) -> Injection:
    """Return how this engine can give these cards. Raises as its client does.

    Its description of devices (CDI) names them where NVIDIA's toolkit keeps one.
    """
    info = client.info()
    known = {device.get("ID") for device in info.get("DiscoveredDevices") or ()}
    has_runtime = "nvidia" in (info.get("Runtimes") or ())
    if all(f"{CDI_GPU}{card}" in known for card in cards):
        file = find_cdi_file(info.get("CDISpecDirs") or ())
        return "runtime" if has_runtime and file and file.missing else "cdi"
    return "runtime" if has_runtime else "device_request"


def given_gpus(cards: Sequence[str], way: Injection, key: str) -> Gpus:
    """Return what gives exactly these cards, by their ids, to the container of an attempt.

    Its processes carry the attempt's mark, by which the use of a card is told to be its own.
    """
    mark = [{"Name": "rttime", "Soft": mark_of(key), "Hard": -1}]
    visible = {VISIBLE_GPUS: ",".join(cards)}
    match way:
        case "cdi":
            ids = [f"{CDI_GPU}{card}" for card in cards]
            described = {"Driver": "cdi", "DeviceIDs": ids}
            return Gpus(NO_GPUS.environment, {"DeviceRequests": [described]}, mark)
        case "runtime":
            return Gpus(visible, {"Runtime": "nvidia"}, mark)
        case _:
            request = {"Driver": "nvidia", "DeviceIDs": list(cards), "Capabilities": [["gpu"]]}
            return Gpus(visible, {"DeviceRequests": [request]}, mark)
