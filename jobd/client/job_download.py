"""Download the files that a job has left, for both the library and `jobctl`."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from actors import limits
from actors.core.files.patterns import Patterns
from actors.errors import Forbidden, InvalidInput, NotFound
from actors.model.notice import Notice
from jobd.client.endpoints import Ops
from jobd.client.flow import Call, all_items, run_flow
from jobd.client.lasting_folder import has_lasting_folder
from jobd.client.operation import Operation, as_it_is, body_of, json_body
from jobd.client.task_chunks import TaskChunks, TaskFiles
from jobd.client.workspace_questions import ask_workspace, note_download
from jobd.files.downloads.download import Download, ReadChunks, write_replanning
from jobd.files.downloads.merge import Before
from jobd.files.downloads.received import Received
from jobd.files.downloads.replaced_runs import Success
from jobd.files.downloads.sent_sets import Sent
from jobd.files.local_paths import artifact_paths
from jobd.files.outcomes import Downloaded
from jobd.files.transfer import Progress, overlapped
from jobd.files.workspaces.workspace_downloads import WorkspaceDownload
from jobd.notices import ignored_by, ignoring, mention

if TYPE_CHECKING:
    from jobd.client.json_views import (
        FolderJson,
        FolderPageJson,
        FolderSetJson,
        JobDetailJson,
        JobFilePageJson,
        JobJson,
        ResultJson,
    )


_MERGES: Final = 3  # tries, if local files change while they are being downloaded


def incomplete_download(text: str, remedy: str) -> Notice:
    """Say that a job may have other or newer files than those that have arrived."""
    return Notice("incomplete_download", text, remedy)


def skipped_file(text: str) -> Notice:
    """Say that one of a job's paths can't be downloaded."""
    remedy = "if you need it, have the job write a readable file there"
    return Notice("file_not_downloaded", text, remedy)


def open_folder(
    job_id: str, progress: Progress | None = None, **query: Any
) -> Generator[Operation[Any], Any, FolderSetJson]:
    """Wait until a node has hashed files of a kept folder, and return their set and attempt."""
    while True:
        found: FolderSetJson = yield Ops.open_job_folder(job_id, **query)
        if found["set"] is not None:
            return found
        query["attempt"] = found["attempt"]
        if progress is not None:
            progress("reading", found["read_bytes"], 0)


def mention_later_runs(call: Call, job: JobDetailJson) -> JobDetailJson:
    """Say if a job's folder is a workspace that has been used since, and return its latest run."""
    if not (named := job["spec"].get("workspace")):
        return job
    with suppress(Forbidden, NotFound):  # then the request for the folder says why
        latest = call(Ops.get_workspace(named["id"]))["last_job"]
        if latest == job["id"]:
            return job
        runs = "later runs" if job["started_at"] else "other runs"
        since = f"as job {latest} has left them" if latest else "as they are now"
        mention(f"{runs} have used the workspace, so these are its files {since}")
        if latest:
            return call(Ops.get_job(latest))
    return job


def read_listing_chunk(call: Call, digest: str, chunk: str) -> bytes:
    """Return a chunk of the listing of a set that was sent."""
    data: bytes = call(Ops.get_listing_chunk(digest, chunk).reading(body_of))
    return data


def _is_fan_out(job: JobJson | None, sets: Sequence[TaskFiles]) -> bool:
    """Artifacts may outlive their job's record."""
    return bool(job["tasks"] > 1) if job else any(files.task for files in sets)


def _are_all_collected(job: JobJson | None, results: Sequence[ResultJson]) -> bool:
    """Return whether the results are those of a single task's last attempt, which has succeeded."""
    if job is None or job["state"] != "succeeded" or job["tasks"] > 1:
        return False
    return [result["attempt"] for result in results] == [job["attempt"]]


def uncollected_listing(
    job_id: str, task: int, path: str | None
) -> Generator[Operation[Any], Any, Operation[JobFilePageJson] | None]:
    """Return the request that lists a task's uncollected artifacts, if its node keeps any."""
    query: dict[str, Any] = {"path": path, "task": task, "artifacts": True}
    try:
        folders: FolderPageJson = yield Ops.list_job_folders(job_id, task=task, uncollected=True)
        if not folders["items"]:
            return None
        found = yield from open_folder(job_id, attempt=folders["items"][-1]["attempt"], **query)
        listed = Ops.list_folder_files(job_id, attempt=found["attempt"], **query)
        yield listed.with_query(limit=1)
    except (Forbidden, InvalidInput, NotFound):  # a narrow token, or no such path
        return None
    return listed


