"""Send copies of a job's saved state and other files from its Ray worker to the gateway."""

from __future__ import annotations

import asyncio
import tarfile
from collections.abc import Callable, Iterable
from itertools import chain
from pathlib import Path
from typing import Final

from actors.core.files.settling import Cut, Stamps
from actors.core.files.work_port import is_replaceable
from actors.folders.state_archive import WORK, StateFile, cut_member, list_state, state_pieces
from actors.runners.ray_gateway.wire import OTHER, STATE, Channel, in_pieces

_LONGEST_CHAIN: Final = 100  # of the changes that the gateway keeps after a whole copy


class SavedState:
    """Implements `RunningState`."""

    part = STATE

    def __init__(
        self, channel: Channel, home: Path, folders: Iterable[str], skips: Callable[[str], bool]
    ) -> None:
        self._channel = channel
        self._folders = {name: home / name for name in folders}
        self._skips = skips
        self._sent: Stamps = {}  # the files that the gateway's copy is known to have
        self._at_start: dict[str, int] = {}
        self._drafted: Stamps = {}
        self._chain: list[int] = []  # the sizes of its changes
        self._change: int | None = None  # the size of the draft, unless it is whole

    async def note_start(self) -> None:
        """Note the files with which the job starts, because the gateway has them already."""
        self._sent = await self.look()
        self._at_start = await asyncio.to_thread(self._change_times)

    def _change_times(self) -> dict[str, int]:
        """Unlike its time of modification, a job can't restore this time of a file."""
        files = list_state(self._folders, self._skips)
        return {each.member.name: each.source.lstat().st_ctime_ns for each in files}

    async def send_last(self) -> None:
        """Send all files but those that the job, which has ended, has never touched."""
        now = await asyncio.to_thread(self._change_times)
        untouched = dict(now.items() & self._at_start.items())
        self._sent = {name: stamp for name, stamp in self._sent.items() if name in untouched}
        await self.draft(Cut(await self.look()) if self._sent else None)
        await self.keep(is_last=True)

    def start_over(self) -> None:
        """Send all files with the next copy."""
        self._sent = {}

    async def _files(self) -> list[StateFile]:
        return await asyncio.to_thread(list_state, self._folders, self._skips)

    async def look(self) -> Stamps:
        """Return the size and the time of each file."""
        members = (each.member for each in await self._files())
        return {each.name: (each.size, each.mtime) for each in members if not each.isdir()}

    async def draft(self, cut: Cut | None = None) -> None:
        """Send the changes that make a cut, or else all files."""
        self._channel.post("draft", part=self.part)
        files, last = await self._files(), b""
        self._change = None
        if cut is not None:
            size_bytes = sum(size for size, _ in cut.taken.values())
            if len(self._chain) >= _LONGEST_CHAIN or sum(self._chain) > size_bytes:
                self.start_over()
            regular = (each.member.name for each in files if each.member.isreg())
            same = {e: self._sent[e] for e in regular if self._sent.get(e, ()) == cut.taken.get(e)}
            wanted = cut.taken.keys() - same.keys()
            files = [each for each in files if each.member.isdir() or each.member.name in wanted]
            last = cut_member(cut._replace(taken=same))
            self._drafted = same if cut.only_adds else cut.taken
            self._change = sum(each.member.size for each in files) if same else None
        pieces = in_pieces(chain(state_pieces(files), [last, bytes(tarfile.RECORDSIZE)]))
        while piece := await asyncio.to_thread(next, pieces, b""):
            await self._channel.send("state", piece, part=self.part)

    async def keep(self, *, is_last: bool = False) -> None:
        """Let the gateway pass that copy on."""
        is_change = self._change is not None
        self._channel.post("keep", part=self.part, is_last=is_last, is_change=is_change)
        self._chain = [] if self._change is None else [*self._chain, self._change]
        self._sent = self._drafted

    def note(self, text: str) -> None:
        """Say why there is no new copy."""
        self._channel.post("note", part=self.part, text=text)


class WrittenFiles(SavedState):
    """The changes to the working directory since `note_start`. Implements `Carrier`."""

    part = OTHER

    def __init__(self, channel: Channel, home: Path, left_out: set[str]) -> None:
        super().__init__(
            channel, home, [WORK], lambda name: name in left_out or is_replaceable(name)
        )
        self.reservations: asyncio.Queue[tuple[float, int]] = asyncio.Queue()
        self.given: Stamps = {}

    async def note_start(self) -> None:
        """Note the files that the job hasn't written."""
        self.given = await self.look()

    async def _files(self) -> list[StateFile]:
        return [
            file
            for file in await super()._files()
            if not file.member.isdir() and file.member.name != WORK
            if self.given.get(file.member.name) != (file.member.size, file.member.mtime)
        ]

    async def reserve(self, size_bytes: int) -> tuple[float, int]:
        """Ask the gateway for a turn."""
        self._channel.post("reserve", size_bytes=size_bytes)
        return await self.reservations.get()
