"""The folders of jobs with a checkpoint, and of attempts that have files or have left some.

    <data>/work/
        <job>.<task>.0/      the job folder, which all attempts and resumes share
            checkpoint/      $JOBD_CHECKPOINT
            files/           a resumable job's working directory, else the attempts' artifacts
            image            the image whose directory is in a container's `files/`
            seen-at          the directory of a container at which `files/` was mounted too
            linked           says that it may share files with other folders (`linked_files.py`)
            abandoned-*/     a state that a move has set aside (see `core/job/files/moves.py`)
            stray-*/         files that other jobs wrote to its path while it was renamed
            sent, secrets/, *-until-*    as below
        workspace-<id>/      a job folder that no cleaner lists (`workspaces.py`)
            digests          of its artifacts, so that unchanged files aren't read again
            generation       tells it from an outdated copy
        <job>.<task>.<n>/    the folder of one attempt
            files/           the working directory, unless the job runs in a container
            sent             the files in it that the job didn't write; see `sent_files.py`
            worker/          the files of a new reused worker, until its job supervisor takes them
            .jobd-arguments/ the large arguments of a Python function
            entries          for a container: the files that its job supervisor copies into it
            artifacts.tar    for a container: the files that its job supervisor has copied out
            places           for a container: the folders in it that may have files to keep
            caches           for a container: see `cache_report.py`
            secrets/         see `secret_files.py`
            ready            the id of the boot in which the attempt was allowed to start
            mounted/         for containerd: the container's files, if they are kept
            in-engine        for Docker and Podman: says that the engine keeps the work volume
            in-container     says that it keeps the whole container, because a copy has failed
            *-until-*        the deadline of a kept folder (`kept.py`)
        *.finished/          either kind, of a project at rest (`paths.py`)
        .arriving/           job folders that are being fetched from other nodes
        .trash/              directories that are being deleted
    <data>/checkpoints/<job>/<task>/     a job folder's checkpoint in the layout of 0.4.0

A checkpoint keeps its path on a node, because programs record absolute paths in it.

`ready` is synced before the attempt starts, so an attempt without this file has never run. A job's
own files are never synced. After a restart of the machine they may be incomplete.
"""

from __future__ import annotations

import logging
import os
import pwd
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from actors.backends.disks.disk import NO_ROOM, refusing, sync_path
from actors.backends.job_folders.secret_files import (
    delete_secret_files,
    write_mounted_secrets,
    write_secret_files,
)
from actors.backends.job_folders.sent_files import note_sent
from actors.backends.job_folders.work_files import file_clock_ns, write_files
from actors.backends.machine.boot import boot_id
from actors.backends.spool.spool import PASSABLE, attempt_of, directory_name
from actors.core.files.kept import (
    WORKSPACE,
    is_workspace,
    job_folder,
    workspace_folder,
    workspace_named,
)
from actors.core.files.listing import FileEntry, Read
from actors.core.files.patterns import Patterns
from actors.core.files.times import as_arriving
from actors.core.files.work_port import (
    ARCHIVE,
    BUILD_ENTRIES,
    ENTRIES,
    FILES,
    FINISHED,
    FOR_WORKER,
    LEFT_FOLDER,
    READY,
    Check,
    Stage,
)
from actors.core.python.variables import ARGUMENT_FILES, RESULT_FILES
from actors.folders.archives import pack_tar, skipped_in_archive
from actors.folders.collecting import artifacts_in
from actors.folders.modes import apply_umask
from actors.folders.packing import Packed, Store, dangling_links, pack
from actors.folders.removing import remove_tree
from actors.folders.walking import Skipped, is_folder, walk
from actors.model import keys
from actors.model.ids import is_id

_log: Final = logging.getLogger(__name__)
_WHAT: Final = "the working directory"


def _go_on() -> None:
    """The check of work that can't be cancelled."""


