"""Warn about variables that choose GPUs, because `resources.gpu` overrides them."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from actors.core.spec.job_types.job_type import Values
from actors.core.spec.problems import Path
from actors.model.notice import Notice

_NVIDIA: Final = "NVIDIA_VISIBLE_DEVICES"
_VISIBLE: Final = "CUDA_VISIBLE_DEVICES"
_CUDA: Final = (_VISIBLE, "CUDA_DEVICE_ORDER")
_NO_GPU: Final = ("", "none", "void", "-1")
_REPLACED: Final = Notice(
    "gpu_variable", "JobD replaces this value", "to choose a GPU, set resources.gpu.uuid"
)
_HIDING: Final = Notice(
    "gpu_variable",
    "the container's GPUs are numbered from 0, so this value may hide them",
    "remove it, and to choose a GPU, set resources.gpu.uuid",
)
_UNREQUESTED: Final = Notice(
    "unrequested_gpu", "the container won't get a GPU", "to give it one, set resources.gpu (--gpu)"
)


def gpu_variable_warnings(obj: Values) -> Iterator[tuple[Path, Notice]]:
    """Yield the variables of a spec that won't have the effect that they suggest."""
    environment, resources = obj.get("environment"), obj.get("resources")
    if not isinstance(environment, dict):
        return
    is_container = obj.get("type") == "container"
    if isinstance(resources, dict) and resources.get("gpu") is not None:
        for name in (_NVIDIA,) if is_container else _CUDA:
            if name in environment:
                yield ("environment", name), _REPLACED
        if is_container and _hides_gpus(environment.get(_VISIBLE, 0), resources["gpu"]):
            yield ("environment", _VISIBLE), _HIDING
    elif is_container:
        for name in (_NVIDIA, _VISIBLE):
            if str(environment.get(name, "")) not in _NO_GPU:
                yield ("environment", name), _UNREQUESTED


def _hides_gpus(devices: object, gpu: object) -> bool:
    """Return whether a list of devices has anything but the numbers of a container's own GPUs."""
    count = gpu.get("count", 1) if isinstance(gpu, dict) else gpu
    most = count if isinstance(count, int) else 1
    numbers = [each.strip() for each in str(devices).split(",")]
    return not all(len(n) < 4 and n.isdecimal() and int(n) < most for n in numbers)
