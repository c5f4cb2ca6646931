"""The name by which lists and explanations tell a job from its namesakes."""

from __future__ import annotations

from typing import Final

from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job

_SWEPT: Final = "sweep."


def display_name(job: Job) -> str:
    """Return a job's name with the values of its sweep, such as `train lr=1e-5`."""
    swept = sorted(label for label in job.labels if label.startswith(_SWEPT))
    values = (f"{label.removeprefix(_SWEPT)}={job.labels[label]}" for label in swept)
    return " ".join([job.name, *values])


def named(view: View, job_id: str) -> str:
    """Return the words for a job in a sentence: `job train lr=1e-5`, or `the server llm`."""
    job, spec = view.get(keys.job(job_id)), view.get(keys.spec(job_id))
    if job is None or spec is None:
        return f"job {job_id}"
    return f"{'job' if spec.record.server is None else 'the server'} {display_name(job.record)}"