@dataclass
class JobDownload:
    """The download of a job's artifacts, its kept folder (`is_kept`) or its `checkpoint`.

    Without a `task`, each task of a fan-out goes into a numbered folder.
    """

    call: Call
    warn: Callable[[Notice], None]
    job_id: str
    paths: Sequence[str]
    task: int | None = None
    is_kept: bool = False
    attempt: int | None = None
    progress: Progress | None = None
    checkpoint: bool = False
    live: TaskFiles | None = None  # the files of a running task, which replace all of those
    renew: bool = False  # whether unchanged downloads are replaced even without `overwrite`
    written: list[str] = field(default_factory=list)  # the paths, once they are in the folder
    lacks_tasks: bool = field(default=False, init=False)  # unless the job's spec ignores that
    job: JobDetailJson | None = field(default=None, init=False)  # as it was before the download
    _may_lack_files: bool = field(default=False, init=False)

    def write(
        self, folder: Path, *, before: Before | None = None, overwrite: bool = False
    ) -> Downloaded:
        """Write the files, or resume writing them. Raises NotFound, Conflict, ReadOnly."""
        self.job, is_cut_off = self._job()
        with ignoring(self.job and self.job["spec"]):
            return self._write(self.job, is_cut_off, folder, before, overwrite)

    def _write(
        self,
        job: JobDetailJson | None,
        is_cut_off: bool,
        folder: Path,
        before: Before | None,
        overwrite: bool,
    ) -> Downloaded:
        sets = self._sets(job, is_cut_off)
        if job and self.is_kept and not self.live:
            job = mention_later_runs(self.call, job)  # local edits count from that run's sending
        has_task_folders = self.task is None and _is_fan_out(job, sets)
        if job and has_task_folders:
            self._warn_of_deleted_files(job)
        sent, received = self._sent(job, folder), Received(folder)
        workspace_id = job["spec"].get("workspace", {}).get("id", "") if job else ""
        chunks = TaskChunks(self.call, self.job_id, sets)
        chunks.fetch_listings()

        def plan(files: TaskFiles) -> Download:
            workspace = None
            if job is not None and not self.checkpoint:
                workspace = WorkspaceDownload.of(received, job, sent)
            return Download(
                chunks.reader(files),
                files.set,
                folder,
                self.paths,
                job_id=self.job_id,
                workspace_id=workspace_id,
                inside=str(files.task) if has_task_folders else "",
                sent=sent,
                received=received,
                before=before,
                overwrite=overwrite,
                renew=self.renew or workspace is not None,
                is_checkpoint=self.checkpoint,
                workspace=workspace,
                success=self._success(job, files),
            )

        plans = list(map(plan, sets))  # a conflict in any task leaves the folder as it is
        done, tries = [], 1 if before is None else _MERGES
        needs = map(Download.missing_pieces, plans)
        with received:
            for files, planned in zip(chunks.in_turn(needs), plans, strict=True):
                again = partial(plan, files)
                done.append(write_replanning(planned, again, tries, self.warn, self.progress))
                self.written += planned.paths
                if files.skipped:
                    self.warn(skipped_file(f"the node could not keep {'; '.join(files.skipped)}"))
            is_current = before is not None or self.is_kept or self.live is not None
            whole = self._whole_paths(job)
            note_download(self.call, received, job, plans, whole, is_current=is_current)
        return self._total(done)

    def _total(self, tasks: Sequence[Downloaded]) -> Downloaded:
        unmatched = [path for path in self.paths if all(path in task.unmatched for task in tasks)]
        return Downloaded(
            sum(task.files for task in tasks),
            sum(task.size_bytes for task in tasks),
            sum(task.received_bytes for task in tasks),
            tuple(unmatched),
        )

    def _whole_paths(self, job: JobDetailJson | None) -> list[str]:
        """Return the paths that are downloaded with all of their contents."""
        wanted = Patterns(self.paths or ["."])
        if self.is_kept or self.live:
            return wanted.exact_paths()
        artifacts = Patterns(artifact_paths(job["spec"]) if job else ())
        named = {*wanted.exact_paths(), *artifacts.exact_paths()}
        return [path for path in named if wanted.covers(path) and artifacts.covers(path)]

    def _sets(self, job: JobDetailJson | None, is_cut_off: bool) -> list[TaskFiles]:
        if self.live:
            return [self.live]
        if self.checkpoint:
            return self._checkpoints(job)
        return self._kept() if self.is_kept else self._artifacts(job, is_cut_off)

    def _success(self, job: JobDetailJson | None, files: TaskFiles) -> Success | None:
        """Return None unless the files are all artifacts of a successful job."""
        if self.live or self.is_kept or self.checkpoint or self._may_lack_files or files.skipped:
            return None
        if job is None or job["state"] != "succeeded":
            return None
        return Success(artifact_paths(job["spec"]), partial(ask_workspace, self.call))

    def _warn_incomplete(self, text: str, remedy: str) -> None:
        self._may_lack_files = True
        self.warn(incomplete_download(text, remedy))

    def _warn_of_deleted_files(self, job: JobDetailJson) -> None:
        if self.checkpoint:
            kind = "checkpoint"
        elif self.is_kept:
            kind = "folder"
        else:
            kind = "artifacts"
        for deletion in job.get("deleted", ()):
            if deletion["kind"] == kind:
                text = f"the files of some tasks were {deletion['detail']}"
                lack = Notice("task_files_deleted", text, "run those tasks again if you need them")
                self.warn(lack)
                self.lacks_tasks = lack.code not in ignored_by(job["spec"])

    def _job(self) -> tuple[JobDetailJson | None, bool]:
        """Return the job, and whether the node has lost contact with a majority of the voters."""
        try:
            reply = self.call(Ops.get_job(self.job_id).reading(as_it_is))
        except NotFound:  # its artifacts may have outlived its record
            return None, False
        return json_body(reply), "X-JobD-Stale" in reply.headers

    def _sent(self, job: JobDetailJson | None, folder: Path) -> Sent:
        if job is None:
            return Sent(None, folder)
        return Sent(
            None if self.checkpoint else job["spec"],
            folder,
            partial(read_listing_chunk, self.call),
            # In a workspace, even a resume gets every edit.
            is_retry=bool(job.get("retry_of")) and not job["spec"].get("workspace"),
            continues=cache(partial(self._continues, job)),
        )

    def _continues(self, job: JobDetailJson, earlier_id: str) -> bool:
        """Return whether a job's files are later versions of a download from `earlier_id`."""
        if job["tasks"] > 1 and self.task is not None:  # that may have been another task's
            return False
        if earlier_id == job["id"]:
            return self.attempt is None
        if not (job.get("retry_of") and has_lasting_folder(job["spec"])):
            return False
        try:
            earlier = self.call(Ops.get_job(earlier_id))
        except (Forbidden, NotFound):
            return False
        return earlier.get("resumed_by") == job["id"] and has_lasting_folder(earlier["spec"])

    def _artifacts(self, job: JobJson | None, is_cut_off: bool) -> list[TaskFiles]:
        """Return the artifacts of each task. Uncollected files replace an earlier attempt's."""
        listed = Ops.list_results(self.job_id, limit=500)
        if is_cut_off:
            text = "the node has no contact with a majority, and may lack the latest artifacts"
            self._warn_incomplete(text, "download them again when the cluster is back")
        else:
            listed = listed.with_query(consistency="linearizable")
        sets, results = {}, run_flow(all_items(listed), self.call)
        for each in results:
            if self.task in (None, task := each["task"]):
                read = self._reader(partial(Ops.read_job_chunks, self.job_id, task=task))
                sets[task] = TaskFiles(task, each["set"], each["skipped"], read, each["size_bytes"])
        if not _are_all_collected(job, results):
            sets |= {each.task: each for each in self._uncollected()}
        if not sets:  # the node's error says why
            self.call(Ops.list_job_files(self.job_id, task=self.task, limit=1))
        return list(sets.values())

    def _uncollected(self) -> Iterator[TaskFiles]:
        for folder in self._folders(task=self.task, uncollected=True):
            whose = f"the artifacts of task {folder['task']}" if folder["task"] else "the artifacts"
            try:
                yield self._open(folder["task"], folder["attempt"], artifacts=True)
            except Forbidden:
                raise Forbidden(
                    f"{whose} weren't collected, so they need the scope run",
                    remedy="Use a token with that scope.",
                ) from None
            mention(f"{whose} weren't collected, so they come from the job's node")
            if folder["was_lost"]:
                text = f"{whose} may be incomplete, because their attempt was lost"
                self._warn_incomplete(text, "check them before you use them")

    def _kept(self) -> list[TaskFiles]:
        folders = self._folders() if self.task is None else []
        tasks = sorted({f["task"] for f in folders if self.attempt in (None, f["attempt"])})
        tasks = tasks or [self.task or 0]  # without any folder, the node's error says why
        return self._open_all(tasks, self.attempt)

    def _checkpoints(self, job: JobDetailJson | None) -> list[TaskFiles]:
        kept = job.get("checkpoints", ()) if job and self.task is None else ()
        tasks = sorted(task for each in kept for task in each["tasks"])
        if not job and self.task is None:  # a restore may have undone it
            tasks = sorted({each["task"] for each in self._folders(checkpoint=True)})
        tasks = tasks or [self.task or 0]
        return self._open_all(tasks, None, checkpoint=True)

    def _open_all(self, tasks: list[int], attempt: int | None, **query: Any) -> list[TaskFiles]:
        opening = partial(self._open, attempt=attempt, path=tuple(self.paths), **query)
        return list(overlapped(opening, tasks, limits.FOLDER_READINGS))

    def _folders(self, **query: Any) -> list[FolderJson]:
        try:
            page = self.call(Ops.list_job_folders(self.job_id, **query))
        except (Forbidden, InvalidInput, NotFound):  # a narrow token, or no such task or record
            return []
        for node in page["unreachable"]:
            text = f"node {node} is unreachable, and may keep files of the job"
            self._warn_incomplete(text, "download them again when it is back")
        return list(page["items"])

    def _open(self, task: int, attempt: int | None, **query: Any) -> TaskFiles:
        opening = open_folder(self.job_id, self.progress, task=task, attempt=attempt, **query)
        found = run_flow(opening, self.call)
        query |= {"task": task, "attempt": found["attempt"]}
        chunks = partial(Ops.read_folder_chunks, self.job_id, **query)
        return TaskFiles(task, found["set"] or "", found["skipped"], self._reader(chunks))

    def _reader(self, chunks: Callable[..., Operation[Any]]) -> ReadChunks:
        return lambda wanted: self.call(chunks(body={"digests": wanted}).reading(body_of))
