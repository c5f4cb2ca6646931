"""Find the templates through which the holder of a narrow token may choose code or files.

Any program may run an argument or open it as a file, so no program counts as safe. An argument
does, if the schema of its input rules out free text.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from actors.core.dag.template import Ref, refs_in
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
_WORD_CLASS: Final = r"\[-?(?:[a-z]-[a-z]|[A-Z]-[A-Z]|[0-9]-[0-9]|[\w.]|\\[dw.-])++-?\]"
_WORD_PART: Final = rf"(?:[\w+*?-]|\\[dw.-]|\{{[0-9,]+\}}|{_WORD_CLASS})"
# An anchored pattern that allows nothing but letters, digits, `_`, `.` and `-`.
_WORD_PATTERN: Final = re.compile(rf"\^(?:{_WORD_PART}|\((?:\?:)?(?:{_WORD_PART}|\|)*+\))*+\$")
_RESTRICT_IT: Final = (
    "pass the value in the step's `input`, or use a pipeline input with an `enum`, a numeric "
    "type or a `pattern` such as ^[a-z0-9]+$"
)


def risky_templates(spec: PipelineSpec) -> Iterator[SpecWarning]:
    """Yield a warning for each key through which inputs can choose what a step runs.

    Outputs and items count too, because they may be derived from the inputs.
    """
    for step in spec.steps:
        for key, value in step.job.items():
            deciding, arguments = _parts(step, key, value)
            if _data_in(deciding):
                remedy = "write that value in the spec"
            elif any(_is_free(spec, step, ref) for ref in _data_in(arguments)):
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


def _data_in(value: Any) -> list[Ref]:
    refs = (ref for _, ref in refs_in(value) if isinstance(ref, Ref))
    return [ref for ref in refs if ref.root in ("inputs", "item") or ref.part == "output"]


def _is_free(spec: PipelineSpec, step: StepSpec, ref: Ref) -> bool:
    """Return whether the holder may be able to fill a template with any text."""
    sources = [ref]
    if ref.root == "item" and step.map is not None:
        sources = _data_in(step.map.over)
        if isinstance(step.map.over, str):  # the list is one value, which has the items
            sources = [each._replace(path=(*each.path, 0, *ref.path)) for each in sources]
    return not all(
        source.root == "inputs" and _is_restricted(spec.inputs, source.path) for source in sources
    )


def _is_restricted(schema: Any, path: tuple[str | int, ...] = ()) -> bool:
    """Return whether a JSON Schema certainly allows no free text at a path into its value."""
    if not isinstance(schema, dict):
        return False
    if "enum" in schema or "const" in schema:
        return True
    for key, holds in (("allOf", any), ("anyOf", all), ("oneOf", all)):
        if key in schema and holds(_is_restricted(each, path) for each in schema[key]):
            return True
    if path and isinstance(path[0], str):
        return _is_restricted(schema.get("properties", {}).get(path[0]), path[1:])
    restricted = {"boolean", "integer", "null", "number"}
    if _WORD_PATTERN.fullmatch(schema.get("pattern", "")):
        restricted.add("string")
    items = [schema.get("items"), *schema.get("prefixItems", ())]
    if all(_is_restricted(each, path[1:]) for each in items):
        restricted.add("array")
    types = schema.get("type")
    return restricted.issuperset(types if isinstance(types, list) else [types])
