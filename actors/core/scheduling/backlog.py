"""A scheduler's backlog: the work that waits for a slot, grouped by the resources it requests.

Rules:
B1  Whether a node can start a job depends only on the job's shape (`placement.shape_of`). So if one
    job doesn't fit, no job of that shape does.
B2  The order is that of a single pending queue. A shape is only ever skipped as a whole.
B3  The first job of a shape that needs GPUs is yielded even if it doesn't fit, because it may
    reserve capacity (P5 in `placement`).
"""

from __future__ import annotations

import heapq
from collections import Counter
from collections.abc import Callable, Container, Iterator
from itertools import islice

from actors.core.placement import Shape, shape_of
from actors.core.scheduling.pending import Pending, PendingQueue, order_at
from actors.model.spec import JobSpec


class Backlog:
    """Pending entries in one queue for each shape of request.

    Time goes forwards only, as for a pending queue. `executors` has the executors for which
    entries wait, each with its number of queues.
    """

    def __init__(self) -> None:
        self.executors = Counter[str]()
        self._queues: dict[Shape, tuple[JobSpec, PendingQueue]] = {}  # with a spec of that shape
        self._places: dict[tuple[str, int], tuple[JobSpec, PendingQueue]] = {}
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
            place = self._queues[shape] = (spec, PendingQueue())
            self.executors[spec.executor] += 1
        place[1].add(entry)
        self._places[entry.job_id, entry.task_index] = place

    def discard(self, job_id: str, task_index: int) -> None:
        """Take an entry out, if it is there."""
        place = self._places.pop((job_id, task_index), None)
        if place is not None:
            spec, queue = place
            queue.discard(job_id, task_index)
            if not len(queue):
                del self._queues[shape_of(spec)]
                self.executors[spec.executor] -= 1
                if not self.executors[spec.executor]:
                    del self.executors[spec.executor]

    def fitting(
        self, fits: Callable[[JobSpec], bool], now_ms: int, hopeless: Container[Shape] = ()
    ) -> Iterator[Pending]:
        """Yield the entries whose shape fits, best first, until it is `hopeless`.

        The backlog must not change meanwhile.
        """
        now_ms = self._now_ms = max(self._now_ms, now_ms)
        queues = []
        for shape, (spec, queue) in self._queues.items():
            if fits(spec):
                queues.append(_until(hopeless, shape, queue.best_first(now_ms)))
            elif spec.local_gpu is not None:
                queues.append(islice(queue.best_first(now_ms), 1))
        if len(queues) == 1:
            return queues[0]
        return heapq.merge(*queues, key=lambda entry: order_at(entry, now_ms))

    def shapes(self) -> Iterator[tuple[JobSpec, int]]:
        """Yield a spec of each shape, with the number of its entries."""
        return ((spec, len(queue)) for spec, queue in self._queues.values())

    def heads(self) -> Iterator[Pending]:
        """Yield the best entry of each shape."""
        return (next(queue.best_first(self._now_ms)) for _, queue in self._queues.values())

    def before_new(self, entry: Pending, now_ms: int) -> int:
        """Return how many entries that wait for GPUs would be ahead of a new entry."""
        now_ms = self._now_ms = max(self._now_ms, now_ms)
        queues = [queue for spec, queue in self._queues.values() if spec.local_gpu]
        return sum([queue.better_than(entry, now_ms) for queue in queues])

    def ahead_of(self, job_id: str, task_index: int, now_ms: int) -> int | None:
        """Return how many better entries wait for the same pool, or for nodes; None if absent."""
        place = self._places.get((job_id, task_index))
        if place is None:
            return None
        now_ms = self._now_ms = max(self._now_ms, now_ms)
        spec, own = place
        entry = own.get(job_id, task_index)
        assert entry is not None, "an entry is in the queue of its shape"
        pool = spec.placement.pool
        rivals = (queue for other, queue in self._queues.values() if other.placement.pool == pool)
        return sum(queue.better_than(entry, now_ms) for queue in rivals)


def _until(
    hopeless: Container[Shape], shape: Shape, entries: Iterator[Pending]
) -> Iterator[Pending]:
    for entry in entries:
        if shape in hopeless:
            return
        yield entry
