"""Copy files into a Pod and out of it, through its sidecar."""

from __future__ import annotations

import asyncio
import os
import posixpath
import re
import tarfile
from collections.abc import Awaitable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import chain
from pathlib import Path, PurePosixPath
from typing import BinaryIO, Final, NamedTuple

from msgspec.structs import replace

from actors.backends.job_supervisor.incoming import incoming_artifacts, unmatched_in
from actors.backends.job_supervisor.pools.copying import BrokenCopyError, CopyError, repeated
from actors.backends.job_supervisor.pools.kubernetes.errors import RejectedError
from actors.backends.job_supervisor.pools.kubernetes.pod import Pod
from actors.backends.job_supervisor.pools.kubernetes.programs import runner_files
from actors.backends.job_supervisor.pools.kubernetes.script import (
    CONTAINER,
    INPUT,
    ROOT,
    mount_points,
    secret_targets,
)
from actors.backends.job_supervisor.pools.kubernetes.sidecar import Sidecars, into
from actors.backends.job_supervisor.volume_copies import VolumeCopies
from actors.backends.job_supervisor.work_files import archive_of
from actors.core.files.container_files import FROM_CONTAINER
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.listing import FileEntry
from actors.core.files.nesting import is_inside
from actors.core.files.patterns import Patterns
from actors.core.files.settling import Stamps
from actors.core.supervisor.launch import Launch, Work
from actors.core.text.artifact_paths import as_collected, base_of, relative_only
from actors.folders.archives import TAR_END, tar_header, tar_padding, tar_size
from actors.folders.collecting import stand_in
from actors.folders.state_archive import WORK, StateFile, state_pieces
from actors.folders.tar_reader import TarReader
from actors.limits import (
    FILE_SET_ENTRIES,
    OUTPUT_BYTES,
)
from actors.model.job_files import Changes

_STAMP: Final = re.compile(r"(?m)^(\d{1,20}) (-?\d{1,20}) (.*)$")
_COPY_STAMP: Final = re.compile(r"(?s)(\d{1,20}) (-?\d{1,20}) (?:\./)?(.*?)//\n")
_UNREADABLE: Final = re.compile(r"(?m)^tar: (?:can't open ')?(?:\./)?(.+?)'?: Permission denied$")
_WORK: Final = f"/{CONTAINER_WORK}"
_IN_CONTAINER: Final = f"{WORK}/{FROM_CONTAINER}/"
_LISTING_BYTES: Final = 64 * 1024 * 1024
_COMMAND_BYTES: Final = 64 * 1024
_NO_WORK: Final = Work(directory="", chunks="", has_volume=False, first_folder="")


class Written(NamedTuple):
    """The files that a job has written, by their paths in its container."""

    stamps: dict[str, tuple[int, int]]
    start: str | None  # its first directory; "" if its container is closed, and None if unseen


class Collected(NamedTuple):
    """The paths of a job's artifacts in its container."""

    paths: Collection[str] = ()
    has_unmatched: bool = False


