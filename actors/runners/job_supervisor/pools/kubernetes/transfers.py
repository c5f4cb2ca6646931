"""Copy files into a Pod and out of it, through its sidecar."""

from __future__ import annotations

import asyncio
import glob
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

from actors.backends.job_folders.work_files import archive_of
from actors.core.files.container_files import FROM_CONTAINER
from actors.core.files.listing import FileEntry
from actors.core.files.nesting import is_inside, names_below
from actors.core.files.patterns import Patterns
from actors.core.files.settling import Stamps
from actors.core.supervisor.launch import Launch, Work
from actors.core.text.artifact_paths import as_collected, base_of, relative_only
from actors.folders.archives import TAR_END, tar_header, tar_padding, tar_size
from actors.folders.collecting import stand_in
from actors.folders.state_archive import StateFile, state_pieces
from actors.folders.tar_reader import TarReader
from actors.limits import FILE_SET_ENTRIES, OUTPUT_BYTES
from actors.model.job_files import Changes
from actors.runners.job_supervisor.incoming import incoming_artifacts, scratch_file, unmatched_in
from actors.runners.job_supervisor.link_contents import AtHome, LinkContents
from actors.runners.job_supervisor.output_copy import stand_in_output
from actors.runners.job_supervisor.pools.copying import BrokenCopyError, CopyError, repeated
from actors.runners.job_supervisor.pools.errors import RejectedError
from actors.runners.job_supervisor.pools.kubernetes.directory import WORK
from actors.runners.job_supervisor.pools.kubernetes.pod import Pod
from actors.runners.job_supervisor.pools.kubernetes.programs import runner_files
from actors.runners.job_supervisor.pools.kubernetes.script import (
    CONTAINER,
    INPUT,
    ROOT,
    mount_points,
    secret_targets,
)
from actors.runners.job_supervisor.pools.kubernetes.sidecar import Sidecars
from actors.runners.job_supervisor.volume_copies import VolumeCopies

_STAMP: Final = re.compile(r"(?m)^(\d{1,20}) (-?\d{1,20}) (.*)$")
_COPY_STAMP: Final = re.compile(r"(?s)(\d{1,20}) (-?\d{1,20}) (?:\./)?(.*?)//\n")
_UNREADABLE: Final = re.compile(r"(?m)^tar: (?:can't open ')?(?:\./)?(.+?)'?: Permission denied$")
_SAVED: Final = "/jobd"  # the names in a copy are relative to this folder
_OUTSIDE: Final = "/.."  # the same for files outside the job's folder, as in `CONTAINER`
_IN_CONTAINER: Final = f"work/{FROM_CONTAINER}/"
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


class _Folder(NamedTuple):
    """A folder of the job's container. The Pod's volume has it too, unless it `is_outside`."""

    path: str
    is_outside: bool = False
    at_home: AtHome = iter

    @property
    def top(self) -> str:
        """Its path for the script."""
        return CONTAINER + self.path if self.is_outside else self.path


