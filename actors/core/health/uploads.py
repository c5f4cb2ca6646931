"""Find successful work that has sent nothing to its bucket."""

from __future__ import annotations

from actors.core.store.view import View
from actors.model import keys


def empty_upload(view: View, key: str) -> str:
    """Describe the first upload without a file in a job or in a run's steps, or return ""."""
    if keys.is_under(key, keys.JOBS):
        return _of_job(view, keys.last(key))
    for step_key, entry in view.scan(keys.steps_of(keys.last(key))):
        step = entry.record
        if step.state == "succeeded" and step.job and (problem := _of_job(view, step.job)):
            return f"{keys.step_parts(step_key)[1]}: {problem}"
    return ""


def _of_job(view: View, job_id: str) -> str:
    spec = view.get(keys.spec(job_id))
    if spec is None or spec.record.artifacts is None:
        return ""
    for upload in spec.record.artifacts.uploads:
        # Often only one task of a fan-out writes the result.
        tasks = [entry.record for _, entry in view.scan(keys.artifacts_of(job_id))]
        if tasks and all(upload.path in task.unmatched for task in tasks):
            return f"no file matches {upload.path}, so nothing was uploaded to {upload.to}"
    return ""
