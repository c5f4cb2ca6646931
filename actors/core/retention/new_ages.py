"""Change the ages of the retention policy, and find the costly results that this would delete."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import get_args

from msgspec.structs import replace

from actors import limits
from actors.core.dag.reuses import Reuses
from actors.core.job.files.artifact_records import name_and_cost, runs_of
from actors.core.job.kept_files.artifacts import recorded_work
from actors.core.job.work import Work, load_job, put
from actors.core.records.retention_policy import (
    Age,
    default_policy,
    policy_of,
    stays_when_overdue,
)
from actors.core.retention.artifacts import expiry_of
from actors.core.retention.costly import CostlyResult, of_record, on_nodes, tasks_of
from actors.core.retention.folder_limits import folders_kept_until_ms
from actors.core.retention.keep import kept_records
from actors.core.retention.remaining import remaining_files
from actors.core.store.extension import ViewAfter
from actors.core.store.txn import Txn
from actors.core.store.view import View, walk
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.retention import RetentionPolicy
from actors.model.run import RUN_TERMINAL


def changed_policy(view: View, fields: Mapping[str, int], now_ms: int) -> RetentionPolicy:
    """Return the policy with some new fields. It notes when a default age was raised."""
    old, default = policy_of(view), default_policy()
    new, raised = replace(old, **fields), dict(old.raised)
    for age in get_args(Age):
        if getattr(new, age) <= getattr(default, age):
            raised.pop(age, None)
        elif getattr(old, age) == getattr(default, age):
            raised[age] = now_ms
    return replace(new, raised=raised)


def doomed_by(view: View, policy: RetentionPolicy, now_ms: int) -> Iterator[CostlyResult | None]:
    """Yield the costly results that a policy would delete at once, and None for other records.

    The state may change at each yield.
    """
    old, reuses, kept = policy_of(view), Reuses.of(view), kept_records(view)
    after = ViewAfter(view, Txn((), (put(keys.RETENTION, policy),)))
    for key, entry in walk(view, keys.ARTIFACTS):
        _, is_costly = name_and_cost(view, key, entry.record)
        due_ms = expiry_of(after, key, reuses) if is_costly else None
        if due_ms is not None and due_ms <= now_ms:
            yield of_record(view, key, entry.record)
        yield None

    def ends(age: Age, ended_ms: int) -> bool:
        if getattr(policy, age) >= getattr(old, age) or stays_when_overdue(policy, age, ended_ms):
            return False
        return bool(ended_ms + getattr(policy, age) <= now_ms)

    for job_key, job in walk(view, keys.JOBS):
        work = load_job(view, keys.last(job_key))
        if work is not None and job.record.state in TERMINAL and job_key not in kept:
            if ends("logs_ms", job.record.since_ms) and _has_costly_log(view, work):
                yield CostlyResult(work.job_id, job.record.name, "logs")
            if (ended_ms := _unit_ended_ms(view, work)) and ends("finished_ms", ended_ms):
                yield from on_nodes(view, work)
        yield None


def doomed_on(view: View, node: str, keep_ms: int, now_ms: int) -> Iterator[CostlyResult | None]:
    """Like `doomed_by`, for a node's `storage.failed_folders.keep`.

    A folder keeps its date, so an age below the default deletes only the overdue ones at once.
    """
    for key, _ in walk(view, keys.JOBS) if keep_ms < limits.FOLDER_KEEP_S * 1000 else ():
        work = load_job(view, keys.last(key))
        if work is not None and folders_kept_until_ms(view, work.job_id) <= now_ms:
            found = (each for task in tasks_of(view, work) for each in remaining_files(view, task))
            yield from [
                CostlyResult(work.job_id, work.job.name, left.place, left.size_bytes)
                for left, until_ms in found
                if left.node == node and until_ms is not None and until_ms <= now_ms
            ]
        yield None


def _has_costly_log(view: View, work: Work) -> bool:
    if view.get(keys.deletion(work.job_id, "logs")) is not None:
        return False
    attempts = (
        keys.attempt(task.job_id, task.task_index, task.record.n) for task in tasks_of(view, work)
    )
    return any(recorded_work(view, attempt) for attempt in attempts)


def _unit_ended_ms(view: View, work: Work) -> int:
    """Return from when the age of a job's record counts, or 0 while its run is unfinished."""
    if not (runs := runs_of(view, work.job_id)):
        return work.job.since_ms
    *_, outermost = runs.values()
    return outermost.record.since_ms if outermost.record.state in RUN_TERMINAL else 0
