"""Find or create the workspace of a local folder, for both the library and `jobctl`."""

from __future__ import annotations

import os
import secrets
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from actors import limits
from actors.core.files.workspace_update import ANSWERS_SCHEMA, LOCAL_STATE
from actors.core.text.sizes import size_text
from actors.core.text.workspace_refusals import workspace_refusal, workspace_remedy
from actors.errors import Conflict, Forbidden, InvalidInput, NotFound
from actors.folders.resuming import Version
from actors.model.ids import make_id
from actors.model.workspace_files import AskedFile, HeldFile
from jobd.client.endpoints import Ops
from jobd.client.flow import Call, all_items, run_flow
from jobd.client.lasting_folder import has_lasting_folder
from jobd.client.workspace_questions import ask_workspace
from jobd.files.answers import Answers
from jobd.files.choosing.selection import check_not_home
from jobd.files.line_endings import check_line_endings
from jobd.files.local_paths import has_project, names_workspace
from jobd.files.outputs import EarlierJobs
from jobd.files.sendings import record
from jobd.files.sources import Source, with_sets
from jobd.files.workspaces.local_workspace import LocalWorkspace, Mark
from jobd.files.workspaces.workspace_review import Cluster
from jobd.files.workspaces.workspace_sending import Run, with_workspace_sets
from jobd.notices import mention, repeating

if TYPE_CHECKING:
    from jobd.client.json_views import WorkspaceJson


class Sender(NamedTuple):
    """`confirm` asks the user whether to continue in a workspace, if there is a terminal.

    `seen` has the versions of the files in the current folder that `--get` has just noted.
    """

    call: Call
    send: Callable[[Source], str]
    is_dry_run: bool
    confirm: Callable[[str], bool] | None = None
    answers: Answers = Answers()
    seen: Mapping[str, Version] = {}


def with_all_sets(spec: Any, start: Path, earlier: EarlierJobs, sender: Sender) -> Any:
    """Return a spec with file sets and a workspace's id instead of local paths."""
    sources: list[tuple[str, Source]] = []

    def send(source: Source) -> str:
        sources.append((digest := sender.send(source), source))
        return digest

    with repeating(bool(earlier.resumed)):
        if not earlier.resumed:
            check_line_endings(spec, start)
        sent = _with_sets(spec, start, earlier, sender._replace(send=send))
    if not sender.is_dry_run:
        record(spec, sent, start, sources)
    return sent


