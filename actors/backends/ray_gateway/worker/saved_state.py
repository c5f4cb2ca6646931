"""Send copies of a job's saved state from its Ray worker to the gateway."""

from __future__ import annotations

import asyncio
import tarfile
from itertools import chain
from pathlib import Path
from typing import Final

from actors.backends.ray_gateway.wire import Channel, State, in_pieces
from actors.core.files.settling import Cut, Stamps
from actors.folders.state_archive import StateFile, cut_member, list_state, state_pieces

_LONGEST_CHAIN: Final = 100  # of the changes that the gateway keeps after a whole copy


class SavedState:
    """Implements `RunningState`."""

    def __init__(self, channel: Channel, state: State, home: Path) -> None:
        self.every_s = state["copy_every_s"]
        self.left_out = set(state["left_out"])
        self._channel = channel
        self._folders = {name: home / name for name in state["folders"]}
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
        files = list_state(self._folders, self.left_out)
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
        return await asyncio.to_thread(list_state, self._folders, self.left_out)

    async def look(self) -> Stamps:
        """Return the size and the time of each file."""
        members = (each.member for each in await self._files())
        return {each.name: (each.size, each.mtime) for each in members if not each.isdir()}

    async def draft(self, cut: Cut | None = None) -> None:
        """Send the changes that make a cut, or else all files."""
        self._channel.post("draft")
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
            await self._channel.send("state", piece)

    async def keep(self, *, is_last: bool = False) -> None:
        """Let the gateway pass that copy on."""
        self._channel.post("keep", is_last=is_last, is_change=self._change is not None)
        self._chain = [] if self._change is None else [*self._chain, self._change]
        self._sent = self._drafted

    def note(self, text: str) -> None:
        """Say why there is no new copy."""
        self._channel.post("note", text=text)
