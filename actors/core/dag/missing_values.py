"""Evaluate a step's `if`, and warn about the missing values that its author hardly expects.

A warning changes no state. A comparison with `null` shows that the author expects a missing value.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Any, Final, NamedTuple

from actors.core.dag.expression import Expression, is_comparable, judge
from actors.core.dag.graph import refs_of
from actors.core.dag.template import Ref, TemplateError, read_ref
from actors.core.dag.values import Values
from actors.core.job.work import brief
from actors.core.spec.problems import shown
from actors.model.pipeline import StepSpec

_LISTED: Final = 4
_NULL: Final = Expression("literal", (), None)


class Judged(NamedTuple):
    """The result of a condition, the values that it saw, and its warnings."""

    holds: bool
    seen: str = ""
    warnings: tuple[str, ...] = ()


def judge_condition(condition: Expression, values: Values) -> Judged:
    """Evaluate a condition. A name without a value is null."""
    seen: dict[str, str] = {}
    expected: set[str] = set()  # the steps whose output is tested for null
    warnings: list[str] = []

    def lookup(name: str) -> Any:
        try:
            value = values.resolve(_ref(name))
        except TemplateError:
            seen[name] = "missing"
            return None
        seen[name] = shown(value)
        return value

    def compared(comparison: Expression, left: Any, right: Any) -> None:
        sign, parts = comparison.op, comparison.parts
        if sign in ("==", "!="):
            if _NULL in parts:
                expected.update(_ref(part.value).name for part in parts if part.op == "name")
        elif not is_comparable(left, right, sign):
            sides = " with ".join(map(_operand, parts, (left, right)))
            warnings.append(f"`{sign}` can't compare {sides}, so it is false")

    holds = bool(judge(condition, lookup, compared))
    used = (ref.name for ref in map(_ref, seen) if ref.part == "output")
    warnings += _unwritten([name for name in used if name not in expected], values)
    listed = ", ".join(f"{name} is {value}" for name, value in islice(seen.items(), _LISTED))
    return Judged(holds, listed, bounded(warnings))


def unwritten_outputs(spec: StepSpec, values: Values) -> Iterator[str]:
    """Yield a warning for each output that a step's templates or input use, but nobody wrote."""
    refs = (ref for path, ref in refs_of(spec) if path != ("if",) and isinstance(ref, Ref))
    used = [ref.name for ref in refs if ref.part == "output"]
    return _unwritten([*used, *(source.job for source in spec.input_from)], values)


def bounded(warnings: Iterable[str]) -> tuple[str, ...]:
    """Return the first few different warnings, as a step's record can hold them."""
    return tuple(map(brief, islice(dict.fromkeys(warnings), _LISTED)))


def _unwritten(steps: list[str], values: Values) -> Iterator[str]:
    for name in filter(values.wrote_no_output, dict.fromkeys(steps)):
        yield (
            f"steps.{name}.output is empty, because {name} succeeded without writing an output; "
            "write it to $JOBD_OUTPUT, return it from the function, or list it in the "
            "sub-pipeline's `outputs`"
        )


def _ref(name: str) -> Ref:
    ref = read_ref(name)
    assert ref is not None, "names are checked when a definition is read"
    return ref


def _operand(part: Expression, value: Any) -> str:
    return f"{part.value} ({shown(value)})" if part.op == "name" else shown(value)
