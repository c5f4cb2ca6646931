"""Describe which results of a job are kept, where and until when, and which have been deleted."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, islice
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.cluster.lacked_sets import is_member
from actors.core.cluster.node_names import name_of
from actors.core.dag.reuses import Reuses
from actors.core.files.originals import lasting_holders
from actors.core.files.references import holders_of, is_lost
from actors.core.job.files.artifact_records import records_of
from actors.core.job.files.checkpoint import awaits_resume
from actors.core.job.files.saves import has_only_sent_files
from actors.core.job.keeping import kept_until_ms
from actors.core.job.work import Work, load, load_job
from actors.core.records.retention_policy import Age, policy_of, stays_when_overdue
from actors.core.retention.artifacts import result_of
from actors.core.retention.gone import Gone, artifacts_gone, file_until_ms, output_gone, recorded
from actors.core.retention.outputs import pending_result
from actors.core.retention.remaining import deleted_folders, remaining_files
from actors.core.retention.uptime import promised_ms
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.job_files import ArtifactRecord
from actors.model.keeping import FOREVER_MS, ResultKind
from actors.model.keys import Key
from jobd.api.base.stamp import stamp
from jobd.api.views.job_views import DeletedView, JobDetail, KeptKind, KeptView, LeftFilesView

_TASKS: Final = 100  # whose results are looked at
_EXPLAINED: Final[dict[ResultKind, Callable[..., Gone | None]]] = {
    "artifacts": artifacts_gone,
    "output": output_gone,
}


class _Kept(NamedTuple):
    kind: KeptKind
    nodes: Iterable[str]
    until_ms: int
    stays_longer: bool
    caches: Iterable[str] = ()
    is_cheap: bool = False  # although it may stay longer
    is_newest: bool = False


def with_kept(view: View, jobs: View, job: JobDetail, now_ms: int) -> JobDetail:
    """Add the dates and deletions to a job that has had files or is kept.

    `view` is the store's, and `jobs` has the job.
    """
    keep_ms = kept_until_ms(view, job.id)
    if not (keep_ms or _may_have_had_files(view, jobs, job)):
        return job
    job, work = _with_deleted(view, jobs, job, now_ms), load_job(view, job.id)
    parts = [*_sets(view, keys.artifacts_of(job.id), now_ms)]
    outputs = chain(
        _sets(view, keys.stored_outputs_of(job.id), now_ms),
        _plain_outputs(view, jobs, job.id, now_ms),
    )
    if output := next(outputs, None):
        job = replace(job, output_kept=_kept_view(view, output, keep_ms))
    if work is not None and work.job.state in TERMINAL:
        on_nodes = _on_nodes(view, work, job, now_ms) if job.left_files or job.checkpoints else ()
        parts += (part for part in on_nodes if any(is_member(view, node) for node in part.nodes))
        lasting = [part for part in (*parts, output) if part and part.stays_longer]
        if parts or keep_ms or lasting:
            parts += _own(view, work, now_ms, lasting)
    if not (parts or keep_ms):
        return job
    kept = [_kept_view(view, part, keep_ms) for part in parts]
    left = [replace(e, expires_at=None) for e in job.left_files] if keep_ms > now_ms else None
    return replace(job, kept=kept, is_kept=keep_ms > now_ms, left_files=left or job.left_files)


def _may_have_had_files(view: View, jobs: View, job: JobDetail) -> bool:
    """Recognize the many jobs without results, for which a client that waits shouldn't pay."""
    spec = jobs.get(keys.spec(job.id))
    if job.left_files or job.checkpoints or spec is None or spec.record.artifacts:
        return True
    outputs, deletions = jobs.scan(keys.outputs_of(job.id)), view.scan(keys.deletion(job.id))
    return any(chain(outputs, deletions, records_of(view, job.id)))


def _kept_view(view: View, part: _Kept, keep_ms: int) -> KeptView:
    until_ms = max(part.until_ms, keep_ms)
    until = stamp(until_ms) if until_ms < FOREVER_MS else None
    nodes = sorted(set(part.nodes))
    kept = KeptView(part.kind, nodes, until, part.stays_longer, sorted(part.caches), part.is_newest)
    return replace(kept, terms=_terms(view, kept))


def _terms(view: View, part: KeptView) -> str:
    if not part.until:
        terms = "until you delete the job"
    elif part.is_newest:
        terms = "until a later success has artifacts, and then while there is room"
    else:
        terms = "until {until}" + (", and then while there is room" if part.stays_longer else "")
    if nodes := [name_of(view, node) for node in part.nodes if node not in part.caches]:
        terms = f"on {', '.join(nodes)} {terms}"
    if caches := [name_of(view, node) for node in part.caches]:
        terms += f"; the cache on {', '.join(caches)} may go earlier"
    return terms


