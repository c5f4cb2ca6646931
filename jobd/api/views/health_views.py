"""The health of schedules, triggers, pipelines and hooks as the API returns it."""

from __future__ import annotations

import msgspec

from jobd.api.base.stamp import Stamp


class FailedWork(msgspec.Struct, frozen=True, kw_only=True):
    """A failure that the next run doesn't make up for. `input` is like `event 42-0`."""

    work: str | None
    input: str | None
    problem: str
    at: Stamp


class WorkHealth(msgspec.Struct, frozen=True, kw_only=True):
    """The health of a schedule, a trigger, a pipeline or a hook.

    `state` is `healthy`, `failed`, `expired`, `missed`, `skipped`, `stuck`, `overdue`, `disabled`,
    `incomplete` (it names something that doesn't exist), `clock` (the clock has been set back) or
    `unprocessed` (a stream trigger has dead-lettered, skipped or lost records).
    Unless it is `healthy`, `problem` gives the cause and `work` the job or run, as in `job/ID`.
    `since` is the last break or recovery, and `failures` counts the failed, missed and skipped
    runs in a row. `failed_work` has the last failures of work that had its own input or that a
    person started, newest first. Work that stays on one node has a `usual_node`. `moved` is
    always null, because no work leaves its node by itself. `skipped_days` and `failed_days`
    name a daily or rarer schedule's days without a successful run, and the commands that backfill
    them.
    """

    state: str
    problem: str | None
    work: str | None
    since: Stamp | None
    last_result: str | None
    last_result_at: Stamp | None
    last_success_at: Stamp | None
    failures: int
    failed_work: list[FailedWork] = []
    usual_node: str | None = None
    moved: str | None = None
    skipped_days: str | None = None
    failed_days: str | None = None


class Referrers(msgspec.Struct, frozen=True):
    """The first of `total` definitions that name an object, such as `schedule/nightly`."""

    definitions: list[str]
    total: int


class AttentionItem(msgspec.Struct, frozen=True, kw_only=True):
    """Something that needs a person.

    `kind` is `node`, `pool`, `topic`, `pipeline`, `schedule`, `trigger`, `hook`, `app`, `job`,
    `run` or `map`, and `id` is that object's id or name. The kind `definition` stands for
    all work with earlier defaults, and `token` for all that got the scope `host` in an upgrade.
    `level` is `error`, `warning`, or
    `approval` for a run at a gate. `problem` has a few words, and `detail` the cause. `work` is the
    job or run that shows the problem, as in `job/ID`. `failures` counts the item's failures,
    and `since` is the time of the latest, or the start of a problem that lasts.
    """

    kind: str
    id: str
    name: str
    level: str
    problem: str
    detail: str
    since: Stamp | None
    work: str | None
    failures: int


class AttentionList(msgspec.Struct, frozen=True):
    """The first of `total` items. If it is `partial`, failures may be missing."""

    items: list[AttentionItem]
    total: int
    partial: bool
