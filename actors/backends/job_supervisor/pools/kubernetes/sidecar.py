"""Run the commands of `sidecar.sh` in a Pod: copy files and the log, and signal the job.

The Pod carries the script in a variable, so JobD needs no image of its own, and the job's image
needs no shell. All connections go from JobD to the API server.
"""

from __future__ import annotations

import asyncio
import hashlib
import io
import posixpath
import re
import signal
import tarfile
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from importlib.resources import files
from itertools import chain
from pathlib import Path, PurePosixPath
from typing import BinaryIO, Final, Literal

from msgspec.structs import replace

from actors.backends.job_supervisor.incoming import incoming_artifacts
from actors.backends.job_supervisor.pools.copying import BrokenCopyError, CopyError, repeated
from actors.backends.job_supervisor.pools.kubernetes.api import RESPONSE_S, Api, Take
from actors.backends.job_supervisor.pools.kubernetes.errors import PoolError, RejectedError
from actors.backends.job_supervisor.pools.kubernetes.pod import INIT, SIDECAR, Pod
from actors.backends.job_supervisor.stop_scripts import LISTING, script_of, table_of
from actors.backends.job_supervisor.work_files import archive_of
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.listing import FileEntry
from actors.core.files.patterns import Patterns
from actors.core.files.settling import Stamps
from actors.core.supervisor.launch import Launch, Work
from actors.core.supervisor.stop_plan import LAUNCHERS, NO_HANDLERS, StopRequest, stop_plan
from actors.folders.archives import TAR_END, tar_header, tar_padding, tar_size
from actors.folders.collecting import stand_in
from actors.folders.state_archive import StateFile, state_pieces
from actors.folders.tar_reader import TarReader
from actors.limits import (
    FILE_SET_ENTRIES,
    FILE_SILENT_S,
    KUBERNETES_REQUESTS,
    KUBERNETES_TRANSFERS,
    OUTPUT_BYTES,
)

SCRIPT: Final = (
    f"LAUNCHERS='{' '.join(LAUNCHERS)}' NO_HANDLERS='{' '.join(NO_HANDLERS)}'\n"
    + files(__package__).joinpath("sidecar.sh").read_text()
)
SCRIPT_VARIABLE: Final = "JOBD_SIDECAR"
TOP: Final = "/carried"  # where JobD's containers mount the Pod's volume
ROOT: Final = "root/"  # the folder of that volume that stands for the job's `/`
INPUT: Final = "jobd/input.json"
PIPE: Final = "/jobd/.log"  # leads from the job to the sidecar
REDIRECT: Final = "/jobd/.redirect.sh"  # opens that pipe, and then runs its arguments
_WORK: Final = f"/{CONTAINER_WORK}/"
_SUMMARY: Final = re.compile(r"log (\d{1,16}) ")
_STAMP: Final = re.compile(r"(?m)^(\d{1,20}) (-?\d{1,20}) (.*)$")
_LISTING_BYTES: Final = 64 * 1024 * 1024
_FOLLOW_S: Final = 120.0  # twice as long as the script follows a silent log
_ADOPTER: Final = 1  # the process that gets a Pod's orphans
_FAILED: Final = 3  # the exit code of a copy that would fail again
_PIECE_BYTES: Final = 256 * 1024
_COMMAND_BYTES: Final = 64 * 1024
_NO_WORK: Final = Work(directory="", chunks="", has_volume=False, first_folder="")

LogMode = Literal["follow", "poll", "rest"]


def command(*arguments: object) -> list[str]:
    """Return the command line for one of the script's functions."""
    return ["sh", "-c", f'eval "${SCRIPT_VARIABLE}"', "jobd", *map(str, arguments)]


def stopping(launch: Launch, grace_s: float) -> tuple[int, str]:
    """Return the arguments that tell the script how to stop a job."""
    return signal.Signals[f"SIG{launch.kill_signal}"].value, f"{grace_s:.3f}"


def plan_for(listing: bytes, number: int, grace_s: float, *, is_ctrl_c: bool = False) -> str | None:
    """Return the argument of `plan` for the output of `processes`, or None if that is too early."""
    first, _, rest = listing.partition(b"\n")
    if not first.isdigit():
        return None
    rows = table_of(rest)
    table = [row for row in rows if row.pid == int(first) or row.parent == _ADOPTER]
    for parent in table:  # it grows meanwhile, but not by the hook or another visitor
        table += [row for row in rows if row.parent == parent.pid]
    request = StopRequest(
        number, grace_s, int(first), is_container=True, is_pod=True, is_ctrl_c=is_ctrl_c
    )
    plan = stop_plan(table, request)
    return script_of(plan, number) if plan else ""


def secret_targets(launch: Launch) -> list[str]:
    """Return the absolute paths of a job's secret files."""
    return [posixpath.join(_WORK, path) for path in launch.secret_files]


