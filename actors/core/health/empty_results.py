"""Find successful work that has left no artifacts, or has sent nothing to its bucket."""

from __future__ import annotations

from collections.abc import Callable

from actors.core.store.view import View
from actors.core.text.unmatched import unmatched_note
from actors.model import keys


def empty_upload(view: View, key: str) -> str:
    """Describe the first upload without a file in a job or in a run's steps, or return ""."""
    return _first_problem(view, key, _empty_upload_of)


def empty_artifacts(view: View, key: str) -> str:
    """Describe a job, or the first step of a run, whose patterns matched no file, or return ""."""
    return _first_problem(view, key, _empty_artifacts_of)


def _first_problem(view: View, key: str, problem_of: Callable[[View, str], str]) -> str:
    if keys.is_under(key, keys.JOBS):
        return problem_of(view, keys.last(key))
    for step_key, entry in view.scan(keys.steps_of(keys.last(key))):
        step = entry.record
        if step.state == "succeeded" and step.job and (problem := problem_of(view, step.job)):
            return f"{keys.step_parts(step_key)[1]}: {problem}"
    return ""


def _empty_upload_of(view: View, job_id: str) -> str:
    spec = view.get(keys.spec(job_id))
    if spec is None or spec.record.artifacts is None:
        return ""
    for upload in spec.record.artifacts.uploads:
        # Often only one task of a fan-out writes the result.
        tasks = [entry.record for _, entry in view.scan(keys.artifacts_of(job_id))]
        if tasks and all(upload.path in task.unmatched for task in tasks):
            return f"no file matches {upload.path}, so nothing was uploaded to {upload.to}"
    return ""


def _empty_artifacts_of(view: View, job_id: str) -> str:
    spec = view.get(keys.spec(job_id))
    if spec is not None and "unmatched_artifacts" in spec.record.ignore:
        return ""
    unmatched: tuple[str, ...] = ()
    for _, entry in view.scan(keys.artifacts_of(job_id)):
        if entry.record.files:  # the other patterns may be for optional files
            return ""
        unmatched = unmatched or entry.record.unmatched
    return unmatched_note(unmatched) if unmatched else ""
