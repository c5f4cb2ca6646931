"""Warn where a retry or a resume may do something other than its user expects."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from actors.core.job.files.checkpoint import saved
from actors.core.job.files.copies import copies_of
from actors.core.job.files.saves import has_saved
from actors.core.job.origin.input import whole
from actors.core.job.origin.latest import is_outdated, template_of
from actors.core.job.resume import resumed_spec
from actors.core.job.work import Work, load_job
from actors.core.spec.form import PROGRAM_KEYS
from actors.core.spec.problems import shown
from actors.core.store.view import View
from actors.model import keys
from actors.model.labels import SWEPT
from actors.model.notice import Notice
from actors.model.spec import JobSpec
from actors.model.spec_warning import SpecWarning
from jobd.api.jobs.written_job import written_job

_NESTED: Final = ("checkpoint", "environment", "labels", "placement", "resources")
_OF_ONE_RUN: Final = ("args", "command", "environment", "tasks")
_NOT_MISSED: Final = PROGRAM_KEYS - {"image"} | {
    "idempotency",
    "ignore",
    "input_digest",
    "module_digest",
}


def retry_warnings(
    view: View, old_id: str, new_id: str, *, resume: bool, latest: bool
) -> Iterator[SpecWarning]:
    """Yield the warnings for a new job that has an old job's spec or input."""
    if (old := load_job(view, old_id)) is None:
        return
    is_fresh = old.spec.workspace is None
    if is_fresh and old.job.state != "succeeded" and saved(view, old_id) and has_saved(view, old):
        remedy = (
            "to continue from the checkpoint instead, cancel it and run "
            f"`jobctl job retry {old_id} --resume`"
        )
        notice = Notice("unused_checkpoint", "the new job starts from scratch", remedy)
        yield SpecWarning("$.checkpoint", notice)
    if (new := load_job(view, new_id)) is not None:
        copies = copies_of(view, new_id, new.job)
        for each in copies.kept:
            if each.set == copies.restores and each.busy:
                text = f"the older copy is partial too, and lacks the latest version of {each.busy}"
                notice = Notice("partial_copy", text, "check that your program can load it")
                yield SpecWarning("$.checkpoint", notice)
    if old.spec.app_call is not None and not resume:  # it gets its app's current version
        return
    if latest:
        yield from _latest_warnings(view, old, new_id)
    elif is_outdated(view, old_id):
        text = f"the definition of {old.job.name} has changed, but the new job has the old spec"
        remedy = f"to use the current spec, run `jobctl retry {old_id} --latest`"
        yield SpecWarning("$", Notice("outdated_spec", text, remedy))


def resume_warnings(view: View, old_id: str, new_id: str) -> Iterator[SpecWarning]:
    """Yield the differences between a resumed job and its successor that are easy to overlook."""
    old, new = resumed_spec(view, old_id), resumed_spec(view, new_id)
    if old is None or new is None:
        return
    if dropped := _dropped_keys(old, new):
        text = f"the new job drops these keys of the old job: {', '.join(dropped)}"
        yield SpecWarning("$", Notice("dropped_settings", text, "to keep a setting, repeat it"))
    before = {each.dataset: each.set for each in old.datasets}
    for each in new.datasets:
        if before.get(each.dataset, each.set) != each.set:
            text = f"the dataset {each.dataset} has changed, and the new job gets its new contents"
            remedy = "if the checkpoint needs the old contents, start from scratch"
            yield SpecWarning("$.files", Notice("changed_dataset", text, remedy))


def _latest_warnings(view: View, old: Work, new_id: str) -> Iterator[SpecWarning]:
    """Name the old input that hides the definition's, and the values that the new job lacks."""
    new, template = view.get(keys.spec(new_id)), template_of(view, old.job)
    if new is None or template is None:
        return
    own, given = template.record.input, whole(view, new.record).input
    changes = new.record.changes
    if changes is not None and not changes.whole_input:  # it differs only in what the user has set
        return
    for key, value in own.items() if isinstance(own, dict) and isinstance(given, dict) else ():
        if given.get(key) != value:
            text = (
                f"the input {key} is {shown(given.get(key))}, not the definition's {shown(value)}"
            )
            remedy = "for the definition's input, use `jobctl start`"
            yield SpecWarning("$.input", Notice("old_input", text, remedy))
    if changes is not None:
        return
    # Without a record, any of these differences may have been a change for the old job alone.
    before, after = written_job(old.spec), written_job(new.record)
    if others := [key for key in _OF_ONE_RUN if before.get(key) != after.get(key)]:
        text = f"the new job has the definition's {' and '.join(others)}, not the old job's"
        remedy = "to change them for one run, use `jobctl start`"
        yield SpecWarning("$", Notice("dropped_settings", text, remedy))


def _dropped_keys(old: JobSpec, new: JobSpec) -> list[str]:
    dropped = _keys_of(old) - _keys_of(new) - _NOT_MISSED
    if new.build is not None:  # the built image takes the place of the old image
        dropped.discard("image")
    if new.placement.node or new.placement.pool:  # the user has chosen another place
        dropped -= {"placement.node", "placement.pool"}
    return sorted(dropped)


def _keys_of(spec: JobSpec) -> set[str]:
    written: dict[str, Any] = written_job(spec)
    inner = {f"{key}.{name}" for key in _NESTED for name in written.pop(key, ())}
    return {key for key in inner if not key.startswith(f"labels.{SWEPT}")} | written.keys()
