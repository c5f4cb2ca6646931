"""Say why a job has failed, in the same words for its own sentence, its step and its alert."""

from __future__ import annotations

from typing import Final

from actors.model.job import Job

_RAISING: Final = ("python", "js")  # their exit code 1 stands for the exception in the detail


def failure_text(job: Job) -> str:
    """Return a job's exit code and detail. A detail may be a mere note, so it hides no code."""
    has_exited = job.reason in ("exit", "artifacts")  # a full disk may fail both job and artifacts
    code = job.last[-1].exit_code if job.last and has_exited else None
    if not code or (code == 1 and job.detail and job.type in _RAISING):
        return job.detail
    return f"exit code {code}; {job.detail}" if job.detail else f"exit code {code}"
