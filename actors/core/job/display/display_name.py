"""The name by which lists and explanations tell a job from its namesakes."""

from __future__ import annotations

from actors.core.job.origin.parameters import corrected_by_flags, words_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job
from actors.model.labels import swept_values
from actors.model.spec import JobSpec


def display_name(job: Job, spec: JobSpec | None = None) -> str:
    """Return a job's name with the values of its sweep, such as `train lr=1e-5`."""
    values = swept_values(job.labels)
    if values and spec:
        values = corrected_by_flags(values, words_of(spec))
    return " ".join([job.name, *(f"{name}={value}" for name, value in values.items())])


def named(view: View, job_id: str) -> str:
    """Return the words for a job in a sentence: `job train lr=1e-5`, or `the server llm`."""
    job, spec = view.get(keys.job(job_id)), view.get(keys.spec(job_id))
    if job is None or spec is None:
        return f"job {job_id}"
    noun = "the server" if spec.record.server else "the actor" if spec.record.is_actor else "job"
    return f"{noun} {display_name(job.record, spec.record)}"
