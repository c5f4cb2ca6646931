"""Find the conditions and triggers that no run of a pipeline can satisfy."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from actors.core.dag.expression import Expression
from actors.core.dag.template import read_ref
from actors.core.spec.problems import shown
from actors.core.text.spelling import alternatives
from actors.model.notice import Notice, Refusal
from actors.model.run import RUN_TERMINAL, STEP_TERMINAL

_STATES: Final = {"run": RUN_TERMINAL, "steps": STEP_TERMINAL}


def constant_comparisons(condition: Expression, inputs: dict[str, Any]) -> Iterator[Notice]:
    """Yield a refusal for each comparison of a state or an input with a value that it never has."""
    operands = {part.op: part.value for part in condition.parts}
    is_comparison = condition.op not in ("and", "or") and "name" in operands
    if is_comparison and (value := operands.get("literal")) is not None:
        name = operands["name"]
        choices = _schema_of(name, inputs).get("enum")
        if choices and condition.op in ("==", "!=") and value not in choices:
            remedy = alternatives(str(value), list(map(str, choices)))
            yield Refusal("constant_condition", f"{name} is never {shown(value)}", remedy)
    for part in condition.parts:
        yield from constant_comparisons(part, inputs)


def missing_input(inputs: dict[str, Any] | None, given: str = "") -> Notice | None:
    """Return a refusal if runs can't start with only the input `given`."""
    schema = inputs or {}
    for name in schema.get("required", ()):
        if name != given and "default" not in _property(schema, name):
            text = f"no run can start this way: the input {shown(name)} needs a default"
            return Refusal("missing_input", text, "give it one in the pipeline's `inputs`")
    return None


def _schema_of(name: str, inputs: dict[str, Any]) -> dict[str, Any]:
    ref = read_ref(name)
    assert ref is not None, "the names of a condition have been checked"
    if ref.part == "state":
        return {"enum": _STATES[ref.root]}
    schema = inputs if ref.root == "inputs" else {}
    for step in ref.path:
        schema = _property(schema, step)
    return schema


def _property(schema: dict[str, Any], name: str | int) -> dict[str, Any]:
    found = schema.get("properties", {}).get(name)
    return found if isinstance(found, dict) else {}
