"""Share files among a pipeline's steps, by its `files` or by its `defaults`, and check the result.

Both skip the steps that have no place for them, and both are added before a step is read. So they
can have templates, and each step is checked as it will run. They differ in how they merge: a step's
own files come after the pipeline's `files`, but replace `defaults.files`.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from actors.core.dag.step_files import entries_of
from actors.core.pipeline_spec.form import job_type_of, steps_as_written
from actors.core.spec.files import takes_files
from actors.core.spec.problems import Path, Problems
from actors.limits import FILE_SOURCES, PIPELINE_BYTES
from actors.model.pipeline import StepSpec


def without_place(job: Mapping[str, Any], *, as_modules: bool = False) -> set[str]:
    """Return which of `files` and `artifacts` a written job has no place for.

    With `as_modules`, a script takes its `files` if they can all be modules.
    """
    job_type = job_type_of(job.get("type"))
    if job_type is None:
        return set()
    if job_type.files in ("directory", "container"):
        return set() if takes_files(job_type, job.get("cwd")) else {"files"}
    are_modules = not any(entries_of(job, "dataset")) and not any(entries_of(job, "secret"))
    return (
        {"artifacts"} if job_type.files and as_modules and are_modules else {"artifacts", "files"}
    )


class SharedFiles:
    """Puts a pipeline's `files` into its steps, and remembers which steps got them."""

    def __init__(self, pipeline: Mapping[str, Any]) -> None:
        self._files: Any = pipeline.get("files")
        self._receivers: dict[Path, bool] = {}  # whether each has files of its own too

    def added_to(self, pipeline: dict[str, Any], problems: Problems) -> dict[str, Any]:
        """Return a pipeline without `files`, whose steps have them. It must have no `defaults`."""
        if not (shared := self._files):
            return pipeline
        for i, _ in entries_of(pipeline, "step"):
            problems.add(("files", i, "step"), "only a step can use the artifacts of another step")
        whole = {k: dict(v) if type(v) is dict else v for k, v in pipeline.items() if k != "files"}
        steps = [
            (section, name, step)
            for section, name, step in steps_as_written(pipeline)
            if job_type_of(step.get("type")) and "files" not in without_place(step)
        ]
        if len(json.dumps(shared, default=str)) * len(steps) > PIPELINE_BYTES:
            problems.add(("files",), f"in all steps, they exceed {PIPELINE_BYTES} (PIPELINE_BYTES)")
            return whole
        for section, name, step in steps:
            if (own := step.get("files")) in (None, []):
                files = shared
            elif problem := _merge_problem(shared, own):
                problems.add((section, name, "files"), problem)
                continue
            else:
                files = [*shared, *own]
            whole[section][name] = step | {"files": files}
            self._receivers[section, name] = bool(own)
        return whole

    def written_at(self, path: Path) -> Path:
        """Return the path at which the user wrote a part of a step's `files`."""
        if path[2:3] != ("files",) or path[:2] not in self._receivers:
            return path
        if not self._receivers[path[:2]]:
            return path[2:]
        if len(path) == 3 or not isinstance(i := path[3], int):
            return path
        count = len(self._files)
        return path[2:] if i < count else (*path[:3], i - count, *path[4:])

    def problems(
        self, steps: Sequence[StepSpec], where: Mapping[str, Path]
    ) -> Iterator[tuple[Path, str]]:
        """Yield the problems of `files` in a pipeline whose steps are each valid by themselves."""
        if self._files and not self._receivers:
            why = "JavaScript steps and steps with cwd get none"
            yield ("files",), f"no step gets these files, because {why}"
        givers = {step.name for step in steps if step.pipeline or "artifacts" in step.job}
        for step in steps:
            for i, name in entries_of(step.job, "step"):
                if name not in givers:
                    path = (*where[step.name], "files", i, "step")
                    yield path, f"{name} has no artifacts; list the files that it leaves"


def _merge_problem(shared: Any, own: Any) -> str:
    if type(shared) is not list or type(own) is not list:
        return "the pipeline has files too, so both must be lists, not templates"
    if len(shared) + len(own) > FILE_SOURCES:
        return f"with the pipeline's, there are more than {FILE_SOURCES} (FILE_SOURCES)"
    return ""
