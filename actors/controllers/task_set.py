"""The entity for one fan-out: creates and stops its tasks, and finishes the job."""

from __future__ import annotations

from actors.controllers.entity import Entity
from actors.core.job.task_set import Census, advance
from actors.core.ownership.homes import Homes
from actors.core.store.txn import Txn
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.job import Task


class TaskSet(Entity[Task]):
    """One per open fanned-out job and node, at `/tasks/<job>`."""

    def __init__(self, view: View, job_id: str, homes: Homes) -> None:
        super().__init__(view, homes, keys.job(job_id), keys.tasks_of(job_id))
        self._job_id = job_id
        self._tasks: dict[str, Task] = {}
        self._census = Census()

    def update(self, key: str, entry: Entry[Task]) -> None:
        """Count a task by its state.

        A census that is late shows too many open tasks, or too few made ones, and the transaction
        conflicts or waits; never the other way round.
        """
        self._census.moved(self._tasks.get(key), entry.record)
        self._tasks[key] = entry.record

    def next(self, now_ms: int) -> Txn | None:
        """Return the next transaction of the fan-out."""
        return advance(self.view, self._job_id, now_ms, self._census)
