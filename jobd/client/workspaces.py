"""The `workspaces` section of both clients."""

from __future__ import annotations

from typing import TypeVar

from jobd.api.views.workspace_views import DeletedPathsView, WorkspacePage, WorkspaceView
from jobd.client.endpoints import Ops
from jobd.client.flow import Items, pages
from jobd.client.operation import Operation
from jobd.client.verb import Section, listing, verb

C = TypeVar("C")


class Workspaces(Section[C]):
    """The lasting folders of projects. A command runs in one if its spec has `workspace`."""

    @listing
    def list(self) -> Items[WorkspaceView]:
        """Yield the workspaces, oldest first."""
        return pages(Ops.list_workspaces(), WorkspacePage)

    @verb
    def delete(self, workspace_id: str) -> Operation[None]:
        """Delete a workspace with its files. Raises NotFound, or Conflict while it has runs."""
        return Ops.delete_workspace(workspace_id)

    @verb
    def delete_paths(
        self, workspace_id: str, *paths: str, checkpoint: bool = False, dry_run: bool = False
    ) -> Operation[DeletedPathsView]:
        """Delete files and folders in a workspace, or with `checkpoint` in its `$JOBD_CHECKPOINT`.

        This works on a full disk. Without paths, it deletes nothing. Raises NotFound if a path is
        missing, and Conflict while a job is running in the workspace.
        """
        asked = {"paths": [*paths], "checkpoint": checkpoint, "dry_run": dry_run}
        return Ops.delete_workspace_paths(workspace_id, body=asked).into(DeletedPathsView)
