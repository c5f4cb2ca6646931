"""The `workspaces` section of both clients."""

from __future__ import annotations

from typing import TypeVar

from jobd.api.views.workspace_views import WorkspacePage, WorkspaceView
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
