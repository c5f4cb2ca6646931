"""Pending work that can't start because every holder of one of its file sets is away."""

from __future__ import annotations

from collections.abc import Iterator

from actors.core.job.files.file_sets import holders_for
from actors.core.store.view import View
from actors.model import keys


class Unfetchable:
    """The waiting tasks of each job. Their files are the same, so one look decides for all."""

    def __init__(self) -> None:
        self._tasks: dict[str, set[int]] = {}

    def __len__(self) -> int:
        return sum(map(len, self._tasks.values()))

    def add(self, job_id: str, index: int) -> None:
        """Let a job or a task wait."""
        self._tasks.setdefault(job_id, set()).add(index)

    def discard(self, job_id: str, index: int) -> None:
        """Remove a job or a task, if it waits here."""
        if tasks := self._tasks.get(job_id):
            tasks.discard(index)
            if not tasks:
                del self._tasks[job_id]

    def heads(self) -> Iterator[tuple[str, int]]:
        """Yield each job with one of its waiting tasks."""
        return ((job_id, next(iter(tasks))) for job_id, tasks in self._tasks.items())

    def fetchable(self, view: View) -> list[tuple[str, int]]:
        """Return the jobs and tasks that need not wait any longer."""
        fetchable = []
        for job_id, tasks in self._tasks.items():
            spec = view.get(keys.spec(job_id))
            if spec and not holders_for(view, spec.record).away:
                fetchable += [(job_id, index) for index in tasks]
        return fetchable
