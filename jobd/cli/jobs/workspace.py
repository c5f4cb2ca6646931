"""`jobctl workspace`: list the lasting folders of projects, and delete them or paths in them."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from actors import limits
from actors.core.text.sizes import size_text
from actors.errors import JobdError, NotFound
from actors.model.ids import is_id
from jobd.cli.base.client import Client
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.failure import NOT_FOUND, USAGE, Failure
from jobd.cli.base.output import age, is_attended, note
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.resource_commands import ResourceCommands
from jobd.cli.base.session import Session, pass_session
from jobd.cli.specs.job_options import with_slashes
from jobd.client.endpoints import Ops
from jobd.client.flow import all_items
from jobd.client.retry import without_waiting

if TYPE_CHECKING:
    from jobd.client.json_views import DeletedPathsJson, WorkspaceJson
    from jobd.files.workspaces.local_workspace import LocalWorkspace

_DRY_RUN: Final = {"dry_run": True}
_COLUMNS: Final[tuple[Column[WorkspaceJson], ...]] = (
    ("ID", lambda item: item["id"]),
    ("FOLDER", lambda item: item["folder"]),
    ("NODE", lambda item: _node_text(item)),
    ("SIZE", lambda item: size_text(item["size_bytes"])),
    ("RUNS", lambda item: str(len(item["runs"]))),
    ("USED", lambda item: age(item["used_at"])),
)
_LAYOUT: Final[Layout[WorkspaceJson]] = Layout(
    cells={"USED": cells.relative("used_at")},
    drop=("RUNS", "USED"),
    shorten=("FOLDER",),
    empty="There are no workspaces.",
    create="jobctl run --workspace . -- COMMAND",
)


def _node_text(item: WorkspaceJson) -> str:
    return f"{item['node']} (removed)" if item["lost"] else item["node"] or ""


@click.group()
def workspace() -> None:
    """List and delete the lasting folders of your projects.

    `jobctl run --workspace DIR` creates a workspace, and continues in it.
    """


ResourceCommands(workspace).add_list(
    Ops.list_workspaces,
    _COLUMNS,
    _LAYOUT,
    "List the workspaces, with their nodes, sizes and numbers of unfinished runs.",
    key="id",
)


@workspace.command("delete")
@click.argument("which", metavar="DIR|ID")
@click.argument("paths", metavar="[PATH]…", nargs=-1, callback=with_slashes)
@click.option("--checkpoint", is_flag=True, help="Look for the PATHs in $JOBD_CHECKPOINT.")
@click.option("--yes", is_flag=True, help="Delete the PATHs without asking.")
@click.option("--all", "whole", is_flag=True, help="Delete the whole workspace without asking.")
@pass_session
def delete_workspace(
    session: Session, which: str, paths: tuple[str, ...], checkpoint: bool, yes: bool, whole: bool
) -> None:
    """Delete some PATHs in a workspace, or the whole workspace, on its node.

    Name its local folder, such as `.`, or its id. Your local files and the artifacts of its jobs
    stay. If you delete the whole workspace of a folder, that folder's next run starts a new one.

    Each PATH is a file or a folder, written from the top of the workspace. You can delete PATHs on
    a full disk and while runs are waiting, but not while a job is running in the workspace.

    At a terminal, the command names the size and asks first. Elsewhere, or with --yes, it deletes
    the whole workspace only with --all, so that an empty list of PATHs deletes nothing.
    """
    from jobd.files.workspaces.local_workspace import LocalWorkspace

    if checkpoint and not paths:
        raise Failure("--checkpoint needs a PATH", exit_code=USAGE)
    if whole and paths:
        raise Failure("give either PATHs or --all", exit_code=USAGE)
    asks = is_attended() and not (yes or whole)
    if not (paths or whole or asks):
        raise Failure(
            "no PATH was given, so nothing was deleted",
            remedy="Name the paths to delete, or add --all to delete the whole workspace.",
            exit_code=USAGE,
        )
    local = LocalWorkspace(Path() if is_id(which) else Path(which))
    workspace_id = which if is_id(which) else _id_of(session.client, local, asks=asks)
    if paths:
        body = {"paths": paths, "checkpoint": checkpoint}
        _delete_paths(session.client, workspace_id, body, asks=asks)
    else:
        _delete_whole(session.client, workspace_id, local, asks=asks)


def _id_of(client: Client, local: LocalWorkspace, *, asks: bool) -> str:
    if (mark := local.mark()) is None:
        return _id_by_path(client, local, asks=asks)
    if not local.is_own(mark):
        raise Failure(
            f"this folder is a copy of {mark.folder} or has moved, and names that workspace",
            remedy=f"If you mean that workspace, name its id instead of the folder: {mark.id}",
        )
    return mark.id


def _id_by_path(client: Client, local: LocalWorkspace, *, asks: bool) -> str:
    """Another machine may have a folder of the same path, so that match needs an answer."""
    listed = client.run(all_items(Ops.list_workspaces(limit=limits.LIST_ITEMS)))
    ids: list[str] = [found["id"] for found in listed if found["folder"] == local.name]
    if not ids:
        remedy = "If `jobctl workspace list` shows one, name its id instead of the folder."
        raise Failure(f"{local.folder} has no workspace", remedy=remedy, exit_code=NOT_FOUND)
    fact = f"this folder names no workspace, but its path has workspace {' and '.join(ids)}"
    if len(ids) > 1 or not asks:
        remedy = "To delete files there, name the workspace's id instead of the folder."
        raise Failure(fact, remedy=remedy, exit_code=NOT_FOUND)
    note(fact)
    return ids[0]


def _delete_paths(client: Client, workspace_id: str, body: dict[str, Any], *, asks: bool) -> None:
    if asks:
        planned = client.call(Ops.delete_workspace_paths(workspace_id, body=body | _DRY_RUN))
        _note_paths(planned, "this deletes")
        click.confirm("Delete this in the workspace?", abort=True, err=True)
    deleted = client.call(Ops.delete_workspace_paths(workspace_id, body=body))
    if not asks:
        _note_paths(deleted, "deleted")
    say_outcome(f"the workspace now takes {size_text(deleted['size_bytes'])}")


def _note_paths(deletion: DeletedPathsJson, verb: str) -> None:
    for entry in deletion["paths"]:
        note(f"{verb} {entry['path']} ({size_text(entry['size_bytes'])})")
    if job_id := deletion["uncollected_job"]:
        note(f"the artifacts of job {job_id} were never collected, so they lose these files too")


def _delete_whole(client: Client, workspace_id: str, local: LocalWorkspace, *, asks: bool) -> None:
    try:
        if asks:
            _confirm_whole(client, client.call(Ops.get_workspace(workspace_id)))
        client.call(Ops.delete_workspace(workspace_id))
        note(f"workspace/{workspace_id} deleted")
    except NotFound:
        if not local.is_for(workspace_id):
            raise
        note(f"this cluster has no workspace {workspace_id}, so only the folder has forgotten it")
    if local.is_for(workspace_id):
        local.forget()


def _confirm_whole(client: Client, found: WorkspaceJson) -> None:
    whose = f" of {found['folder']}" if found["folder"] else ""
    place = f" on node {_node_text(found)}" if found["node"] else ""
    note(f"the workspace{whose} {_size_fact(client, found)}{place}")
    click.confirm("Delete it with all of its files?", abort=True, err=True)


def _size_fact(client: Client, found: WorkspaceJson) -> str:
    if not (found["away"] or found["runs"]):
        with suppress(JobdError), without_waiting():  # its node may not respond
            measure = Ops.delete_workspace_paths(found["id"], body={"paths": []} | _DRY_RUN)
            return f"takes {size_text(client.call(measure)['size_bytes'])}"
    return f"was last measured at {size_text(found['size_bytes'])}"
