"""Read the files of a folder, whether they are in a directory, an archive or an engine's volume."""

from __future__ import annotations

import os
import posixpath
import tarfile
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from itertools import accumulate
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.backends.disks.disk import link_or_copy, refusing
from actors.backends.engines.engine_files import Connect, has_private_files, through
from actors.backends.engines.owners import open_to_node
from actors.backends.job_folders.departure import Departure, Snapshot, stamps_of
from actors.backends.job_folders.secret_files import delete_secret_files, secret_paths
from actors.backends.job_folders.sent_files import SENT, SentFiles, Stamp, read_sent, stamp_of
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.backends.job_folders.work_files import write_files
from actors.backends.reports.cache_report import read_cache_report
from actors.backends.reports.copy_report import read_report
from actors.core.files.kept import Selection, WrittenFile, is_job_folder
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.patterns import Patterns, names_of
from actors.core.files.saved_state import EarlierCopy
from actors.core.files.settling import Cut, Stamps
from actors.core.files.work_port import (
    ARCHIVE,
    DIGESTS,
    FILES,
    IN_CONTAINER,
    IN_ENGINE,
    LEFT_FOLDER,
    MOUNTED,
    Check,
    CopyReport,
)
from actors.errors import Corrupt, NotFound, Unavailable
from actors.folders.archives import pack_tar, skipped_in_archive
from actors.folders.collecting import artifacts_in, matching_files
from actors.folders.environments import moved_warnings
from actors.folders.in_place import ArchiveInPlace, FolderInPlace, InPlace, OpenArchive
from actors.folders.known_digests import KnownDigests
from actors.folders.packing import Packed, Progress, Store, dangling_links, pack
from actors.folders.removing import remove_tree
from actors.folders.tar_reader import Readable, TarReader
from actors.folders.walking import Found, Skipped, is_folder
from actors.model.leftovers import SkippedCache
from actors.model.notice import Notice
from actors.system.replace_file import replace_file

_WHAT: Final = "the job's folder"


