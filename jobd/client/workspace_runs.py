"""Find or create the workspace of a local folder, for both the library and `jobctl`."""

from __future__ import annotations

import os
import secrets
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from actors.core.files.workspace_update import LOCAL_STATE
from actors.core.text.workspace_refusals import FRESH_FOLDER, workspace_refusal
from actors.errors import Conflict, Forbidden, InvalidInput, NotFound
from actors.model.ids import make_id
from jobd.client.endpoints import Ops
from jobd.client.flow import Call
from jobd.files.local_paths import has_project, names_workspace
from jobd.files.local_workspace import LocalWorkspace, Mark
from jobd.files.outputs import EarlierJobs
from jobd.files.selection import check_not_home
from jobd.files.sendings import record
from jobd.files.sources import Source, with_sets
from jobd.files.workspace_sending import with_workspace_sets
from jobd.notices import mention


class Sender(NamedTuple):
    """`confirm` asks the user a question, if there is a terminal."""

    call: Call
    send: Callable[[Source], str]
    is_dry_run: bool
    confirm: Callable[[str], bool] | None = None


def with_all_sets(spec: Any, start: Path, earlier: EarlierJobs, sender: Sender) -> Any:
    """Return a spec with file sets and a workspace's id instead of local paths."""
    sources: list[tuple[str, Source]] = []

    def send(source: Source) -> str:
        sources.append((digest := sender.send(source), source))
        return digest

    sent = _with_sets(spec, start, earlier, sender._replace(send=send))
    if not sender.is_dry_run:
        record(spec, sent, start, sources)
    return sent


def _with_sets(spec: Any, start: Path, earlier: EarlierJobs, sender: Sender) -> Any:
    if (local := _local_workspace(spec, start)) is None:
        return with_sets(spec, start, sender.send, earlier)
    mark = _own_mark(local, sender)
    if mark is None and earlier.resumed:
        raise Conflict(
            f"job {earlier.resumed} didn't run in a workspace of {local.folder}",
            remedy="To resume it in its own folder, use --project instead of --workspace.",
        )
    workspace_id = mark.id if mark else make_id(time.time_ns() // 10**6, secrets.randbits(80))
    if mark is not None:
        _greet(sender, mark, spec.get("placement"))
    elif not sender.is_dry_run:
        _create(sender.call, local, workspace_id)
    job = spec | {
        "project": spec.get("project") or spec["workspace"],
        "workspace": {"id": workspace_id},
    }
    return with_workspace_sets(
        job, start, sender.send, earlier, local, is_dry_run=sender.is_dry_run
    )


def _local_workspace(spec: Any, start: Path) -> LocalWorkspace | None:
    """Return the folder that a job sends to its workspace, if any. Raises InvalidInput."""
    if not isinstance(spec, dict) or not (given := spec.get("workspace")) or "jobs" in spec:
        return None

    def at(path: Any) -> LocalWorkspace:
        return LocalWorkspace(start / os.path.expanduser(path))  # noqa: PTH111 - never raises

    project = at(spec["project"]) if has_project(spec) else None
    if not names_workspace(spec):  # a resume or a printed spec has the id
        is_own = project and isinstance(given, dict) and project.is_for(given.get("id"))
        return project if is_own else None
    if why := workspace_refusal(spec):
        raise InvalidInput(why, remedy=FRESH_FOLDER)
    local = at(given)
    if project and project.folder != local.folder:
        raise InvalidInput(
            f"a workspace is the job's project too, but these differ: the workspace is "
            f"{local.folder}, and the project is {project.folder}",
            remedy="Name only the workspace's folder, and send further folders with --send.",
        )
    if not local.folder.is_dir():
        raise InvalidInput(f"{local.folder} is not a folder", remedy="Use `.` for this one.")
    check_not_home(local.folder)
    return local


def _own_mark(local: LocalWorkspace, sender: Sender) -> Mark | None:
    """Return a folder's mark, once the user has decided about a mark from elsewhere."""
    mark = local.mark()
    if mark is None or mark == (own := local.own_mark(mark.id)) or sender.is_dry_run:
        return mark
    origin = mark.folder if mark.machine == own.machine else f"{mark.folder} on another machine"
    fact = f"this folder names the workspace of {origin}, so it has been moved or copied"
    if sender.confirm is None:
        raise Conflict(
            fact,
            remedy="To continue in that workspace, run jobctl in a terminal once. To start a new "
            f"one, delete {local.folder / LOCAL_STATE}.",
        )
    if sender.confirm(f"{fact}. Continue in that workspace, instead of starting a new one?"):
        local.adopt(mark.id)
        return own
    local.forget()
    return None


def _create(call: Call, local: LocalWorkspace, workspace_id: str) -> None:
    try:
        call(Ops.put_workspace(workspace_id, body={"folder": local.own_mark(workspace_id).folder}))
    except NotFound:
        raise Conflict(
            "the node is too old for workspaces",
            remedy="Upgrade every node to 0.8.0, or use --resumable --project.",
        ) from None
    local.adopt(workspace_id)
    mention("the workspace is new")


def _greet(sender: Sender, mark: Mark, placement: object) -> None:
    """Say where a known workspace is, or raise NotFound before any file is sent."""
    with suppress(Forbidden):  # the submission decides what the token may do
        found = sender.call(Ops.get_workspace(mark.id, consistency="linearizable"))
        if found["folder"] != mark.folder and not sender.is_dry_run:  # or it would look abandoned
            sender.call(Ops.put_workspace(mark.id, body={"folder": mark.folder}))
        wanted = placement.get("node") if isinstance(placement, dict) else None
        if found["away"] and not found["lost"]:  # even a move needs that node
            mention(f"the run waits for node {found['node']}, which has the workspace and is away")
        elif found["node"] and wanted not in (None, found["node"]):
            mention(f"the workspace is on node {found['node']}, and this run takes it to {wanted}")
        elif found["node"]:
            mention(f"continuing in the workspace on node {found['node']}")
        else:
            mention("continuing in the workspace" if found["runs"] else "the workspace is new")