class Transfers:
    """All methods also raise PoolError and RejectedError."""

    def __init__(self, sidecars: Sidecars) -> None:
        self._run = sidecars.run

    async def copy_in(
        self, pod: Pod, launch: Launch, entries: list[FileEntry], state: Sequence[StateFile] = ()
    ) -> None:
        """Deliver the input and the files, so that the job starts. Raises CopyError, JobdError."""
        given = await asyncio.to_thread(runner_files, launch)
        if launch.input_json is not None:
            given[INPUT] = launch.input_json
        head = []
        for path, data in given.items():
            header = tar_header(FileEntry(path, "file", size_bytes=len(data)), prefix=ROOT)
            head += [header, data, tar_padding(len(data))]
        members = [replace(entry, path=ROOT + entry.path) for entry in entries]
        members += [e for e in members if e.kind == "directory" and e.modified_ns]  # for its time
        for path in mount_points(launch):  # or only root could write to their folders
            above = PurePosixPath(path).parents[-2::-1]
            members += [FileEntry(f"{ROOT}{CONTAINER_WORK}/{each}", "directory") for each in above]
        members += [FileEntry("unsaved", "file")] if launch.checkpoint else []
        members.append(FileEntry("complete", "file"))
        size = sum(map(len, head)) + tar_size(members) + sum(each.archived_bytes for each in state)

        def unpack() -> Awaitable[str]:
            archive = archive_of(launch.work or _NO_WORK, members, world_writable=True)
            stdin = chain(head, state_pieces(state), archive)
            return self._run(pod, ("unpack", size), stdin=stdin, is_long=True)

        await repeated(unpack)

    async def fetch_result(self, pod: Pod, launch: Launch, output: Path) -> str:
        """Copy `$JOBD_OUTPUT`, and return the cause of a stop. Raises CopyError, OSError.

        An output that is too large, or not a regular file, is recognizable as that in the copy.
        """
        most = launch.output_bytes or OUTPUT_BYTES
        return await repeated(partial(self._fetch_result, pod, most, output))

    async def _fetch_result(self, pod: Pod, most: int, output: Path) -> str:
        if output.is_dir():
            output.rmdir()
        with output.open("wb") as copy:
            printed = await self._run(pod, ("result", most), take=into(copy))
            size, _, cause = printed.partition("\n")
            if not size.removeprefix("-").isdecimal() or not cause.endswith("\n"):
                raise RejectedError(502, "the sidecar's response is incomplete")
            if int(size) > most:
                copy.truncate(most + 1)
            elif copy.tell() < int(size):
                raise BrokenCopyError("the output has arrived incomplete")
        if int(size) < 0:
            output.unlink()
            output.mkdir()
        return cause.strip()

    async def fetch_artifacts(self, pod: Pod, launch: Launch) -> Collected:
        """Copy the artifacts. Raises CopyError, OSError."""
        work = launch.work
        assert work is not None, "a job with artifacts has a directory"
        volumes = await asyncio.to_thread(VolumeCopies, work, launch.folder, secret_targets(launch))
        in_copies: dict[str, tuple[int, int]] = {}
        with incoming_artifacts(work) as archive:
            for copy in volumes.copies:
                in_copies |= await self._fetch_changes(pod, volumes, copy, archive)
            relative = relative_only(work.artifacts)
            matches = await repeated(partial(self._list, pod, relative, mount_points(launch)))
            await self._pack_all(pod, matches.names, matches.unpackable, archive)
            paths = [*in_copies, *(f"{_WORK}/{os.fsdecode(name)[2:]}" for name in matches.names)]
            unmatched = await asyncio.to_thread(unmatched_in, archive, relative)
            # A result in a relative volume may be up to date, as `make` leaves it.
            start = launch.cwd or _WORK
            found = await asyncio.to_thread(volumes.take_matches, unmatched, start, in_copies)
            await self._append(pod, found, archive, start)
            wanted = [
                *Patterns(unmatched).unmatched(found),
                *filter(posixpath.isabs, work.artifacts),
            ]
            is_searched = wanted and pod.lists_written_files
            written = await self.written(pod, has_ended=True) if is_searched else Written({}, None)
            has_unmatched = False
            for pattern in wanted:
                # The image's code may write to its own directory, wherever it starts.
                base = base_of(pattern) or (start if start != _WORK else written.start or _WORK)
                found = volumes.take_matches([as_collected(pattern)], base, written.stamps)
                top = base if is_inside([_WORK], base) else CONTAINER + base
                await self._append(pod, found, archive, top)
                paths += [posixpath.join(base, name) for name in found]
                has_unmatched |= not found
        return Collected(paths, has_unmatched)

    async def _append(self, pod: Pod, paths: Sequence[str], archive: BinaryIO, top: str) -> None:
        archive.seek(-len(TAR_END), os.SEEK_END)
        await self._pack_paths(pod, paths, archive, top)

    async def _fetch_changes(
        self, pod: Pod, volumes: VolumeCopies, copy: Changes, archive: BinaryIO
    ) -> dict[str, tuple[int, int]]:
        """Append the changes to a copy, and return the sizes and times of all of its files."""
        lines = await repeated(partial(self._lines, pod, "look_at_copy", [f".{copy.path}"]))
        stamps = _stamps_in(lines)
        paths = await asyncio.to_thread(volumes.candidates, copy, stamps)
        with volumes.scratch_file() as found:
            await self._pack_paths(pod, [path[1:] for path in paths], found, "/")
            await asyncio.to_thread(volumes.append, copy, found, "/", archive)
        return stamps

    async def written(self, pod: Pod, *, has_ended: bool) -> Written:
        """List the files that a job has written. Raises CopyError."""
        if not pod.lists_written_files:
            seen = await repeated(partial(self.look, pod, [WORK]))
            return Written({path_of(name): (e[0], int(e[1])) for name, e in seen.items()}, None)
        lines = await repeated(partial(self._lines, pod, "written", ["yes" if has_ended else ""]))
        start = None
        if lines.startswith(("/", "\n")):
            start, _, lines = lines.partition("\n")
        stamps = await asyncio.to_thread(_stamps_in, lines)
        return Written({path_of(name[1:]): stamp for name, stamp in stamps.items()}, start)

    async def fetch_written(self, pod: Pod, names: Iterable[str], archive: BinaryIO) -> list[str]:
        """Begin an archive with some of those files, by `name_of`. Return the unreadable ones."""
        by_top: dict[str, list[str]] = {"/jobd": [], "/..": []}
        for name in names:
            by_top["/.." if name.startswith(_IN_CONTAINER) else "/jobd"].append(name)
        unread = []
        for top, its_names in by_top.items():
            unread += await self._pack_paths(pod, its_names, archive, top)
            archive.truncate(archive.seek(-len(TAR_END), os.SEEK_END))
        return unread

    async def _pack_paths(
        self, pod: Pod, paths: Sequence[str], archive: BinaryIO, top: str
    ) -> list[str]:
        names = [os.fsencode(f"./{path}") for path in paths if "\n" not in path]
        return await self._pack_all(pod, names, [e for e in paths if "\n" in e], archive, top)

    async def _pack_all(
        self,
        pod: Pod,
        names: Iterable[bytes],
        unpackable: Iterable[str],
        archive: BinaryIO,
        top: str = "",
    ) -> list[str]:
        """End an archive with files of the job's folder or of `top`. Return the unreadable ones."""
        missing = list(unpackable)
        for batch in _batches(names):
            missing += await repeated(partial(self._pack, pod, batch, top, archive, archive.tell()))
        for path in missing:
            archive.write(stand_in(path).tobuf())
        archive.write(TAR_END)
        return missing

    async def fetch_named(
        self, pod: Pod, folders: Iterable[str], paths: Iterable[str], archive: BinaryIO
    ) -> list[str]:
        """Begin an archive with all saved folders and some files. Return the unreadable paths."""
        unread = []
        directories = await self._lines(pod, "folders", folders)
        for names in _batches(map(os.fsencode, (*directories.split("\n")[:-1], *paths))):
            start, arguments = archive.tell(), ("save_named", len(names))
            said = await self._run(pod, arguments, stdin=[names], take=into(archive), is_long=True)
            await asyncio.to_thread(_cut_off_end, archive, start)
            unread += _UNREADABLE.findall(said)
        return unread

    async def _lines(self, pod: Pod, function: str, folders: Iterable[str]) -> str:
        listing = await self._listing(pod, (function, *folders))
        if not listing.endswith("end\n"):
            raise BrokenCopyError("the list of its files has arrived incomplete")
        return listing.removesuffix("end\n")

    async def _listing(self, pod: Pod, arguments: tuple[str, ...]) -> str:
        listing = bytearray()

        async def take(data: bytes) -> None:
            listing.extend(data)
            if len(listing) > _LISTING_BYTES:
                raise CopyError("it has too many files")

        await self._run(pod, arguments, take=take, is_long=True)
        return os.fsdecode(bytes(listing))

    async def look(self, pod: Pod, folders: Iterable[str]) -> Stamps:
        """Return the size and the time of each saved file. Raises CopyError, BrokenCopyError."""
        rows = _STAMP.findall(await self._lines(pod, "look", folders))
        return {path: (int(size), int(time)) for size, time, path in rows}

    async def fetch_state(self, pod: Pod, folders: Iterable[str], archive: BinaryIO) -> list[str]:
        """Archive folders, and return the unreadable paths. Raises as `look` does, and OSError."""
        errors = await self._run(pod, ("save", *folders), take=into(archive), is_long=True)
        await asyncio.to_thread(_cut_off_end, archive, 0)
        archive.write(TAR_END)
        return _UNREADABLE.findall(errors)

    async def _list(self, pod: Pod, patterns: Sequence[str], left_out: Sequence[str]) -> Matches:
        matches = Matches(patterns)

        async def feed(data: bytes) -> None:
            await asyncio.to_thread(matches.feed, data)  # many patterns on deep paths are slow

        await self._run(pod, ("list", *left_out), take=feed, is_long=True)
        return matches

    async def _pack(
        self, pod: Pod, names: bytes, top: str, archive: BinaryIO, start: int
    ) -> list[str]:
        archive.truncate(archive.seek(start))
        function = "save_named" if top == "/jobd" else "pack"  # in 0.9.0, `pack` takes no folder
        errors = await self._run(
            pod, (function, len(names), top), stdin=[names], take=into(archive), is_long=True
        )
        await asyncio.to_thread(_cut_off_end, archive, start)
        return _UNREADABLE.findall(errors)


