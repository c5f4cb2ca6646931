"""Convert the node's batches to rows of the history tables, as one list of values per column."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Any, Final

import msgspec

from actors.backends.history.schema import TABLES, Table
from actors.core.history.history import EndedJob, EndedTask, Happened, Item, NodeSample
from actors.core.history.start_time import shown_start_ms
from actors.model.cause import Cause
from actors.model.job import Output, Summary
from actors.model.run import RunSummary, Step, StepState, StepSummary

_TABLES: Final = {table.name: table for table in TABLES}
_RECORD: Final = msgspec.msgpack.Encoder()
_JSON: Final = msgspec.json.Encoder()
_Row = tuple[str, tuple[Any, ...]]


def columns_of(items: Iterable[Item]) -> Iterator[tuple[Table, list[list[Any]]]]:
    """Yield each table that gets rows, with its columns."""
    rows: dict[str, list[tuple[Any, ...]]] = {}
    for item in items:
        for name, row in _rows(item):
            rows.setdefault(name, []).append(row)
    for name, of_table in rows.items():
        yield _TABLES[name], [list(column) for column in zip(*of_table, strict=True)]


def _rows(item: Item) -> Iterator[_Row]:
    match item:
        case EndedJob():
            yield "jobs", _job(item)
            if item.tasks is None:
                yield from _attempts(item.id, 0, item.job.last)
                yield from _output(item.id, 0, item.output, item.job.since_ms)
        case EndedTask(job_id, index, task, output):
            yield "tasks", _task(item)
            yield from _attempts(job_id, index, task.last)
            yield from _output(job_id, index, output, task.since_ms)
        case Happened(e):
            data = _json(e.data)  # null for what is in a file
            cause = _cause(e.cause)
            yield "events", (e.revision, e.k, e.time_ms, e.type, e.subject, data, e.trace, cause)
        case RunSummary():
            yield "runs", _run(item)
            for step in item.steps:
                yield "steps", _step(item, step)
        case NodeSample():
            yield "node_samples", msgspec.structs.astuple(item)


def _job(item: EndedJob) -> tuple[Any, ...]:
    job, totals = item.job, item.tasks
    if totals is None:
        last = job.last[-1] if job.last else None
        attempts = job.n
        cpu_ms = sum(attempt.cpu_ms for attempt in job.last)
        max_rss_bytes = max((attempt.max_rss_bytes for attempt in job.last), default=0)
    else:
        last = None  # no single attempt stands for a fan-out
        attempts, cpu_ms, max_rss_bytes = totals.attempts, totals.cpu_ms, totals.max_rss_bytes
    started_ms, ended_ms = shown_start_ms(job), job.since_ms
    return (
        item.id,
        item.revision,
        job.name,
        job.type,
        job.state,
        job.reason,
        job.detail,
        last.exit_code if last else None,
        last.signal if last else None,
        _json(job.labels),
        last.node if last else None,
        job.priority,
        job.tasks,
        attempts,
        job.submitted_ms,
        started_ms or None,
        ended_ms,
        (started_ms or ended_ms) - job.submitted_ms,
        ended_ms - started_ms if started_ms else None,
        cpu_ms,
        max_rss_bytes,
        job.retry_of,
        job.principal,
        job.run or None,
        job.step or None,
        _cause(job.cause),
        _RECORD.encode(item),
    )


def _run(item: RunSummary) -> tuple[Any, ...]:
    run = item.run
    return (
        item.id,
        item.revision,
        run.pipeline,
        run.state,
        run.reason,
        run.detail,
        _json(run.labels),
        _json(Counter(_state(step) for step in item.steps)),
        _json(run.inputs) if not run.inputs_digest else None,
        _json(run.outputs) if run.outputs is not None else None,
        run.created_ms,
        run.started_ms or None,
        run.since_ms,
        run.since_ms - run.started_ms if run.started_ms else None,
        run.parent_run or None,
        run.of_run or None,
        run.of_step or None,
        run.principal,
        _cause(run.cause),
        _RECORD.encode(item),
    )


def _step(item: RunSummary, told: StepSummary) -> tuple[Any, ...]:
    step = told.step or Step(state="cancelled", since_ms=0)
    return (
        item.id,
        told.name,
        told.kind,
        _state(told),
        step.reason,
        step.detail,
        step.job or None,
        step.run or None,
        _json(told.items) if step.members >= 0 else None,
        step.reused or None,
        step.by or None,
        step.started_ms or None,
        step.since_ms or None,
        step.since_ms - step.started_ms if step.started_ms else None,
        item.run.since_ms,
    )


def _state(told: StepSummary) -> StepState:
    """What never came to a record when its run ended, was cancelled with it."""
    return told.step.state if told.step is not None else "cancelled"


def _task(item: EndedTask) -> tuple[Any, ...]:
    task = item.task
    return (
        item.job_id,
        item.index,
        task.state,
        task.reason,
        task.n,
        sum(summary.cpu_ms for summary in task.last),
        max((summary.max_rss_bytes for summary in task.last), default=0),
        task.since_ms,
        _RECORD.encode(item),
    )


def _attempts(job_id: str, task: int, last: tuple[Summary, ...]) -> Iterator[_Row]:
    for s in last:
        ran_ms = s.ended_ms - s.started_ms
        what = (s.n, s.outcome, s.reason, s.detail, s.node, s.started_ms, s.ended_ms, ran_ms)
        used = (s.exit_code, s.signal, s.cpu_ms, s.max_rss_bytes)
        yield "attempts", (job_id, task, *what, *used)


def _output(job_id: str, task: int, output: Output | None, ended_ms: int) -> Iterator[_Row]:
    if output is not None:
        value = output.json.decode() if output.json is not None else None
        yield "outputs", (job_id, task, value, output.size_bytes, output.digest, ended_ms)


def _cause(cause: Cause | None) -> str | None:
    return _json(msgspec.structs.asdict(cause)) if cause is not None else None


def _json(value: Any) -> str:
    return _JSON.encode(value).decode()
