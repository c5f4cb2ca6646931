"""The causes and outcomes of jobs and runs as the API returns them."""

from __future__ import annotations

from typing import Literal

import msgspec

from jobd.api.base.stamp import Stamp
from jobd.api.views.job_views import AttemptView
from jobd.api.views.notice_views import NoticeView
from jobd.api.views.run_views import StepView

LinkKind = Literal[
    "request",
    "schedule",
    "backfill",
    "webhook",
    "event",
    "retry",
    "run",
    "step",
    "job",
    "broadcast",
]


class CauseLink(msgspec.Struct, frozen=True, omit_defaults=True, kw_only=True):
    """One link in a chain of causes.

    `id` is `<name>@<scheduled time>` for a schedule, `<path>/<delivery>` for a webhook, and
    `<run>/<step>` for a step. For a retry, it identifies the job or run that was repeated. `name`
    is the name of a job, pipeline or step, or the type of an event. `by` is the token that made the
    request or is responsible for it. `through` is the trigger or hook that handled an event, or the
    server that got a request. `lost` is true if this link and all earlier links are no longer
    stored.

    Stream records are reported as the kind `event` with a
    `topic`. Their `id` is `<topic>/<partition>/<first>-<last>`.
    """

    kind: LinkKind
    id: str = ""
    name: str = ""
    state: str = ""
    reason: str = ""
    detail: str = ""
    subject: str = ""
    through: str = ""
    at: Stamp | None = None
    by: str = ""
    by_name: str = ""
    lost: bool = False
    topic: str = ""


class AttemptOutcome(AttemptView, frozen=True, kw_only=True):
    """An attempt and its last meaningful log line. `unread` says why the log is unavailable."""

    last_line: str | None = None
    unread: str = ""


class StepOutcome(StepView, frozen=True, kw_only=True):
    """A step. If its job failed, this includes the last log line of the job's last attempt."""

    last_line: str | None = None
    unread: str = ""


class JobStory(msgspec.Struct, frozen=True, kw_only=True):
    """The causes and attempts of a job. `chain` runs from the original cause to the job.

    For a fan-out, `attempts` has the last attempt of some of the tasks, starting with those that
    did not succeed. `left_out` counts the remaining tasks.
    """

    trace_id: str
    chain: list[CauseLink]
    attempts: list[AttemptOutcome]
    left_out: int


class RunStory(msgspec.Struct, frozen=True, kw_only=True):
    """The causes and steps of a run. `chain` starts at the original cause and ends with the run."""

    trace_id: str
    chain: list[CauseLink]
    steps: list[StepOutcome]
    notices: list[NoticeView] = []
