"""List the unfinished jobs in the order in which they get to run."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Final, NamedTuple

from actors import limits
from actors.core.scheduling.waiting import WaitingWork
from actors.core.store.state import State
from actors.model import keys
from actors.model.job import TERMINAL, Standing

_ENTRIES: Final = 2 * limits.TASKS


class QueueListing(NamedTuple):
    """The first of the `total` unfinished jobs, by id."""

    jobs: dict[str, Standing]
    total: int


def list_queue(
    state: State, waiting: WaitingWork, first: Iterable[str], now_ms: int, limit: int
) -> QueueListing:
    """List the running jobs, the backlog, the keys' queues, and then all other unfinished jobs.

    The planner lets the jobs in `first` go before the rest of the backlog.
    The tasks of fan-outs can make the backlog very long, so the list may end before `limit`.
    """
    jobs: dict[str, Standing] = {}
    for job_id, standing in _with_repeats(state, waiting, first, now_ms):
        if len(jobs) == limit:
            break
        entry = None if job_id in jobs else state.get(keys.job(job_id))
        if entry is not None and entry.record.state not in TERMINAL:  # the backlog may be behind
            jobs[job_id] = "held" if entry.record.is_held and standing != "running" else standing
    counts = state.jobs.counts()
    return QueueListing(jobs, sum(counts[each] for each in counts.keys() - TERMINAL))


def _with_repeats(
    state: State, waiting: WaitingWork, first: Iterable[str], now_ms: int
) -> Iterator[tuple[str, Standing]]:
    for key, _ in sorted(state.scan(keys.ATTEMPTS), key=lambda each: each[1].record.started_ms):
        yield keys.attempt_parts(key)[0], "running"
    for job_id in first:
        yield job_id, "queued"
    for entry in islice(waiting.backlog.fitting(lambda _: True, now_ms), _ENTRIES):
        yield entry.job_id, "queued"
    if len(waiting.backlog) <= _ENTRIES:
        for job_id, _ in islice(waiting.blocked, _ENTRIES):
            yield job_id, "waiting"
        for job in state.jobs.unfinished():
            yield keys.last(job), "waiting"
