"""GPUs as the API returns them."""

from __future__ import annotations

import msgspec

from actors.model.gpu import CardState, GpuUse
from jobd.api.base.stamp import Stamp
from jobd.api.views.page import Page


class GpuHolder(msgspec.Struct, frozen=True):
    """An attempt that has reserved GPU memory. If `exclusive`, no other job may use the GPU.

    An `idle_worker` keeps the reservation of this attempt, which has finished, for the next call.
    Unless a job `restarts`, a pause would end it.
    """

    job: str
    name: str
    task: int
    attempt: int
    memory_bytes: int
    exclusive: bool
    use: GpuUse | None = None
    display_name: str = ""
    idle_worker: bool = False
    restarts: bool = True


class ForeignProcess(msgspec.Struct, frozen=True):
    """A process on a GPU that no job started. Its memory is null if the driver hides it."""

    pid: int
    name: str
    memory_bytes: int | None


class GpuView(msgspec.Struct, frozen=True, kw_only=True):
    """A GPU or a MIG instance, as it was last measured.

    `free_bytes` is the memory available to new jobs. It excludes memory that is reserved by `jobs`,
    used by `foreign` processes, or still held by finished jobs. Jobs start on the GPU only while
    its `state` is `ok`. `verdict` compares other programs' use with the node's thresholds. A
    `paused` GPU is `yielding`; `paused_until` is null if the pause lasts until it is resumed.

    `load_percent`, `used_bytes` and `temperature_c` describe the whole card. They are null if the
    driver doesn't report them, or if the node doesn't respond in time.
    """

    node: str
    node_name: str
    uuid: str
    index: int
    name: str
    mig: str
    compute: str
    driver: str
    memory_bytes: int
    free_bytes: int
    reserved_bytes: int
    foreign_bytes: int
    unreturned_bytes: int
    state: CardState
    reason: str
    since: Stamp | None
    jobs: list[GpuHolder]
    foreign: list[ForeignProcess]
    verdict: str = ""
    paused: bool = False
    paused_until: Stamp | None = None
    load_percent: int | None = None
    used_bytes: int | None = None
    temperature_c: int | None = None


class GpuPage(Page[GpuView], frozen=True):
    """The GPUs of the nodes that are up, sorted by node and index."""


class GpuPause(msgspec.Struct, frozen=True):
    """Whether a node's GPUs are paused. `running` counts the attempts that still hold one.

    `recorded` is false if the node is cut off, and has made the change without the cluster.
    """

    node: str
    node_name: str
    paused: bool
    paused_until: Stamp | None
    running: int
    recorded: bool = True
