"""Tell the templates that may yield any text from those whose schema restricts their value."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any, Final

from actors.core.dag.template import Ref, refs_in
from actors.model.json_path import follow
from actors.model.pipeline import StepSpec

_WORD_CLASS: Final = r"\[-?(?:[a-z]-[a-z]|[A-Z]-[A-Z]|[0-9]-[0-9]|[\w.]|\\[dw.-])++-?\]"
_WORD_PART: Final = rf"(?:[\w+*?-]|\\[dw.-]|\{{[0-9,]+\}}|{_WORD_CLASS})"
# An anchored pattern that allows nothing but letters, digits, `_`, `.` and `-`.
_WORD_PATTERN: Final = re.compile(rf"\^(?:{_WORD_PART}|\((?:\?:)?(?:{_WORD_PART}|\|)*+\))*+\$")


def data_in(value: Any) -> list[Ref]:
    """Return the templates of a value that name an input, an item or an output."""
    refs = (ref for _, ref in refs_in(value) if isinstance(ref, Ref))
    return [ref for ref in refs if ref.root in ("inputs", "item") or ref.part == "output"]


class FreeText:
    """The schemas of a pipeline's inputs, and of its jobs' outputs."""

    def __init__(self, inputs: Any, steps: Iterable[StepSpec]) -> None:
        self._inputs = inputs
        self._outputs = {step.name: step.job.get("output_schema") for step in steps if not step.map}

    def is_in(self, step: StepSpec, ref: Ref) -> bool:
        """Return whether one of a step's templates from `data_in` may be filled with any text."""
        sources = [ref]
        if ref.root == "item" and step.map is not None:
            sources = data_in(step.map.over)
            if isinstance(step.map.over, str):  # the list is one value, which has the items
                sources = [each._replace(path=(*each.path, 0, *ref.path)) for each in sources]
        return not all(_is_restricted(self._schema_of(each), each.path) for each in sources)

    def is_list(self, ref: Ref) -> bool:
        """Return whether a template certainly yields a list."""
        path = [part for name in ref.path for part in ("properties", name)]
        return bool(follow(self._schema_of(ref), (*path, "type")) == "array")

    def _schema_of(self, ref: Ref) -> Any:
        return self._inputs if ref.root == "inputs" else self._outputs.get(ref.name)


def _is_restricted(schema: Any, path: tuple[str | int, ...]) -> bool:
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