class Transfers:
    """The copies of one Pod. All methods also raise PoolError and RejectedError."""

    def __init__(self, sidecars: Sidecars, pod: Pod) -> None:
        self._run = partial(sidecars.run, pod)
        self._pod = pod

    async def copy_in(
        self, launch: Launch, entries: list[FileEntry], state: Sequence[StateFile] = ()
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
            members += [FileEntry(f"{ROOT}{WORK[1:]}/{each}", "directory") for each in above]
        members += [FileEntry("unsaved", "file")] if launch.checkpoint else []
        members.append(FileEntry("complete", "file"))
        size = sum(map(len, head)) + tar_size(members) + sum(each.archived_bytes for each in state)

        def unpack() -> Awaitable[str]:
            archive = archive_of(launch.work or _NO_WORK, members, world_writable=True)
            stdin = chain(head, state_pieces(state), archive)
            return self._run(("unpack", size), stdin=stdin, is_long=True)

        await repeated(unpack)

    async def fetch_result(self, launch: Launch, output: Path) -> str:
        """Copy `$JOBD_OUTPUT`, and return the cause of a stop. Raises CopyError, OSError."""
        return await repeated(partial(self._result, launch.output_bytes or OUTPUT_BYTES, output))

    async def _result(self, most: int, output: Path) -> str:
        if output.is_dir():
            output.rmdir()
        with output.open("wb") as copy:
            printed = await self._run(("result", most), take=copy.write)
        size, _, cause = printed.partition("\n")
        if not size.removeprefix("-").isdecimal() or not cause.endswith("\n"):
            raise RejectedError(502, "the sidecar's response is incomplete")
        if not stand_in_output(output, int(size), most) and output.stat().st_size < int(size):
            raise BrokenCopyError("the output has arrived incomplete")
        return cause.strip()

    async def fetch_artifacts(self, launch: Launch) -> Collected:
        """Copy the artifacts. Raises CopyError, OSError, TarError."""
        work = launch.work
        assert work is not None, "a job with artifacts has a directory"
        volumes = await asyncio.to_thread(VolumeCopies, work, launch.folder, secret_targets(launch))
        in_copies: dict[str, tuple[int, int]] = {}
        with incoming_artifacts(work) as archive:
            append = partial(self._append_matches, work, archive)
            for copy in volumes.copies:
                in_copies |= await self._fetch_changes(work, volumes, copy, archive)
            relative, start = relative_only(work.artifacts), launch.cwd or WORK
            listed = await repeated(partial(self._list, work, Patterns(relative), launch))
            await append(listed, _Folder(WORK), relative)
            paths = [*in_copies, *(f"{WORK}/{path}" for path in listed)]
            unmatched = await asyncio.to_thread(unmatched_in, archive, relative)
            # A result in a relative volume may be up to date, as `make` leaves it.
            found = await asyncio.to_thread(volumes.take_matches, unmatched, start, in_copies)
            await append(found, _Folder(start), unmatched)
            wanted = Patterns(unmatched).unmatched(found)
            wanted += tuple(filter(posixpath.isabs, work.artifacts))
            is_searched = wanted and self._pod.lists_written_files
            written = await self.written(has_ended=True) if is_searched else Written({}, None)
            has_unmatched = False
            for pattern in wanted:
                # The image's code may write to its own directory, wherever it starts.
                base = base_of(pattern) or (start if start != WORK else written.start or WORK)
                folder = _Folder(base, is_outside=not is_inside([WORK], base))
                take = partial(volumes.take_matches, [as_collected(pattern)], base)
                found, (root,) = take(written.stamps), Patterns([as_collected(pattern)]).roots()
                if found and base_of(pattern) and root:  # then it takes the unwritten files too
                    found = take(written.stamps | await self._look_at(folder, root))
                own = [as_collected(each) for each in wanted if base_of(each) == base_of(pattern)]
                await append(found, folder, own)
                paths += [posixpath.join(base, name) for name in found]
                has_unmatched |= not found
            archive.write(TAR_END)
        return Collected(paths, has_unmatched)

    async def _append_matches(
        self, work: Work, archive: BinaryIO, names: list[str], folder: _Folder, globs: Iterable[str]
    ) -> None:
        """Add the matches in a folder, and the contents of the links among them."""
        found_at = archive, archive.seek(0, os.SEEK_END), folder.path
        await self._append(names, archive, folder.top)
        links = await asyncio.to_thread(LinkContents, *found_at, Patterns(globs), folder.at_home)
        while links.roots and self._pod.lists_written_files:
            # A longer path might lead through a link.
            files = await self._look_at(folder, links.common_root.partition("/")[0])
            targets = await asyncio.to_thread(links.among, names_below(folder.path, files))
            with scratch_file(work) as found:
                await self._append(targets, found, folder.top)
                await asyncio.to_thread(links.append_file, found)

    async def _look_at(self, folder: _Folder, name: str = "") -> dict[str, tuple[int, int]]:
        """Return the size and the time of each file at or below an entry of a folder."""
        path, is_outside = posixpath.normpath(posixpath.join(folder.path, name)), folder.is_outside
        call = ("as_job", ["look_outside", path]) if is_outside else ("look_at_copy", [f".{path}"])
        lines = await repeated(partial(self._lines, *call))
        return await asyncio.to_thread(_written_in if is_outside else _stamps_in, lines)

    async def _fetch_changes(
        self, work: Work, volumes: VolumeCopies, copy: Changes, archive: BinaryIO
    ) -> dict[str, tuple[int, int]]:
        """Append the changes to a copy, and return the sizes and times of all of its files."""
        stamps = await self._look_at(_Folder(copy.path))
        names = [path[1:] for path in await asyncio.to_thread(volumes.candidates, copy, stamps)]
        with scratch_file(work) as found:
            root = _Folder("/", at_home=partial(volumes.at_home, copy))
            await self._append_matches(work, found, names, root, [glob.escape(copy.path)])
            found.write(TAR_END)
            await asyncio.to_thread(volumes.append, copy, found, "/", archive)
        return stamps

    async def written(self, *, has_ended: bool) -> Written:
        """List the files that a job has written. Raises CopyError."""
        if not self._pod.lists_written_files:
            seen = await repeated(partial(self.look, ["work"]))
            return Written({path_of(name): (e[0], int(e[1])) for name, e in seen.items()}, None)
        lines = await repeated(partial(self._lines, "written", ["yes" if has_ended else ""]))
        start = None
        if lines.startswith(("/", "\n")):
            start, _, lines = lines.partition("\n")
        return Written(await asyncio.to_thread(_written_in, lines), start)

    async def fetch_written(self, names: Sequence[str], archive: BinaryIO) -> list[str]:
        """Begin an archive with some of those files, by `name_of`. Return the unreadable ones."""
        inside = [name for name in names if not name.startswith(_IN_CONTAINER)]
        outside = [name for name in names if name.startswith(_IN_CONTAINER)]
        unread = await self._append(inside, archive, _SAVED)
        return unread + await self._append(outside, archive, _OUTSIDE)

    async def fetch_named(
        self, folders: Iterable[str], names: Iterable[str], archive: BinaryIO
    ) -> list[str]:
        """Begin an archive with all saved folders and some files. Return the unreadable paths."""
        directories = (await self._lines("folders", folders)).split("\n")[:-1]
        return await self._append([*directories, *names], archive, _SAVED)

    async def _append(self, paths: Sequence[str], archive: BinaryIO, top: str) -> list[str]:
        """Add files below `top` to an archive that has no end yet. Return the unreadable ones."""
        archive.seek(0, os.SEEK_END)
        missing = [path for path in paths if "\n" in path]  # the script reads one name a line
        for batch in _batches(os.fsencode(f"./{path}") for path in paths if "\n" not in path):
            missing += await repeated(partial(self._pack, batch, top, archive, archive.tell()))
        archive.writelines(stand_in(path).tobuf() for path in missing)
        return missing

    async def _lines(self, function: str, arguments: Iterable[str]) -> str:
        listing = bytearray()

        def take(data: bytes) -> None:
            listing.extend(data)
            if len(listing) > _LISTING_BYTES:
                raise CopyError("it has too many files")

        await self._run((function, *arguments), take=take, is_long=True)
        if not listing.endswith(b"end\n"):
            raise BrokenCopyError("the list of its files has arrived incomplete")
        return os.fsdecode(bytes(listing)).removesuffix("end\n")

    async def look(self, folders: Iterable[str]) -> Stamps:
        """Return the size and the time of each saved file. Raises CopyError, BrokenCopyError."""
        rows = _STAMP.findall(await self._lines("look", folders))
        return {path: (int(size), int(time)) for size, time, path in rows}

    async def fetch_state(self, folders: Iterable[str], archive: BinaryIO) -> list[str]:
        """Archive folders, and return the unreadable paths. Raises as `look` does, and OSError."""
        errors = await self._run(("save", *folders), take=archive.write, is_long=True)
        await asyncio.to_thread(_cut_off_end, archive, 0)
        archive.write(TAR_END)
        return _UNREADABLE.findall(errors)

    async def _list(self, work: Work, patterns: Patterns, launch: Launch) -> list[str]:
        with scratch_file(work) as listing:
            await self._run(("list", *mount_points(launch)), take=listing.write, is_long=True)
            return await asyncio.to_thread(outermost_matches, listing, patterns)

    async def _pack(self, names: bytes, top: str, archive: BinaryIO, start: int) -> list[str]:
        archive.truncate(archive.seek(start))
        function = "save_named" if top == _SAVED else "pack"  # in 0.9.0, `pack` takes no folder
        user = ["as_job"] if top.startswith(_OUTSIDE) else []
        arguments = (*user, function, len(names), top)
        errors = await self._run(arguments, stdin=[names], take=archive.write, is_long=True)
        await asyncio.to_thread(_cut_off_end, archive, start)
        return _UNREADABLE.findall(errors)


def outermost_matches(listing: BinaryIO, patterns: Patterns) -> list[str]:
    """Pick paths from the output of `find -print0`. It may be slow, and raises CopyError."""
    paths: list[str] = []
    rest = b""
    listing.seek(0)
    while data := listing.read(_COMMAND_BYTES):
        *names, rest = (rest + data).split(b"\0")
        for path in (os.fsdecode(name).removeprefix("./") for name in names):
            if not (paths and path.startswith(f"{paths[-1]}/")) and patterns.covers(path):
                paths.append(path)
        if len(paths) > FILE_SET_ENTRIES:
            raise CopyError(f"there are more than {FILE_SET_ENTRIES} (FILE_SET_ENTRIES)")
    return paths


def name_of(path: str) -> str:
    """Return the name that a file of the job's container has in a copy."""
    is_in_folder = path.startswith(f"{WORK}/")
    return path.removeprefix(f"{_SAVED}/") if is_in_folder else _IN_CONTAINER + path[1:]


def path_of(name: str) -> str:
    """The inverse of `name_of`."""
    if name.startswith(_IN_CONTAINER):
        return f"/{name.removeprefix(_IN_CONTAINER)}"
    return f"{_SAVED}/{name}"


def _stamps_in(lines: str) -> dict[str, tuple[int, int]]:
    return {f"/{path}": (int(size), int(time)) for size, time, path in _COPY_STAMP.findall(lines)}


def _written_in(lines: str) -> dict[str, tuple[int, int]]:
    return {path_of(name[1:]): stamp for name, stamp in _stamps_in(lines).items()}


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
