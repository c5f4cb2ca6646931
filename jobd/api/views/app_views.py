"""Deployed apps."""

from __future__ import annotations

import msgspec

from actors.model.unpinned import RunsOn
from jobd.api.base.stamp import Stamp
from jobd.api.views.deploy_views import DeployView, VersionView
from jobd.api.views.health_views import WorkHealth
from jobd.api.views.page import Page


class AppView(msgspec.Struct, frozen=True, kw_only=True):
    """The current version of an app. Its calls act as the token `principal`.

    `checked` says whether a node had installed and imported this version when it was deployed.
    An app has `health` for a day after a call has failed or moved. `versions` are the current
    version and those to which you can roll back, the newest first.
    """

    name: str
    version: int
    revision: int
    deployed_at: Stamp
    principal: str
    checked: bool
    functions: list[str]
    warning: str | None = None
    health: WorkHealth | None = None
    versions: list[VersionView] = []
    deploy: DeployView | None = None
    runs_on: RunsOn | None = None


class AppPage(Page[AppView], frozen=True):
    """A page of apps, sorted by name."""
