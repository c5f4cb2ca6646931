"""Warn where a retry or a resume may do something other than its user expects."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from msgspec.structs import replace

from actors.core.health.subjects import subjects_of_job
from actors.core.job.checkpoint import saved
from actors.core.job.resume import resumed_spec
from actors.core.job.work import Work, load_job
from actors.core.spec.form import PROGRAM_KEYS
from actors.core.store.view import View
from actors.model import keys
from actors.model.spec import JobSpec
from actors.model.target import Target
from jobd.api.base.problem import Place
from jobd.api.jobs.written_job import written_job

_NESTED: Final = ("checkpoint", "environment", "labels", "placement", "resources")
_STARTERS: Final = (keys.SCHEDULES, keys.TRIGGERS, keys.HOOKS)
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
    if old.spec.app_call is not None and not resume:  # it gets its app's current version
        return
    if starter := _changed_starter(view, old):
        kind, _, name = starter.partition("/")
        remedy = "cause its event again" if kind == "hook" else f"run `jobctl {kind} run {name}`"
        text = (
            f"the {kind} {name} has changed, but the new job has the old spec; to use the current "
            f"spec, {remedy}"
        )
        yield Place("$", 0, 0, text)
    elif _has_sent_files(old.spec):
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


def _changed_starter(view: View, work: Work) -> str:
    """Return the schedule, trigger or hook that started a job, if its spec has changed since."""
    while work.job.retry_of and (earlier := load_job(view, work.job.retry_of)):
        work = earlier
    subjects = subjects_of_job(view, work.key, work.job, work.spec)
    starter = next((each for each in subjects if each.startswith(_STARTERS)), "")
    definition = view.get(starter) if starter else None
    target: Target | None = getattr(definition and definition.noun, "target", None)
    if target is None or target.kind != "job":
        return ""
    template, spec = view.get(keys.template(target.name)), view.get(keys.spec(work.job_id))
    if template is None or spec is None or template.revision < spec.revision:
        return ""
    # A template also has the text of its trigger, whose changes don't matter to a job.
    return starter if replace(template.noun, source="") != spec.noun else ""


def _has_sent_files(spec: JobSpec) -> bool:
    has_script = "code" in spec.backend and "module" in spec.backend
    return has_script or any(each.source for each in spec.files)


def _keys_of(spec: JobSpec) -> set[str]:
    written: dict[str, Any] = written_job(spec)
    inner = {f"{key}.{name}" for key in _NESTED for name in written.pop(key, ())}
    return inner | written.keys()
