"""Evaluate a step's `if`, and find the values that its author hardly expects.

A comparison of two types, and an output that nobody wrote, are wrong values. Any other null only
gets a warning, which changes no result. A comparison with `null` shows that the author expects a
missing value, and comparisons with literals of several types show that each type is expected.
An output that a failure has prevented gets no warning, because the run already shows that failure.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import Any, Final, NamedTuple

from actors.core.dag.expression import Expression, is_comparable, judge, names_in
from actors.core.dag.missing_values import MISSING_VALUE, WrongValue, tolerated, unwritten
from actors.core.dag.template import Ref, TemplateError, read_ref
from actors.core.dag.values import Values
from actors.core.spec.ignored_codes import refusal_text
from actors.core.spec.problems import shown
from actors.core.text.written_numbers import plain
from actors.model.notice import Notice

MISMATCHED_TYPES: Final = "mismatched_types"
QUOTES: Final = "put quotes around text, but not around numbers, true or false"
_LISTED: Final = 4
_SIGNS: Final = ("==", "!=", "<", "<=", ">", ">=")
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
    """Evaluate a condition. A name without a value is null. Raises TemplateError."""
    evaluation = _Evaluation(condition, values)
    holds = bool(judge(condition, evaluation.lookup, evaluation.compared))
    seen = (f"{name} is {value}" for name, value in evaluation.seen.items())
    warnings = (*tolerated(evaluation.wrong_values(), values), *evaluation.warnings())
    return Judged(holds, ", ".join(islice(seen, _LISTED)), warnings)


class _Evaluation:
    """Observes the names and the comparisons that one evaluation reaches."""

    def __init__(self, condition: Expression, values: Values) -> None:
        self.seen: dict[str, str] = {}
        self._values = values
        lost = (name for name in names_in(condition) if values.is_lost_to_failure(_ref(name)))
        self._optional = {*_tested_for_null(condition), *lost}
        self._needed: set[str] = set()  # the names that get a warning if they are missing
        self._literals = literals_by_name(condition)
        self._mismatches: list[WrongValue] = []
        self._with_null: list[Notice] = []

    def lookup(self, name: str) -> Any:
        try:
            value = plain(self._values.resolve(_ref(name)))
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
        elif is_comparable(left, right, comparison.op):
            return
        elif nulls:
            self._with_null.append(_mismatch(comparison, left, right).warning)
            self._needed -= nulls  # the mismatch names them already
        elif not any(map(self._is_expected, comparison.parts, (left, right))):
            self._mismatches.append(_mismatch(comparison, left, right))

    def _is_expected(self, part: Expression, value: Any) -> bool:
        literals = self._literals.get(part.value, ()) if part.op == "name" else ()
        types = {_TYPES[type(each)] for each in literals}
        return len(types) > 1 and _TYPES.get(type(value)) in types

    def wrong_values(self) -> Iterator[WrongValue]:
        optional_steps = {_ref(name).name for name in self._optional}
        for ref in map(_ref, self.seen):
            if self._is_unwritten(ref) and ref.name not in optional_steps:
                yield unwritten(ref.name)
        yield from self._mismatches

    def warnings(self) -> Iterator[Notice]:
        yield from self._with_null
        doubtful = self._needed - self._optional
        for name in self.seen:
            ref = _ref(name)
            is_doubtful = name in doubtful and not self._is_unwritten(ref)
            if is_doubtful and (cause := self._values.why_missing(ref)):
                text = f"{name} is missing, because {cause}, so it counts as null"
                yield Notice(MISSING_VALUE, text, "if you expect that, also compare it with `null`")

    def _is_unwritten(self, ref: Ref) -> bool:
        return ref.part == "output" and self._values.wrote_no_output(ref.name)


def literals_by_name(condition: Expression) -> dict[str, list[Any]]:
    """Return the literals, apart from null, with which a condition compares each name."""
    found: dict[str, list[Any]] = {}
    for comparison in _comparisons(condition):
        operands = {part.op: part.value for part in comparison.parts}
        if "name" in operands and operands.get("literal") is not None:
            found.setdefault(operands["name"], []).append(operands["literal"])
    return found


def _comparisons(expression: Expression) -> Iterator[Expression]:
    if expression.op in _SIGNS:
        yield expression
    for part in expression.parts:
        yield from _comparisons(part)


def _tested_for_null(condition: Expression) -> Iterator[str]:
    for comparison in _comparisons(condition):
        if _NULL in comparison.parts:
            yield from names_in(comparison)


def _mismatch(comparison: Expression, left: Any, right: Any) -> WrongValue:
    sign = comparison.op
    sides = " with ".join(map(_operand, comparison.parts, (left, right)))
    cause, result = f"`{sign}` can't compare {sides}", "true" if sign == "!=" else "false"
    first, second = (_TYPES.get(type(value), shown(value)) for value in (left, right))
    types = f": {first} never equals {second}" if sign in ("==", "!=") else ""
    has_literal = any(part.op == "literal" for part in comparison.parts)
    remedy = QUOTES if has_literal and "text" in (first, second) else ""
    return WrongValue(
        refusal_text(MISMATCHED_TYPES, cause + types, remedy or "compare values of one type"),
        Notice(MISMATCHED_TYPES, f"{cause}, so it is {result}{types}", remedy),
    )


def _ref(name: str) -> Ref:
    ref = read_ref(name)
    assert ref is not None, "names are checked when a definition is read"
    return ref


def _operand(part: Expression, value: Any) -> str:
    return f"{part.value} ({shown(value)})" if part.op == "name" else shown(value)
