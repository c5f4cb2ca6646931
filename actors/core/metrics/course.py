"""Follow the numbered epochs and steps of a log, to tell whether a later attempt has started over.

Rules:
- A bar counts only through an epoch in its label, and a step only beside another number.
- A counter is back at its beginning if it is below the second value that the job has printed, and
  at most half of the highest. A job that began midway can therefore resume at that point again.
- A counter must have passed its second value, because some scripts repeat their last epoch.
- A counter that returns to its beginning within one attempt, such as the step of each epoch or the
  epoch of each fold, says nothing about a restart.
- If one counter is back but the other has continued, the job hasn't started over.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from actors.core.metrics.recognize import Reading
from actors.model.job import CounterName


class Counter(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The values of a counter so far. `second` is the first value above `first`."""

    first: float
    reached: float
    second: float | None = None
    repeats: bool = False

    def after(self, value: float) -> Counter:
        """Return the counter with a further value."""
        if value > self.reached:
            second = value if self.second is None else self.second
            return Counter(self.first, value, second, self.repeats)
        return replace(self, repeats=True) if self.is_reset_by(value) else self

    @property
    def has_advanced(self) -> bool:
        """Whether the counter has passed its second value."""
        return self.second is not None and self.reached > self.second

    def begins_with(self, value: float) -> bool:
        """Return whether a value belongs to the counter's beginning."""
        return value <= self.first if self.second is None else value < self.second

    def is_reset_by(self, value: float) -> bool:
        """Return whether a value takes the counter from its progress back to its beginning."""
        return self.has_advanced and self.begins_with(value) and value <= self.reached / 2


Course = dict[CounterName, Counter]


class Setback(NamedTuple):
    """A counter that begins with `first` again, although it had `reached` more."""

    counter: CounterName
    first: float
    reached: float


def follow(course: Course, reading: Reading) -> None:
    """Add the epoch and the step of a line."""
    if (epoch := reading.exact_epoch) is not None:
        _count(course, "epoch", epoch)
    elif reading.epoch and reading.epoch.is_named:
        _count(course, "epoch", reading.epoch.number)
    if reading.step is not None and reading.values:
        _count(course, "step", reading.step)


def _count(course: Course, name: CounterName, value: float) -> None:
    known = course.get(name)
    course[name] = known.after(value) if known else Counter(value, value)


def joined(courses: Iterable[Course]) -> Course:
    """Return the course of several attempts, without the counters that repeat."""
    by_name: dict[CounterName, list[Counter]] = {}
    for course in courses:
        for name, counter in course.items():
            by_name.setdefault(name, []).append(counter)
    return {
        name: _spanning(counters)
        for name, counters in sorted(by_name.items())
        if not any(each.repeats for each in counters)
    }


def _spanning(counters: list[Counter]) -> Counter:
    """Return one counter for the range that all of these have covered."""
    first = min(each.first for each in counters)
    reached = max(each.reached for each in counters)
    second = min((each.second for each in counters if each.second is not None), default=None)
    return Counter(first, reached, second)


def setback(earlier: Course, now: Course) -> Setback | None:
    """Return how an attempt has started over after the `joined` earlier attempts, if it has."""
    firsts = {name: now[name].first for name in earlier if name in now}
    if not all(earlier[name].begins_with(first) for name, first in firsts.items()):
        return None
    for name, first in firsts.items():
        if earlier[name].is_reset_by(first):
            return Setback(name, first, earlier[name].reached)
    return None


def is_awaited(earlier: Course, now: Course) -> bool:
    """Return whether an attempt has yet to print a counter that could show a setback."""
    return any(counter.has_advanced and name not in now for name, counter in earlier.items())
