"""GPUs as the API returns them."""

from __future__ import annotations

import msgspec

from actors.model.gpu import CardState
from jobd.api.base.stamp import Stamp
from jobd.api.views.page import Page


class GpuHolder(msgspec.Struct, frozen=True):
    """An attempt that has reserved GPU memory. If `exclusive`, no other job may use the GPU."""

    job: str
    name: str
    task: int
    attempt: int
    memory_bytes: int
    exclusive: bool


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


class GpuPage(Page[GpuView], frozen=True):
    """The GPUs of the nodes that are up, sorted by node and index."""


class GpuPause(msgspec.Struct, frozen=True):
    """Whether a node's GPUs are paused. `running` counts the attempts that still hold one."""

    node: str
    node_name: str
    paused: bool
    paused_until: Stamp | None
    running: int