def _with_deleted(view: View, jobs: View, job: JobDetail, now_ms: int) -> JobDetail:
    """Add the recorded deletion of each kind, or else explain the first result that is gone."""
    kinds = (entry.record.kind for _, entry in view.scan(keys.deletion(job.id)))
    found = {kind: recorded(view, job.id, kind) for kind in kinds}
    lost = Gone(now_ms, "pruned", "lost with a node that was removed")
    for _, record in islice(records_of(view, job.id), _TASKS):
        if is_lost(view, record.set):
            found["output" if record.is_output else "artifacts"] = lost
    left = [each for each in job.left_files if not _is_deleted(view, job.id, each)]
    if not job.copies:  # from which it could continue
        found |= {each.place: lost for each in left if not is_member(view, each.node)}
    job = replace(job, left_files=[each for each in left if is_member(view, each.node)])
    if (first := found.get("folder")) and any(each.place == "folder" for each in job.left_files):
        found["folder"] = first._replace(detail=f"{first.detail}; other folders remain")
    tasks = range(min(job.tasks, _TASKS) if job.state in TERMINAL else 0)
    for kind, explain in _EXPLAINED.items():
        explanations = (explain(view, jobs, job.id, task, now_ms) for task in tasks)
        found.setdefault(kind, next(filter(None, explanations), None))
    for kind, gone in found.items():
        if gone is None:
            continue
        facts = stamp(gone.at_ms), gone.reason, gone.detail
        if kind == "output":
            job = replace(job, output_deleted=DeletedView("artifacts", *facts))
        else:
            job = replace(job, deleted=[*job.deleted, DeletedView(kind, *facts)])
    return job


def _is_deleted(view: View, job_id: str, left: LeftFilesView) -> bool:
    """The history has the files that a job has left, but only the store knows their deletion."""
    if view.get(keys.job(job_id)) is not None:
        return False
    if left.place == "folder" and deleted_folders(view, job_id, "folder"):
        return (left.task, left.attempt) in deleted_folders(view, job_id, "folder")
    # The working directory of a resumable job goes as a part of its checkpoint.
    return any(view.get(keys.deletion(job_id, kind)) for kind in (left.place, "checkpoint"))


def _sets(view: View, prefix: Key[ArtifactRecord], now_ms: int) -> Iterator[_Kept]:
    first_records = islice(view.scan(prefix), _TASKS)
    if records := [(key, e) for key, e in first_records if not is_lost(view, e.record.set)]:
        results = (result_of(view, key, entry.record, Reuses(), now_ms) for key, entry in records)
        first = min(results, key=lambda each: each.until_ms)
        sets = {entry.record.set for _, entry in records}
        nodes = {node for digest in sets for node in holders_of(view, digest)}
        lasting = {node for digest in sets for node in lasting_holders(view, digest)}
        yield _Kept(
            "artifacts",
            nodes,
            first.until_ms,
            first.stays_longer,
            caches=nodes - lasting,
            is_cheap=not first.is_costly,
            is_newest=first.is_newest,
        )


def _plain_outputs(view: View, jobs: View, job_id: str, now_ms: int) -> Iterator[_Kept]:
    """Yield each output that is cheap or pending, and hasn't expired."""
    for key, _ in islice(jobs.scan(keys.outputs_of(job_id)), _TASKS):
        task = keys.task_parts(key)[1]
        until_ms, work = file_until_ms(view, jobs, job_id, task), load(jobs, job_id, task)
        if until_ms is None or work is None or output_gone(view, jobs, job_id, task, now_ms):
            continue
        nodes = [work.record.last[-1].node]
        if pending := pending_result(view, job_id, task, now_ms):
            yield _Kept("artifacts", nodes, pending.until_ms, pending.stays_longer)
        else:
            yield _Kept("artifacts", nodes, until_ms, False)


def _on_nodes(view: View, work: Work, job: JobDetail, now_ms: int) -> Iterator[_Kept]:
    tasks = (load(view, job.id, index) for index in {each.task for each in job.left_files})
    expiring = []
    for task in filter(None, tasks):
        expiring += [files for files, until_ms in remaining_files(view, task) if until_ms]
    if awaits_resume(view, job.id) and not work.job.workspace:  # which has no date
        nodes = [each.node for each in job.checkpoints]
        is_costly = not has_only_sent_files(view, work)
        kind: KeptKind = "checkpoint" if job.has_saved else "folder"
        yield _Kept(kind, nodes, *_aged(view, work, "finished_ms", now_ms, is_costly=is_costly))
    for place in ("checkpoint", "folder"):
        if dated := [files for files in expiring if files.place == place]:
            first = min(dated, key=lambda each: each.until_ms)
            yield _Kept(place, [each.node for each in dated], first.until_ms, first.stays_longer)


def _own(view: View, work: Work, now_ms: int, lasting: Sequence[_Kept]) -> Iterator[_Kept]:
    """Yield the log and the record of a job whose `lasting` parts stay beyond their date."""
    is_costly = any(not part.is_cheap for part in lasting)
    if work.job.started_ms and view.get(keys.deletion(work.job_id, "logs")) is None:
        nodes = [each.node for each in work.job.last]
        yield _Kept("logs", nodes, *_aged(view, work, "logs_ms", now_ms, is_costly=is_costly))
    until_ms, _ = _aged(view, work, "finished_ms", now_ms, is_costly=is_costly)
    may_stay = stays_when_overdue(policy_of(view), "finished_ms", work.job.since_ms)
    yield _Kept("record", (), until_ms, may_stay and bool(lasting))


def _aged(view: View, work: Work, age: Age, now_ms: int, *, is_costly: bool) -> tuple[int, bool]:
    """Return the date on which an age ends for a job, and whether the result stays longer."""
    policy, ended_ms = policy_of(view), work.job.since_ms
    if is_costly and stays_when_overdue(policy, age, ended_ms):
        return promised_ms(view, work.job, ended_ms, age, now_ms), True
    return ended_ms + getattr(policy, age), False
