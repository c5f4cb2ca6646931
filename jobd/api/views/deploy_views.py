"""The versions and deploys of apps."""

from __future__ import annotations

from typing import Literal

import msgspec

from actors.model.unpinned import RunsOn
from jobd.api.base.stamp import Stamp
from jobd.api.views.notice_views import NoticeView


class VersionView(msgspec.Struct, frozen=True, kw_only=True):
    """A version of an app. Versions with the same `digest` have the same contents.

    It was deployed from the Git `commit`, with uncommitted changes if it `has_edits`. A rollback
    `restores` an earlier version, whose place it takes, and the later versions are `rolled_back`.
    """

    version: int
    digest: str
    deployed_at: Stamp
    principal: str
    checked: bool
    commit: str | None = None
    has_edits: bool = False
    restores: int | None = None
    rolled_back: bool = False


class DeployView(msgspec.Struct, frozen=True, kw_only=True):
    """The latest deploy or rollback of an app.

    Its version isn't current while nodes are `checking` it, while it is `waiting` for a fitting
    node to wake, and after a check has `failed` or was `cancelled`. `job` is that check. Otherwise
    the version is current, and the cluster is `storing` its classes and schedules, or is `done`.
    `unchecked` names a function or a class for each check that is left. A rollback to the current
    version has only `discarded` the deploy of the version with that number. A waiting version has
    a `problem` if no known node could run it. `notices` has the `warnings` with their codes.
    """

    version: VersionView
    state: Literal["checking", "waiting", "storing", "done", "failed", "cancelled"]
    since: Stamp
    unchecked: list[str] = []
    job: str | None = None
    problem: str | None = None
    warnings: list[str] = []
    discarded: int | None = None
    notices: list[NoticeView] = []
    runs_on: list[RunsOn] = []
