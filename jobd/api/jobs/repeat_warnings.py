"""Warn where a retry or a resume may do something other than its user expects."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from actors.core.job.checkpoint import saved
from actors.core.job.resume import resumed_spec
from actors.core.job.work import load_job
from actors.core.spec.form import PROGRAM_KEYS
from actors.core.store.view import View
from actors.model.spec import JobSpec
from jobd.api.base.problem import Place
from jobd.api.jobs.written_job import written_job

_NESTED: Final = ("checkpoint", "environment", "labels", "placement", "resources")
_NOT_MISSED: Final = PROGRAM_KEYS - {"image"} | {"idempotency", "input_digest", "module_digest"}


def retry_warnings(view: View, old_id: str, *, resume: bool) -> Iterator[Place]:
    """Yield the warnings for a new job that has an old job's spec."""
    if (old := load_job(view, old_id)) is None:
        return
    if old.job.state != "succeeded" and saved(view, old_id):
        text = (
            "the new job starts from scratch; to continue from the checkpoint instead, cancel it "
            f"and run `jobctl job retry {old_id} --resume`"
        )
        yield Place("$.checkpoint", 0, 0, text)
    if _has_sent_files(old.spec):
        remedy = "use `jobctl run --resume JOB --send PATH`" if resume else "submit the job anew"
        text = f"the new job runs the old files, without your later edits; to send them, {remedy}"
        yield Place("$.files", 0, 0, text)


def resume_warnings(view: View, old_id: str, new_id: str, given: JobSpec) -> Iterator[Place]:
    """Yield the differences between a resumed job and its successor that are easy to overlook."""
    old, new = resumed_spec(view, old_id), resumed_spec(view, new_id)
    if old is None or new is None:
        return
    if new.is_resumable and not given.is_resumable:
        text = "the new job is resumable too, because its progress is in the working directory"
        yield Place("$.checkpoint.folder", 0, 0, text)
    if dropped := sorted(_keys_of(old) - _keys_of(new) - _NOT_MISSED):
        yield Place("$", 0, 0, f"the new job drops these keys of the old job: {', '.join(dropped)}")
    before = {each.dataset: each.set for each in old.datasets}
    for each in new.datasets:
        if before.get(each.dataset, each.set) != each.set:
            text = f"the dataset {each.dataset} has changed, and the new job gets its new contents"
            yield Place("$.files", 0, 0, text)


def _has_sent_files(spec: JobSpec) -> bool:
    has_script = "code" in spec.backend and "module" in spec.backend
    return has_script or any(each.source for each in spec.files)


def _keys_of(spec: JobSpec) -> set[str]:
    written: dict[str, Any] = written_job(spec)
    inner = {f"{key}.{name}" for key in _NESTED for name in written.pop(key, ())}
    return inner | written.keys()