def mount_points(launch: Launch) -> list[str]:
    """Return the empty files that the mounts of secrets leave in the working directory."""
    return [each.removeprefix(_WORK) for each in secret_targets(launch) if each.startswith(_WORK)]


async def read_log(
    api: Api, pod: Pod, position: int, mode: LogMode, feed: Callable[[bytes], None]
) -> None:
    """Pass on the output of the command `log`. Raises PoolError, RejectedError."""
    last = b""

    async def take(data: bytes) -> None:
        nonlocal last
        last = (last + data)[-len(b"ended\n") :]
        feed(data)

    query = _query(("log", position, mode), has_stdin=False)
    code, errors = await api.execute(f"{pod.path}/exec", query, (), take, _FOLLOW_S)
    if code or not last.endswith((b"open\n", b"ended\n")):
        raise RejectedError(502, errors or "the sidecar's log has arrived incomplete")


def log_size(message: str) -> int | None:
    """Return the size of the whole log, if a sidecar has left it in its termination message."""
    return int(summary[1]) if (summary := _SUMMARY.match(message)) else None


def is_log(message: str, copy: bytearray) -> bool:
    """Return whether a copy is exactly the log that a sidecar's termination message describes."""
    return hashlib.sha256(copy).hexdigest() in message


def _query(arguments: tuple[object, ...], *, has_stdin: bool) -> list[tuple[str, str]]:
    query = [("command", word) for word in command(*arguments)]
    query += [("container", INIT if arguments[0] == "unpack" else SIDECAR)]
    return [*query, ("stdout", "1"), ("stderr", "1"), ("stdin", str(int(has_stdin)))]


def _into(file: BinaryIO) -> Take:
    async def write(data: bytes) -> None:
        file.write(data)

    return write


async def _ignore(_: bytes) -> None:
    pass


