"""Tell a Python function where its large values are, and decide whether it has left any.

The result of a pipeline's step or of a broadcast may become another job's input, which would lack
the files. Such a result therefore keeps all data in its output.
"""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.files.work_port import FILES
from actors.core.job.work import part_of
from actors.core.python.tags import FILE
from actors.core.python.variables import (
    ARGUMENT_FILES,
    ARGUMENTS,
    RESULT_FILES,
    RESULTS,
    SMALL_OUTPUT,
)
from actors.core.supervisor.launch import InPool, Launch
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.model.job import Job
from actors.model.spec import JobSpec


def is_call(spec: JobSpec) -> bool:
    """Return whether a job calls a Python function."""
    return spec.type == "python" and "function" in spec.backend


def with_value_folders(launch: Launch, spec: JobSpec, job: Job, top: str) -> Launch:
    """Name the folders of a call. `top` is its attempt's directory, which may not exist."""
    has_files = not part_of(job)
    is_small = spec.cache is not None or spec.output_schema is not None or job.parent
    variables = {SMALL_OUTPUT: "1"} if has_files and is_small else {}
    if spec.placement.pool is not None:  # its worker chooses the folders
        if not has_files:
            return launch
        return replace(launch, environment=launch.environment | variables, pool=InPool(results=top))
    if any(each.target == ARGUMENT_FILES for each in spec.files):
        variables[ARGUMENTS] = f"{top}/{ARGUMENT_FILES}"
    if has_files:
        variables[RESULTS] = f"{top}/{FILES}/{RESULT_FILES}"
    if launch.isolation is not None:
        folders = {name: variables[name] for name in (ARGUMENTS, RESULTS) if name in variables}
        launch = replace(launch, isolation=replace(launch.isolation, value_folders=folders))
    return replace(launch, environment=launch.environment | variables)


def may_have_result_files(spec: JobSpec, exit_: ExitRecord) -> bool:
    """Return whether the node has to look for files that an attempt's output names."""
    may_name = exit_.output_path is not None or FILE.encode() in (exit_.output or b"")
    return may_name and (exit_.reason, exit_.code) == ("exit", 0) and is_call(spec)