def _with_sets(spec: Any, start: Path, earlier: EarlierJobs, sender: Sender) -> Any:
    if (local := _local_workspace(spec, start)) is None:
        if earlier.resumed and isinstance(spec, dict) and "workspace" in spec and has_project(spec):
            mention("the job continues in another folder's workspace, which gets these files")
        if earlier.resumed and _keeps_its_folder(sender.call, spec, earlier.resumed):
            from jobd.files.resumed_downloads import with_resumed_sets  # it loads the model

            shares = cache(partial(_leads_to, sender.call, earlier.resumed))
            return with_resumed_sets(spec, start, sender.send, earlier, sender.answers, shares)
        return with_sets(spec, start, sender.send, earlier)
    if (mark := local.mark()) is None:
        mark = _former_mark(local, sender)
    elif not sender.is_dry_run:
        mark = _own_mark(local, mark, sender)
    if mark is None and earlier.resumed:
        raise Conflict(
            f"job {earlier.resumed} didn't run in a workspace of {local.folder}",
            remedy="To resume it where it ran, use --project instead of --workspace. If that was "
            "another folder's workspace, this folder's files are written there.",
        )
    workspace_id = mark.id if mark else make_id(time.time_ns() // 10**6, secrets.randbits(80))
    found = _greet(sender, mark, spec.get("placement")) if mark else None
    if mark is None and not sender.is_dry_run:
        _create(sender.call, local, workspace_id)
    job = spec | {
        "project": spec.get("project") or spec["workspace"],
        "workspace": {"id": workspace_id},
    }
    seen = sender.seen if sender.seen and local.folder == Path.cwd() else {}
    if sender.is_dry_run:  # it asks nobody, and uses no stored set
        alone = Cluster(lambda _: {}, False, lambda _: False, lambda: True)
        run = Run(alone, Answers({"": "theirs", **sender.answers.given}), seen, is_dry=True)
    else:
        run = Run(
            _cluster(sender.call, workspace_id, found, is_new=mark is None), sender.answers, seen
        )
    return with_workspace_sets(job, start, sender.send, earlier, local, run)


def _keeps_its_folder(call: Call, spec: Any, resumed: str) -> bool:
    """Return whether a resume works in the folder of the job that it resumes."""
    if not isinstance(spec, dict):
        return False
    if isinstance(checkpoint := spec.get("checkpoint"), dict) and "folder" in checkpoint:
        return bool(checkpoint["folder"])
    return has_lasting_folder(call(Ops.get_job(resumed))["spec"])


def _leads_to(call: Call, resumed: str, job_id: str) -> bool:
    """Return whether a job is the resumed one, or was continued by it through other resumes."""
    with suppress(Forbidden, NotFound):
        while job_id and job_id < resumed:  # ids sort by time
            job = call(Ops.get_job(job_id))
            job_id = (job.get("resumed_by") or "") if has_lasting_folder(job["spec"]) else ""
    return job_id == resumed


def _cluster(
    call: Call, workspace_id: str, found: WorkspaceJson | None, *, is_new: bool
) -> Cluster:
    def ask(files: Sequence[AskedFile]) -> Mapping[str, HeldFile]:
        if is_new or (found is not None and not found["node"]):  # no run has started there
            return {file.path: HeldFile("missing", "missing") for file in files}
        return ask_workspace(call, workspace_id, files)

    def is_upgraded() -> bool:
        with suppress(Forbidden):
            return bool(call(Ops.get_cluster())["level"] >= ANSWERS_SCHEMA)
        return True

    return Cluster(
        ask=ask,
        is_idle=is_new or (found is not None and not found["runs"]),
        has_set=lambda digest: call(Ops.put_file_set(digest))["state"] == "stored",
        is_upgraded=is_upgraded,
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
        raise InvalidInput(why, remedy=workspace_remedy(spec))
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


def _own_mark(local: LocalWorkspace, mark: Mark, sender: Sender) -> Mark | None:
    """Return a folder's mark, once the user has decided about a mark from elsewhere."""
    own = local.own_mark(mark.id)
    if local.is_own(mark):
        if mark != own:  # the host name has changed, or an earlier version has written the mark
            local.adopt(mark.id)
        return own
    origin = mark.folder if mark.is_on_machine_of(own) else f"{mark.folder} on another machine"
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


def _former_mark(local: LocalWorkspace, sender: Sender) -> Mark | None:
    """Offer a folder without a mark the workspaces that were used from its path, newest first."""
    former = [] if sender.is_dry_run else _workspaces_of(sender.call, local)
    if sender.confirm is None:
        if former:
            raise _left_behind(former)
        return None
    for found in former:
        question = "Continue in that workspace, instead of starting a new one?"
        if sender.confirm(f"{_lost_mark_fact(found)}. {question}"):
            local.return_to(found["id"])
            return local.mark()
    return None


def _workspaces_of(call: Call, local: LocalWorkspace) -> list[WorkspaceJson]:
    try:
        listed = run_flow(all_items(Ops.list_workspaces(limit=limits.LIST_ITEMS)), call)
    except (Forbidden, NotFound):  # creating a workspace then says what is wrong
        return []
    usable = (found for found in listed if (found["node"] or found["runs"]) and not found["lost"])
    own = (found for found in usable if found["folder"] == local.name)
    return sorted(own, key=lambda found: found["used_at"], reverse=True)


def _lost_mark_fact(found: WorkspaceJson) -> str:
    place = f" on node {found['node']}" if found["node"] else ""
    about = f"{size_text(found['size_bytes'])}{place}, last used on {found['used_at'][:10]}"
    return f"this folder has no {LOCAL_STATE}/, but its path has workspace {found['id']} ({about})"


def _left_behind(former: list[WorkspaceJson]) -> Conflict:
    deletions = " && ".join(f"jobctl workspace delete {each['id']} --all" for each in former)
    return Conflict(
        f"{_lost_mark_fact(former[0])}, whose files a new workspace would lack",
        remedy="To continue in that workspace, run jobctl in a terminal once.\n"
        f"To give up its files and start a new one, run `{deletions}`.",
    )


def _create(call: Call, local: LocalWorkspace, workspace_id: str) -> None:
    call(Ops.put_workspace(workspace_id, body={"folder": local.name}))
    local.adopt(workspace_id)
    mention("the workspace is new")


def _greet(sender: Sender, mark: Mark, placement: object) -> WorkspaceJson | None:
    """Say where a known workspace is, and return it. Raises NotFound before any file is sent."""
    with suppress(Forbidden):  # the submission decides what the token may do
        asked = Ops.get_workspace(mark.id, consistency="linearizable")
        found = sender.call(asked)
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
        return found
    return None