class Matches:
    """Picks the outermost paths that match the patterns from the output of `find -print0`."""

    def __init__(self, patterns: Iterable[str]) -> None:
        self.names: list[bytes] = []
        self.unpackable: list[str] = []  # the script reads one name a line
        self._patterns = Patterns(patterns)
        self._last = b""
        self._rest = b""

    def feed(self, data: bytes) -> None:
        """Take the next piece of the listing. Raises CopyError."""
        *names, self._rest = (self._rest + data).split(b"\0")
        paths = [name.decode(errors="replace").removeprefix("./") for name in names]
        for name, path in zip(names, paths, strict=True):
            if self._last and name.startswith(self._last + b"/"):
                continue
            if not self._patterns.covers(path):
                continue
            if len(self.names) + len(self.unpackable) == FILE_SET_ENTRIES:
                raise CopyError(f"there are more than {FILE_SET_ENTRIES} (FILE_SET_ENTRIES)")
            self._last = name
            if "\n" in path:
                self.unpackable.append(path)
            else:
                self.names.append(name)


def name_of(path: str) -> str:
    """Return the name that a file of the job's container has in a copy."""
    if path.startswith(f"{_WORK}/"):
        return WORK + path.removeprefix(_WORK)
    return _IN_CONTAINER + path[1:]


def path_of(name: str) -> str:
    """The inverse of `name_of`."""
    if name.startswith(_IN_CONTAINER):
        return f"/{name.removeprefix(_IN_CONTAINER)}"
    return _WORK + name.removeprefix(WORK)


def _stamps_in(lines: str) -> dict[str, tuple[int, int]]:
    return {f"/{path}": (int(size), int(time)) for size, time, path in _COPY_STAMP.findall(lines)}


def _batches(names: Iterable[bytes]) -> Iterator[bytes]:
    """Yield names, one a line, in batches that fit on a command line."""
    batch = bytearray()
    for name in names:
        batch += name + b"\n"
        if len(batch) > _COMMAND_BYTES:
            yield bytes(batch)
            batch.clear()
    if batch:
        yield bytes(batch)


def _cut_off_end(file: BinaryIO, start: int) -> None:
    """Check that the archive at an offset is complete, and prepare it for further members."""
    file.seek(start)
    archive = TarReader(file)
    with suppress(tarfile.TarError):
        for _ in archive:
            pass
        if file.tell() == start + archive.end_offset + len(TAR_END):
            file.truncate(file.seek(start + archive.end_offset))
            return
    raise BrokenCopyError("the files have arrived incomplete")
