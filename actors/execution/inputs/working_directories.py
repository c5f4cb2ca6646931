"""Prepare the working directories of attempts.

The methods run as tasks of the node's file service, one at a time for each attempt.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from contextlib import ExitStack, nullcontext, suppress
from functools import partial
from itertools import filterfalse
from pathlib import Path, PurePosixPath
from typing import Final
from weakref import WeakValueDictionary

from msgspec.structs import replace

from actors import limits
from actors.core.files.guarded_files import with_guard_list
from actors.core.files.layout import CONTAINER_WORK, Part, inside_work, lay_out, leaving_room
from actors.core.files.listing import FileEntry
from actors.core.files.objects import OpenObjects
from actors.core.files.sending import Sending, is_sent_once, sources_of
from actors.core.files.volumes import VolumeStore
from actors.core.files.work_port import FILES, FOR_WORKER, SECRETS, Download
from actors.core.files.workspace_update import (
    LOCAL_STATE,
    LocalChanges,
    Visit,
    own_folders,
    read_changes,
)
from actors.core.job.attempt.launch import with_build_files, with_own_volume
from actors.core.job.kept_files.artifacts import (
    runs_apart,
    secret_places,
    works_in_job_folder,
)
from actors.core.supervisor.launch import Launch, Volume, Work
from actors.core.supervisor.supervisor_protocol import WorkerFiles
from actors.errors import Corrupt, JobdError, NotFound, ReadOnly, Unavailable
from actors.execution.folder_service.attempts import AttemptFolders
from actors.execution.inputs.file_errors import final_cause, patiently
from actors.execution.inputs.git_files import GitFiles
from actors.execution.inputs.trees import Trees
from actors.execution.inputs.url_files import UrlFiles
from actors.execution.inputs.work_store import WorkStore
from actors.execution.results.artifact_collector import ArtifactCollector
from actors.execution.results.uploads import Uploads
from actors.files.node_files import NodeFiles
from actors.files.threads import Worker
from actors.folders.modes import apply_umask
from actors.folders.mount_points import add_mount_points
from actors.model import keys
from actors.model.job_files import FileSource
from actors.model.spec import JobSpec

_log: Final = logging.getLogger(__name__)
_TICK_S: Final = 0.011  # of the clock for the times of files


class WorkingDirectories:
    """The files of this node's attempts. `chunks` is the directory of its chunk store."""

    def __init__(
        self,
        store: WorkStore,
        chunks: Path,
        download: Download,
        open_objects: OpenObjects,
        folders: AttemptFolders,
        trees: Trees,
        git: GitFiles,
        open_secret: Callable[[str], str],
        volumes: VolumeStore,
    ) -> None:
        self._volumes = volumes
        self._git = git
        self._open_secret = open_secret
        self.folders = folders
        self._trees = trees
        self.store = store
        self._chunks = chunks
        self._urls = UrlFiles(download, open_objects)
        self._uploads = Uploads(open_objects)
        self.artifacts = ArtifactCollector(store, folders, self._uploads)
        self._in_use: dict[str, ExitStack] = {}  # by attempt: the sets that must not be evicted
        self._turns = WeakValueDictionary[tuple[str, ...], asyncio.Lock]()  # by sent sets

    async def may_have_run(self, attempt: str, files: NodeFiles) -> bool:
        """Return whether an attempt was ever ready to start."""
        return await files.threads.run(self.store.stage, attempt) != "new"

    async def prepare(self, attempt: str, spec: JobSpec, files: NodeFiles) -> str:
        """Fetch an attempt's files and lay them out. Return why that failed, or an empty text."""
        try:
            if await self.may_have_run(attempt, files):
                return ""
            if await patiently(attempt, partial(self._git.is_cached, attempt, spec, files)):
                return "its result is cached"
            await patiently(attempt, partial(self._prepare, attempt, spec, files))
        except Exception as error:
            return _not_prepared(error)
        return ""

    async def adopt(self, attempt: str, spec: JobSpec, files: NodeFiles) -> str:
        """Fetch the files of an attempt in a pool, which needs them if it is still waiting there.

        Missing files must not fail an attempt that is running. It then gets only a directory for
        its artifacts, and no list of files.
        """
        try:
            await self._prepare(attempt, spec, files)
        except Exception as error:
            _log.warning("%s is adopted without its files: %s", attempt, final_cause(error))
            await files.threads.run_long(
                "disk",
                lambda worker: self.store.fill(attempt, (), None, files.store.read, worker.check),
            )
        return ""

    async def _prepare(self, attempt: str, spec: JobSpec, files: NodeFiles) -> None:
        if spec.artifacts is not None and spec.artifacts.uploads:
            await self._uploads.check(spec.artifacts.uploads, files)
        in_use = self._in_use.setdefault(attempt, ExitStack())
        for source in spec.datasets:
            in_use.enter_context(files.using(source.set))
            if spec.placement.pool is None:  # a pool's workers have their own trees
                await self._trees.enter(attempt, source, may_write=not runs_apart(spec))
        if works_in_job_folder(spec):
            send = self._send if spec.workspace is None else self._send_to_workspace
            await send(attempt, spec, in_use, files)
            spec = _of_each_attempt(spec)
        parts = await self._fetch(attempt, spec, in_use, files)
        context = await _fetch_context(spec, in_use, files)
        write = partial(
            self._write, attempt, self.folders.job_folder_of(attempt), spec, parts, context, files
        )
        await files.threads.run_long("disk", write)
        if spec.checkpoint is not None:  # or a file that it rewrites at once could still look sent
            await asyncio.sleep(_TICK_S)
        if not runs_apart(spec):  # else its supervisor has yet to read the chunks
            self._in_use.pop(attempt).close()

    async def _send(
        self,
        attempt: str,
        spec: JobSpec,
        in_use: ExitStack,
        files: NodeFiles,
        visit: Visit | None = None,
    ) -> None:
        """Bring a resumable job's files into its job folder, unless an earlier attempt has."""
        job_id, folder = keys.attempt_parts(attempt)[0], self.folders.job_folder_of(attempt)
        store, is_apart = self.folders.store, runs_apart(spec)
        volumes = await files.threads.run(self._volumes.create, spec)
        sources = sources_of(job_id, spec, volumes, visit)
        if await files.threads.run(store.has_received, folder, sources):
            return
        changes = await self._changes(attempt, spec, in_use, files)
        spared: set[str] = set()
        if changes is not None and changes.folders:
            spared = await files.threads.run(store.received_folders, folder, changes.folders)
        once = filter(is_sent_once, spec.files)
        needed = tuple(source for source in once if source.target not in (LOCAL_STATE, *spared))
        parts = await self._fetch(attempt, replace(spec, files=needed), in_use, files)
        may_link = bool(parts) and spec.placement.pool is not None and spec.workspace is None

        def send(worker: Worker) -> None:
            laid_out = lay_out(parts, CONTAINER_WORK)
            entries = inside_work(leaving_room(laid_out, spec, CONTAINER_WORK))
            read, this_visit = partial(_read_chunk, parts, files, worker), visit
            if visit is not None:
                copies = inside_work(lay_out((e for e in parts if e[0].job), CONTAINER_WORK))
                this_visit = visit._replace(copies={e.path for e in copies})
            files.holdings.spare_disk_in(worker, entries)
            add = partial(self._complete_directory, spec, inside_work(laid_out), worker)
            sending = Sending(
                job_id,
                spec,
                entries,
                is_mounted=is_apart and not spec.placement.pool,
                volumes=volumes,
                visit=this_visit,
                changes=changes,
                spared=spared,
                may_link=may_link,
            )
            store.send(folder, sending, read, add, worker.check)

        workspaces, sets = self.folders.workspaces, tuple(source.set for source, _ in parts)
        async with (
            workspaces.held_by(attempt, spec.workspace.id) if spec.workspace else nullcontext(),
            # The jobs of a sweep take turns, so that only the first has to write the files.
            self._turns.setdefault(sets, asyncio.Lock()) if may_link else nullcontext(),
        ):
            await files.threads.run_long("disk", send)

    async def _changes(
        self, attempt: str, spec: JobSpec, in_use: ExitStack, files: NodeFiles
    ) -> LocalChanges | None:
        """Return the list of changes that a client has sent among a job's files, if any."""
        listed = tuple(source for source in spec.files if source.target == LOCAL_STATE)
        if not (parts := await self._fetch(attempt, replace(spec, files=listed), in_use, files)):
            return None

        def read(worker: Worker) -> LocalChanges:
            return read_changes(parts[-1][1], partial(_read_chunk, parts, files, worker))

        changes = await files.threads.run_long("disk", read)
        return replace(changes, folders=own_folders(changes, spec.files) if spec.workspace else {})

    async def _send_to_workspace(
        self, attempt: str, spec: JobSpec, in_use: ExitStack, files: NodeFiles
    ) -> None:
        """Store the artifacts of the run before if it lacks them, and then send a run's files."""
        visit, last_job = await self.folders.workspaces.enter(attempt, spec)
        spec = self.folders.workspaces.without_copied(attempt, spec, last_job)
        try:
            if uncollected := self.folders.workspaces.uncollected(last_job):
                await self.artifacts.collect_late(uncollected, files)
            await self._send(attempt, spec, in_use, files, visit)
        except ReadOnly as error:  # the disk has room to start a job, but not for these files
            raise ReadOnly(
                f"{error.message}; {await self.folders.workspaces.advice(spec)}"
            ) from None

    def _complete_directory(
        self, spec: JobSpec, sent: Sequence[FileEntry], worker: Worker, top: Path
    ) -> None:
        """Add the datasets and the volumes to a process's new files, and set their modes."""
        if runs_apart(spec):
            if spec.workspace is not None:
                add_mount_points(top, secret_places(spec))
            return
        for source in spec.datasets:
            self._trees.place(source, top, worker)
        self._volumes.link(self._volumes.create(spec, sent), top)
        apply_umask(top, sent, spec.umask, worker.check)

    async def _fetch(
        self, attempt: str, spec: JobSpec, in_use: ExitStack, files: NodeFiles
    ) -> list[Part]:
        parts: list[Part] = []
        for source in _copied(spec):
            if source.git:
                digest = await self._git.set_of(attempt, source, files)
            else:
                digest = source.set or await self._urls.set_of(source, files)
            in_use.enter_context(files.using(digest))
            entries = await files.fetch_entries(digest, is_sent=bool(source.set) and not source.job)
            parts.append((replace(source, set=digest), entries))
        return parts

    async def prepare_worker(self, attempt: str, spec: JobSpec, files: NodeFiles) -> WorkerFiles:
        """Fetch the files of an attempt's new reused worker, and lay them out."""

        def write(parts: list[Part], worker: Worker) -> None:
            entries, read = lay_out(parts), partial(_read_chunk, parts, files, worker)
            files.holdings.spare_disk_in(worker, entries)
            listed, read_all = with_guard_list(spec, entries, read)
            user, umask = spec.user, spec.umask
            self.store.fill_for_worker(attempt, listed, user, umask, read_all, worker.check)

        async def prepare() -> None:
            with ExitStack() as in_use:
                parts = await self._fetch(attempt, spec, in_use, files)
                await files.threads.run_long("disk", partial(write, parts))

        try:
            await patiently(attempt, prepare)
        except Exception as error:
            return WorkerFiles(attempt, "", _not_prepared(error))
        return WorkerFiles(attempt, str(self.store.path(attempt) / FOR_WORKER))

    async def _secret(self, name: str) -> str:
        """Open a secret. A node that has just joined may have to wait for the encryption key."""
        for _ in range(int(limits.SECRETS_WAIT_S)):
            with suppress(Unavailable):
                return self._open_secret(name)
            await asyncio.sleep(1)
        raise NotFound(
            f"the node has no key for secrets after {limits.SECRETS_WAIT_S:g} s (SECRETS_WAIT_S)"
        )

    def _write(
        self,
        attempt: str,
        folder: str,
        spec: JobSpec,
        parts: list[Part],
        context: list[FileEntry] | None,
        files: NodeFiles,
        worker: Worker,
    ) -> None:
        read = partial(_read_chunk, parts, files, worker)
        written = () if spec.placement.pool else spec.secret_files  # a pool's are in its launch
        secrets = {each.secret: worker.call(self._secret(each.secret)) for each in written}
        work = CONTAINER_WORK if runs_apart(spec) and _has_volume(spec) else ""
        laid_out = lay_out(parts, work)
        entries = leaving_room(laid_out, spec, work)
        if not runs_apart(spec):
            files.holdings.spare_disk_in(worker, entries)
            by_path = {each.secret_path: secrets[each.secret] for each in spec.secret_files}
            if works_in_job_folder(spec):
                self.folders.store.admit(folder, by_path, spec.user, worker.check)
                by_path = {}
            add = partial(self._complete_directory, spec, laid_out, worker)
            listed, read_all = with_guard_list(spec, entries, read)
            self.store.fill(attempt, listed, spec.user, read_all, worker.check, add, by_path)
            return
        _repair_chunks(entries, parts, files, worker)
        self.store.describe(attempt, entries, secrets, spec.user, context)

    def given_to(self, launch: Launch, attempt: str, spec: JobSpec) -> Launch:
        """Return a launch that starts among the attempt's files."""
        directory = self.store.path(attempt)
        launch = with_build_files(launch, str(directory), str(self._chunks))
        if spec.is_resumable:
            launch = self._in_job_folder(launch, attempt, spec)
        for source in spec.datasets:
            tree = str(self._trees.store.path(source.set))
            target = str(PurePosixPath("/", CONTAINER_WORK, source.folder))
            launch = with_own_volume(launch, Volume(tree, target, read_only=True, is_own=True))
        if not runs_apart(spec):
            top = str(directory / FILES)
            return replace(with_own_volume(launch, Volume(top, top)), cwd=launch.cwd or top)
        for source in spec.secret_files:
            file = str(directory / SECRETS / source.secret)
            target = str(PurePosixPath("/", CONTAINER_WORK, source.secret_path))
            launch = with_own_volume(launch, Volume(file, target, read_only=True, is_own=True))
        return replace(launch, work=self._work_of(directory, spec))

    def _work_of(self, directory: Path, spec: JobSpec) -> Work | None:
        """Return the files that a job supervisor has to copy for an attempt."""
        artifacts = spec.artifacts.paths if spec.artifacts is not None else ()
        if spec.is_resumable and spec.placement.pool is not None:
            # The relative ones return with the job's folder.
            artifacts = tuple(pattern for pattern in artifacts if pattern.startswith("/"))
        copied = _copied(_of_each_attempt(spec) if spec.is_resumable else spec)
        changes = spec.artifacts.changes if spec.artifacts is not None else ()
        if not (_has_volume(spec) or spec.starts_in_work or copied or artifacts or changes):
            return None
        return Work(
            directory=str(directory),
            chunks=str(self._chunks),
            has_volume=_has_volume(spec),
            first_folder=f"/{copied[0].target.strip('/')}" if copied else "",
            artifacts=artifacts,
            has_relative_paths=spec.starts_in_work,
            changes=tuple((each.path, each.to) for each in changes),
        )

    def _in_job_folder(self, launch: Launch, attempt: str, spec: JobSpec) -> Launch:
        top = str(self.store.path(self.folders.job_folder_of(attempt)) / FILES)
        launch = with_own_volume(launch, Volume(top, f"/{CONTAINER_WORK}", is_own=True))
        if not runs_apart(spec):
            return replace(launch, cwd=launch.cwd or top, folder=launch.cwd or top)
        # On a node, the job supervisor chooses a container's directory.
        is_pod = launch.container is not None and spec.placement.pool is not None
        start = f"/{CONTAINER_WORK}" if is_pod and spec.starts_in_work else None
        return replace(launch, cwd=launch.cwd or start, folder=top)

    async def check_datasets(self, attempt: str, spec: JobSpec, files: NodeFiles) -> str:
        """Return why an attempt that has exited may have read wrong data, or an empty text."""
        for source in spec.datasets if spec.placement.pool is None else ():
            try:
                if not source.copy and await self._trees.was_changed(attempt, source.set):
                    return (
                        f"a job changed the files of the dataset {source.dataset}, or wrote to "
                        f"{source.folder}/.., so the node restores them; a job that writes to a "
                        "dataset needs `copy: true`"
                    )
            except Exception as error:
                return f"the dataset {source.dataset} could not be checked: {final_cause(error)}"
        return ""

    async def leave_datasets(self, attempt: str, spec: JobSpec) -> None:
        """Note that an attempt could not be started, and so has not touched its datasets."""
        for source in spec.datasets:
            with suppress(JobdError):  # the next start then scans the dataset
                await self._trees.leave_unused(attempt, source.set)

    async def discard(self, attempt: str, is_uncollected: bool, files: NodeFiles) -> None:
        """Forget an attempt, and delete its directory unless that is to be kept."""
        self._in_use.pop(attempt, ExitStack()).close()
        stays = is_uncollected and await self.may_have_run(attempt, files)
        await self.folders.kept.settle(attempt, stays)