class Sidecars:
    """The sidecars of a pool's Pods. All methods raise PoolError and RejectedError."""

    def __init__(self, api: Api) -> None:
        self._api = api
        self._short = asyncio.Semaphore(KUBERNETES_REQUESTS)
        self._long = asyncio.Semaphore(KUBERNETES_TRANSFERS)

    async def copy_in(
        self, pod: Pod, launch: Launch, entries: list[FileEntry], state: Sequence[StateFile] = ()
    ) -> None:
        """Deliver the input and the files, so that the job starts. Raises CopyError, JobdError."""
        given = launch.input_json
        head = b""
        if given is not None:
            header = tar_header(FileEntry(INPUT, "file", size_bytes=len(given)), prefix=ROOT)
            head = header + given + tar_padding(len(given))
        members = [replace(entry, path=ROOT + entry.path) for entry in entries]
        members += [e for e in members if e.kind == "directory" and e.modified_ns]  # for its time
        for path in mount_points(launch):  # or only root could write to their folders
            above = PurePosixPath(path).parents[-2::-1]
            members += [FileEntry(f"{ROOT}{CONTAINER_WORK}/{each}", "directory") for each in above]
        members += [FileEntry("unsaved", "file")] if launch.checkpoint else []
        members.append(FileEntry("complete", "file"))
        size = len(head) + tar_size(members) + sum(each.archived_bytes for each in state)

        def unpack() -> Awaitable[str]:
            archive = archive_of(launch.work or _NO_WORK, members, world_writable=True)
            stdin = chain([head], state_pieces(state), archive)
            return self._run(pod, ("unpack", size), stdin=stdin, is_long=True)

        await repeated(unpack)

    async def stop(
        self, pod: Pod, launch: Launch, cause: str, grace_s: float, *, is_ctrl_c: bool = False
    ) -> None:
        """Send the kill signal, and SIGKILL after the grace period. The sidecar keeps `cause`."""
        awaits_plan = ("yes",) if is_ctrl_c else ()
        await self._run(pod, ("stop", cause, *stopping(launch, grace_s), *awaits_plan))

    async def send_plan(
        self, pod: Pod, launch: Launch, grace_s: float, *, is_ctrl_c: bool = False
    ) -> bool:
        """Send a job's stop plan, unless the job isn't being stopped yet."""
        listing = io.BytesIO()
        await self._run(pod, ("processes", LISTING), take=_into(listing))
        number, _ = stopping(launch, grace_s)
        script = plan_for(listing.getvalue(), number, grace_s, is_ctrl_c=is_ctrl_c)
        if script is not None:
            await self._run(pod, ("plan", script))
        return script is not None

    async def signal(self, pod: Pod, number: int) -> None:
        """Send a signal to the job's first process."""
        await self._run(pod, ("send", number))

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
            printed = await self._run(pod, ("result", most), take=_into(copy))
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

    async def fetch_artifacts(self, pod: Pod, work: Work, left_out: Sequence[str] = ()) -> None:
        """Copy the artifacts, and no other files, into an archive. Raises CopyError, OSError."""
        matches = await repeated(partial(self._list, pod, work, left_out))
        with incoming_artifacts(work) as archive:
            for names in matches.batches():
                await repeated(partial(self._pack, pod, names, archive, archive.tell()))
            for path in matches.unpackable:
                archive.write(stand_in(path).tobuf())
            archive.write(TAR_END)

    async def look(self, pod: Pod, folders: Iterable[str]) -> Stamps:
        """Return the size and the time of each saved file. Raises CopyError, BrokenCopyError."""
        listing = bytearray()

        async def take(data: bytes) -> None:
            listing.extend(data)
            if len(listing) > _LISTING_BYTES:
                raise CopyError("it has too many files")

        await self._run(pod, ("look", *folders), take=take, is_long=True)
        if not listing.endswith(b"end\n"):
            raise BrokenCopyError("the list of its files has arrived incomplete")
        rows = _STAMP.findall(listing.decode(errors="replace"))
        return {path: (int(size), int(time)) for size, time, path in rows}

    async def fetch_state(self, pod: Pod, folders: Iterable[str], archive: BinaryIO) -> None:
        """Copy the saved state into an archive. Raises CopyError, BrokenCopyError, OSError."""
        await self._run(pod, ("save", *folders), take=_into(archive), is_long=True)
        await asyncio.to_thread(_cut_off_end, archive, 0)
        archive.write(TAR_END)

    async def has_stopped(self, pod: Pod) -> bool:
        """Return whether the job of an evicted Pod has ended. The kubelet says so too late."""
        return "yes" in await self._run(pod, ("has_stopped",))

    async def dismiss(self, pod: Pod) -> None:
        """Let the sidecar of an evicted Pod exit."""
        await self._run(pod, ("saved",))

    async def _list(self, pod: Pod, work: Work, left_out: Sequence[str]) -> Matches:
        matches = Matches(work.artifacts)

        async def feed(data: bytes) -> None:
            await asyncio.to_thread(matches.feed, data)  # many patterns on deep paths are slow

        await self._run(pod, ("list", *left_out), take=feed, is_long=True)
        return matches

    async def _pack(self, pod: Pod, names: bytes, archive: BinaryIO, start: int) -> None:
        archive.truncate(archive.seek(start))
        await self._run(pod, ("pack", len(names)), stdin=[names], take=_into(archive), is_long=True)
        await asyncio.to_thread(_cut_off_end, archive, start)

    async def _run(
        self,
        pod: Pod,
        arguments: tuple[object, ...],
        *,
        stdin: Iterable[bytes] | None = None,
        take: Take = _ignore,
        is_long: bool = False,
    ) -> str:
        """Run a function of the script, and return its stderr. A copy may break midway."""
        query = _query(arguments, has_stdin=stdin is not None)
        silent_s = FILE_SILENT_S if is_long else RESPONSE_S
        has_begun = False

        def flowing(data: bytes) -> bytes:
            nonlocal has_begun
            has_begun = True
            return data

        given = map(flowing, _in_pieces(stdin or ()))
        async with self._long if is_long else self._short:
            try:
                code, errors = await self._api.execute(
                    f"{pod.path}/exec", query, given, lambda data: take(flowing(data)), silent_s
                )
            except (PoolError, RejectedError) as error:
                is_cut = isinstance(error, PoolError) or error.status == 502
                if has_begun and is_cut:
                    raise BrokenCopyError(error) from None
                raise
        if code == _FAILED:
            complaints = (line for line in errors.splitlines() if ": " in line)
            raise CopyError(next(complaints, "the sidecar's command has failed"))
        if code:
            raise RejectedError(500, errors or f"a command of the sidecar exited with code {code}")
        return errors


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
        for name in names:
            if self._last and name.startswith(self._last + b"/"):
                continue
            path = name.decode(errors="replace").removeprefix("./")
            if not self._patterns.covers(path):
                continue
            if len(self.names) + len(self.unpackable) == FILE_SET_ENTRIES:
                raise CopyError(f"there are more than {FILE_SET_ENTRIES} (FILE_SET_ENTRIES)")
            self._last = name
            if "\n" in path:
                self.unpackable.append(path)
            else:
                self.names.append(name)

    def batches(self) -> Iterator[bytes]:
        """Yield the names, one a line, in batches that fit on a command line."""
        batch = bytearray()
        for name in self.names:
            batch += name + b"\n"
            if len(batch) > _COMMAND_BYTES or name is self.names[-1]:
                yield bytes(batch)
                batch.clear()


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


def _in_pieces(pieces: Iterable[bytes]) -> Iterator[bytes]:
    for piece in pieces:
        for start in range(0, len(piece), _PIECE_BYTES):
            yield piece[start : start + _PIECE_BYTES]
