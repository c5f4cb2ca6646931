"""Type-check a pipeline's edges: compare each step's output schema with the next step's input."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from actors.core.dag.graph import mentions, required_by
from actors.core.dag.path import Path as DataPath
from actors.core.dag.path import text_of_path
from actors.core.dag.template import Ref, TemplateError, parse
from actors.core.pipeline_spec.subsumption import subsumes
from actors.core.spec.problems import Path
from actors.model.notice import Notice
from actors.model.pipeline import StepSpec
from actors.model.templates import CODE

_UNKNOWN: Final[Any] = None


def edge_problems(
    steps: list[StepSpec], where: dict[str, Path]
) -> Iterator[tuple[Path, str | Notice]]:
    """Yield an error's message for each edge that can't fit, and a notice if it may not fit."""
    known = {step.name: step for step in steps}
    for step in steps:
        taken, required = step.job.get("input_schema"), required_by(mentions(step))
        for path, source, data_path, at in _edges(step):
            other = known[source]
            wanted = _at(taken, at) if taken is not None else _UNKNOWN
            is_optional = bool(other.condition) and (step.is_final or source not in required)
            for finding in _compare(other, data_path, wanted, is_optional=is_optional):
                yield (*where[step.name], *path), finding


def _edges(step: StepSpec) -> Iterator[tuple[Path, str, DataPath, DataPath | None]]:
    """Yield (place, step, path of its output, path of the input that it becomes).

    The last one is None where it is only a part of a text.
    """
    for part in step.input_from:
        if part.name:
            yield ("input_from", part.name), part.job, part.path, (part.name,)
        else:
            yield ("input_from",), part.job, part.path, ()
    yield from _holes(step.job.get("input"), (), ("input",))
    rest = {key: item for key, item in step.job.items() if key not in ("input", *CODE)}
    for path, source, data_path, _ in _holes(rest, (), ()):
        yield path, source, data_path, None
    if step.map is not None and isinstance(step.map.over, str) and not step.input_from:
        for path, source, data_path, _ in _holes(step.map.over, (), ("map", "over")):
            yield path, source, (*data_path, 0), () if "input" not in step.job else None


def _holes(
    value: Any, at: DataPath, path: Path
) -> Iterator[tuple[Path, str, DataPath, DataPath | None]]:
    if isinstance(value, str):
        try:
            pieces = parse(value) if "${" in value else []
        except TemplateError:
            return  # has a problem of its own
        for piece in pieces:
            if isinstance(piece, Ref) and piece.root == "steps" and piece.part == "output":
                yield path, piece.name, piece.path, at if len(pieces) == 1 else None
    elif isinstance(value, dict):
        for key, item in value.items():
            yield from _holes(item, (*at, str(key)), (*path, str(key)))
    elif isinstance(value, list):
        for i, item in enumerate(value):
            yield from _holes(item, (*at, i), (*path, i))


def _compare(
    source: StepSpec, path: DataPath, wanted: Any, *, is_optional: bool
) -> Iterator[str | Notice]:
    """Yield what is wrong with one edge. Without an output schema, only a run can tell."""
    name = source.name
    whole = _output_schema(source)
    if whole is _UNKNOWN:
        return
    given, problem, may_miss = _part(whole, path)
    if problem:
        yield f"the output of {name} has no {text_of_path(path)}: {problem}"
        return
    if may_miss:
        text = f"the output of {name} may have no {text_of_path(path)}"
        yield Notice("doubtful_input", text, "list the field under `required` in its output_schema")
    if given is _UNKNOWN or wanted is _UNKNOWN:
        return
    verdict = subsumes(wanted, given)
    if verdict.answer != "yes":
        at = text_of_path(tuple(step for step in verdict.path if step not in ("[]", "*")))
        said = f"{at[1:]}: {verdict.why}" if at else verdict.why
        if verdict.answer == "no":
            yield f"the output of {name} doesn't fit the input_schema: {said}"
        else:
            text = f"the output of {name} may not fit the input_schema: {said}"
            yield Notice("doubtful_input", text, "describe the value alike in both schemas")
        return
    may_not_succeed = source.continue_on_failure or is_optional
    if may_not_succeed and subsumes(wanted, {"type": "null"}).answer != "yes":
        text = (
            f"if {name} does not succeed, its output is null, which the input_schema does not "
            "accept"
        )
        yield Notice("doubtful_input", text, "add null to the input_schema's `type`")


def _output_schema(source: StepSpec) -> Any:
    """What a step puts out, as a schema; _UNKNOWN where nothing is said."""
    schema = source.job.get("output_schema", _UNKNOWN)
    if schema is _UNKNOWN:
        return _UNKNOWN
    if source.map is not None:
        least = source.map
        if least.min_percent or least.min_success >= 0:
            schema = {"anyOf": [schema, {"type": "null"}]}
        schema = {"type": "array", "items": schema}
    elif source.job.get("tasks", 1) != 1:
        schema = {"type": "array", "items": {"anyOf": [schema, {"type": "null"}]}}
    return schema


def _part(schema: Any, path: DataPath) -> tuple[Any, str, bool]:
    """Return (the schema at a path, why there is none, whether there may be nothing there)."""
    may_miss = False
    for step in path:
        if not isinstance(schema, dict):
            return _UNKNOWN, "", may_miss
        kind = schema.get("type")
        if isinstance(step, int) and kind == "array":
            schema = schema.get("items", True)
            continue
        if step == "length" and kind == "string":
            return _UNKNOWN, "", may_miss
        if kind != "object" and "properties" not in schema:
            if isinstance(kind, str) and kind not in ("object", "array"):
                return _UNKNOWN, f"it is a {kind}", may_miss
            return _UNKNOWN, "", may_miss
        has = schema.get("properties", {})
        if str(step) not in has:
            if schema.get("additionalProperties", True) is False:
                return _UNKNOWN, "its output_schema does not define that field", may_miss
            return _UNKNOWN, "", may_miss
        may_miss = may_miss or str(step) not in schema.get("required", ())
        schema = has[str(step)]
    return schema, "", may_miss


def _at(schema: Any, at: DataPath | None) -> Any:
    """Return what an input schema asks of one place; _UNKNOWN where nothing is said."""
    if at is None:
        return _UNKNOWN
    for step in at:
        if not isinstance(schema, dict):
            return _UNKNOWN
        if isinstance(step, int):
            schema = schema.get("items", _UNKNOWN)
            continue
        has, others = schema.get("properties", {}), schema.get("additionalProperties", _UNKNOWN)
        schema = has.get(str(step), others)
    return schema
