"""One connection of a holder to a gateway, with the transfers of files that belong to it.

Large files travel over connections of their own, so they never delay a kill or a log. A download
that breaks midway is repeated. After another I/O error, the whole link is opened again, and the
gateway repeats what is still needed.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable, Coroutine, Iterator
from contextlib import AbstractContextManager
from dataclasses import dataclass
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Any, BinaryIO, Final

from actors.backends.job_folders.other_files import lack
from actors.backends.spool.spool import PASSABLE
from actors.core.files.work_port import ARCHIVE, LEFT_FOLDER
from actors.core.supervisor.launch import InPool
from actors.errors import JobdError
from actors.limits import OUTPUT_BYTES
from actors.runners.job_supervisor.complaints import complain
from actors.runners.job_supervisor.incoming import CannotStoreError, incoming
from actors.runners.job_supervisor.output_copy import stand_in_output
from actors.runners.job_supervisor.pools.copying import (
    BrokenCopyError,
    CopyError,
    check_tries,
    repeated,
)
from actors.runners.job_supervisor.pools.held_state import HeldState, room_for_other_files
from actors.runners.job_supervisor.pools.port import (
    PROGRESS_STREAM,
    End,
    Handover,
    PoolEvents,
    left_behind,
    working_for,
)
from actors.runners.job_supervisor.pools.ray.launches import files_of, launch_for_gateway
from actors.runners.ray_gateway.wire import OTHER, STATE, Channel, Message, cancel, in_pieces

_TRANSFERS: Final = 8  # at once in each direction; further ones wait
_UPLOAD_AGAIN_S: Final = 0.1
_MISSING: Final = (
    "its gateway has ended, or never received it; JobD gives the attempt up within a minute, "
    "when none of its processes can be left"
)

# Opens a further connection to the same gateway, and sends its first message.
Dial = Callable[..., Coroutine[Any, Any, Channel]]
_OpenFile = Callable[[], AbstractContextManager[BinaryIO]]


@dataclass
class _Copies:
    """The gateway's copies of one part of an attempt's files."""

    numbers: range = range(0)  # of those that are still to be stored
    is_awaited: bool = False  # the latest isn't here yet
    is_last: bool = False


class Link:
    """Carries requests to the gateway, and its reports back. The gateway has the `known` keys."""

    def __init__(
        self, channel: Channel, instance: str, known: list[str], dial: Dial, events: PoolEvents
    ) -> None:
        self.channel = channel
        self._instance = instance
        self._known = frozenset(known)
        self._dial = dial
        self._events = events
        self._attached: dict[str, Handover] = {}  # until they are forgotten
        self._transfers: dict[str, asyncio.Task[None]] = {}  # by attempt, copy or digest of files
        self._uploads = asyncio.Semaphore(_TRANSFERS)
        self._downloads = asyncio.Semaphore(_TRANSFERS)
        self._broken_uploads: dict[str, list[str]] = {}  # the causes, by attempt
        self._copies: defaultdict[tuple[str, str], _Copies] = defaultdict(_Copies)  # by key, part
        self._failure: BaseException | None = None  # of the transfer that has ended the link

    def attach(self, handover: Handover) -> None:
        """Ask the gateway to follow an attempt, and to start it if that is allowed."""
        key, launch, given = handover.key, None, b""
        if key in self._attached:  # or its files would be written twice, at the same time
            return
        if handover.may_start and handover.instance == self._instance:
            try:
                launch = launch_for_gateway(handover)
                given = handover.launch.input_json or b""
            except OSError as error:
                why = f"its files can't be read: {error.strerror}"
                handover.events.ended(End("spawn", why, obstacle="files"))
                return
            if key not in self._known:
                self._copies[key, STATE].numbers = range(2, 2)  # this node sends the first copy
        elif key not in self._known:
            handover.events.missing(_MISSING)
        self._attached[key] = handover
        self._tell_room()
        self.channel.post("attach", given, key=key, position=handover.position, launch=launch)

    def _tell_room(self) -> None:
        for handover in islice(self._attached.values(), 1):  # all are on the same disk
            self.channel.post("room", size_bytes=room_for_other_files(handover.directory))

    def forget(self, key: str) -> None:
        """Ask the gateway to remove an attempt."""
        self._attached.pop(key, None)
        self._broken_uploads.pop(key, None)
        for part in (STATE, OTHER):
            self._copies.pop((key, part), None)
        self.channel.post("forget", key=key)

    async def run(self) -> None:
        """Pass on reports until the connection ends. Raises OSError."""
        watching = asyncio.create_task(self.channel.watch())
        try:
            while True:
                message, data = await self.channel.receive()
                if message["op"] == "listed":
                    self._events.listed(message["keys"])
                    self._tell_room()
                elif (handover := self._attached.get(message.get("key", ""))) is not None:
                    with working_for(handover.key, self._events):
                        self._report(handover, message, data)
        except OSError as error:
            raise self._failure or error from None
        finally:
            for task in (watching, *self._transfers.values()):
                task.cancel()

    def _report(self, handover: Handover, message: Message, data: bytes) -> None:
        key, events = handover.key, handover.events
        match message["op"]:
            case "waiting":
                events.waiting(message["text"])
            case "started":
                events.started(message["ran_ms"], is_timed=True)
            case "wrote":  # only a gateway of 0.9.0 sends `is_progress`
                stream = PROGRESS_STREAM if message.get("is_progress") else message["stream"]
                events.wrote(message["position"], stream, data)
            case "want" if message["digest"] not in self._transfers:
                self._transfer(key, self._upload(handover, message["digest"]), message["digest"])
            case "noted":
                self._note(handover, message.get("part", STATE), message["text"])
            case "copied" if not message["is_initial"] or HeldState(handover).is_elsewhere:
                self._copied(handover, STATE, message)
            case "copied_other":
                self._copied(handover, OTHER, message)
            case "ended":
                self._transfer(key, self._collect(handover, message, data))

    def _copied(self, handover: Handover, part: str, message: Message) -> None:
        copies, name = self._copies[handover.key, part], f"{part} copy of {handover.key}"
        first, end = message["numbers"]
        copies.numbers = range(max(first, copies.numbers.start), end)
        copies.is_awaited, copies.is_last = True, message["is_last"]
        if part == OTHER and copies.is_last:  # the artifacts come first
            return
        if name not in self._transfers or self._transfers[name].done():
            self._transfer(handover.key, self._follow_copies(handover, part), name)

    def _transfer(self, key: str, transfer: Coroutine[Any, Any, None], name: str = "") -> None:
        name = name or key

        def done(task: asyncio.Task[None]) -> None:
            if self._transfers.get(name) is task:
                del self._transfers[name]
            error = None if task.cancelled() else task.exception()
            if isinstance(error, OSError):
                complain(f"a transfer for {name} to or from a Ray pool has failed: {error!r}")
                self._failure = error
                self.channel.abort()
            elif error is not None:
                self._attached.pop(key, None)
                self._events.crashed(key, error)
                self.channel.post("wants")  # another attempt may need the same files

        self._transfers[name] = asyncio.create_task(transfer)
        self._transfers[name].add_done_callback(done)

    async def _upload(self, handover: Handover, digest: str) -> None:
        key = handover.key
        async with self._uploads:
            channel = await self._dial("put", digest=digest)
            breaks = self._broken_uploads.get(key, [])
            try:
                await _send_files(channel, in_pieces(files_of(handover, digest)), breaks)
                await channel.receive()
            except OSError as error:  # the gateway also hangs up if it has no room or no more need
                if key in self._attached:
                    self._broken_uploads[key] = [*breaks, str(error)]
            finally:
                channel.abort()
        await asyncio.sleep(_UPLOAD_AGAIN_S)
        self.channel.post("wants")  # it answers if an attempt still lacks its files

    async def _follow_copies(self, handover: Handover, part: str) -> None:
        if error := await self._store_copies(handover, part):
            self._note(handover, part, f"the node can't store a copy of the job's files: {error}")

    def _note(self, handover: Handover, part: str, problem: str) -> None:
        HeldState(handover, is_other=part == OTHER).report(problem)
        handover.events.noted(problem)

    async def _store_copies(self, handover: Handover, part: str) -> str:
        """Fetch the latest copy of a part, or return why that is hopeless. Raises OSError."""
        key, held = handover.key, HeldState(handover, is_other=part == OTHER)
        copies = self._copies[key, part]
        while copies.is_awaited and held.folders:
            is_last, copies.is_awaited = copies.is_last, False
            try:
                numbers = copies.numbers or [copies.numbers.stop - 1]
                for number in numbers:
                    await self._download(key, part, held.receiving, number)
                    await held.replace(is_last=is_last and number == numbers[-1])
                    if number in copies.numbers:
                        copies.numbers = range(number + 1, copies.numbers.stop)
            except BaseException as error:
                copies.is_awaited = True
                if isinstance(error, CopyError):
                    return str(error)
                raise
        return ""

    async def _collect(self, handover: Handover, message: Message, inline: bytes) -> None:
        """Store all files of an ended attempt, and then report its end."""
        names = (f"{part} copy of {handover.key}" for part in (STATE, OTHER))
        await cancel(*filter(None, map(self._transfers.get, names)))
        known = {name: message["end"][name] for name in End._fields if name in message["end"]}
        end, work, pool = End(**known), handover.launch.work, handover.launch.pool or InPool()
        try:
            await self._store_output(handover, message["output_bytes"], inline)
        except CopyError as error:
            end = end._replace(output_error=f"its output can't be stored on the node: {error}")
        if message["has_artifacts"] and (directory := work.directory if work else pool.results):
            archive = partial(incoming, Path(directory, ARCHIVE), keeps_reserve=True)
            try:
                _on_node(Path(directory).mkdir, PASSABLE, parents=True, exist_ok=True)
                await self._download(handover.key, "artifacts", archive)
            except CopyError as error:
                why = f"its artifacts can't be stored on the node: {error}"
                end = end._replace(artifacts_error=why)
        state_error = await self._store_copies(handover, STATE) or message["end"].get("state_error")
        end = end.without_state(handover.launch, state_error) if state_error else end
        if problem := await self._store_others(handover, message):
            handover.events.warned(left_behind(problem))
        caches = tuple((path, size) for path, size in end.skipped_caches)  # they arrive as lists
        handover.events.ended(end._replace(skipped_caches=caches))

    async def _store_others(self, handover: Handover, message: Message) -> str:
        """Store the other files of an ended attempt, and name those that are missing."""
        end, error = message["end"], await self._store_copies(handover, OTHER)
        if message.get("has_folder"):  # from a gateway of 0.9.0
            folder = partial(incoming, Path(handover.directory, LEFT_FOLDER), keeps_reserve=True)
            try:
                await self._download(handover.key, "folder", folder)
            except CopyError as failure:
                error = str(failure)
        if error := error or end.get("other_error", ""):
            return lack(end.get("other_files", ""), error)
        return str(end.get("folder_error") or "")

    async def _store_output(self, handover: Handover, size: int, inline: bytes) -> None:
        path = Path(handover.directory, "output")
        most = handover.launch.output_bytes or OUTPUT_BYTES
        if not size or _on_node(stand_in_output, path, size, most):
            return
        if size > len(inline):
            await self._download(handover.key, "output", partial(incoming, path))
        else:
            _on_node(path.write_bytes, inline)

    async def _download(self, key: str, part: str, open_file: _OpenFile, number: int = 0) -> None:
        """Raises CopyError if that is hopeless, and OSError if the gateway can't be reached."""

        async def download() -> None:
            channel, has_begun = await self._dial("get", key=key, part=part, number=number), False
            try:
                with open_file() as file:
                    async for piece in channel.pieces():
                        has_begun = True
                        file.write(piece)
            except CannotStoreError as error:
                raise CopyError(error.strerror) from None
            except OSError as error:
                if has_begun:
                    raise BrokenCopyError(error) from None
                raise
            finally:
                channel.abort()

        async with self._downloads:
            await repeated(download)


async def _send_files(channel: Channel, pieces: Iterator[bytes], breaks: list[str]) -> None:
    while True:
        try:
            check_tries(breaks)
            piece = await asyncio.to_thread(next, pieces, b"")
        except (CopyError, OSError, JobdError) as error:
            channel.post("failed", detail=f"its files can't be sent to the Ray cluster: {error}")
            return
        if not piece:
            channel.post("done")
            return
        await channel.send("piece", piece)


def _on_node(operation: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
    try:
        return operation(*arguments, **options)
    except OSError as error:
        raise CopyError(error.strerror) from None
