"""Evaluate a step's `if`, and warn about the values that its author hardly expects.

A warning changes no result. A comparison with `null` shows that the author expects a missing value.
An output that a failure has prevented gets no warning, because the run already shows that failure.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import Any, Final, NamedTuple

from actors.core.dag.expression import Expression, is_comparable, judge, names_in
from actors.core.dag.missing_values import unwritten
from actors.core.dag.template import Ref, TemplateError, read_ref
from actors.core.dag.values import Values
from actors.core.spec.problems import shown
from actors.model.notice import Notice

_LISTED: Final = 4
_NULL: Final = Expression("literal", (), None)
_TYPES: Final = {
    bool: "a boolean",
    int: "a number",
    float: "a number",
    str: "text",
    list: "a list",
    dict: "a mapping",
}


class Judged(NamedTuple):
    """The result of a condition, the values that it saw, and its warnings."""

    holds: bool
    seen: str = ""
    warnings: tuple[Notice, ...] = ()


def judge_condition(condition: Expression, values: Values) -> Judged:
    """Evaluate a condition. A name without a value is null."""
    evaluation = _Evaluation(condition, values)
    holds = bool(judge(condition, evaluation.lookup, evaluation.compared))
    seen = (f"{name} is {value}" for name, value in evaluation.seen.items())
    return Judged(holds, ", ".join(islice(seen, _LISTED)), tuple(evaluation.warnings()))


class _Evaluation:
    """Observes the names and the comparisons that one evaluation reaches."""

    def __init__(self, condition: Expression, values: Values) -> None:
        self.seen: dict[str, str] = {}
        self._values = values
        lost = (name for name in names_in(condition) if values.is_lost_to_failure(_ref(name)))
        self._optional = {*_tested_for_null(condition), *lost}
        self._needed: set[str] = set()  # the names that get a warning if they are missing
        self._mismatches: list[Notice] = []

    def lookup(self, name: str) -> Any:
        try:
            value = self._values.resolve(_ref(name))
        except TemplateError:
            # An output lacks this field, which may be misspelled. In contrast, an absent input or
            # the output of a skipped step can serve as a flag.
            self._needed.add(name)
            self.seen[name] = "missing"
            return None
        self.seen[name] = shown(value)
        return value

    def compared(self, comparison: Expression, left: Any, right: Any) -> None:
        if _NULL in comparison.parts:
            return
        operands = zip(comparison.parts, (left, right), strict=True)
        nulls = {part.value for part, value in operands if value is None}
        if nulls & self._optional:
            return
        if nulls and comparison.op in ("==", "!="):
            self._needed |= nulls
        elif not is_comparable(left, right, comparison.op):
            self._mismatches.append(_mismatch(comparison, left, right))
            self._needed -= nulls  # the mismatch names them already

    def warnings(self) -> Iterator[Notice]:
        yield from self._mismatches
        optional_steps = {_ref(name).name for name in self._optional}
        doubtful = self._needed - self._optional
        for name in self.seen:
            ref = _ref(name)
            if ref.part == "output" and self._values.wrote_no_output(ref.name):
                if ref.name not in optional_steps:
                    yield unwritten(ref.name)
            elif name in doubtful and (cause := self._values.why_missing(ref)):
                yield Notice(
                    "missing_value",
                    f"{name} is missing, because {cause}, so it counts as null",
                    "if you expect that, also compare it with `null`",
                )


def _tested_for_null(expression: Expression) -> Iterator[str]:
    if expression.op in ("==", "!=", "<", "<=", ">", ">=") and _NULL in expression.parts:
        yield from names_in(expression)
    for part in expression.parts:
        yield from _tested_for_null(part)


def _mismatch(comparison: Expression, left: Any, right: Any) -> Notice:
    sign = comparison.op
    sides = " with ".join(map(_operand, comparison.parts, (left, right)))
    result = "true" if sign == "!=" else "false"
    text, remedy = f"`{sign}` can't compare {sides}, so it is {result}", ""
    if sign in ("==", "!="):
        first, second = (_TYPES.get(type(value), shown(value)) for value in (left, right))
        text += f": {first} never equals {second}"
        if any(part.op == "literal" for part in comparison.parts) and "text" in (first, second):
            remedy = "put quotes around text, but not around numbers, true or false"
    return Notice("mismatched_types", text, remedy)


def _ref(name: str) -> Ref:
    ref = read_ref(name)
    assert ref is not None, "names are checked when a definition is read"
    return ref


def _operand(part: Expression, value: Any) -> str:
    return f"{part.value} ({shown(value)})" if part.op == "name" else shown(value)
