"""Handlers that list and download the working directories that nodes keep of attempts.

Secrets in these files aren't masked, so reading them needs the scope `run`.
"""

from __future__ import annotations

from functools import partial
from typing import Annotated, Any, Final

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.cluster.node_names import name_of
from actors.core.files.bundle import bundle
from actors.core.files.kept import KeptFolder, Selection, Source, is_job_folder, workspace_folder
from actors.core.files.listing import FileEntry
from actors.core.job.files.checkpoint import custody_of, directory_of, saved
from actors.core.job.files.leftovers import own_folder
from actors.core.job.files.workspace import check_not_lost, open_attempt, workspace_of
from actors.core.job.keeping import HOW_TO_KEEP, kept_until_ms, why_deleted
from actors.core.job.kept_files.artifacts import has_own_folder, is_uncollected, secret_places
from actors.core.job.resume import why_not_saved
from actors.core.job.work import load, load_job
from actors.core.retention.remaining import remaining_files
from actors.core.scheduling.waiting import spec_of
from actors.core.store.view import View
from actors.core.text.artifact_paths import all_as_collected
from actors.errors import Conflict, NodeUnreachable, NotFound
from actors.files.listing_pages import ListingPages
from actors.folders.archives import tar_size
from actors.model import keys
from actors.model.job import TERMINAL, Job, Summary
from actors.model.keeping import FOREVER_MS
from actors.model.leftovers import Place
from actors.model.spec import JobSpec
from jobd.api.base.reading import beside_loop
from jobd.api.base.stamp import stamp
from jobd.api.history.past_jobs import view_of
from jobd.api.jobs.job_details import TaskQuery
from jobd.api.jobs.job_files import BYTES, TAR, ChunksBody, file_page
from jobd.api.routing.call import Call, Pieces, Reply
from jobd.api.routing.cursor import read_cursor
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ListQuery, ReadQuery, TaskIndex
from jobd.api.view_builders.jobs import find_job, job_with_task, node_of_attempt, progress_of
from jobd.api.views.file_views import FolderPage, FolderSetView, FolderView, JobFilePage

_Attempt = Annotated[int, msgspec.Meta(ge=0, lt=10_000)]
_Path = Annotated[str, msgspec.Meta(max_length=limits.FILE_PATH_BYTES)]
_Paths = Annotated[tuple[_Path, ...], msgspec.Meta(max_length=limits.ARTIFACT_PATTERNS)]
_ERRORS: Final = ("conflict", "node_unreachable", "too_large")

_NEVER: Final = "9999-12-31T00:00:00.000Z"

ROUTES: Final = Routes()


class FoldersQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Which folders to list. With `uncollected`, only those with a task's missing artifacts."""

    task: TaskIndex | None = None
    uncollected: bool = False
    checkpoint: bool = False