async def _fetch_context(
    spec: JobSpec, in_use: ExitStack, files: NodeFiles
) -> list[FileEntry] | None:
    """Fetch and list the files from which a job's image is built, if it has a build."""
    if (build := spec.build) is None:
        return None
    in_use.enter_context(files.using(build.set))
    part = FileSource(set=build.set), await files.fetch_entries(build.set, is_sent=True)

    def complete(worker: Worker) -> list[FileEntry]:
        entries = lay_out([part])
        _repair_chunks(entries, [part], files, worker)
        return entries

    return await files.threads.run_long("disk", complete)


def _repair_chunks(
    entries: list[FileEntry], parts: list[Part], files: NodeFiles, worker: Worker
) -> None:
    """Replace damaged chunks now, because the job supervisor could only refuse them."""
    for chunk in {chunk for entry in entries for chunk in entry.chunks}:
        _read_chunk(parts, files, worker, chunk)


def _read_chunk(parts: list[Part], files: NodeFiles, worker: Worker, chunk: str) -> bytes:
    worker.check()
    try:
        return files.store.read(chunk)
    except (Corrupt, NotFound):  # the store drops a damaged chunk, so a fetch replaces it
        for source, _ in parts:  # find all damage, so that one fetch or upload repairs it
            files.verify(source.set, worker.check)
        for source, _ in parts:
            worker.call(files.fetch(source.set))
        return files.store.read(chunk)


def _not_prepared(error: Exception) -> str:
    return f"its files could not be prepared: {final_cause(error)}"


def _copied(spec: JobSpec) -> list[FileSource]:
    return [source for source in spec.files if not (source.dataset or source.secret)]


def _of_each_attempt(spec: JobSpec) -> JobSpec:
    """Return a resumable job's spec without the files and the artifacts in its job folder."""
    return replace(spec, files=tuple(filterfalse(is_sent_once, spec.files)), artifacts=None)


def _has_volume(spec: JobSpec) -> bool:
    if spec.is_resumable:
        return spec.placement.pool is not None
    return spec.starts_in_work or spec.artifacts is not None
