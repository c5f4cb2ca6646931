"""Which attempts wait for which jobs, on all nodes that this node hears from."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from actors.core.job.children.calls import awaited_child
from actors.core.job.work import Work, is_queued, load, load_job
from actors.core.placement import NodeRoom
from actors.core.python.function_name import caller_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Attempt
from actors.model.wait import Wait


class Waiter(NamedTuple):
    """A waiting attempt. An attempt that was claimed later has a higher `revision`."""

    wait: Wait
    attempt: Attempt
    revision: int
    work: Work

    @property
    def caller(self) -> str:
        """The name that it shares with further calls of its function or its script."""
        return self.wait.function or caller_of(self.work.spec)

    @property
    def has_reserved(self) -> bool:
        """Whether it keeps CPU, memory, a GPU or a concurrency key while it waits."""
        return bool(self.work.spec.resources.kinds or self.attempt.gpus or self.attempt.permits)


class WaitGraph:
    """A wait for a suspended durable function counts as a wait for that function's child."""

    def __init__(self, view: View, rooms: Iterable[NodeRoom]) -> None:
        self.view = view
        self.waiters: dict[str, Waiter] = {}  # by attempt
        self._parents = defaultdict[str, list[tuple[Waiter, bool]]](list)
        for room in rooms:
            for wait in room.waits:
                self._add(wait)

    def _add(self, wait: Wait) -> None:
        job_id, task, n = keys.attempt_parts(wait.attempt)
        entry, work = self.view.get(keys.attempt(job_id, task, n)), load(self.view, job_id, task)
        if entry is None or work is None:
            return  # it has ended since the heartbeat
        waiter = self.waiters[wait.attempt] = Waiter(wait, entry.record, entry.revision, work)
        for awaited in wait.jobs:
            if child := needed_for(self.view, awaited):
                self._parents[child.job_id].append((waiter, awaited in wait.untimed))

    def children(self, waiter: Waiter) -> list[Work]:
        """Return the jobs that must run for an attempt's wait to end."""
        children = (needed_for(self.view, job_id) for job_id in waiter.wait.jobs)
        return [child for child in children if child is not None]

    def ancestors(self, job_id: str, *, only_untimed: bool = False) -> list[Waiter]:
        """Return the attempts that wait for a job, directly or through other jobs."""
        found: dict[str, Waiter] = {}
        jobs = [job_id]
        while jobs:
            for parent, is_untimed in self._parents.get(jobs.pop(), ()):
                counts = is_untimed or not only_untimed
                if counts and parent.wait.attempt not in found:
                    found[parent.wait.attempt] = parent
                    jobs.append(parent.work.job_id)
        return list(found.values())


def needed_for(view: View, job_id: str) -> Work | None:
    """Return a job, or the descendant for which it is suspended."""
    work = load_job(view, job_id)
    while work is not None and work.job.awaits and (child := awaited_child(view, work)):
        work = load_job(view, child)
    return work


def attempts_of(view: View, job: Work) -> list[str]:
    """Return the running attempts of a job."""
    return [key for key, _ in view.scan(keys.attempts_of(job.job_id))]


def first_queued(view: View, job: Work) -> Work | None:
    """Return a job if it is queued, or the first queued task of a fan-out."""
    if job.stopping or job.job.is_held:
        return None
    return next((work for work in _tasks(view, job) if is_queued(work.record)), None)


def _tasks(view: View, job: Work) -> Iterator[Work]:
    if not job.spec.fanned_out:
        yield job
        return
    for key, entry in view.scan(keys.tasks_of(job.job_id)):
        if is_queued(entry.record) and (task := load(view, job.job_id, int(keys.last(key)))):
            yield task
