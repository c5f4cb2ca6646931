"""Build batches for the history from a node's state, by the rules in `history`.

This module is separate because it imports the spec readers, which the history process doesn't need.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from functools import partial

import msgspec

from actors.core.dag import summary_of
from actors.core.history.history import (
    WHOLE,
    Batch,
    EndedJob,
    EndedTask,
    Filling,
    Item,
    Position,
    TaskTotals,
    batch_of,
)
from actors.core.job.origin.shared_code import has_shared_code
from actors.core.records.content import joined
from actors.core.store.state import State
from actors.model import keys
from actors.model.event import Event
from actors.model.job import Output, Task
from actors.model.spec import JobSpec


def next_batch(
    state: State,
    after: Position,
    ended: Iterable[tuple[int, str]],
    events: Iterable[Event],
    upto: int,
    filling: Filling | None = None,
) -> Batch:
    """Return what follows a position in the state, as `batch_of` does."""
    return batch_of(partial(_items, state), after, ended, events, upto, filling)


def _items(
    state: State, revision: int, key: str, after: Position
) -> Iterator[tuple[Position, Item]]:
    """Yield the items of a job or run that are not in yet, each with the position behind it."""
    if keys.kind(key) == "job":
        yield from _of_job(state, revision, keys.last(key), after)
        return
    behind = Position(revision, keys.last(key), WHOLE)
    run = summary_of(state, keys.last(key)) if behind > after else None
    if run is not None:
        yield behind, run


def _of_job(
    state: State, revision: int, job_id: str, after: Position
) -> Iterator[tuple[Position, Item]]:
    entry = state.peek(keys.job(job_id))
    spec = state.peek(keys.spec(job_id))
    if entry is None or spec is None:  # deleted meanwhile
        return
    job = entry.record
    tasks = keys.tasks_of(job_id)
    has_begun = Position(revision, job_id, 0) < after < Position(revision, job_id, WHOLE)
    recorded = keys.task(job_id, after.task - 1) if has_begun else ""
    for name, member in state.scan(tasks, recorded) if job.tasks > 1 else ():
        index = int(keys.last(name))
        behind = Position(revision, job_id, index + 1)
        if behind > after:
            output = _output(state, job_id, index)
            yield behind, EndedTask(job_id, index, member.record, output)
    behind = Position(revision, job_id, WHOLE)
    if behind > after:
        totals = _totals([each.record for _, each in state.scan(tasks)]) if job.tasks > 1 else None
        output = _output(state, job_id, 0) if job.tasks == 1 else None
        kept = _without_secrets(spec.record)
        content = joined(state, keys.content(kept.input_digest)) if kept.input_digest else b""
        code = joined(state, keys.content(kept.module_digest)) if has_shared_code(kept) else b""
        parts = (job, kept, totals, output, content, code)
        yield behind, EndedJob(job_id, entry.revision, *parts, has_added_keys=True)


def _totals(members: list[Task]) -> TaskTotals:
    kept = [summary for member in members for summary in member.last]
    return TaskTotals(
        states=dict(Counter(member.state for member in members)),
        attempts=sum(member.n for member in members),
        cpu_ms=sum(summary.cpu_ms for summary in kept),
        max_rss_bytes=max((summary.max_rss_bytes for summary in kept), default=0),
    )


def _output(state: State, job_id: str, task: int) -> Output | None:
    entry = state.peek(keys.output(job_id, task))
    return entry.record if entry is not None else None


def _without_secrets(spec: JobSpec) -> JobSpec:
    """Keep only the names of variables, because the history has more readers than the store."""
    if not spec.environment:
        return spec
    return msgspec.structs.replace(spec, environment=dict.fromkeys(spec.environment, ""), source="")
