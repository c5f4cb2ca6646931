"""Send copies of a job's saved state from its Ray worker to the gateway."""

from __future__ import annotations

import asyncio
import tarfile
from itertools import chain
from pathlib import Path

from actors.backends.ray_gateway.wire import Channel, State, in_pieces
from actors.core.files.settling import Stamps
from actors.folders.state_archive import StateFile, list_state, state_pieces


class SavedState:
    """Implements `RunningState`."""

    def __init__(self, channel: Channel, state: State, home: Path) -> None:
        self.every_s = state["copy_every_s"]
        self.left_out = set(state["left_out"])
        self._channel = channel
        self._folders = {name: home / name for name in state["folders"]}

    async def _files(self) -> list[StateFile]:
        return await asyncio.to_thread(list_state, self._folders, self.left_out)

    async def look(self) -> Stamps:
        """Return the size and the time of each file."""
        members = (each.member for each in await self._files())
        return {each.name: (each.size, each.mtime) for each in members if not each.isdir()}

    async def draft(self) -> None:
        """Send a copy."""
        self._channel.post("draft")
        pieces = in_pieces(chain(state_pieces(await self._files()), [bytes(tarfile.RECORDSIZE)]))
        while piece := await asyncio.to_thread(next, pieces, b""):
            await self._channel.send("state", piece)

    async def keep(self, *, is_last: bool = False) -> None:
        """Let the gateway pass that copy on."""
        self._channel.post("keep", is_last=is_last)

    def note(self, text: str) -> None:
        """Say why there is no new copy."""
        self._channel.post("note", text=text)
