"""A scheduler's backlog: the work that waits for a slot, grouped by the resources it requests.

Rules:
- Whether a node can start a job depends only on the job's shape (`placement.shape_of`). So if one
  job doesn't fit, no job of that shape does.
- The order is that of a single pending queue. A shape is only ever skipped as a whole.
- The first job of a shape that needs GPUs is yielded even if it doesn't fit, because it may reserve
  capacity (see `placement`).
- Jobs that need GPUs take hours, so among themselves they age at `GPU_PACE`. Beside other jobs,
  each still has its turn in the single queue. In that turn, the GPU jobs that are ahead of it go
  first.
- GPU shapes that differ only in their sizes form a family. While not even the smallest size of any
  family fits, only each family's first job is yielded. So a busy GPU's queue slows no job.
"""

from __future__ import annotations

import heapq
from collections import Counter
from collections.abc import Callable, Container, Iterator
from functools import partial
from itertools import islice
from typing import NamedTuple

from msgspec.structs import replace
from sortedcontainers import SortedList

from actors.core.placement import Shape, shape_of
from actors.core.scheduling.pending import GPU_PACE, Pending, PendingQueue, order_at
from actors.model.resources import Resources
from actors.model.spec import JobSpec


class _Alike(NamedTuple):
    """The entries of one shape, with a spec of that shape. `for_gpus` ages them at `GPU_PACE`."""

    spec: JobSpec
    queue: PendingQueue
    for_gpus: PendingQueue | None


class _Family(NamedTuple):
    """The entries of GPU shapes that differ only in size, and the GPU memory that each requests."""

    spec: JobSpec
    queue: PendingQueue
    sizes: SortedList


def _sized(spec: JobSpec, gpu_bytes: int) -> JobSpec:
    """Return a spec that requests this much of each GPU, and neither CPU nor memory."""
    assert spec.gpu is not None, "it is of a family"
    if spec.backend.get("reuse"):
        return spec  # it may fit an idle worker, unlike any other size
    return replace(spec, resources=Resources(), gpu=replace(spec.gpu, memory_bytes=gpu_bytes))


def _family_of(spec: JobSpec, gpu_bytes: int) -> Shape:
    return shape_of(_sized(spec, min(gpu_bytes, 1)))  # 0 is a whole GPU, and not the smallest size


