"""Ask before a resume runs the old version of files that you have edited."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

from actors.core.supervisor.volume import is_relative, volumes_of
from actors.errors import Conflict, JobdError
from jobd.client.edited_files import Comparison, needing_a_build, unsent
from jobd.client.endpoints import Ops
from jobd.client.flow import Call, Flow, Work
from jobd.client.resuming import inherited_spec, with_changes
from jobd.files.answers import Answers, Question
from jobd.files.cache_files import has_sent_files
from jobd.files.local_paths import has_project
from jobd.files.sendings import Sending, Sendings
from jobd.files.sizes import from_here
from jobd.files.stored_copies import Copy, copies_in
from jobd.files.workspaces.local_workspace import LocalWorkspace
from jobd.notices import ignored_by, ignoring

_EDITED: Final = Question(
    "you have changed {} since you sent the job its files",
    "resume with your files",
    "resume with the job's old files",
)


class YourFiles(NamedTuple):
    """The local paths that a resume sends again. `scripts` are a job's own code."""

    project: str | None = None
    build: str | None = None
    paths: tuple[str, ...] = ()
    scripts: tuple[str, ...] = ()


def files_for_resume(call: Call, job_id: str, spec: dict[str, Any], answers: Answers) -> YourFiles:
    """Return the files that a resume with this spec has to send too. Raises Conflict."""
    if not has_sent_files() or "edited_files" in ignored_by(spec):
        return YourFiles()
    job = call(Ops.get_job(job_id))
    sendings = Sendings(
        job["name"], origin=origin["folder"] if (origin := job.get("origin")) else ""
    )
    placed = {copy: sending for copy in copies_in(spec) if (sending := sendings.of(copy))}
    edits = {
        copy: paths
        for copy, edited in Comparison(call).edits(placed).items()
        if (paths := _left_old(edited, copy, placed[copy], spec))
    }
    names = {from_here(path) for paths in edits.values() for path in paths}
    sides = set(answers.settle(Path.cwd(), [_EDITED._replace(paths=names)]).values())
    if len(sides) > 1:
        remedy = "Give one answer for all, and name single files with --send."
        raise Conflict("a resume gets either all of your edits or none", remedy=remedy)
    if sides == {"theirs"}:
        return YourFiles()
    # A workspace's folder is sent in any case, because it may have ignored files and downloads.
    workspace = None if has_project(spec) else _workspace_among(placed, spec)
    return _files_of({copy: placed[copy] for copy in edits}, workspace)


def _left_old(edited: set[Path], copy: Copy, sending: Sending, spec: dict[str, Any]) -> set[Path]:
    """Return the edits that none of the resume's own paths or relative volumes brings."""
    sources = (str(volume.get("source", "/")) for volume in volumes_of(spec))
    spec = spec | {"files": [*(spec.get("files") or ()), *filter(is_relative, sources)]}
    with suppress(JobdError):  # sending those paths explains the error
        return {*unsent(edited, spec, Path.cwd()), *(edited & needing_a_build(copy, sending))}
    return set()


def _workspace_among(placed: Mapping[Copy, Sending], spec: dict[str, Any]) -> str | None:
    workspace = spec.get("workspace")
    if not isinstance(workspace, dict):
        return None
    folders = (sending.path for sending in placed.values())
    return next((it for it in folders if LocalWorkspace(Path(it)).is_for(workspace["id"])), None)


def _files_of(edited: Mapping[Copy, Sending], workspace: str | None) -> YourFiles:
    project, build, paths, scripts = workspace, None, [], []
    for copy, sending in edited.items():
        if copy.key == "build":
            build = from_here(sending.path)
        elif copy.key == "code" or sending.is_large_script:
            scripts.append(from_here(sending.path))
        elif sending.project or sending.path == workspace:
            project = sending.project or workspace
        else:
            paths.append(from_here(sending.path))
    return YourFiles(project and from_here(project), build, tuple(paths), tuple(scripts))


def spec_to_resume(
    job_id: str, changes: Mapping[str, Any] | None, answers: Answers
) -> Flow[dict[str, Any] | None]:
    """Return a job's spec with these changes and your files, or None if it stays as it is."""
    if changes is None and not has_sent_files():
        return None
    spec = yield from _changed(job_id, changes or {})
    yours: YourFiles = yield Work(lambda call: files_for_resume(call, job_id, spec, answers))
    if yours == YourFiles():
        return None if changes is None else spec
    if yours.scripts:
        remedy = f"Use `jobctl run --resume {job_id} --use mine`."
        raise Conflict(f"this resume can't read {yours.scripts[0]} again", remedy=remedy)
    folders = {"project": yours.project, "build": yours.build and {"context": yours.build}}
    keys: dict[str, Any] = {key: it for key, it in folders.items() if it} | dict(changes or {})
    if yours.paths:
        keys["files"] = [*(keys.get("files") or ()), *yours.paths]
    return (yield from _changed(job_id, keys))


def _changed(job_id: str, keys: Mapping[str, Any]) -> Flow[dict[str, Any]]:
    inherited = yield from inherited_spec(job_id, keys)
    with ignoring(inherited), ignoring(keys):
        return with_changes(inherited, keys)
