"""Measure a unit: a finished job with its tasks, or a run with its steps, jobs and sub-runs."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import msgspec

from actors.core.dag.reuses import Reuses
from actors.core.job.files.checkpoint import awaits_resume
from actors.core.job.kept_files.artifacts import recorded_work
from actors.core.job.work import load
from actors.core.retention.artifacts import result_of
from actors.core.retention.outputs import results_of_task
from actors.core.retention.remaining import possible_files, remaining_files
from actors.core.retention.uptime import promised_ms
from actors.core.store.state import State
from actors.core.store.view import View, walk
from actors.core.worth import Tier, Worth, worth_of
from actors.model import keys

# A record's cost beyond its value: its key, its entries in indexes, and its decoded copy.
RECORD_BYTES: Final = 1024


class Unit(msgspec.Struct, gc=False):
    """Records that are kept and evicted together. `key` is that of the job or the run."""

    key: str
    name: str
    ended_ms: int
    is_failure: bool
    size_bytes: int = 0  # without `shared`
    shared: dict[str, int] = {}  # the sizes of its blobs and definitions, by key
    runs: int = 0
    steps: int = 0
    has_result: bool = False  # of costly work; a log counts only while it is promised
    has_artifacts: bool = False  # that outlast their date, even if they are cheap
    has_newest: bool = False  # the newest artifacts of a definition
    promised_ms: int = 0  # the last date of its costly results
    tier: Tier = Tier(Worth.CHEAP)
    due_ms: int = 0  # when it expires, or has to be measured again


def has_costly_files(view: View, job_id: str, index: int, now_ms: int) -> bool:
    """Return whether a task has artifacts or files on its node for which its job's record stays."""
    for result in results_of_task(view, job_id, index, now_ms):
        if result.is_costly and worth_of(result, now_ms) != Worth.EXPIRED:
            return True
    return has_costly_folders(view, job_id, index)


def has_costly_folders(view: View, job_id: str, index: int) -> bool:
    """Return whether a task has files on its node that would go with its job's record."""
    work = load(view, job_id, index)
    return work is not None and any(left.stays_longer for left in possible_files(view, work))


def _last_promise_ms(view: View, job_id: str, index: int, now_ms: int) -> int:
    """Return the last date of a task's costly results, or 0 if it has none."""
    if (work := load(view, job_id, index)) is None or not work.record.n:
        return 0
    dates, ended_ms = [0], work.job.since_ms
    if recorded_work(view, keys.attempt(job_id, index, work.record.n)):
        dates.append(promised_ms(view, work.record, ended_ms, "logs_ms", now_ms))
    if has_costly_files(view, job_id, index, now_ms):
        dates.append(promised_ms(view, work.record, ended_ms, "finished_ms", now_ms))
        dates += (until_ms or 0 for _, until_ms in remaining_files(view, work))
        dates += (result.until_ms for result in results_of_task(view, job_id, index, now_ms))
    return max(dates)


def measure_job(state: State, job_id: str, unit: Unit, now_ms: int) -> Iterator[None]:
    """Add a job's records to a unit. This yields after each task, and the state may then change."""
    spec = state.peek(keys.spec(job_id))
    if spec is None:
        return
    unit.size_bytes += _size(state, keys.job(job_id)) + _size(state, keys.spec(job_id))
    unit.size_bytes += len(spec.record.files) * RECORD_BYTES  # its references
    _add_blobs(state, unit, spec.record.input_digest, spec.record.module_digest)
    if spec.record.checkpoint is not None:
        unit.has_result |= awaits_resume(state, job_id)
        unit.size_bytes += _size(state, keys.custody(job_id))
    for index in range(spec.record.tasks):
        if promised := _last_promise_ms(state, job_id, index, now_ms):
            unit.promised_ms = max(unit.promised_ms, promised)
            unit.has_result |= now_ms < promised or has_costly_files(state, job_id, index, now_ms)
        if (artifacts := state.get(artifacts_key := keys.artifacts(job_id, index))) is not None:
            result = result_of(state, artifacts_key, artifacts.record, Reuses(), now_ms)
            unit.has_artifacts |= result.stays_longer
            unit.has_newest |= result.is_newest
        unit.size_bytes += _size(state, keys.task(job_id, index))
        if (output := state.peek(key := keys.output(job_id, index))) is not None:
            unit.size_bytes += _size(state, key)
            _add_blobs(state, unit, output.record.digest)
        yield
    for call, _ in walk(state, keys.calls_of(job_id)) if spec.record.durable else ():
        unit.size_bytes += _size(state, call)
        yield


def measure_run(state: State, run_id: str, unit: Unit, now_ms: int) -> Iterator[None]:
    """Like `measure_job`, for a run. The job of a reused step belongs to the earlier run."""
    run = state.get(keys.run(run_id))
    if run is None:
        return
    unit.runs += 1
    unit.size_bytes += _size(state, keys.run(run_id))
    _add_shared(state, unit, keys.definition(run.record.definition))
    _add_blobs(state, unit, run.record.inputs_digest, run.record.outputs_digest)
    for key, entry in walk(state, keys.steps_of(run_id)):
        step = entry.record
        unit.steps += 1
        _add_blobs(state, unit, step.wait.payload if step.wait and not step.reused else None)
        unit.size_bytes += _size(state, key)
        yield
        if step.job and not step.reused:
            yield from measure_job(state, step.job, unit, now_ms)
        elif step.run and not step.reused:
            yield from measure_run(state, step.run, unit, now_ms)


def _add_blobs(state: State, unit: Unit, *digests: str | None) -> None:
    for digest in filter(None, digests):
        unit.size_bytes += RECORD_BYTES  # the reference
        _add_shared(state, unit, keys.content(digest))


def _add_shared(state: State, unit: Unit, head: str) -> None:
    if head not in unit.shared:
        chunks = range(state.count(keys.chunks_of(head)))
        parts = (head, *(keys.chunk(head, i) for i in chunks))
        unit.shared[head] = sum(_size(state, key) for key in parts)


def _size(state: State, key: str) -> int:
    stored = state.raw(key)
    return 0 if stored is None else len(stored[1]) + RECORD_BYTES