class FolderContents:
    """Implements `ContentStore` and `LiveFolders`."""

    def __init__(self, work: WorkDirectories, connect: Connect) -> None:
        self._work = work
        self._connect = connect

    def _place(self, selection: Selection) -> Path | OpenArchive:
        """Return where the files of a selection are. Raises NotFound."""
        name = selection.attempt
        directory, names = self._work.path(name), self._work.names(name)
        if selection.checkpoint:
            if (path := self._work.checkpoint(name)).is_symlink() or not path.is_dir():
                raise NotFound("the job's checkpoint is no longer on its node")
            return path
        if not is_job_folder(name):  # whose next attempt may be about to start
            delete_secret_files(directory)
        if LEFT_FOLDER in names and not selection.is_artifacts:
            return partial(_opened, directory / LEFT_FOLDER)
        has_folder = not names.isdisjoint((MOUNTED, IN_ENGINE, FILES))
        if ARCHIVE in names and (selection.is_artifacts or not has_folder):
            return partial(_opened, directory / ARCHIVE)
        if IN_ENGINE in names:
            return partial(self._connect().archive, name, directory)
        if MOUNTED in names:
            return directory / MOUNTED / CONTAINER_WORK
        if FILES in names:
            return directory / FILES
        raise NotFound("the job's folder has been deleted")

    def _readable(self, selection: Selection, check: Check) -> Path | OpenArchive:
        """Like `_place`, but go through the engine if a container has left private files."""
        place, patterns = self._place(selection), Patterns(selection.patterns)
        may_be_mounted = is_job_folder(selection.attempt)
        if isinstance(place, Path) and may_be_mounted and has_private_files(place, patterns, check):
            with suppress(Unavailable):  # the set then names the unreadable files
                return partial(self._connect().directory_archive, place)
        return place

    @refusing(_WHAT)
    def open(self, selection: Selection, progress: Progress) -> InPlace:
        """Read the selected files once, and return their set."""

        def check() -> None:
            progress(0)

        if selection.move:
            return Departure(self._work, self._connect, selection, progress)
        name, patterns = selection.attempt, Patterns(selection.patterns)
        is_resumable = is_job_folder(name) and SENT in self._work.names(name)
        if is_resumable and not any(self._work.checkpoint(name).glob("*")):
            selection = replace(selection, checkpoint="")  # its folder is its checkpoint
        # A workspace may still have those of a later run, which the request knows nothing of.
        secrets = (*selection.secret_places, *secret_paths(self._work.path(name)))
        opened: InPlace
        if isinstance(place := self._readable(selection, check), Path):
            opened = FolderInPlace(place, patterns, progress)
        else:
            opened = ArchiveInPlace(place, patterns, progress)
        if not selection.checkpoint:
            opened.packed = opened.packed.without(secrets)
        return opened

    @refusing(_WHAT)
    def pack(
        self, selection: Selection, only: Collection[str] | None, store: Store, check: Check
    ) -> Packed:
        """Store the selected files, or `only` those with some paths."""
        patterns = Patterns(selection.patterns)
        is_wanted = patterns.covers if only is None else only.__contains__
        if isinstance(place := self._readable(selection, check), Path):
            skipped: list[Skipped] = []
            found = (e for e in artifacts_in(place, patterns, skipped, check) if is_wanted(e.path))
            packed = pack(found, store=store, progress=lambda _: check(), strict=False)
            packed.skipped += skipped + (dangling_links(packed) if only is None else [])
            return packed
        with place() as archive:
            packed = pack_tar(
                archive,
                store=store,
                rename=lambda path: path if is_wanted(path) else None,
                progress=lambda _: check(),
                strict=False,
            )
        packed.skipped = skipped_in_archive(packed)
        return packed

    @refusing(_WHAT)
    def pack_changes(
        self,
        selection: Selection,
        has_chunks: Callable[[Sequence[str]], bool],
        store: Store,
        check: Check,
    ) -> Packed:
        """Like `pack`, but read no unchanged file of a workspace whose chunks are still stored."""
        directory, patterns = self._work.path(selection.attempt), Patterns(selection.patterns)
        packed = _pack_changes(directory, patterns, has_chunks, store, check)
        is_wanted, by_engine = patterns.may_cover_inside, through(self._connect)
        with suppress(Unavailable):  # the set then names the unreadable files
            if packed.skipped and open_to_node(directory, is_wanted, by_engine, check):
                return _pack_changes(directory, patterns, has_chunks, store, check)
        return packed

    @refusing(_WHAT)
    def stamps(self, folder: str, check: Check) -> Stamps:
        """Return the size and the time of each file in a job folder."""
        return stamps_of(self._work, self._connect, folder, check)

    @refusing(_WHAT)
    def snapshot(
        self,
        selection: Selection,
        cut: Cut,
        earlier: EarlierCopy | None,
        store: Store,
        check: Check,
    ) -> Packed:
        """Store the saved state of a running job, in the form in which it moves."""
        wanted = Snapshot(cut, earlier, store)
        return Departure(self._work, self._connect, selection, lambda _: check(), wanted).packed

    def path_warnings(self, folder: str) -> tuple[Notice, ...]:
        """Return warnings about the files in a job folder that need its former path."""
        return moved_warnings(self._work.running_path(folder) / FILES)

    def report(self, folder: str) -> CopyReport | None:
        """Return the latest report on the copies that a pool sends to a job folder."""
        return read_report(self._work.checkpoint(folder))

    def written(self, selection: Selection, check: Check) -> Iterator[WrittenFile]:
        """Yield the selected files that the job has created or changed."""
        with refusing(_WHAT), suppress(NotFound):
            place, patterns = self._place(selection), Patterns(selection.patterns)
            directory = self._work.path(selection.attempt)
            sent = SentFiles() if selection.checkpoint else read_sent(directory)
            if not isinstance(place, Path):
                yield from _written_in_archive(place, patterns, sent, check)
                return
            unreadable: list[Skipped] = []
            find = artifacts_in if selection.is_artifacts else matching_files
            place = place.parent.resolve() / place.name
            for found in find(place, patterns, unreadable, check):
                if not is_folder(found.stat) and _is_written(found, place, sent):
                    stamp = stamp_of(found.stat)
                    yield WrittenFile(found.path, stamp.size_bytes, stamp.modified_ns)
            yield from (WrittenFile(each.path, 0, 0) for each in unreadable)

    @refusing(_WHAT)
    def given_paths(self, folder: str) -> list[str]:
        """Return the paths in a folder on or above which the tag of a cache doesn't count."""
        return list(read_sent(self._work.path(folder)).files)

    def skipped_caches(self, attempt: str) -> Sequence[SkippedCache]:
        """Return the caches that weren't copied out of an attempt's container."""
        return read_cache_report(self._work.path(attempt)).skipped

    @refusing(_WHAT)
    def drop_caches(self, attempt: str, paths: Collection[str], check: Check) -> bool:
        """Delete some folders among an attempt's files. Return False if these are in an archive."""
        if not isinstance(top := self._place(Selection(attempt, (".",))), Path):
            names = self._work.names(attempt)
            if IN_ENGINE not in names or IN_CONTAINER in names:
                return False
            self._connect().empty_folders(attempt, paths)
            return True
        top = top.parent.resolve() / top.name
        for cache in (top / path for path in paths):
            if Path(os.path.realpath(cache)) == cache:  # a link might lead out of the folder
                remove_tree(cache, check)
        return True

    @refusing(_WHAT)
    def copy_written(self, selection: Selection, top: Path, check: Check) -> None:
        """Put the written artifacts of an attempt into a directory, as hard links if possible."""
        if not (written := {each.path: each for each in self.written(selection, check)}):
            return
        place, patterns = self._place(selection), Patterns(selection.patterns)
        if isinstance(place, Path):
            for found in artifacts_in(place, patterns, [], check):
                if found.path in written and not is_folder(found.stat):
                    link_or_copy(Path(found.source), top / found.path)
            return
        archive = ArchiveInPlace(place, patterns, lambda _: check())
        entries = [each for each in archive.packed.entries if each.path in written]
        try:
            write_files(entries, top, partial(archive.read, check=check), check)
        finally:
            archive.rest()
        for entry in entries:
            times = (written[entry.path].modified_ns,) * 2
            os.utime(top / entry.path, ns=times, follow_symlinks=False)


