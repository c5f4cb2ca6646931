"""Tell training from validation, so that numbers with the same name don't share a curve.

A curve has the name that the program prints. It gets a prefix only once two phases use that name.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final, NamedTuple

import msgspec

from actors.core.metrics.names import PHASES, better_end, phase_in
from actors.core.metrics.series import Point

_PHASE: Final = re.compile(
    rf"(?<![\w/.@])({'|'.join(PHASES)})(?:_\d)?(?![\w/-]|\.\w)", re.IGNORECASE | re.ASCII
)
_TAG_OPENERS: Final = ("(", "[", '"', "'", "=", ": ")
_WITHOUT_PHASE: Final = ("epoch", "lr", "learning_rate")
_SEVERAL: Final = "*"
_NEIGHBORS: Final = 8


class Printed(NamedTuple):
    """A number in a line. `start` is the position of its name."""

    name: str
    number: float
    start: int = 0
    phase: str = ""


class Source(msgspec.Struct):
    """The phase that prints a name, and some other names on its first line.

    If the curve `is_older` than this record, the phase of its first points is unknown.
    """

    phase: str
    neighbors: list[str]
    is_older: bool

    @property
    def only_phase(self) -> str:
        """The phase of the curve that has the printed name."""
        return "" if self.phase == _SEVERAL else self.phase


def with_phases(line: str, numbers: list[Printed], *, is_bar: bool) -> list[Printed]:
    """Give each number the phase that its line names, unless its own name has one."""
    scores = [each for each in numbers if better_end(each.name)]
    marks = [(found.start(), PHASES[found[1].lower()]) for found in _PHASE.finditer(line)]
    if scores and phase_in(scores[0].name) and not is_bar:  # a bar's numbers have no fixed order
        named = [(each.start, phase_in(each.name)) for each in scores if phase_in(each.name)]
        marks = sorted([*marks, *named])
    if not marks:
        return numbers
    # In `loss=1 (val)`, the phase follows its numbers.
    first, last = marks[0][0], marks[-1][0]
    are_tags = bool(scores) and scores[0].start < first and scores[-1].start < last
    are_tags = are_tags and line.endswith(_TAG_OPENERS, 0, last)

    def phase_of(each: Printed) -> str:
        before = [phase for start, phase in marks if start < each.start]
        if phase_in(each.name):
            return "best" if before[-1:] == ["best"] else ""
        if are_tags:
            return marks[min(len(before), len(marks) - 1)][1]
        return before[-1] if before else ""

    is_uniform = len({phase_in(each.name) or phase_of(each) for each in scores}) <= 1
    names = [each.name for each in numbers]
    return [
        each._replace(phase=phase_of(each))
        if each.name.lower() not in _WITHOUT_PHASE
        and (is_uniform or better_end(each.name) or names.count(each.name) > 1)
        else each
        for each in numbers
    ]


def curve_of(
    printed: Printed,
    line: Collection[str],
    sources: dict[str, Source],
    curves: dict[str, list[Point]],
) -> str:
    """Return the curve for a number, given the names on its line. This may rename another curve."""
    name, phase = printed.name, printed.phase
    others = [each for each in line if each != name]
    if (source := sources.get(name)) is None:
        source = sources[name] = Source(phase, others[:_NEIGHBORS], name in curves)
    if (source.phase or "train") == (phase or "train"):
        is_other_loop = not (phase or phase_in(name)) and _are_unrelated(source.neighbors, others)
        return f"{name}_2" if is_other_loop and better_end(name) else name
    if source.phase == "train" and f"train_{name}" in curves:
        source.phase = ""  # the other curve has the averages, for example
    if source.only_phase:
        if name in curves and not source.is_older:
            renamed = curve_of(Printed(f"{source.phase}_{name}", 0), (), sources, curves)
            curves.setdefault(renamed, curves.pop(name))
        source.phase = _SEVERAL
    return curve_of(Printed(f"{phase}_{name}", 0), (), sources, curves) if phase else name


def _are_unrelated(first: list[str], second: list[str]) -> bool:
    """Return whether two lines without a phase have so little in common that they differ in it."""
    return (
        len(first) > 1
        and len(second) > 1
        and set(first).isdisjoint(second)
        and set(map(phase_in, (*first, *second))) <= {"", "best"}
    )
