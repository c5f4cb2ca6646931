"""The machine of an in-memory node, which fetches releases but never restarts."""

from __future__ import annotations

import asyncio
import zipfile
from pathlib import Path

from msgspec.structs import replace

from actors.errors import JobdError
from actors.model.codec import SCHEMA
from jobd.release.installer.manifest import MANIFEST, Manifest
from jobd.upgrade.changes import Change, Fetch, MachineStatus, Progress


class MemoryMachine:
    """A change ends as `ends_as`, unless its fetch fails."""

    def __init__(self, archive: Path) -> None:
        self.archive = archive
        self.now = MachineStatus("0.3.0")
        self.ends_as = "done"
        self.begun: list[Change] = []

    def status(self) -> MachineStatus:
        return self.now

    def begin(self, change: Change, fetch: Fetch | None = None) -> MachineStatus:
        self.begun.append(change)
        self.now = replace(self.now, last=Progress(change.id, change.kind, "preparing"))
        self._work = asyncio.ensure_future(self._carry_out(fetch))
        return self.now

    async def _carry_out(self, fetch: Fetch | None) -> None:
        try:
            if fetch is not None:
                await fetch(self.archive)
        except JobdError as error:
            self.end("failed", error.message)
        else:
            self.end(self.ends_as)

    def end(self, state: str, reason: str = "") -> None:
        self.now = replace(self.now, last=replace(self.now.last, state=state, reason=reason))


def release(folder: Path) -> Path:
    """Write the archive of a release with this version's schema."""
    with zipfile.ZipFile(folder / "jobd-9.zip", "w") as archive:
        archive.writestr(MANIFEST, Manifest("9", SCHEMA, ("s3",)).encode())
    return folder / "jobd-9.zip"
