"""Refuse a pipeline whose runs are certain to meet a wrong value, unless it ignores that code.

`actors/core/dag/missing_values.py` and `condition.py` fail the steps for which only a run can tell.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from actors.core.dag.condition import MISMATCHED_TYPES, QUOTES, literals_by_name
from actors.core.dag.graph import Graph, Node, filled_parts, graph_of
from actors.core.dag.missing_values import MISSING_VALUE
from actors.core.dag.template import Ref, read_ref, refs_in, refs_in_text
from actors.core.dag.trigger import defaults_of
from actors.core.spec.date_formats import MALFORMED_DATE, date_problems
from actors.core.spec.ignored_codes import ignored_codes, refusal_text
from actors.core.spec.problems import Path, shown
from actors.model.pipeline import PipelineSpec, StepSpec

_Found = Iterator[tuple[Path, str]]
_TYPES: Final[dict[str, tuple[type, ...]]] = {
    "array": (),
    "boolean": (bool,),
    "integer": (int, float),
    "number": (int, float),
    "object": (),
    "string": (str,),
}


def wrong_values(spec: PipelineSpec, given: Mapping[str, Any] | None) -> _Found:
    """Yield the problems of a valid pipeline.

    `given` has the inputs that its own schedule or trigger gives, or is None if it has neither.
    """
    graph = graph_of(spec)
    if MALFORMED_DATE not in spec.ignore:
        for (name, *inner), problem in date_problems(spec.inputs, defaults_of(spec)):
            yield ("inputs", "properties", name, "default", *inner), problem
    unconditional = _unconditional(graph)
    for name, node in graph.nodes.items():
        ignored = {*spec.ignore, *ignored_codes(node.spec.job)}
        found = list(_in_description(node.spec, graph))
        if MISMATCHED_TYPES not in ignored:
            found += _mismatches(node, spec, graph)
        if MISSING_VALUE not in ignored and given is not None and name in unconditional:
            found += _never_given(node.spec, spec, given)
        yield from (((*node.spec.path, *path), problem) for path, problem in found)


def _unconditional(graph: Graph) -> set[str]:
    """Return the steps that every run starts, unless an earlier step fails."""
    found: set[str] = set()
    for name in (*graph.main, *graph.final):
        node = graph.nodes[name]
        if not (node.condition or node.depends) and found.issuperset(node.requires):
            found.add(name)
    return found


def _never_given(step: StepSpec, spec: PipelineSpec, given: Mapping[str, Any]) -> _Found:
    # A required input without a value keeps the run from starting, which has its own message.
    known = {*defaults_of(spec), *given, *(spec.inputs or {}).get("required", ())}
    for path, ref in refs_in_text(filled_parts(step)):
        if ref.root == "inputs" and ref.path and ref.path[0] not in known:
            cause = f"{ref} has no value in the runs that this pipeline starts by itself"
            yield path, refusal_text(MISSING_VALUE, cause, 'give it a `default`, which may be ""')


def _mismatches(node: Node, spec: PipelineSpec, graph: Graph) -> _Found:
    for name, literals in literals_by_name(node.condition).items() if node.condition else ():
        ref = read_ref(name)
        assert ref is not None, "the names of a condition have been checked"
        type_ = _declared_type(ref, spec, graph)
        if type_ in _TYPES and not any(type(each) in _TYPES[type_] for each in literals):
            value = shown(literals[0])
            cause = f"{name} has the type {type_}, so it can't be compared with {value}"
            yield ("if",), refusal_text(MISMATCHED_TYPES, cause, QUOTES)


def _declared_type(ref: Ref, spec: PipelineSpec, graph: Graph) -> str:
    schema: Any = {"type": "string"}  # like every name of a run, and every state
    if ref.root == "inputs":
        schema = spec.inputs
    elif ref.part == "output":
        schema = _output_schema(graph.nodes[ref.name].spec)
    for step in ref.path:
        schema = schema.get("properties", {}).get(step) if isinstance(schema, dict) else None
    return str(schema.get("type")) if isinstance(schema, dict) else ""


def _output_schema(step: StepSpec) -> Any:
    if step.map is not None:
        return {"type": "array"}
    if step.job.get("tasks", 1) != 1:
        return None
    is_text = step.job.get("output_format") == "text"
    return {"type": "string"} if is_text else step.job.get("output_schema")


def _in_description(step: StepSpec, graph: Graph) -> _Found:
    """Yield the templates in a gate's description that have no value while the gate waits."""
    for path, ref in refs_in(step.gate.description if step.gate else "", ("gate", "description")):
        if isinstance(ref, str):
            yield path, ref
        elif ref.root in ("item", "map"):
            yield path, f"{ref} is not available in the description of a gate"
        elif ref.root == "steps" and ref.name not in graph.before(step.name):
            yield path, f"{ref} needs a step that finishes before this gate; name it in `needs`"
