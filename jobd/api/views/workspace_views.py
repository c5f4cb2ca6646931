"""Workspaces as the API returns them."""

from __future__ import annotations

import msgspec

from jobd.api.views.page import Page


class WorkspaceView(msgspec.Struct, frozen=True):
    """A project's lasting folder. `folder` is the local folder from which it was last used.

    `node` is null until a first run has started. It is `lost` if that node has left the cluster,
    and `away` if it isn't up.

    `size_bytes` was measured after the last run. `runs` are the unfinished runs, in their order.
    """

    id: str
    folder: str
    node: str | None
    lost: bool
    away: bool
    size_bytes: int
    isolated: bool
    last_job: str | None
    runs: list[str]
    used_at: str


class WorkspacePage(Page[WorkspaceView], frozen=True):
    """A page of workspaces."""


class WorkspacePathView(msgspec.Struct, frozen=True):
    """A file, a link or a whole folder in a workspace, with the space that it takes."""

    path: str
    size_bytes: int


class DeletedPathsView(msgspec.Struct, frozen=True):
    """The paths of a deletion. `size_bytes` is the space that the whole workspace takes now.

    If the paths may include artifacts that were never collected, `uncollected_job` is their job.
    """

    paths: list[WorkspacePathView]
    size_bytes: int
    uncollected_job: str | None