class Backlog:
    """Pending entries in one queue for each shape of request.

    Time goes forwards only, as for a pending queue. `executors` has the executors for which
    entries wait, each with its number of queues.
    """

    def __init__(self) -> None:
        self.executors = Counter[str]()
        self._queues: dict[Shape, _Alike] = {}
        self._without_gpus: dict[Shape, _Alike] = {}
        self._families: dict[Shape, _Family] = {}
        self._places: dict[tuple[str, int], _Alike] = {}
        self._now_ms = 0

    def __len__(self) -> int:
        return len(self._places)

    def __contains__(self, work: tuple[str, int]) -> bool:
        return work in self._places

    def __iter__(self) -> Iterator[tuple[str, int]]:
        """Yield (job id, task index) of every entry, in no order."""
        return iter(self._places)

    def add(self, entry: Pending, spec: JobSpec) -> None:
        """Add an entry; one of the same job and task is replaced."""
        self.discard(entry.job_id, entry.task_index)
        shape = shape_of(spec)
        if (place := self._queues.get(shape)) is None:
            for_gpus = PendingQueue(GPU_PACE) if spec.local_gpu else None
            place = self._queues[shape] = _Alike(spec, PendingQueue(), for_gpus)
            self.executors[spec.executor] += 1
            if for_gpus is None:
                self._without_gpus[shape] = place
        place.queue.add(entry)
        if place.for_gpus is not None:
            place.for_gpus.add(entry)
        if (gpu := spec.local_gpu) is not None:
            if (name := _family_of(spec, gpu.memory_bytes)) not in self._families:
                self._families[name] = _Family(spec, PendingQueue(GPU_PACE), SortedList())
            self._families[name].queue.add(entry)
            self._families[name].sizes.add(gpu.memory_bytes)
        self._places[entry.job_id, entry.task_index] = place

    def discard(self, job_id: str, task_index: int) -> None:
        """Take an entry out, if it is there."""
        place = self._places.pop((job_id, task_index), None)
        if place is not None:
            spec, queue, for_gpus = place
            if for_gpus is not None:
                for_gpus.discard(job_id, task_index)
            if (gpu := spec.local_gpu) is not None:
                family = self._families[name := _family_of(spec, gpu.memory_bytes)]
                family.queue.discard(job_id, task_index)
                family.sizes.remove(gpu.memory_bytes)
                if not family.sizes:
                    del self._families[name]
            queue.discard(job_id, task_index)
            if not len(queue):
                del self._queues[shape := shape_of(spec)]
                self._without_gpus.pop(shape, None)
                self.executors[spec.executor] -= 1
                if not self.executors[spec.executor]:
                    del self.executors[spec.executor]

    def fitting(
        self, fits: Callable[[JobSpec], bool], now_ms: int, hopeless: Container[Shape] = ()
    ) -> Iterator[Pending]:
        """Yield the entries whose shape fits, best first, until it is `hopeless`.

        If a request `fits`, so must every smaller request. The backlog must not change meanwhile.
        """
        now_ms = self._now_ms = max(self._now_ms, now_ms)
        turns: list[Iterator[Pending]] = []
        gpu_lines: list[Iterator[Pending]] = []
        shapes, families = self._queues, self._families.values()
        if families and not any(fits(_sized(each.spec, each.sizes[0])) for each in families):
            shapes = self._without_gpus
            for lines in (turns, gpu_lines):
                lines.extend(islice(each.queue.best_first(now_ms), 1) for each in families)
        for shape, (spec, queue, for_gpus) in shapes.items():
            if fits(spec):
                turns.append(_until(hopeless, shape, queue.best_first(now_ms)))
                if for_gpus is not None:
                    gpu_lines.append(_until(hopeless, shape, for_gpus.best_first(now_ms)))
            elif for_gpus is not None:
                turns.append(islice(for_gpus.best_first(now_ms), 1))
                gpu_lines.append(islice(for_gpus.best_first(now_ms), 1))
        if len(turns) == 1:
            return (gpu_lines or turns)[0]
        merged = heapq.merge(*turns, key=lambda entry: order_at(entry, now_ms))
        return self._with_gpu_order(merged, gpu_lines) if gpu_lines else merged

    def _with_gpu_order(
        self, turns: Iterator[Pending], gpu_lines: list[Iterator[Pending]]
    ) -> Iterator[Pending]:
        """Yield the entries in their turns, each GPU job after the GPU jobs ahead of it."""
        order = partial(order_at, now_ms=self._now_ms, pace=GPU_PACE)
        line = heapq.merge(*gpu_lines, key=order)
        first = next(line, None)
        for entry in turns:
            if self._places[entry.job_id, entry.task_index].for_gpus is None:
                yield entry
                continue
            while first is not None and order(first) <= order(entry):
                yield first
                first = next(line, None)

    @property
    def gpu_shapes(self) -> int:
        """The number of shapes that need GPUs."""
        return len(self._queues) - len(self._without_gpus)

    def shapes(self) -> Iterator[tuple[JobSpec, int]]:
        """Yield a spec of each shape, with the number of its entries."""
        return ((spec, len(queue)) for spec, queue, _ in self._queues.values())

    def heads(self) -> Iterator[Pending]:
        """Yield the best entry of each shape."""
        queues = (each.for_gpus or each.queue for each in self._queues.values())
        return (next(queue.best_first(self._now_ms)) for queue in queues)

    def before_new(self, entry: Pending, now_ms: int) -> int:
        """Return how many entries that wait for GPUs would be ahead of a new entry."""
        now_ms = self._now_ms = max(self._now_ms, now_ms)
        return sum([each.queue.better_than(entry, now_ms) for each in self._families.values()])

    def ahead_of(self, job_id: str, task_index: int, now_ms: int) -> int | None:
        """Return how many better entries wait for the same pool, or for nodes; None if absent."""
        place = self._places.get((job_id, task_index))
        if place is None:
            return None
        now_ms = self._now_ms = max(self._now_ms, now_ms)
        entry = place.queue.get(job_id, task_index)
        assert entry is not None, "an entry is in the queue of its shape"
        pool = place.spec.placement.pool
        rivals = (each for each in self._queues.values() if each.spec.placement.pool == pool)
        queues = ((place.for_gpus and each.for_gpus) or each.queue for each in rivals)
        return sum(queue.better_than(entry, now_ms) for queue in queues)


def _until(
    hopeless: Container[Shape], shape: Shape, entries: Iterator[Pending]
) -> Iterator[Pending]:
    for entry in entries:
        if shape in hopeless:
            return
        yield entry
