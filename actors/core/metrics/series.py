"""The curve of one number, thinned to a bounded size without losing its spikes."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from itertools import groupby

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
    kept = {points[0].number, points[-1].number}
    for _, stretch in groupby(points, lambda point: point.number >> shift):
        kept.update(_notable(stretch))
    return [point for point in points if point.number in kept]


def _notable(stretch: Iterable[Point]) -> tuple[int, int, int]:
    """Return the numbers of the first lowest, highest and non-finite points, or -1 for none."""
    low, high = math.inf, -math.inf
    lowest = highest = non_finite = -1
    for point in stretch:
        if isinstance(value := point.value, str):
            non_finite = point.number if non_finite < 0 else non_finite
            continue
        if value < low:
            low, lowest = value, point.number
        if value > high:
            high, highest = value, point.number
    return lowest, highest, non_finite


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