class WorkDirectories:
    """Implements `WorkStore`."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.trash = root / ".trash"
        self._old_checkpoints = root.with_name("checkpoints")
        self._boot_id = boot_id()
        self._is_root_durable = False

    def path(self, attempt: str) -> Path:
        """Return an attempt's directory, under its present name."""
        finished = self.finished_path(attempt)
        return finished if os.path.lexists(finished) else self.running_path(attempt)

    def running_path(self, attempt: str) -> Path:
        """Return the path at which a job sees a directory."""
        if is_workspace(attempt):
            return self.root / directory_name(attempt).partition(".")[0]
        return self.root / directory_name(attempt)

    def finished_path(self, attempt: str) -> Path:
        """Return the path of a directory that has been retired."""
        return self.root / (directory_name(attempt) + FINISHED)

    def checkpoint(self, folder: str) -> Path:
        """Return a job folder's checkpoint. Early releases kept it outside the folder."""
        job_id, task, _ = keys.attempt_parts(folder)
        new, old = self.path(folder) / "checkpoint", self._old_checkpoints / job_id / str(task)
        return old if os.path.lexists(old) else new

    @refusing(_WHAT)
    def names(self, folder: str) -> set[str]:
        """Return the entries of a folder, which may be missing."""
        return _names_in(self.path(folder))

    @refusing(_WHAT)
    def stage(self, attempt: str) -> Stage:
        """Return how far an attempt has got."""
        try:
            ready_in = (self.path(attempt) / READY).read_text()
        except FileNotFoundError:
            return "new"
        return "ready" if ready_in == self._boot_id else "restarted"

    @refusing(_WHAT)
    def fill(
        self,
        attempt: str,
        entries: Sequence[FileEntry],
        user: str | None,
        read: Read,
        check: Check = _go_on,
        add: Callable[[Path], None] = lambda _: None,
        secrets: Mapping[str, str] = {},
    ) -> None:
        """Write an attempt's working directory, which belongs to `user`. `add` completes it."""
        files = self._begin(attempt, check) / FILES
        files.mkdir(0o700)
        write_files(as_arriving(entries, file_clock_ns()), files, read, check)
        add(files)
        if secrets:
            write_secret_files(files.parent, secrets)
        if user is not None:
            hand_over(files, user, check)
        # Neither artifacts nor a child's project may include a call's arguments.
        with suppress(FileNotFoundError):
            (files / ARGUMENT_FILES).rename(files.with_name(ARGUMENT_FILES))
        note_sent(files.parent, check)
        self._finish(files.parent)

    @refusing(_WHAT)
    def fill_for_worker(
        self,
        attempt: str,
        entries: Sequence[FileEntry],
        user: str | None,
        umask: int,
        read: Read,
        check: Check,
    ) -> None:
        """Write the working directory of an attempt's new worker, which belongs to `user`."""
        files = self.path(attempt) / FOR_WORKER
        if files.exists():  # an earlier try was interrupted
            remove_tree(files, check)
        files.mkdir(0o700, parents=True)
        write_files(as_arriving(entries, file_clock_ns()), files, read, check)
        apply_umask(files, entries, umask, check)
        if user is not None:
            hand_over(files, user, check)

    @refusing(_WHAT)
    def describe(
        self,
        attempt: str,
        entries: Sequence[FileEntry],
        secrets: Mapping[str, str] = {},
        user: str | None = None,
        context: Sequence[FileEntry] | None = None,
    ) -> None:
        """List the files that an attempt's container gets, and the `context` of its build."""
        entries = as_arriving(entries, file_clock_ns(), in_seconds=True)
        directory = self._begin(attempt)
        (directory / ENTRIES).write_bytes(msgspec.msgpack.encode(entries))
        if context is not None:
            context = as_arriving(context, file_clock_ns(), in_seconds=True)
            (directory / BUILD_ENTRIES).write_bytes(msgspec.msgpack.encode(context))
        if secrets:
            write_mounted_secrets(directory, secrets, user)
        self._finish(directory)

    @refusing(_WHAT)
    def take(self, attempt: str, source: str) -> None:
        """Move a temporary working directory out of a spool, unless that is done already."""
        if not os.path.lexists(source):
            return
        directory = self.create(attempt)
        directory.chmod(0o700)
        (directory / READY).touch()
        if Path(source).name == LEFT_FOLDER:
            Path(source).rename(directory / LEFT_FOLDER)
        elif not (directory / FILES).exists():
            Path(source).rename(directory / FILES)
        elif not Path(source).is_symlink():  # the files of a function's result are there
            for each in Path(source).iterdir():
                each.rename(directory / FILES / each.name)

    @refusing(_WHAT)
    def scratch(self, attempt: str) -> Path:
        """Return an empty folder that lasts until an attempt's directory is filled or deleted."""
        folder = self._begin(attempt) / "scratch"
        folder.mkdir(0o700)
        return folder

    def _begin(self, attempt: str, check: Check = _go_on) -> Path:
        self.discard(attempt, check)  # an earlier try may have been interrupted
        return self.create(attempt)

    def create(self, folder: str) -> Path:
        """Create a folder's directory, unless it is there. Raises OSError."""
        directory = self.path(folder)
        self.root.mkdir(exist_ok=True)
        self.root.chmod(PASSABLE)
        with suppress(FileExistsError):
            directory.mkdir()
            directory.chmod(PASSABLE)
        return directory

    def _finish(self, directory: Path) -> None:
        (directory / "ready.part").write_text(self._boot_id)  # an empty marker means a restart
        (directory / "ready.part").replace(directory / READY)
        for path in (directory / READY, directory, self.root):
            sync_path(path)
        # Only the name `work` is needed from the data directory, and that name never changes.
        if not self._is_root_durable:
            sync_path(self.root.parent)
            self._is_root_durable = True

    @refusing(_WHAT)
    def pack_directory(
        self, attempt: str, cwd: str | None, patterns: Patterns, store: Store, check: Check
    ) -> Packed:
        """Read the artifacts in an attempt's working directory, or in its job's `cwd`."""
        delete_secret_files(self.path(attempt))
        skipped: list[Skipped] = []
        found = artifacts_in(self._top(attempt, cwd), patterns, skipped, check)
        if self.has_result_files(attempt):
            top, result = self._top(attempt, None), Patterns([RESULT_FILES])
            found = [each for each in found if not result.covers(each.path)]
            found += artifacts_in(top, result, skipped, check)
        packed = pack(found, store=store, progress=lambda _: check(), strict=False)
        packed.skipped += skipped + dangling_links(packed)
        return packed

    @refusing(_WHAT)
    def pack_archive(self, attempt: str, store: Store, check: Check) -> Packed:
        """Read the artifacts that were copied out of an attempt's container."""
        with (self.path(attempt) / ARCHIVE).open("rb") as archive:

            def same_path(path: str) -> str:
                check()
                return path

            packed = pack_tar(archive, store=store, rename=same_path, strict=False)
        packed.skipped = skipped_in_archive(packed)
        return packed

    @refusing(_WHAT)
    def artifact_bytes(
        self, attempt: str, cwd: str | None, patterns: Patterns, check: Check
    ) -> int:
        """Return the size of an attempt's artifacts, without reading them."""
        if self.has_archive(attempt):
            return (self.path(attempt) / ARCHIVE).stat().st_size
        found = artifacts_in(self._top(attempt, cwd), patterns, [], check)
        return sum(each.stat.st_size for each in found if not is_folder(each.stat))

    def _top(self, attempt: str, cwd: str | None) -> Path:
        return self.path(attempt) / FILES if cwd is None else Path(cwd).resolve()

    def has_result_files(self, attempt: str) -> bool:
        """Return whether a Python function has written the large values of its result."""
        return (self.path(attempt) / FILES / RESULT_FILES).exists()

    def has_archive(self, attempt: str) -> bool:
        """Return whether artifacts were copied out of an attempt's container."""
        return (self.path(attempt) / ARCHIVE).exists()

    @refusing(_WHAT)
    def discard(self, attempt: str, check: Check = _go_on) -> None:
        """Delete an attempt's directory, if it has one."""
        directory = self.path(attempt)
        if directory.exists():
            trash = self.trash / f"{directory.name}.{os.urandom(4).hex()}"
            try:
                trash.parent.mkdir(0o700, exist_ok=True)
                directory.rename(trash)
            except FileNotFoundError:  # another task has deleted it
                return
            except OSError as error:
                if error.errno not in NO_ROOM:
                    raise
                (directory / READY).unlink(missing_ok=True)
                trash = directory
            _empty_out(trash, check)

    @refusing(_WHAT)
    def folders(self, *creators: str) -> list[str]:
        """Return the names of all folders, or of those that some jobs have created.

        A workspace is included only if it is named among the creators.
        """
        named = map(workspace_folder, filter(None, map(workspace_named, creators)))
        names = {name for name in named if self.path(name).exists()}
        for checkpoint in self._old_checkpoints.glob("*/*"):
            job, task = checkpoint.parts[-2:]
            if is_id(job) and task.isdecimal() and (job in creators or not creators):
                names.add(job_folder(job, int(task)))
        prefixes = tuple(f"{job}." for job in creators) or ""
        for entry in self.entries():
            if entry.startswith(prefixes) and (name := attempt_of(entry.removesuffix(FINISHED))):
                names.add(name)
        return sorted(names)

    def entries(self) -> set[str]:
        """Return the names in `work/`. Raises OSError."""
        return _names_in(self.root)

    @refusing(_WHAT)
    def workspaces(self) -> list[str]:
        """Return the ids of the workspaces that have a folder here."""
        ids = (workspace_named(path.name) for path in self.root.glob(f"{WORKSPACE}*"))
        return sorted(filter(is_id, ids))

    @refusing(_WHAT)
    def empty_trash(self, check: Check) -> None:
        """Finish the deletions that were interrupted."""
        for left in self.trash.glob("*"):
            _empty_out(left, check)


def hand_over(top: Path, user: str, check: Check) -> None:
    """Give a directory to a user. If that is impossible, the spawn fails too, and says why."""
    with suppress(KeyError, PermissionError):
        found = pwd.getpwnam(user)
        for path in [str(top), *(each.source for each in walk(top))]:
            check()
            os.lchown(path, found.pw_uid, found.pw_gid)


def _names_in(directory: Path) -> set[str]:
    try:
        return set(os.listdir(directory))  # noqa: PTH208 - only the names
    except FileNotFoundError:
        return set()


def _empty_out(trash: Path, check: Check) -> None:
    try:
        remove_tree(trash, check)
    except OSError as error:
        _log.warning("%s can't be deleted, and will be tried again: %s", trash, error)
