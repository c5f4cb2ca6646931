"""An index of the queued work that another job may await, and that may therefore borrow room."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from actors.core.placement import Shape, shape_of
from actors.core.scheduling.pending import Pending
from actors.core.scheduling.precedence import waiters_of
from actors.core.store.view import View
from actors.model.job import Job
from actors.model.spec import JobSpec

_Work = tuple[str, int]  # a job's id and a task's index
_Group = tuple[tuple[str, ...], Shape]


class Dependents:
    """Entries with the same waiters and the same shape form a group, in order of their arrival."""

    def __init__(self) -> None:
        self._groups: dict[_Group, tuple[JobSpec, dict[_Work, Pending]]] = {}
        self._group_of: dict[_Work, _Group] = {}

    def add(self, view: View, entry: Pending, job: Job, spec: JobSpec) -> None:
        """Add a new entry, if another job may await it."""
        if (waiters := waiters_of(view, job)) or job.is_awaited:
            work = entry.job_id, entry.task_index
            group = self._group_of[work] = waiters, shape_of(spec)
            self._groups.setdefault(group, (spec, {}))[1][work] = entry

    def discard(self, job_id: str, task_index: int) -> None:
        """Take an entry out, if it is there."""
        if (group := self._group_of.pop((job_id, task_index), None)) is not None:
            entries = self._groups[group][1]
            del entries[job_id, task_index]
            if not entries:
                del self._groups[group]

    def groups(self) -> Iterator[tuple[JobSpec, Iterable[Pending]]]:
        """Yield a spec of each group's shape, with the group's entries."""
        return ((spec, entries.values()) for spec, entries in self._groups.values())
