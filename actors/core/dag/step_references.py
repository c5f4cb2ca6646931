"""Find the stored objects that a pipeline's step names."""

from __future__ import annotations

from collections.abc import Iterator

from actors.core.dag.step_files import entries_of
from actors.model.pipeline import StepSpec

StepReference = tuple[tuple[str, ...], str, str]  # its path in the step, its kind and its name


def step_references(step: StepSpec) -> Iterator[StepReference]:
    """Yield the names that a step needs, except for those that a run fills in."""
    return (each for each in _named(step) if each[2] and "${" not in each[2])


def _named(step: StepSpec) -> Iterator[StepReference]:
    job = step.job
    yield ("pipeline",), "pipeline", step.pipeline
    for kind in ("secret", "dataset"):
        yield from ((("files",), kind, name) for _, name in entries_of(job, kind))
    given = job.get("environment")
    for variable, value in given.items() if isinstance(given, dict) else ():
        if isinstance(value, dict):
            yield ("environment", variable), "secret", value["secret"]
    if job.get("type") == "js" and "code" not in job and not job.get("files"):
        yield ("module",), "module", str(job.get("module", ""))
