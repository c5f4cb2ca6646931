"""The records of artifacts, `result/<job>/<task>`, which outlive the records of their job.

Rules:
1. The transaction that finishes an attempt writes its record, and replaces the record of an earlier
   attempt. A record refers to its file set.
2. A record is deleted when it expires (`actors/core/retention/artifacts.py`) or its job is deleted.
   A record with a function's result lasts at least as long as finished jobs do.
3. A record has its job's name and says if its work was costly, since the job's record may go first.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice

from msgspec.structs import replace

from actors import limits
from actors.core.files.references import drop, gain
from actors.core.job.children.calls import is_needed
from actors.core.job.work import Work, is_costly_run, load
from actors.core.records.content import Change
from actors.core.records.retention_policy import policy_of
from actors.core.store.txn import Check, Op, Txn, at
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.codec import encode
from actors.model.job import Summary
from actors.model.job_files import ArtifactRecord, Artifacts
from actors.model.keys import Key
from actors.model.run import Run


def keep_artifacts(
    view: View, work: Work, node: str, record: ArtifactRecord | None, now_ms: int, *ended: Summary
) -> Change:
    """Return the part of a finish that records an attempt's artifacts, if any (rules 1 and 3)."""
    if record is None:
        return Change()
    wanted = work.spec.artifacts or Artifacts(())
    key = keys.artifacts(work.job_id, work.task_index)
    is_marked = _is_costly(work, record, *ended)
    record = replace(
        record,
        tasks=work.spec.tasks,
        attempt=work.record.n,
        node=node,
        created_ms=now_ms,
        expires_ms=now_ms + wanted.keep_ms,
        keeps_a_week=wanted.keeps_a_week,
        is_costly=is_marked,
        name=work.job.name,
    )
    kept = gain(view, key, [record.set])
    gone = _deletion(view, [key])
    ops = dict((*gone.ops, *kept.ops, (key, encode(record))))
    return Change((*gone.checks, *kept.checks), tuple(ops.items()))


def _is_costly(work: Work, record: ArtifactRecord, *ended: Summary) -> bool:
    return record.files > 0 and was_costly(work, *ended)


def was_costly(work: Work, *ended: Summary) -> bool:
    """Return whether any attempt of a task was costly, including those that have just `ended`."""
    summaries = *work.record.last, *ended
    return any(is_costly_run(work.spec, each.ended_ms - each.started_ms) for each in summaries)


def records_of(view: View, job_id: str) -> Iterator[tuple[Key[ArtifactRecord], ArtifactRecord]]:
    """Yield the records of a job's artifacts, and then those of its large outputs."""
    for prefix in (keys.artifacts_of(job_id), keys.stored_outputs_of(job_id)):
        for key, entry in view.scan(prefix):
            yield key, entry.record


def name_and_cost(view: View, key: Key[ArtifactRecord], record: ArtifactRecord) -> tuple[str, bool]:
    """Return the name of a record's job, or "" if it is unknown, and whether it was costly."""
    if record.is_costly or (work := load(view, *keys.task_parts(key))) is None:
        return record.name, record.is_costly
    return work.job.name, _is_costly(work, record)


def expires_ms(view: View, record: ArtifactRecord) -> int:
    """Return when a record is too old, by its spec or else by the cluster's policy."""
    policy = policy_of(view)
    due_ms = record.expires_ms if record.has_own_keep else record.created_ms + policy.artifacts_ms
    return max(due_ms, record.created_ms + policy.finished_ms) if record.has_result else due_ms


def runs_of(view: View, job_id: str) -> dict[str, Entry[Run]]:
    """Return the runs whose steps can use a job's artifacts: its own, and those that enclose it."""
    runs, run_id = {}, job.record.run if (job := view.get(keys.job(job_id))) is not None else ""
    while run_id and (entry := view.get(keys.run(run_id))) is not None:
        runs[run_id], run_id = entry, entry.record.of_run
    return runs


def has_open_parent(view: View, key: Key[ArtifactRecord]) -> bool:
    """Return whether a record was left by a child of a durable function that is unfinished."""
    job = view.get(keys.job(keys.task_parts(key)[0]))
    return job is not None and is_needed(view, job.record)


def delete_artifacts(view: View, records: Iterable[Key[ArtifactRecord]], now_ms: int) -> Txn | None:
    """Return the transaction that deletes the first of these records, or None if none is left."""
    gone = _deletion(view, islice(records, limits.TXN_OPS // 2))
    return Txn(gone.checks, gone.ops, now_ms=now_ms) if gone.ops else None


def _deletion(view: View, records: Iterable[Key[ArtifactRecord]]) -> Change:
    checks: list[Check] = []
    ops: list[Op] = []
    for key in records:
        if (entry := view.get(key)) is not None:
            checks.append(at(key, entry.revision))
            ops += (*drop(key, [entry.record.set]), (key, None))
    return Change(tuple(checks), tuple(ops))
