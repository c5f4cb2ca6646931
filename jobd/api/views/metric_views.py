"""The progress and the numbers from a job's log, as the API returns them."""

from __future__ import annotations

import msgspec

from actors.model.metric import MetricValue
from jobd.api.base.stamp import Stamp


class JobProgress(msgspec.Struct, frozen=True):
    """A job's latest progress. `label` names its epoch, or describes its progress bar.

    If `done` is 0 and `total` is null, only the label is known.
    """

    done: float
    total: float | None
    remaining_s: float | None
    label: str


class MetricView(msgspec.Struct, frozen=True):
    """The last value of a metric, and its finite extremes.

    `best` is `min` for a name such as `loss`, `max` for a name such as `accuracy`, and otherwise
    null.
    """

    last: MetricValue
    best: float | None
    min: float | None
    max: float | None


class MetricPoint(msgspec.Struct, frozen=True):
    """A value of a metric. `step` is null unless the same line of the log has a step or `done`.

    `epoch` is that of the line or of its heading, and may be a fraction.
    `job` is the job that printed the value, which may be an earlier job that was resumed.
    `number` counts the attempt's earlier values, including those that were thinned out.
    """

    time: Stamp
    attempt: int
    step: float | None
    value: MetricValue
    job: str
    number: int
    epoch: float | None = None


class MetricSeries(MetricView, frozen=True):
    """A metric with its curve. A long curve is thinned, and an expired log leaves no points."""

    name: str
    points: list[MetricPoint]


class JobMetrics(msgspec.Struct, frozen=True):
    """The progress and the metrics of a task, across its attempts and the jobs that it resumes.

    The main metric is the first in `series`: results precede other numbers, and validation precedes
    training. `truncated` is true if a limit has left out values. `unreachable` lists the attempts
    whose points are missing because their nodes can't be reached.
    """

    progress: JobProgress | None
    series: list[MetricSeries]
    truncated: bool
    unreachable: list[int]
