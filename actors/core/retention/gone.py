"""Explain why a job's artifacts or its large output are gone.

The deletion of a costly result is recorded. That of a cheap result follows from the job's end, its
spec and the policy. `store` is the applied state, and `jobs` has the job, perhaps from the history.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from actors.core.job.files.artifact_records import was_costly
from actors.core.job.keeping import kept_until_ms, utc_text, why_deleted
from actors.core.job.output import is_only_a_file
from actors.core.job.work import Work, load
from actors.core.python.tags import FILE
from actors.core.records.retention_policy import policy_of, stays_when_overdue
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.job_files import KEEP_MS, Artifacts
from actors.model.keeping import Reason, ResultKind

_CHEAP: Final = "because only the outputs of costly work stay longer"
_NO_ROOM: Final = "to make room, or at a limit on the number of results, or under an earlier age"
_ASKED: Final = "at the end of the time that its spec had set"
_AGED: Final = "at the end of the cluster's age for artifacts"
# After these endings, the attempt's artifacts were collected.
_COLLECTED: Final = frozenset(
    ("exit", "signal", "timeout", "idle_timeout", "oom", "output", "unfinished_work")
)


class Gone(NamedTuple):
    """A result was gone by a time. `detail` reads like "deleted on DATE, because …"."""

    at_ms: int
    reason: Reason
    detail: str


def recorded(store: View, job_id: str, kind: ResultKind) -> Gone | None:
    """Return the latest recorded deletion of one kind of a job's results."""
    if (entry := store.get(keys.deletion(job_id, kind))) is None:
        return None
    return Gone(entry.record.at_ms, entry.record.reason, why_deleted(store, job_id, kind))


def artifacts_gone(store: View, jobs: View, job_id: str, task: int, now_ms: int) -> Gone | None:
    """Explain why a task has no artifacts, or return None if it has some or never had any."""
    if store.get(keys.artifacts(job_id, task)) is not None:
        return None
    if deletion := recorded(store, job_id, "artifacts"):
        return deletion
    spec, has_result = jobs.get(keys.spec(job_id)), _names_files(jobs, job_id, task)
    if spec is None or not (spec.record.artifacts or has_result):
        return None
    work = _ended(jobs, job_id, task)
    if work is None or work.record.last[-1].reason not in _COLLECTED:
        return None
    wanted, policy = work.spec.artifacts or Artifacts(()), policy_of(store)
    has_own_keep = wanted.keeps_a_week or wanted.keep_ms != KEEP_MS
    age_ms = wanted.keep_ms if has_own_keep else policy.artifacts_ms
    if has_result:
        age_ms = max(age_ms, policy.finished_ms)
    due_ms = work.record.since_ms + age_ms
    if now_ms < due_ms:
        return Gone(now_ms, "disk", f"deleted early, {_NO_ROOM}")
    if has_own_keep:
        return _expired(due_ms, _ASKED)
    if was_costly(work) or not stays_when_overdue(policy, "artifacts_ms", work.record.since_ms):
        return _expired(due_ms, _AGED)
    return Gone(now_ms, "disk", f"deleted after {utc_text(due_ms)}, {_NO_ROOM}")


def file_until_ms(store: View, jobs: View, job_id: str, task: int) -> int | None:
    """Return when the age ends for an output that is only a plain file, or None for any other."""
    if store.get(keys.stored_output(job_id, task)) is not None:
        return None
    if not is_only_a_file(jobs, job_id, task) or (work := _ended(jobs, job_id, task)) is None:
        return None
    return work.record.since_ms + policy_of(store).artifacts_ms


def output_gone(store: View, jobs: View, job_id: str, task: int, now_ms: int) -> Gone | None:
    """Explain why a task's large output is gone, or return None unless the store shows that."""
    if (due_ms := file_until_ms(store, jobs, job_id, task)) is None:
        return None
    if deletion := recorded(store, job_id, "output"):
        return deletion
    work = _ended(jobs, job_id, task)
    if work is None or now_ms < max(due_ms, kept_until_ms(store, job_id)):
        return None
    return _expired(due_ms, _AGED if was_costly(work) else _CHEAP)


def _ended(jobs: View, job_id: str, task: int) -> Work | None:
    """Return a task that has finished after at least one attempt."""
    work = load(jobs, job_id, task)
    has_ended = work is not None and work.record.state in TERMINAL and work.record.last
    return work if has_ended else None


def _names_files(jobs: View, job_id: str, task: int) -> bool:
    """Return whether a function's result has large values, which are among its artifacts."""
    output, spec = jobs.get(keys.output(job_id, task)), jobs.get(keys.spec(job_id))
    if output is None or spec is None or "function" not in spec.record.backend:
        return False
    return f'"{FILE}":'.encode() in (output.record.json or b"")


def _expired(due_ms: int, cause: str) -> Gone:
    return Gone(due_ms, "age", f"deleted by {utc_text(due_ms)}, {cause}")
