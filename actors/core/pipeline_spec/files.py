"""Check the `files` of a pipeline and of its steps, and give the pipeline's own to each step."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from msgspec.structs import replace

from actors.core.dag.step_files import entries_of
from actors.core.dag.template import refs_in
from actors.core.spec.files import takes_files
from actors.core.spec.form import ALSO
from actors.core.spec.job_types import JOB_TYPES
from actors.core.spec.problems import Path
from actors.limits import FILE_SOURCES
from actors.model.pipeline import StepSpec


def file_problems(
    pipeline: Mapping[str, Any], steps: Sequence[StepSpec], where: Mapping[str, Path]
) -> Iterator[tuple[Path, str]]:
    """Yield the problems of `files` in a pipeline whose steps are each valid by themselves."""
    shared = pipeline.get("files") or []
    for i, _ in entries_of(pipeline, "step"):
        yield ("files", i, "step"), "only a step can use the artifacts of another step"
    for path, _ in refs_in(shared, ("files",)):
        yield path, "the files of a pipeline can't have templates; move this entry to a step"
    receivers = [step for step in steps if _takes_files(step)]
    if shared and not receivers:
        yield (
            ("files",),
            "no step gets these files, because JavaScript steps and steps with cwd get none",
        )
    givers = {step.name for step in steps if step.pipeline or "artifacts" in step.job}
    for step in receivers:
        here = (*where[step.name], "files")
        own = step.job.get("files", [])
        if shared and not isinstance(own, list):
            yield (
                here,
                "the pipeline has files too, so a step's files must be a list, not a template",
            )
        elif shared and len(shared) + len(own) > FILE_SOURCES:
            yield here, f"with the pipeline's, there are more than {FILE_SOURCES} (FILE_SOURCES)"
        for i, name in entries_of(step.job, "step"):
            if name not in givers:
                yield (*here, i, "step"), f"{name} has no artifacts; list the files that it leaves"


def with_shared_files(steps: Sequence[StepSpec], shared: list[Any]) -> list[StepSpec]:
    """Return the steps with the pipeline's `files` before their own."""
    return [
        replace(step, job=step.job | {"files": [*shared, *step.job.get("files", ())]})
        if shared and _takes_files(step)
        else step
        for step in steps
    ]


def _takes_files(step: StepSpec) -> bool:
    name = step.job.get("type")
    return name is not None and takes_files(JOB_TYPES[ALSO.get(name, name)], step.job.get("cwd"))
