"""The selections of kept folders that clients are reading from this node.

A selection is hashed on its first request, and its listing then stays in memory for a while. Every
request names its selection, so a download continues after the node has forgotten that listing. No
request waits for long: it gets the progress so far or Busy, and the client asks again.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from typing import Final

import msgspec

from actors import limits
from actors.core.files.kept import Selection
from actors.core.files.listing import Summary
from actors.core.job.kept_files.artifacts import first_skipped
from actors.errors import Busy, JobdError, NotFound, TooLarge
from actors.files.messages import ChunkData, ReadChunks
from actors.files.peer_chunks import serve
from actors.files.threads import FileThreads, Worker
from actors.folders.in_place import InPlace
from actors.folders.packing import Progress
from actors.runtime import Clock

Open = Callable[[Selection, Progress], InPlace]

_ANSWER_S: Final = 2.0
_IDLE_S: Final = 30.0  # then its archive is closed, and another selection may take its place
_FORGET_S: Final = 600.0


class FolderSet(msgspec.Struct, frozen=True):
    """The file set of a selection. It has no `summary` while the node is still hashing."""

    summary: Summary | None = None
    read_bytes: int = 0
    skipped: tuple[str, ...] = ()


class _Reading:
    def __init__(self, threads: FileThreads, open_: Callable[[Progress], InPlace]) -> None:
        self.read_bytes = 0
        self.used_s = 0.0
        self.turn = asyncio.Lock()
        self.hashing = asyncio.ensure_future(threads.run_long("disk", partial(self._hash, open_)))

    def _hash(self, open_: Callable[[Progress], InPlace], worker: Worker) -> InPlace:
        def progress(size_bytes: int) -> None:
            worker.check()
            self.read_bytes += size_bytes

        try:
            return open_(progress)
        except TooLarge as error:
            remedy = "Name the paths that you need: jobctl job download JOB --folder PATH"
            raise TooLarge(error.message, remedy=remedy) from None

    def rest(self) -> None:
        hashing = self.hashing
        if hashing.done() and not (
            hashing.cancelled() or hashing.exception() or self.turn.locked()
        ):
            hashing.result().rest()


class FolderReadings:
    """One per node."""

    def __init__(self, open_: Open, threads: FileThreads, clock: Clock) -> None:
        self._open = open_
        self._threads = threads
        self._now_s = clock.monotonic_s
        self._readings: dict[Selection, _Reading] = {}
        self._served_bytes = 0

    @property
    def busy_bytes(self) -> int:
        """A count that changes as long as any folder is being hashed or sent."""
        return self._served_bytes + sum(each.read_bytes for each in self._readings.values())

    async def describe(self, selection: Selection) -> FolderSet:
        """Return a selection's set, or the progress of its hashing. Raises JobdError."""
        reading = await self._reading(selection)
        if not reading.hashing.done():
            return FolderSet(None, reading.read_bytes)
        packed = reading.hashing.result().packed
        return FolderSet(packed.summary, reading.read_bytes, first_skipped(packed.skipped))

    async def read(self, selection: Selection, asked: ReadChunks) -> ChunkData:
        """Return chunks of a selection. Raises Busy until the node has reached them, JobdError."""
        reading = await self._reading(selection)
        until_s = self._now_s() + _ANSWER_S
        not_yet = Busy("the node is still reading the job's folder")
        if not reading.hashing.done():
            raise not_yet

        def check() -> None:
            if self._now_s() > until_s:
                raise not_yet

        read = partial(reading.hashing.result().read, check=check)
        try:
            async with reading.turn:
                answer = await self._threads.run_long("disk", lambda _: serve(read, asked))
        except JobdError as error:
            if not error.retryable:  # the files may have changed
                self._forget(selection)
            raise
        self._served_bytes += len(answer.data)
        return answer

    async def _reading(self, selection: Selection) -> _Reading:
        for other, reading in self._readings.items():
            if other != selection and other.attempt == selection.attempt:
                reading.rest()  # an engine sends one archive of a container at a time
        if selection not in self._readings:
            self._make_room()
            self._readings[selection] = _Reading(self._threads, partial(self._open, selection))
        reading = self._readings[selection]
        reading.used_s = self._now_s()
        await asyncio.wait([reading.hashing], timeout=_ANSWER_S)
        if reading.hashing.cancelled():
            raise NotFound("the job's folder has been deleted")
        if reading.hashing.done() and (error := reading.hashing.exception()) is not None:
            self._forget(selection)
            raise error
        return reading

    def _make_room(self) -> None:
        if len(self._readings) < limits.FOLDER_READINGS:
            return
        spare = [s for s, r in self._readings.items() if r.hashing.done() or self._is_idle(r)]
        if not spare:
            raise Busy(
                f"the node is already reading {len(self._readings)} folders (FOLDER_READINGS)",
                remedy="Try again in a moment.",
            )
        self._forget(min(spare, key=lambda each: self._readings[each].used_s))

    def _is_idle(self, reading: _Reading, for_s: float = _IDLE_S) -> bool:
        return self._now_s() - reading.used_s >= for_s

    def _forget(self, selection: Selection) -> None:
        if (reading := self._readings.pop(selection, None)) is not None:
            reading.rest()
            reading.hashing.cancel()

    def is_read(self, attempt: str) -> bool:
        """Return whether a client is reading an attempt's folder."""
        return any(s.attempt == attempt and not self._is_idle(r) for s, r in self._readings.items())

    def close(self, attempt: str | None = None) -> None:
        """Stop reading an attempt's folder, or all folders."""
        for selection in [each for each in self._readings if attempt in (None, each.attempt)]:
            self._forget(selection)

    def tidy(self) -> bool:
        """Release the resources of idle selections, and return whether any selection is left."""
        for selection, reading in list(self._readings.items()):
            if self._is_idle(reading, _FORGET_S):
                self._forget(selection)
            elif self._is_idle(reading):
                reading.rest()
        return bool(self._readings)
