"""Hand waiting jobs to the nodes in the order in which their slots became free.

A scheduler can't see the other nodes' claims until they commit. With a backlog, a node claims the
first jobs as soon as it has free slots, so a node whose slots become free a moment later has to
leave exactly those jobs alone. The ranking by free slots would give it every other one of them.

Only jobs that need the same room trade places, and only if they fill all of that room. Each node
thus gets as many jobs as without this order, and nodes that disagree about it merely conflict.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Container, Iterator
from typing import Final

from msgspec.structs import replace

from actors.core.placement import Placed, Shape, shape_of
from actors.model.spec import JobSpec

_REMEMBERED: Final = 1024  # ends, of all nodes together; older slots count as free from the start


class Vacancies:
    """The nodes and revisions at which the latest attempts have ended."""

    def __init__(self) -> None:
        self._ends = deque[tuple[str, int]](maxlen=_REMEMBERED)

    def opened(self, node: str, revision: int) -> None:
        """Note that an attempt of a node has ended."""
        self._ends.appendleft((node, revision))

    def in_order(
        self, placed: list[Placed], spec_of: Callable[[str], JobSpec], filled: Container[Shape]
    ) -> list[Placed]:
        """Reassign the jobs whose shapes have `filled` all room, the first to the oldest slot."""
        alike = defaultdict[Shape, list[int]](list)
        for index, found in enumerate(placed):
            spec = spec_of(found.job_id)
            if (shape := shape_of(spec)) in filled and _can_trade(spec):
                alike[shape].append(index)
        ordered = placed.copy()
        for indexes in alike.values():
            rankings = self._oldest_first([placed[index].nodes for index in indexes])
            for index, nodes in zip(indexes, rankings, strict=True):
                ordered[index] = replace(placed[index], nodes=nodes)
        return ordered

    def _oldest_first(self, rankings: list[tuple[str, ...]]) -> list[tuple[str, ...]]:
        """Sort by the best node's slot. A node's k free slots stem from its last k ends."""
        ends = {nodes[0]: self._ends_of(nodes[0]) for nodes in rankings}
        slots = [
            (next(ends[nodes[0]], 0), nodes[0], index)
            for index, nodes in reversed(list(enumerate(rankings)))
        ]
        return [rankings[index] for *_, index in sorted(slots)]

    def _ends_of(self, node: str) -> Iterator[int]:
        return (revision for ended_on, revision in self._ends if ended_on == node)


def _can_trade(spec: JobSpec) -> bool:
    """Return whether a job will start wherever it is placed, and gains nothing from that node."""
    prefers_a_node = spec.needs_files or spec.checkpoint or spec.placement.spread
    return not (prefers_a_node or spec.gpu or spec.concurrency)
