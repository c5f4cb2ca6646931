"""Write into a job folder: the sent files of a resumable job, or the artifacts of an attempt.

New files are complete in `arriving/` before any of them moves into `files/`, so a full disk or a
crash never damages a file that is there.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.backends.disks.disk import refusing
from actors.backends.engines.engine_files import Connect, unlock
from actors.backends.job_folders.container_runs import before_command, before_container
from actors.backends.job_folders.folder_update import FolderUpdate
from actors.backends.job_folders.linked_files import Layout, Layouts, mark_linked, unlink_sent
from actors.backends.job_folders.secret_files import delete_secret_files, write_secret_files
from actors.backends.job_folders.sent_files import (
    FOLDER,
    SENT,
    SentFiles,
    commit,
    last_update,
    read_sent,
    stamp_at,
    stamp_of,
)
from actors.backends.job_folders.work_directories import WorkDirectories, hand_over
from actors.backends.job_folders.work_files import file_clock_ns, write_files
from actors.backends.spool.spool import PASSABLE
from actors.core.files.listing import Read
from actors.core.files.nesting import folders_of, is_inside
from actors.core.files.patterns import Patterns
from actors.core.files.sending import Sending
from actors.core.files.times import as_arriving
from actors.core.files.work_port import FILES, REPLACEABLE, Check
from actors.core.files.workspace_update import LocalChanges
from actors.folders.access_lists import keep_deletable
from actors.folders.removing import remove_tree
from actors.folders.walking import is_folder, walk
from actors.model.notice import Notice

_WHAT: Final = "the job's folder"


class JobDirectories:
    """Implements `JobFolderStore`."""

    def __init__(self, work: WorkDirectories, connect: Connect) -> None:
        self._work = work
        self._connect = connect
        self._layouts = Layouts()
        self.checkpoint = work.checkpoint

    def has_state(self, folder: str, may_be_empty: bool) -> bool:
        """Return whether a job folder has something to resume."""
        if self._work.names(folder) >= {SENT, FILES}:
            return True
        try:
            return any(self.checkpoint(folder).iterdir()) or may_be_empty
        except OSError as error:
            return isinstance(error, PermissionError)  # a container may have locked us out

    @refusing(_WHAT)
    def has_received(self, folder: str, sources: str) -> bool:
        """Return whether a working directory already has the files of these sources."""
        is_there = FILES in self._work.names(folder)
        return is_there and last_update(self._work.path(folder)).sources == sources

    @refusing(_WHAT)
    def notices(self, folder: str, job_id: str) -> tuple[Notice, ...]:
        """Return the notices about the update in which a job's files have arrived."""
        sent = last_update(self._work.path(folder))
        return sent.notices if sent.job_id == job_id else ()

    @refusing(_WHAT)
    def received_folders(self, folder: str, wanted: Mapping[str, str]) -> set[str]:
        """Return those of a run's `folders` that are there, and that its predecessor had too."""
        directory = self._work.path(folder)
        same = wanted.items() & last_update(directory).folders.items()
        return {path for path, _ in same if stamp_at(directory / FILES, path) == FOLDER}

    @refusing(_WHAT)
    def send(
        self, folder: str, sending: Sending, read: Read, add: Callable[[Path], None], check: Check
    ) -> None:
        """Bring the working directory up to date with a job's files. `add` completes those."""
        directory = self._work.path(folder)
        with self._arriving(folder, check) as arriving:
            sent = read_sent(directory)
            if sending.visit is not None and sending.is_mounted:
                before_container(directory, sending.changes or LocalChanges(), self._connect, check)
            elif sending.visit is not None:
                sent = before_command(directory, sent, self._connect, check)
            if not sending.is_for_pool:
                unlink_sent(directory, arriving, check)
            # The files that a resume brings must be newer than those in its own folder.
            may_link = sending.may_link and not sent.job_id
            if may_link:
                mark_linked(directory)
            earlier = self._layouts.find(sending.entries) if may_link else None
            now_ns = earlier.now_ns if earlier else file_clock_ns()
            entries = as_arriving(
                sending.entries, now_ns, in_seconds=sending.is_for_pool, are_new=bool(sent.job_id)
            )
            self._unlock(directory, sent, sending, check)
            update = FolderUpdate(directory, sent, sending, check)
            linker = earlier.linker(check) if earlier else None
            write_files(update.needed(entries), arriving, read, check, linker)
            add(arriving)
            if sending.is_mounted:
                _share(directory, arriving)
            update.run(arriving)
            if may_link:
                self._layouts.add(sending.entries, Layout(directory, now_ns))

    def _unlock(self, directory: Path, sent: SentFiles, sending: Sending, check: Check) -> None:
        """Open the folders in which an update may change something."""
        changes = sending.changes or LocalChanges()
        asked = {*changes.given_up, *(download.file.path for download in changes.older)}
        paths = {*asked, *folders_of(asked), *(entry.path for entry in sending.entries)}

        def is_touched(path: str) -> bool:
            inside = path.removeprefix(f"{FILES}/")
            is_sent = inside in sent.files and not is_inside(sending.spared, inside)
            return path == FILES or is_sent or inside in paths

        unlock(directory, self._connect, check, is_touched)

    @refusing(_WHAT)
    def admit(
        self, folder: str, secrets: Mapping[str, str], user: str | None, check: Check
    ) -> None:
        """Give the working directory to a command's user, with the secret files of one attempt."""
        delete_secret_files(directory := self._work.create(folder))
        if secrets:
            write_secret_files(directory, secrets)
        if user is not None:
            directory.chmod(PASSABLE)
            for part in filter(Path.is_dir, (directory / FILES, self.checkpoint(folder))):
                hand_over(part, user, check)

    @refusing(_WHAT)
    def carry(self, folder: str, write: Callable[[Path], None], check: Check) -> None:
        """Let `write` produce files, which replace the earlier files at their paths."""
        top = self._work.path(folder) / FILES
        with self._arriving(folder, check) as arriving:
            write(arriving)
            for found in walk(arriving):
                target, is_a_folder = top / found.path, is_folder(found.stat)
                if os.path.lexists(target) and is_folder(target.lstat()) != is_a_folder:
                    remove_tree(target, check)
                if is_a_folder:
                    target.mkdir(exist_ok=True)
                else:
                    Path(found.source).replace(target)

    @refusing(_WHAT)
    def drop_image_packages(self, folder: str, check: Check) -> None:
        """Delete the image's unchanged files in folders such as `.venv`.

        They are recorded like an interrupted update, which the next attempt completes.
        """
        directory = self._work.path(folder)
        sent, top = read_sent(directory), directory / FILES
        image, replaceable = sent.image, Patterns(REPLACEABLE)
        if image is None or len(image.files) >= limits.FILE_SET_ENTRIES:  # the list is incomplete
            return
        listed = set(filter(replaceable.covers, image.files.keys() - sent.files.keys()))
        if not listed:
            return
        is_wanted = {*listed, *folders_of(listed)}.__contains__
        unlock(top, self._connect, check, is_wanted)
        unchanged = set()
        for found in walk(top, keep=lambda path, _: is_wanted(path), skipped=[]):
            check()
            is_listed_file = found.path in listed and not is_folder(found.stat)
            if is_listed_file and sent.find(found.path, stamp_of(found.stat)):
                unchanged.add(found.path)
        if not unchanged:
            return
        unfinished = replace(image, id="", arriving=image.arriving | unchanged)
        commit(directory, replace(sent, image=unfinished))
        for path in unchanged:
            check()
            (top / path).unlink()

    @contextmanager
    def _arriving(self, folder: str, check: Check) -> Iterator[Path]:
        directory = self._work.create(folder)
        delete_secret_files(directory)
        if (directory / FILES).is_symlink():  # the job has replaced its own directory
            (directory / FILES).unlink()
        (directory / FILES).mkdir(0o700, exist_ok=True)
        remove_tree(arriving := directory / "arriving", check)
        arriving.mkdir(0o700)
        try:
            yield arriving
        finally:
            remove_tree(arriving)


def _share(directory: Path, arriving: Path) -> None:
    """Open a working directory to whatever user a container has, but to nobody on the machine."""
    directory.chmod(0o700)
    if (top := directory / FILES).stat().st_uid == os.geteuid():  # else a container has taken it
        top.chmod(0o777)
        keep_deletable(str(top), is_shared=True)
    for found in walk(arriving):
        if not stat.S_ISLNK(found.stat.st_mode):
            Path(found.source).chmod(0o777 if found.stat.st_mode & stat.S_IXUSR else 0o666)