class FolderQuery(TaskQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Which files of which folder."""

    attempt: _Attempt = 0
    path: _Paths = ()
    artifacts: bool = False
    checkpoint: bool = False


class FolderFilesQuery(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Which files of which folder to list."""

    task: TaskIndex = 0
    attempt: _Attempt = 0
    path: _Paths = ()
    artifacts: bool = False
    checkpoint: bool = False


@ROUTES.add("GET", "/jobs/{id}/folders", "read", "List a job's kept folders", returns=FolderPage)
async def list_job_folders(call: Call[FoldersQuery, None]) -> Reply:
    """List the working directories that nodes keep of a job's attempts.

    A folder is kept after a failure or a loss, if a pattern has matched no artifact, or if the
    artifacts could not be collected. It is also kept if the job wrote other files than its
    artifacts. A resumable job has one folder, which is listed under its last attempt.

    After a restore, an admin also gets the folders that the backup didn't know, or with
    `checkpoint` only such checkpoints. These stay beyond `expires_at`, until you prune them.
    """
    query = call.query
    protected = [] if query.uncollected else await _protected(call)
    try:
        view = await view_of(call.gateway, call.path("id"))
    except NotFound:
        if not protected:
            raise
        view = None
    if view is None or query.checkpoint:
        return Reply(FolderPage(protected, None, []))
    items, away = await _find(call, view, query.task, query.uncollected)
    items = [*(each for each in protected if each not in items), *items]
    return Reply(FolderPage(items, None, [name_of(call.gateway.view, node) for node in away]))


async def _protected(call: Call[Any, Any]) -> list[FolderView]:
    """Only an admin gets these folders, because the cluster doesn't know whose they are."""
    if not call.principal.may("admin"):
        return []
    found = await call.gateway.job_folders.protected(call.path("id"), call.query.checkpoint)
    view = call.gateway.view
    items = (_folder_view(view, folder, node, "lost") for folder, node in found.items())
    return [each for each in items if call.query.task in (None, each.task)]


async def _find(
    call: Call[Any, Any], view: View, task: int | None, only_uncollected: bool = False
) -> tuple[list[FolderView], list[str]]:
    """Ask the nodes of a job's attempts. Return their folders, and the unreachable nodes."""
    job_id, service, state = call.path("id"), call.gateway.job_folders, call.gateway.view
    tasks, spec = job_with_task(view, job_id, task or 0).tasks, spec_of(view, job_id)
    attempts: dict[str, Summary] = {}
    for index in range(tasks) if task is None else [task]:
        progress = progress_of(view, job_id, index)
        ended = progress.last if progress is not None else ()
        for summary in ended[-1:] if only_uncollected else ended:
            key, has_failed = keys.attempt(job_id, index, summary.n), summary.outcome != "succeeded"
            if not only_uncollected or (has_failed and is_uncollected(state, key, spec, None)):
                attempts[key] = summary
    if only_uncollected and not attempts:  # no node needs to be up
        return [], []
    nodes = {summary.node for summary in attempts.values()}
    holders = saved(state, job_id)
    if not nodes <= (staying := service.staying()):  # their folders may have been evacuated
        nodes |= staying
    nodes.update(holders)
    nodes.update(left.node for key in attempts if (left := own_folder(state, key)))
    folders, away = await service.find(job_id, set(filter(service.may_keep, nodes)))
    latest = {(keys.attempt_parts(key)[1], each.node): key for key, each in attempts.items()}
    last = {keys.attempt_parts(key)[1]: key for key in attempts}
    latest |= {(i, node): last[i] for node, its in holders.items() for i in its if i in last}
    items: dict[str, FolderView] = {}
    for folder, node in sorted(folders, key=lambda each: is_job_folder(each[0].attempt)):
        _, index, n = keys.attempt_parts(folder.attempt)
        name = folder.attempt if n else latest.get((index, node), "")
        if only_uncollected:
            is_listed = name in attempts and (folder.is_uncollected or not n)
        else:  # a record has only the last attempts
            is_listed = name in attempts or (
                n > 0 and task in (None, index) and not folder.is_protected
            )
        if is_listed and view.get(keys.attempt(job_id, index, n)) is None:
            outcome = attempts[name].outcome if name in attempts else ""
            named = replace(folder, attempt=name)
            items.setdefault(name, _folder_view(state, named, node, outcome, spec))
    return [items[name] for name in sorted(items)], away


def _folder_view(
    view: View, folder: KeptFolder, node: str, outcome: str, spec: JobSpec | None = None
) -> FolderView:
    job_id, task, n = keys.attempt_parts(folder.attempt)
    until_ms, terms = max(folder.until_ms, kept_until_ms(view, job_id)), "until {until}"
    if folder.is_protected:
        terms = "until you prune it"
    elif spec is not None and spec.workspace is not None:
        until_ms, terms = FOREVER_MS, "until you delete the workspace"
    elif until_ms >= FOREVER_MS:
        terms = "until you delete the job"
    return FolderView(
        task=task,
        attempt=n,
        node=node,
        expires_at=stamp(until_ms) if until_ms < FOREVER_MS else _NEVER,
        was_lost=outcome == "lost",
        terms=terms,
    )


async def _source(call: Call[Any, Any], *, is_open: bool = False) -> Source:
    """Return the files that a request names. If they are open, their node needn't be searched."""
    job_id, query = call.path("id"), call.query
    try:
        return await _recorded_source(call, is_open)
    except NotFound:
        found = [each for each in await _protected(call) if query.attempt in (0, each.attempt)]
        if not found:
            raise
    attempt = keys.attempt(job_id, query.task, found[-1].attempt)
    directory = job_id if query.checkpoint else ""
    return Source(found[-1].node, Selection(attempt, query.path or (".",), checkpoint=directory))


async def _recorded_source(call: Call[Any, Any], is_open: bool) -> Source:
    job_id, query = call.path("id"), call.query
    view = await view_of(call.gateway, job_id)
    job = job_with_task(view, job_id, query.task)
    if query.checkpoint:
        node, files = _checkpoint(call, view)
    elif not query.artifacts and _has_left_workspace(call.gateway.view, job_id, job):
        node, files = _workspace(call, job)
    else:
        node, files = await _folder(call, view, is_open)
    return Source(node, replace(files, secret_places=secret_places(spec_of(view, job_id))))


def _has_left_workspace(view: View, job_id: str, job: Job) -> bool:
    """Return whether a job has a workspace, but no longer counts that as its own folder."""
    if not job.workspace:
        return False
    workspace = workspace_of(view, job.workspace)
    return workspace is None or workspace.owner != job_id or view.get(keys.job(job_id)) is None


def _workspace(call: Call[Any, Any], job: Job) -> Source:
    """Return the present files of a job's workspace. They are neither its artifacts nor a save."""
    view, job_id = call.gateway.view, call.path("id")
    if (workspace := workspace_of(view, job.workspace)) is None:
        raise NotFound(
            f"the workspace of job {job_id} has been deleted, or hasn't returned since a restore",
            remedy="To get the job's artifacts, leave out --folder.",
        )
    check_not_lost(view, workspace)
    if not workspace.node:
        raise NotFound(f"the workspace of job {job_id} has no files, because no run has started")
    if call.query.attempt not in (0, job.n):
        raise NotFound("a workspace has only its present files", remedy="Leave out --attempt.")
    if open_attempt(view, workspace):
        raise Conflict(
            f"job {workspace.owner} is running in the workspace of job {job_id}",
            remedy="Wait for that job, or get the files as they are now with "
            f"`jobctl job download {workspace.owner} --folder`.",
        )
    folder = workspace_folder(job.workspace)
    return Source(workspace.node, Selection(folder, call.query.path or (".",)))


async def _folder(call: Call[Any, Any], view: View, is_open: bool) -> Source:
    """Return the files of a working directory."""
    job_id, query, n = call.path("id"), call.query, call.query.attempt
    node = node_of_attempt(view, job_id, query.task, n) if is_open else None
    is_running = view.get(keys.attempt(job_id, query.task, n)) is not None
    custody = custody_of(view, directory_of(job_id, find_job(view, job_id).record))
    may_have_moved = custody.elsewhere or node not in call.gateway.job_folders.staying()
    if node is None or is_running or may_have_moved:
        found, away = await _find(call, view, query.task)
        if not (folders := [each for each in found if n in (0, each.attempt)]):
            if away:
                raise NodeUnreachable.at(away[0], "the job's folder")
            _check_not_deleted(call.gateway.view, job_id, "folder", spec_of(view, job_id))
            raise _no_folder(view, job_id, query.task, n)
        node, n = folders[-1].node, folders[-1].attempt
    attempt, artifacts = keys.attempt(job_id, query.task, n), spec_of(view, job_id).artifacts
    if query.artifacts and not query.path:
        patterns = all_as_collected(artifacts.paths) if artifacts else ()
        return Source(node, Selection(attempt, patterns, True))
    return Source(node, Selection(attempt, query.path or (".",)))


def _checkpoint(call: Call[Any, Any], recorded: View) -> Source:
    """Return the files of a checkpoint that no attempt is using."""
    view, job_id, query = call.gateway.view, call.path("id"), call.query
    work, progress = load_job(view, job_id), progress_of(recorded, job_id, query.task)
    node = next((node for node, tasks in saved(view, job_id).items() if query.task in tasks), "")
    if not node:
        _check_not_deleted(view, job_id, "checkpoint", spec_of(recorded, job_id))
    if work is None:  # its node may still keep it
        node = progress.last[-1].node if progress is not None and progress.last else ""
    elif not node and (task := load(view, job_id, query.task)):  # it can't be resumed
        node = next((e.node for e, _ in remaining_files(view, task) if e.place == "checkpoint"), "")
    if not node:
        why = "it is only in the history" if work is None else why_not_saved(view, work)
        raise NotFound(f"job {job_id} has no checkpoint to read: {why}")
    if not call.gateway.job_folders.may_keep(node):
        raise NotFound(f"node {name_of(view, node)} was removed")
    n = progress.n if progress is not None else 0
    if query.attempt not in (0, n):
        raise NotFound(f"the checkpoint is that of attempt {n}", remedy="Repeat the download.")
    attempt = keys.attempt(job_id, query.task, n)
    directory = directory_of(job_id, find_job(recorded, job_id).record)
    return Source(node, Selection(attempt, query.path or (".",), checkpoint=directory))


def _check_not_deleted(view: View, job_id: str, place: Place, spec: JobSpec) -> None:
    """Raise NotFound with the time and the reason of a deletion that has been recorded."""
    if why := why_deleted(view, job_id, "checkpoint" if spec.is_resumable else place):
        raise NotFound(f"the {place} of job {job_id} was {why}", remedy=HOW_TO_KEEP)


def _no_folder(view: View, job_id: str, task: int, n: int) -> NotFound:
    spec = spec_of(view, job_id)
    if spec.is_resumable and has_own_folder(spec) and (work := load_job(view, job_id)):
        if not saved(view, job_id):
            remedy = f"That is because {why_not_saved(view, work)}."
        else:
            remedy = (
                "Leave out --attempt." if n else "Its node was removed, or has lost the folder."
            )
    elif saved(view, job_id):
        remedy = "To read its checkpoint, use --checkpoint instead of --folder."
    elif not has_own_folder(spec):
        remedy = "JavaScript jobs and commands with a `cwd` leave no folder."
        if spec.placement.pool is not None:
            remedy = (
                "A pool returns a job's other files only after costly work or an unmatched "
                "pattern, and while its holder's disk isn't low."
            )
    elif find_job(view, job_id).record.state not in TERMINAL:
        remedy = (
            "Wait for the job to end, or read a running task with "
            "`jobctl job download --folder --task N`."
        )
    else:
        remedy = (
            "A node keeps a folder only after a failure, or for files that aren't artifacts. It "
            "does so for a day by default, and longer for costly work while it has room."
        )
    whose = f"attempt {n} of " if n else ""
    if spec.fanned_out:
        whose += f"task {task} of "
    return NotFound(f"no node keeps a folder of {whose}job {job_id}", remedy=remedy)


@ROUTES.add(
    "GET",
    "/jobs/{id}/folder",
    "run",
    "Describe a kept folder as a file set",
    returns=FolderSetView,
    errors=_ERRORS,
)
async def open_job_folder(call: Call[FolderQuery, None]) -> Reply:
    """Describe files of a kept folder as a file set. Repeat this request until it has a `set`.

    Each `path` is a file, a folder or a pattern. Without any, you get all files, or with
    `artifacts` only the job's artifacts. The `attempt` 0 is the latest that has a folder. The node
    hashes the files where they are, and writes nothing to its disk.

    The folder of any job of a workspace is that workspace, with the changes of later runs.

    With `checkpoint`, this and the other folder operations read the job's checkpoint instead.
    """
    source = await _source(call)
    found = await call.gateway.job_folders.describe(source)
    return Reply(
        FolderSetView(
            attempt=keys.attempt_parts(source.selection.attempt)[2],
            set=found.summary.digest if found.summary is not None else None,
            read_bytes=found.read_bytes,
            skipped=found.skipped,
        )
    )


async def _entries(
    call: Call[Any, None], source: Source, after: str = "", limit: int = limits.FILE_SET_ENTRIES
) -> list[FileEntry]:
    folders = call.gateway.job_folders
    pages = await ListingPages.open(await folders.digest(source), partial(folders.read, source))
    entries = await pages.select("", after, limit)
    if call.query.path and not (entries or after):
        kind = "checkpoint" if call.query.checkpoint else "folder"
        raise NotFound(
            f"the {kind} of job {call.path('id')} contains no {', '.join(call.query.path)}",
            remedy=f"`jobctl job files {call.path('id')} --{kind}` lists its files.",
        )
    return entries


@ROUTES.add(
    "GET",
    "/jobs/{id}/folder/files",
    "run",
    "List the files in a kept folder",
    returns=JobFilePage,
    errors=_ERRORS,
)
async def list_folder_files(call: Call[FolderFilesQuery, None]) -> Reply:
    """List the files, folders and links in a kept folder. This waits until they are hashed."""
    after, source = read_cursor(call.query), await _source(call)
    return Reply(file_page(await _entries(call, source, after, call.query.limit + 1), call.query))


@ROUTES.add(
    "GET",
    "/jobs/{id}/folder/archive",
    "run",
    "Download a kept folder as a tar archive",
    returns=bytes,
    produces=TAR,
    errors=_ERRORS,
)
async def get_folder_archive(call: Call[FolderQuery, None]) -> Pieces:
    """Download files of a kept folder as a tar archive. This waits until they are hashed."""
    source = await _source(call)
    entries = await _entries(call, source)
    pieces = call.gateway.job_folders.tar(source, entries)
    size_bytes = await beside_loop(lambda: tar_size(entries))
    return Pieces(pieces, TAR, size_bytes, f"{call.path('id')}.tar")


@ROUTES.add(
    "POST",
    "/jobs/{id}/folder/chunks",
    "run",
    "Download chunks of a kept folder",
    returns=bytes,
    produces=BYTES,
    errors=_ERRORS,
)
async def read_folder_chunks(call: Call[FolderQuery, ChunksBody]) -> Reply:
    """Download chunks of a kept folder. Give the parameters with which you got its `set`.

    The response is a bundle with the first of the requested chunks. If it is empty, the node has
    yet to reach them, so repeat the request.
    """
    source = await _source(call, is_open=True)
    chunks = await call.gateway.job_folders.first_chunks(source, call.body.digests)
    return Reply(bundle(chunks), headers={"Content-Disposition": "attachment"})
