"""Refuse to repeat a job whose files have made room for newer files (`retention/inputs.py`)."""

from __future__ import annotations

import shlex

from actors.core.files.references import holders_of, is_sent
from actors.core.job.origin.latest import template_of
from actors.core.store.view import View
from actors.errors import NotFound
from actors.model import keys
from actors.model.job import Job
from actors.model.job_files import FileSource
from actors.model.spec import JobSpec


def check_inputs(view: View, job_id: str, job: Job, spec: JobSpec) -> None:
    """Raise NotFound, with the way to send them again, if a finished job's files were deleted."""
    lost = [source for source in spec.files if _is_lost(view, job_id, source)]
    if lost:
        raise NotFound(
            f"the files that job {job_id} was given have been deleted to make room for newer files",
            remedy=_remedy(view, job_id, job, spec, lost),
        )


def _is_lost(view: View, job_id: str, source: FileSource) -> bool:
    if not source.set or source.dataset:  # a retry falls back on a dataset's current contents
        return False
    if view.get(keys.file_reference(source.set, keys.spec(job_id))) is not None:
        return False
    if source.job:
        return not holders_of(view, source.set)
    return not is_sent(view, source.set)  # somebody may have sent the same files since


def _remedy(view: View, job_id: str, job: Job, spec: JobSpec, lost: list[FileSource]) -> str:
    if job.run:
        return f"Repeat its run with the current files: `jobctl retry {job.run} --latest`."
    if spec.changes and any(source.set in spec.changes.file_sets for source in lost):
        return f"Send them again with `jobctl start {job.name} --send PATH`."
    if template_of(view, job) is not None:
        return f"Use the files of its current definition: `jobctl retry {job_id} --latest`."
    if spec.type == "python" and not any(source.source for source in lost):
        return "Call the function again, which sends its files."
    flags = " ".join(dict.fromkeys(map(_flag, lost)))
    return f"Submit the job anew with `jobctl run {flags}`, or with `--project` for a project."


def _flag(source: FileSource) -> str:
    if source.job:
        return "--from-job JOB"
    return f"--send {shlex.quote(source.source or 'PATH')}"
