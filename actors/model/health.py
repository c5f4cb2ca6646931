"""The health of a schedule, a trigger, a pipeline, a hook, an app, watched work or a node."""

from __future__ import annotations

from typing import Final, Literal

import msgspec

from actors import limits

SKIPPED: Final = "skipped"  # the finding and the news of scheduled times without a run
UNPROCESSED: Final = "unprocessed"  # the finding and the news of records that a group has passed
STARTED_OVER: Final = "started over"  # the finding and the news of a job that hasn't resumed
KEEPS_GPU: Final = "idle"  # the finding and the news of an actor whose GPU other work needs
HOLDS_RUNS: Final = "was interrupted"  # the finding and the news of a run with held runs behind it

NEWEST_ARTIFACTS_SCHEMA: Final = 13


class HealthFinding(msgspec.Struct, frozen=True, array_like=True):
    """The result of a run, or a problem. `work` is the key of the job or run, if there is one.

    `job` and `task` identify the log that explains it, and `node` is the name of that job's node.
    """

    state: str
    at_ms: int
    detail: str = ""
    work: str = ""
    job: str = ""
    task: int = 0
    node: str = ""


def shortened(finding: HealthFinding, chars: int = limits.HEALTH_DETAIL_CHARS) -> HealthFinding:
    """Cut off the end of a long detail."""
    if len(finding.detail) <= chars:
        return finding
    return msgspec.structs.replace(finding, detail=finding.detail[: chars - 1] + "…")


class SeparateFailure(msgspec.Struct, frozen=True, array_like=True):
    """A failure that the next run doesn't make up for. `input` is like `event 42-0`, or empty."""

    finding: HealthFinding
    input: str
    in_a_row: int


class FailedEvent(msgspec.Struct, frozen=True, array_like=True):
    """An event that couldn't start a run, or whose delivery was given up."""

    id: str
    finding: HealthFinding


class FailedEvents(msgspec.Struct, frozen=True, array_like=True):
    """The failed events of a trigger or a hook since `since_ms`, which count for `subject`."""

    subject: str
    since_ms: int
    count: int = 0
    newest: tuple[FailedEvent, ...] = ()  # oldest first


class Announced(msgspec.Struct, frozen=True, array_like=True):
    """The last news that a destination got. `breaks` counts the breaks in quick succession.

    `broken` without a break stands for a separate failure whose recovery is owed.
    """

    news: Literal["broken", "recovered", "ended", "waiting"]
    at_ms: int
    breaks: int = 0


class SkippedDays(msgspec.Struct, frozen=True, array_like=True):
    """The nominal times of a schedule that got no run, oldest first."""

    times: tuple[int, ...] = ()
    counted: tuple[int, int] = (0, 0)  # when the newest was skipped, and its nominal time
    noted_ms: int = 0  # when that time was added
    told: tuple[str, ...] = ()  # the destinations that have heard of all these times
    ends: dict[int, int] = {}  # when each time leaves the list, or 0 until the recovery


class HealthRecord(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """health/<subject>: a subject is healthy while it has no `problem`."""

    created_ms: int = 0  # of the subject, so that a new subject of the same name starts afresh
    problem: HealthFinding | None = None
    since_ms: int = 0  # when it last broke or recovered
    last: HealthFinding | None = None
    success_ms: int = 0
    failures: int = 0  # failed, missed and skipped runs in a row
    recent: tuple[HealthFinding, ...] = ()  # the last finished jobs or runs, without their details
    counted: int = 0  # the revision of the newest of those
    unstarted_ms: int = 0  # missed and skipped runs have been counted up to this time
    announced: dict[str, Announced] = {}  # by `<alert>/<secret>`
    separate: tuple[SeparateFailure, ...] = ()  # the newest, oldest first
    separate_count: int = 0  # including those that are no longer listed
    untold: dict[str, int] = {}  # how many of the newest a destination hasn't heard of
    failed_events: dict[str, int] = {}  # how many it has counted, by `<definition>@<since_ms>`
    move: HealthFinding | None = None  # only earlier releases used these two fields
    told_of_move: tuple[str, ...] = ()
    skipped: SkippedDays | None = None
    records: HealthFinding | None = None  # that a stream trigger has left unprocessed
    told_of_records: dict[str, int] = {}  # the time of those that each destination last heard of
    failed_days: dict[int, int] = {}  # the nominal times, oldest first, each with its end as above
    # When the work with the newest artifacts ended, unless that is only the last success.
    artifacts_ms: tuple[int, ...] = ()

    def is_separate(self, finding: HealthFinding | None) -> bool:
        """Return whether a finding is the newest separate failure."""
        return bool(self.separate) and self.separate[-1].finding == finding


class SeenJobs(msgspec.Struct, frozen=True, array_like=True):
    """seen/jobs: the latest jobs and runs whose failure somebody has watched, oldest first."""

    ids: tuple[str, ...]
