"""The name by which lists and explanations tell a job from its namesakes."""

from __future__ import annotations

import re

from actors.core.job.parameters import arguments, texts_by_name, words_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job
from actors.model.labels import swept_values
from actors.model.spec import JobSpec


def display_name(job: Job, spec: JobSpec | None = None) -> str:
    """Return a job's name with the values of its sweep, such as `train lr=1e-5`.

    Before 0.9.0, a changed copy kept the labels of its original, so the flags of its `spec` win.
    """
    values = swept_values(job.labels)
    flags = texts_by_name(arguments(words_of(spec))) if values and spec else {}
    values |= {name: flags[name] for name in values if _contradicts(flags.get(name), values[name])}
    return " ".join([job.name, *(f"{name}={value}" for name, value in values.items())])


def _contradicts(flag: str | None, value: str) -> bool:
    """`--model models/bert.pt` agrees with `bert`, but `--lr 0.25` contradicts `0.2`."""
    as_whole_word = rf"(?<![^\W_])(?<!\d\.){re.escape(value)}(?![^\W_]|\.\d)"
    return flag is not None and not re.search(as_whole_word, flag)


def named(view: View, job_id: str) -> str:
    """Return the words for a job in a sentence: `job train lr=1e-5`, or `the server llm`."""
    job, spec = view.get(keys.job(job_id)), view.get(keys.spec(job_id))
    if job is None or spec is None:
        return f"job {job_id}"
    noun = "job" if spec.record.server is None else "the server"
    return f"{noun} {display_name(job.record, spec.record)}"
