"""Match a node's GPU workers with their calls, and attribute the driver's readings to them.

A worker's grants count once: as those of its call, or as its own while it is idle.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Protocol

from msgspec.structs import replace

from actors.core.gpu.measurement import Process, Reading
from actors.core.gpu.owner import Running
from actors.core.supervisor.attempt_mark import mark_of
from actors.model import keys
from actors.model.gpu import GpuGrant, GpuWorker


class WorkerHolder(Protocol):
    """The room of an attempt or a claim."""

    @property
    def worker_kind(self) -> str:
        """The kind of worker that it needs, or ""."""

    @property
    def gpus(self) -> tuple[GpuGrant, ...]:
        """Its grants."""


def calls_of(
    workers: Sequence[GpuWorker], holders: Mapping[str, WorkerHolder]
) -> dict[GpuWorker, str]:
    """Return the holder that uses each worker, or "" if the worker is idle.

    The most recently used of the `workers` is the last.
    """
    calls = dict.fromkeys(workers, "")
    unmatched = {key: each for key, each in holders.items() if each.worker_kind}
    for worker in workers:
        if (call := unmatched.get(worker.call)) and worker.is_for(call.worker_kind, call.gpus):
            calls[worker] = worker.call
            del unmatched[worker.call]
    # A claim takes over an idle worker of its kind on the same GPUs. The job supervisor gives the
    # call to that worker, or replaces the worker after it has exited.
    for key, call in unmatched.items():
        free = (each for each in reversed(workers) if not (calls[each] or each.is_leaving))
        if taken := next((e for e in free if e.is_for(call.worker_kind, call.gpus)), None):
            calls[taken] = key
    return calls


def idle_among(
    workers: Sequence[GpuWorker], holders: Mapping[str, WorkerHolder]
) -> list[GpuWorker]:
    """Return the workers that no holder uses."""
    return [each for each, call in calls_of(workers, holders).items() if not call]


def with_workers(
    running: Mapping[int, Running], calls: Mapping[GpuWorker, str]
) -> dict[int, Running]:
    """Return a node's attempts by their marks, with each worker in the place of its call."""
    found = dict(running)
    for worker, call in calls.items():
        idle = Running(keys.attempt_parts(worker.call)[0], worker.gpus, last_call=worker.call)
        found[mark_of(worker.key)] = found.pop(mark_of(call), idle)
    return found


def marked(readings: Iterable[Reading], owners: Mapping[int, str]) -> tuple[Reading, ...]:
    """Return the readings with each worker's processes attributed to one attempt or worker.

    A process's `mark` says whose GPU memory it uses. In a worker, that mark names a call, which is
    often over before the next reading. So a worker and its child processes get the mark of the id
    that `owners` has for the worker's pid.
    """

    def owned(process: Process) -> Process:
        owner = next(filter(None, map(owners.get, process.lineage)), "")
        return replace(process, mark=mark_of(owner)) if owner else process

    return tuple(
        replace(each, processes=tuple(map(owned, each.processes))) if each.processes else each
        for each in readings
    )