def _pack_changes(
    directory: Path,
    patterns: Patterns,
    has_chunks: Callable[[Sequence[str]], bool],
    store: Store,
    check: Check,
) -> Packed:
    known, skipped = KnownDigests(directory / DIGESTS, has_chunks), list[Skipped]()
    found = artifacts_in(directory / FILES, patterns, skipped, check)
    packed = pack(found, store=store, cache=known, progress=lambda _: check(), strict=False)
    packed.skipped += skipped + dangling_links(packed)
    with suppress(OSError):  # the next run then reads the files again
        replace_file(known.file, known.encoded(with_others=True))
    return packed


def _is_written(found: Found, top: Path, sent: SentFiles) -> bool:
    """Return whether a job has written a file, or the link whose place that file takes."""
    origin = found.source.removeprefix(f"{top}/")
    if sent.find(origin, stamp_of(found.stat)) is None:
        return True
    if origin == found.path:
        return False
    for path in accumulate(names_of(found.path), posixpath.join):
        if not is_folder(status := (top / path).lstat()):  # so this is that link
            return sent.find(path, stamp_of(status)) is None
    return False


def _written_in_archive(
    open_archive: OpenArchive, patterns: Patterns, sent: SentFiles, check: Check
) -> Iterator[WrittenFile]:
    try:
        with open_archive() as stream:
            for member in (archive := TarReader(stream)):
                check()
                path = "/".join(names_of(member.name))
                stamp = Stamp(member.size, int(member.mtime) * 10**9)
                if not member.isdir() and patterns.covers(path) and not sent.find(path, stamp):
                    yield WrittenFile(path, stamp.size_bytes, stamp.modified_ns)
                while archive.read(limits.FILE_CHUNK_BYTES):
                    check()
    except tarfile.TarError as error:
        raise Corrupt(f"the archive of the job's folder is incomplete: {error}") from None


@contextmanager
def _opened(archive: Path) -> Iterator[Readable]:
    with refusing(_WHAT), archive.open("rb") as file:
        yield file
