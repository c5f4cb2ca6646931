"""Find the templates through which the holder of a narrow token may choose code or files.

Any program may run an argument or open it as a file, so no program counts as safe. An argument
does, if the schema of its input rules out free text.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from actors.core.dag.free_text import FreeText, data_in
from actors.core.spec.ignored_codes import ignored_codes
from actors.core.spec.problems import format_path
from actors.model.notice import Notice
from actors.model.pipeline import PipelineSpec, StepSpec
from actors.model.spec_warning import SpecWarning
from actors.model.templates import CODE

# A template in any other key of a job gets a warning, so a new key counts as risky.
_HARMLESS: Final = CODE | {
    *("input", "name", "labels", "priority", "resources", "concurrency", "retry", "on_failure"),
    *("ignore", "tasks", "parallelism", "min_success", "fail_fast"),
    *("timeout", "total_timeout", "idle_timeout", "schedule_timeout", "expires", "kill_grace"),
}
# Variables through which loaders and interpreters find code.
_SEARCH_VARIABLE: Final = re.compile(r".*PATH|LD_.*|.*_OPT(ION)?S|BASH_ENV")
_RESTRICT_IT: Final = (
    "pass the value in the step's `input`, or use a pipeline input with an `enum`, a numeric "
    "type or a `pattern` such as ^[a-z0-9]+$"
)


def risky_templates(spec: PipelineSpec) -> Iterator[SpecWarning]:
    """Yield a warning for each key through which inputs can choose what a step runs.

    Outputs and items count too, because they may be derived from the inputs.
    """
    free = FreeText(spec.inputs, spec.steps)
    for step in spec.steps:
        for key, value in step.job.items():
            deciding, arguments = _parts(step, key, value)
            if data_in(deciding):
                remedy = "write that value in the spec"
            elif any(free.is_in(step, ref) for ref in data_in(arguments)):
                remedy = _RESTRICT_IT
            else:
                continue
            text = (
                f"step {step.name} of the pipeline {spec.name} has a template in `{key}`, so "
                "the inputs of a narrow token may decide what the step runs or can reach"
            )
            notice = Notice("risky_template", text, remedy)
            is_ignored = notice.code in (*spec.ignore, *ignored_codes(step.job))
            yield SpecWarning(format_path((*step.path, key)), notice, is_ignored=is_ignored)


def _parts(step: StepSpec, key: str, value: Any) -> tuple[Any, Any]:
    """Split a key's value into the part in which any input is risky, and its arguments."""
    if key == "environment" and isinstance(value, dict):
        secrets = [item for item in value.values() if isinstance(item, dict)]
        return secrets, [item for name, item in value.items() if _SEARCH_VARIABLE.fullmatch(name)]
    if key in ("entrypoint", "command") and isinstance(value, list):
        has_program = key == "entrypoint" or not step.job.get("entrypoint")
        return (value[:1], value[1:]) if has_program else (None, value)
    if key == "args":
        return None, value
    return None if key in _HARMLESS else value, None
