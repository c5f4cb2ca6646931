"""`jobctl workspace`: list and delete the lasting folders of projects."""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final

import click

from actors.core.text.sizes import size_text
from actors.errors import NotFound
from actors.model.ids import is_id
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.failure import NOT_FOUND, Failure
from jobd.cli.base.output import age, note
from jobd.cli.base.resource_commands import ResourceCommands
from jobd.cli.base.session import Session, pass_session
from jobd.client.endpoints import Ops

_COLUMNS: Final[tuple[Column, ...]] = (
    ("ID", lambda item: item["id"]),
    ("FOLDER", lambda item: item["folder"]),
    ("NODE", lambda item: _node_text(item)),
    ("SIZE", lambda item: size_text(item["size_bytes"])),
    ("RUNS", lambda item: str(len(item["runs"]))),
    ("USED", lambda item: age(item["used_at"])),
)
_LAYOUT: Final = Layout(
    cells={"USED": cells.relative("used_at")},
    drop=("RUNS", "USED"),
    shorten=("FOLDER",),
    empty="There are no workspaces.",
    create="jobctl run --workspace . -- COMMAND",
)


def _node_text(item: dict[str, Any]) -> str:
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
@pass_session
def delete_workspace(session: Session, which: str) -> None:
    """Delete a workspace with all of its files on the node.

    Name its local folder, such as `.`, or its id. Your local files and the artifacts of its jobs
    stay. If you name the folder, its next run starts a new workspace.
    """
    from jobd.files.local_workspace import LocalWorkspace

    local = LocalWorkspace(Path() if is_id(which) else Path(which))
    mark = None if is_id(which) else local.mark()
    if mark is None and not is_id(which):
        remedy = "`jobctl workspace list` shows the ids of all workspaces."
        raise Failure(f"{local.folder} has no workspace", remedy=remedy, exit_code=NOT_FOUND)
    if mark is not None and not local.is_own(mark):
        raise Failure(
            f"this folder is a copy of {mark.folder} or has moved, and names that workspace",
            remedy=f"If nobody needs it any more, run `jobctl workspace delete {mark.id}`.",
        )
    workspace_id = mark.id if mark else which
    try:
        session.client.call(Ops.delete_workspace(workspace_id))
        note(f"workspace/{workspace_id} deleted")
    except NotFound:
        if not local.is_for(workspace_id):
            raise
        note(f"this cluster has no workspace {workspace_id}, so only the folder has forgotten it")
    if local.is_for(workspace_id):
        local.forget()
