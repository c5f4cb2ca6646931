"""A job's GPU request, an attempt's GPU allocation, and a node's description of its GPUs."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, Literal

import msgspec

CardState = Literal["ok", "yielding", "cordoned", "lost"]
GpuMode = Literal["shared", "exclusive"]
WORKER_PREFIX: Final = "worker/"


class GpuRequest(msgspec.Struct, frozen=True, array_like=True):
    """What each attempt of a job needs: `count` cards of one node, all or none.

    `memory_bytes` is needed on each card; 0: a whole one, which is always exclusive. What is empty
    doesn't matter; `model` and `uuid` are alternatives.
    """

    count: int = 1
    memory_bytes: int = 0
    mode: GpuMode = "exclusive"
    model: tuple[str, ...] = ()
    uuid: tuple[str, ...] = ()
    mig: str = ""  # the profile of an instance, such as 1g.10gb
    compute: tuple[int, ...] = ()  # the least compute capability
    driver: tuple[int, ...] = ()  # the least version of the driver


class GpuGrant(msgspec.Struct, frozen=True, array_like=True):
    """What an attempt holds of one card, from its claim until it has ended."""

    uuid: str
    memory_bytes: int
    exclusive: bool = False


class GpuWorker(msgspec.Struct, frozen=True, array_like=True):
    """A reused worker that keeps the GPUs of its calls. It is reported, and never stored."""

    key: str  # begins with `WORKER_PREFIX`
    pid: int
    kind: str  # a digest of the settings of its calls
    gpus: tuple[GpuGrant, ...]
    call: str  # the attempt that it runs, or ran last
    is_leaving: bool = False  # it gets no further call

    def is_for(self, kind: str, gpus: Iterable[GpuGrant]) -> bool:
        """Return whether a call of a kind needs exactly this worker's room."""
        return kind == self.kind and {e.uuid for e in gpus} == {e.uuid for e in self.gpus}


class GpuUse(msgspec.Struct, frozen=True, kw_only=True):
    """An attempt's measured use of a GPU, and that GPU's temperature; null if unknown.

    Where the driver hides processes, `whole_card_load` and `whole_card_memory` say which figures
    include other programs. `peak_bytes` is the highest of the readings, which are a second apart.
    """

    uuid: str
    load_percent: int | None
    used_bytes: int | None
    peak_bytes: int
    temperature_c: int | None
    whole_card_load: bool
    whole_card_memory: bool


class GpuProcess(msgspec.Struct, frozen=True, array_like=True):
    """A process on a card that no job of ours started."""

    pid: int
    name: str
    memory_bytes: int = 0  # 0 where the driver doesn't say


class Card(msgspec.Struct, frozen=True, array_like=True):
    """What a node says of one of its cards, or of a MIG instance, as it was measured last."""

    uuid: str
    index: int
    name: str
    memory_bytes: int  # in all, less the driver's own reserve and the headroom
    foreign_bytes: int = 0  # used by processes that no job of ours started
    unreturned_bytes: int = 0  # of ended jobs, not given back yet
    over_bytes: int = 0  # what running jobs use beyond their grants, added up
    compute: tuple[int, ...] = ()
    driver: str = ""
    mig: str = ""  # the profile of an instance
    state: CardState = "ok"
    reason: str = ""
    since_ms: int = 0  # of this state, in Unix milliseconds
    evicts: bool = False  # the jobs that hold it are to end and start again: others want it back
    foreign: tuple[GpuProcess, ...] = ()  # the largest of these
    verdict: str = ""  # how other programs' use compares with the thresholds
