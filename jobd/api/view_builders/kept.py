"""Describe which results of a job are kept, where and until when, and which have been deleted."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Final

from msgspec.structs import replace

from actors.core.dag.reuses import Reuses
from actors.core.files.references import holders_of
from actors.core.job.checkpoint import awaits_resume
from actors.core.job.keeping import kept_until_ms, why_deleted
from actors.core.job.leftovers import left_files
from actors.core.job.work import Work, load, load_job
from actors.core.records.retention_policy import default_policy, policy_of
from actors.core.retention.artifacts import result_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.keeping import FOREVER_MS
from jobd.api.base.stamp import stamp
from jobd.api.views.job_views import DeletedView, JobDetail, KeptKind, KeptView

_TASKS: Final = 100  # whose artifacts are looked at
_Kept = tuple[KeptKind, Iterable[str], int, bool]  # nodes, the date, and whether it stays longer


def with_kept(view: View, job: JobDetail, now_ms: int) -> JobDetail:
    """Add the dates and deletions to a job that has had files or is kept. `view` is the store's."""
    if deletions := [entry.noun for _, entry in view.scan(keys.deletion(job.id))]:
        gone = [
            DeletedView(e.kind, stamp(e.at_ms), e.reason, why_deleted(view, job.id, e.kind))
            for e in deletions
        ]
        job = replace(job, deleted=gone)
    keep_ms, work = kept_until_ms(view, job.id), load_job(view, job.id)
    parts = [*_artifacts(view, job.id, now_ms)]
    if work is not None and work.job.state in TERMINAL:
        parts += _on_nodes(view, work, job) if job.left_files or job.checkpoints else ()
        parts += _own(view, work, is_costly=any(e[-1] for e in parts)) if parts or keep_ms else ()
    if not (parts or keep_ms):
        return job
    kept = [
        KeptView(kind, sorted(set(nodes)), _date(max(until_ms, keep_ms)), stays)
        for kind, nodes, until_ms, stays in parts
    ]
    left = [replace(e, expires_at=None) for e in job.left_files] if keep_ms > now_ms else None
    return replace(job, kept=kept, is_kept=keep_ms > now_ms, left_files=left or job.left_files)


def _date(until_ms: int) -> str | None:
    return stamp(until_ms) if until_ms < FOREVER_MS else None


def _artifacts(view: View, job_id: str, now_ms: int) -> Iterator[_Kept]:
    if records := list(islice(view.scan(keys.artifacts_of(job_id)), _TASKS)):
        results = (result_of(view, key, entry.noun, Reuses(), now_ms) for key, entry in records)
        first = min(results, key=lambda each: each.until_ms)
        nodes = [node for _, entry in records for node in holders_of(view, entry.noun.set)]
        yield "artifacts", nodes, first.until_ms, first.is_costly and first.dated_by == "default"


def _on_nodes(view: View, work: Work, job: JobDetail) -> Iterator[_Kept]:
    tasks = (load(view, job.id, index) for index in {each.task for each in job.left_files})
    files = [(e, until_ms) for task in tasks if task for e, until_ms in left_files(view, task)]
    if awaits_resume(view, job.id):
        finished_ms = policy_of(view).finished_ms
        nodes, stays = (
            [e.node for e in job.checkpoints],
            finished_ms == default_policy().finished_ms,
        )
        yield "checkpoint", nodes, work.job.since_ms + finished_ms, stays
    for place in ("checkpoint", "folder"):
        if dated := [e for e, until_ms in files if e.place == place and until_ms]:
            first = min(dated, key=lambda each: each.until_ms)
            yield place, [each.node for each in dated], first.until_ms, first.stays_longer


def _own(view: View, work: Work, *, is_costly: bool) -> Iterator[_Kept]:
    policy, default, ended_ms = policy_of(view), default_policy(), work.job.since_ms
    if work.job.started_ms and view.get(keys.deletion(work.job_id, "logs")) is None:
        stays = is_costly and policy.logs_ms == default.logs_ms
        yield "logs", [each.node for each in work.job.last], ended_ms + policy.logs_ms, stays
    stays = is_costly and policy.finished_ms == default.finished_ms
    yield "record", (), ended_ms + policy.finished_ms, stays
