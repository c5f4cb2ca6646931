"""Handlers for /workspaces: list, create and delete the lasting folders of projects."""

from __future__ import annotations

from typing import Annotated, Any, Final

import msgspec

from actors import limits
from actors.core.cluster.availability import is_up
from actors.core.disk.workspace_paths import PathDeletion, checked_paths
from actors.core.job.files.workspace import (
    check_not_lost,
    find_workspace,
    is_lost,
    node_name_of,
    unfinished_runs,
)
from actors.core.job.kept_files.workspace_artifacts import losing_artifacts
from actors.core.store.view import Entry, View
from actors.errors import InvalidInput, NotFound
from actors.model import keys
from actors.model.ids import is_id
from actors.model.workspace import Workspace
from actors.model.workspace_files import AskedFile, ComparedFiles
from jobd.api.base.stamp import stamp
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import page_of
from jobd.api.routing.declaration import Routes
from jobd.api.routing.other_node import pass_on
from jobd.api.routing.query import ChangeQuery, ListQuery, ReadQuery
from jobd.api.views.workspace_views import (
    DeletedPathsView,
    WorkspacePage,
    WorkspacePathView,
    WorkspaceView,
)

_Path = Annotated[str, msgspec.Meta(max_length=limits.FILE_PATH_BYTES)]

ROUTES: Final = Routes()


class WorkspaceBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The local folder from which the workspace is used. It only appears in lists."""

    folder: Annotated[str, msgspec.Meta(max_length=4096)] = ""


class CompareBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The files to look at, by their paths from the top of the workspace."""

    files: tuple[AskedFile, ...]


class PathsBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Paths from the top of a workspace, or with `checkpoint` from its `$JOBD_CHECKPOINT`."""

    paths: Annotated[tuple[_Path, ...], msgspec.Meta(max_length=limits.LIST_ITEMS)]
    checkpoint: bool = False
    dry_run: bool = False


def _id_in_path(call: Call[Any, Any]) -> str:
    if not is_id(workspace_id := call.path("id")):
        raise InvalidInput(
            f"{workspace_id[:100]!r} is not the id of a workspace",
            remedy="An id is a ULID in lower case. `jobctl workspace list` shows the ids.",
        )
    return workspace_id


def _shown(view: View, workspace_id: str, workspace: Workspace) -> WorkspaceView:
    return WorkspaceView(
        id=workspace_id,
        folder=workspace.folder,
        node=node_name_of(view, workspace) if workspace.node else None,
        lost=is_lost(view, workspace),
        away=bool(workspace.node) and not is_up(view, workspace.node),
        size_bytes=workspace.size_bytes,
        isolated=workspace.is_isolated,
        last_job=workspace.owner or None,
        runs=list(unfinished_runs(view, workspace)),
        used_at=stamp(workspace.used_ms),
    )


@ROUTES.add("GET", "/workspaces", "read", "List workspaces", returns=WorkspacePage)
async def list_workspaces(call: Call[ListQuery, None]) -> Reply:
    """List the workspaces, with their nodes and sizes."""

    def shown(workspace_id: str, entry: Entry[Workspace]) -> WorkspaceView | None:
        is_deleted = entry.record.deleting is not None
        return None if is_deleted else _shown(call.gateway.view, workspace_id, entry.record)

    items, cursor = page_of(call, keys.WORKSPACES, shown)
    return Reply(WorkspacePage([item for item in items if item], cursor))


@ROUTES.add("GET", "/workspaces/{id}", "read", "Get a workspace", returns=WorkspaceView)
async def get_workspace(call: Call[ReadQuery, None]) -> Reply:
    """Get a workspace's node, its size and its unfinished runs."""
    view, workspace_id = call.gateway.view, _id_in_path(call)
    return Reply(_shown(view, workspace_id, find_workspace(view, workspace_id).record))


@ROUTES.add(
    "PUT", "/workspaces/{id}", "run", "Create a workspace", status=204, errors=("conflict",)
)
async def put_workspace(call: Call[ChangeQuery, WorkspaceBody]) -> Reply:
    """Create an empty workspace under a new ULID of your choice, or change its `folder`.

    A command runs in it if its spec has `workspace: {id: ID}`. The first run chooses its node.
    """
    return Reply(revision=await call.gateway.workspaces.create(_id_in_path(call), call.body.folder))


@ROUTES.add(
    "POST",
    "/workspaces/{id}/compare",
    "run",
    "Compare files with a workspace",
    example={"files": [{"path": "model/weights.pt"}]},
    returns=ComparedFiles,
)
async def compare_workspace(call: Call[ReadQuery, CompareBody]) -> Reply:
    """Find out whether a workspace has some files as you have them. This changes nothing.

    The node spends at most a second on it. There are no answers while it is away.
    """
    return Reply(await call.gateway.workspaces.compare(_id_in_path(call), call.body.files))


@ROUTES.add(
    "DELETE",
    "/workspaces/{id}",
    "write",
    "Delete a workspace",
    status=204,
    frees_space=True,
    errors=("conflict",),
)
async def delete_workspace(call: Call[ChangeQuery, None]) -> Reply:
    """Delete a workspace that has no unfinished runs. Its jobs keep their artifacts.

    If its node is away, that node deletes the files when it returns.
    """
    return Reply(revision=await call.gateway.workspaces.delete(_id_in_path(call)))


@ROUTES.add(
    "POST",
    "/workspaces/{id}/prune",
    "write",
    "Delete paths in a workspace",
    example={"paths": ["checkpoints/epoch-1.pt"], "dry_run": True},
    returns=DeletedPathsView,
    frees_space=True,
    errors=("conflict", "node_unreachable"),
)
async def delete_workspace_paths(call: Call[ChangeQuery, PathsBody]) -> Reply:
    """Delete files, links and whole folders in a workspace. This works on a full disk.

    Nothing is deleted while a job is running there, or if a path is missing, behind a link or
    outside the workspace. Paths aren't patterns. Without any, this only measures the workspace.
    """
    view, workspace_id, body = call.gateway.view, _id_in_path(call), call.body
    asked = PathDeletion(workspace_id, checked_paths(body.paths), body.checkpoint, body.dry_run)
    workspace = find_workspace(view, workspace_id).record
    check_not_lost(view, workspace)
    if not workspace.node:
        raise NotFound("the workspace has no files, because no run has started in it")
    if workspace.node != call.gateway.node_id:
        return await pass_on(
            call,
            "delete_workspace_paths",
            to=workspace.node,
            body=msgspec.json.encode(body),
            takes_s=limits.DISK_REQUEST_S,
        )
    # After the deletion, a waiting run may start at once and collect what is left.
    losing = "" if asked.checkpoint else losing_artifacts(view, workspace_id, asked.paths)
    deleted = await call.gateway.diagnostics.disk.delete_paths(asked)
    paths = [WorkspacePathView(entry.path, entry.size_bytes) for entry in deleted.paths]
    return Reply(DeletedPathsView(paths, deleted.size_bytes, losing or None))
