"""Tell a Python function where its large values are, and decide whether it has left any.

The result of a pipeline's step or of a broadcast may become another job's input, which would lack
the files. Such a result, like that of a job in a pool, therefore keeps all data in its output.
"""

from __future__ import annotations

import msgspec
from msgspec.structs import replace

from actors.core.files.work_port import FILES
from actors.core.job.work import part_of
from actors.core.python.tags import FILE, VALUES_SCHEMA
from actors.core.python.variables import (
    ARGUMENT_FILES,
    ARGUMENTS,
    DISCARDED,
    RESULT_FILES,
    RESULTS,
    SMALL_OUTPUT,
)
from actors.core.store.level import level_of
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import ExitRecord, Launch
from actors.model.job import Job
from actors.model.spec import JobSpec


def is_local_call(spec: JobSpec) -> bool:
    """Return whether a job calls a Python function on its node."""
    return spec.type == "python" and "function" in spec.backend and spec.placement.pool is None


def with_value_folders(launch: Launch, view: View, spec: JobSpec, job: Job, top: str) -> Launch:
    """Name the folders of a local call. `top` is its attempt's directory, which may not exist."""
    variables = {}
    if any(each.target == ARGUMENT_FILES for each in spec.files):
        variables[ARGUMENTS] = f"{top}/{ARGUMENT_FILES}"
    if spec.files and spec.artifacts is None and not spec.cwd:
        variables[DISCARDED] = msgspec.json.encode([e.folder for e in spec.datasets]).decode()
    if not part_of(job) and level_of(view) >= VALUES_SCHEMA:
        variables[RESULTS] = f"{top}/{FILES}/{RESULT_FILES}"
        if spec.cache is not None or spec.output_schema is not None or job.parent:
            variables[SMALL_OUTPUT] = "1"
    return replace(launch, environment=launch.environment | variables)


def may_have_result_files(spec: JobSpec, exit_: ExitRecord) -> bool:
    """Return whether the node has to look for files that an attempt's output names."""
    may_name = exit_.output_path is not None or FILE.encode() in (exit_.output or b"")
    return may_name and (exit_.reason, exit_.code) == ("exit", 0) and is_local_call(spec)
