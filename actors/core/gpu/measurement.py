"""The port of a node's GPU probe, and the measurements that the probe reports."""

from __future__ import annotations

from typing import Final, NamedTuple, Protocol

import msgspec

SLEEP_S: Final = 2.0  # the machine has slept if the time of day gains this much on the uptime


class Process(msgspec.Struct, frozen=True, array_like=True):
    """One that uses a card; `mark` is of the attempt that it belongs to (`attempt_mark`), or 0.

    `busy_percent` is its part of the card's load, or None if the driver doesn't say.
    """

    pid: int
    name: str
    memory_bytes: int
    mark: int = 0
    busy_percent: int | None = None
    lineage: tuple[int, ...] = ()  # its pid and those of its ancestors, if it has a mark


class Reading(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """A card or an instance of one (MIG), as its driver sees it. None: it doesn't say.

    `used_bytes` are without `reserved_bytes`, which the driver keeps for itself.
    """

    uuid: str
    index: int
    name: str
    memory_bytes: int
    reserved_bytes: int = 0
    used_bytes: int = 0
    processes: tuple[Process, ...] | None = ()
    compute: tuple[int, int] = (0, 0)
    mig: str = ""  # the profile of an instance
    busy_percent: int | None = None
    is_too_hot: bool = False  # it has slowed itself down for that
    recovery: int | None = None  # nvmlDeviceGpuRecoveryAction_t: what it needs to work again
    remap_failed: bool = False  # memory that is broken can't be replaced any more
    xids: tuple[int, ...] = ()  # errors since the reading before, by their numbers
    temperature_c: int | None = None


class CudaProblem(NamedTuple):
    """Why CUDA can't start on any of a node's cards."""

    text: str
    remedy: str


CUDA_STARTING: Final = CudaProblem("CUDA hasn't started yet", "wait, or restart the machine")


class Measured(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """All cards of a node. `lost` and `unread` say why a card has no reading.

    The driver has declared a card in `lost` to be gone. A card in `unread` may be working. Both
    name a card that never answered by its number: `card 0`.
    """

    driver: str
    cards: tuple[Reading, ...]
    lost: dict[str, str] = {}
    unread: dict[str, str] = {}
    cuda_problem: CudaProblem | None = None
    newest_cuda: str = ""  # that the driver supports, such as "12.4"


def unnamed(index: int) -> str:
    """Return the name of a card that hasn't told the probe its UUID."""
    return f"card {index}"


class Unmeasured(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """Nothing can be read at the moment, and why. The probe tries again by itself."""

    reason: str
    has_driver: bool = True  # without a loaded driver, the machine may have no GPU at all


class CudaChecked(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """The result of a check that was asked for. The next measurement has the cause of a failure."""

    works: bool
    took_s: float


class GpuProbe(Protocol):
    """Measures once a second. What it finds comes as messages."""

    def open(self) -> None:
        """Begin, as soon as this machine has NVIDIA's driver."""

    def check_cuda(self) -> None:
        """Check CUDA now, unless a check is under way or nothing is being measured."""
