"""The curve of one number, thinned to a bounded size without losing its spikes."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from itertools import groupby
from operator import attrgetter

import msgspec

from actors import limits
from actors.model.metric import Metric, MetricValue


class Point(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A sample. `number` counts the earlier samples, including those that were thinned out."""

    number: int
    time_ms: int
    step: float | None
    value: MetricValue
    epoch: float | None = None


def metric_value(number: float) -> MetricValue:
    """Return a float in the form that is stored and shown."""
    if math.isfinite(number):
        return number
    return "NaN" if math.isnan(number) else "Infinity" if number > 0 else "-Infinity"


def add_point(
    points: list[Point],
    time_ms: int,
    step: float | None,
    value: MetricValue,
    epoch: float | None = None,
) -> None:
    """Append a sample to a curve, and thin the curve if it has become too long."""
    points.append(Point(points[-1].number + 1 if points else 0, time_ms, step, value, epoch))
    if len(points) > limits.METRIC_POINTS:
        points[:] = _thinned(points)


def _thinned(points: list[Point]) -> list[Point]:
    """Keep both ends and, of each equal stretch, the extremes and the first non-finite value."""
    # With powers of two, a later stretch consists of whole earlier stretches.
    shift = (points[-1].number // (limits.METRIC_POINTS // 4)).bit_length()
    kept = {points[0], points[-1]}
    for _, group in groupby(points, lambda point: point.number >> shift):
        stretch = list(group)
        if finite := [point for point in stretch if not isinstance(point.value, str)]:
            kept.update(pick(finite, key=attrgetter("value")) for pick in (min, max))
        kept.update([point for point in stretch if isinstance(point.value, str)][:1])
    return sorted(kept, key=attrgetter("number"))


def metric_of(name: str, values: list[MetricValue]) -> Metric:
    """Return the last and the extremes of some values."""
    finite = [value for value in values if not isinstance(value, str)]
    return Metric(name, values[-1], min(finite, default=None), max(finite, default=None))


def continued(
    earlier: Iterable[Metric], later: Sequence[Metric], *, is_anew: bool
) -> tuple[Metric, ...]:
    """Add an attempt's metrics. If it began anew, they replace their namesakes, as in a chart."""
    replaced = {each.name for each in later} if is_anew else set()
    return merged((*(each for each in earlier if each.name not in replaced), *later))


def merged(metrics: Iterable[Metric]) -> tuple[Metric, ...]:
    """Combine the metrics of several attempts, which are given oldest first."""
    values: dict[str, list[MetricValue]] = {}
    for each in metrics:
        known = (value for value in (each.min, each.max, each.last) if value is not None)
        values.setdefault(each.name, []).extend(known)
    return tuple(metric_of(*each) for each in values.items())[: limits.METRIC_SERIES]
