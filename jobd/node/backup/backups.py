"""Stage a backup: make a point-in-time copy of the node's data inside its data directory.

`<data>/backups/<revision>/` consists mostly of links, so it takes seconds and the node keeps
running. The caller (`jobctl backup create`) copies or downloads it, and removes it. A leftover is
removed by the next backup, by a node start, or after STAGED_BACKUP_S. During a local copy, a lock
protects the staged backup, and no other backup can begin.

The history is copied first, then the state and events of one revision, then topics and files. A
history that is behind the state can catch up, but one that is ahead would record things that never
happened. Files come last so that all those the state refers to are included, unless deleted since.
"""

from __future__ import annotations

import asyncio
import secrets
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Final

import msgspec

from actors import addresses, limits
from actors.core.history.history_port import CatchUp, CopyHistory
from actors.errors import Conflict, NotFound, ReadOnly
from actors.folders.windows_drive import real_free_bytes
from actors.history.store import WRITER
from actors.runtime import LoopHost
from actors.store.image_writer import CopyImage, ImageCopied
from actors.store.replica import Settle
from jobd import __version__
from jobd.api.gateway import StagedBackup
from jobd.api.views.backup_views import BackupListing
from jobd.node.backup.backup_files import ORIGIN, Origin, remove_staged, staging
from jobd.node.backup.staged_download import StagedDownload
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.processes.history_process import HistoryProcess

_COPY_S: Final = 80.0  # the client waits for 90 s
_SPARE_BYTES: Final = 64 << 20


class Backups:
    """Stages backups of a running node, one at a time.

    `state_name` is what the image is called; `image_bytes` its size now; `copy_files` copies what
    is beside the state, in any thread. A backup without files gives it the `essential_sets`.
    `lacks` describes the results that a backup with files doesn't have.
    """

    def __init__(
        self,
        host: LoopHost,
        directory: NodeDirectory,
        history: HistoryProcess,
        *,
        engine: str,
        state_name: Callable[[], str],
        image_bytes: Callable[[], int],
        copy_files: Callable[[Path, set[str] | None], None],
        essential_sets: Callable[[], set[str]],
        lacks: Callable[[], Awaitable[str]],
    ) -> None:
        self._host = host
        self._directory = directory
        self._history = history
        self._engine = engine
        self._state_name = state_name
        self._image_bytes = image_bytes
        self._copy_files = copy_files
        self._essential_sets = essential_sets
        self._lacks = lacks
        self._staging = asyncio.Lock()
        self._staged: StagedBackup | None = None
        self._download: StagedDownload | None = None
        self._expiry: asyncio.Task[None] | None = None

    async def stage(self, *, without_files: bool = False) -> StagedBackup:
        """Make a staged backup. Raises Conflict (one is being made), ReadOnly, ConfigError."""
        state_name = self._state_name()
        if self._staging.locked():
            raise Conflict("a backup is already in progress", remedy="try again when it is done")
        async with self._staging:
            self._need_room()
            data = self._directory.path
            self._staged = self._download = None
            try:
                into = await asyncio.to_thread(new_staging, data)
                self._staged = await self._stage(into, state_name, without_files)
            except BaseException:
                remove_staged(data)
                raise
            self._keep(self._staged.id)
            return self._staged

    async def listing(self, backup_id: str) -> BackupListing:
        """List the files of the staged backup. Raises NotFound."""
        async with self._downloading(backup_id) as download:
            return download.listing

    async def read(self, backup_id: str, offset: int) -> bytes:
        """Return a piece of the staged backup. Raises NotFound."""
        async with self._downloading(backup_id) as download:
            return await asyncio.to_thread(download.read, offset)

    async def discard(self, backup_id: str) -> None:
        """Delete the staged backup, unless it is already gone."""
        async with self._staging:
            if self._staged is not None and self._staged.id == backup_id:
                self._staged = self._download = None
                await asyncio.to_thread(remove_staged, self._directory.path)

    @asynccontextmanager
    async def _downloading(self, backup_id: str) -> AsyncIterator[StagedDownload]:
        remedy = "Repeat the command to create a new backup."
        async with self._staging:
            if self._staged is None or self._staged.id != backup_id:
                cause = "the node has restarted, or has deleted or replaced the staged backup"
                raise NotFound(cause, remedy=remedy)
            self._keep(backup_id)
            try:
                if self._download is None:
                    path = Path(self._staged.path)
                    self._download = await asyncio.to_thread(StagedDownload, backup_id, path)
                yield self._download
            except OSError as error:
                self._staged = self._download = None
                raise NotFound(f"the staged backup can't be read: {error}", remedy=remedy) from None

    def _keep(self, backup_id: str) -> None:
        async def expire() -> None:
            await asyncio.sleep(limits.STAGED_BACKUP_S)
            await self.discard(backup_id)

        if self._expiry is not None:
            self._expiry.cancel()
        self._expiry = asyncio.create_task(expire())

    async def _stage(self, into: Path, state_name: str, without_files: bool) -> StagedBackup:
        made_ms = self._host.clock.now_ms()
        await self._copy_history(into)
        sets = self._essential_sets() if without_files else None
        copied = await self._copy_image(into, state_name)
        if sets is not None:  # work may have begun or ended since
            sets |= self._essential_sets()
        await asyncio.to_thread(self._copy_files, into, sets)
        path = name_staged(into, self._directory, self._engine, copied, made_ms)
        lacks = "" if without_files else await self._lacks()
        return StagedBackup(str(path), copied.revision, secrets.token_hex(16), lacks)

    async def _copy_history(self, into: Path) -> None:
        """Have history copied, if there is any: a node of which nothing has ended has none."""
        await self._host.ask(addresses.HISTORY, CatchUp(if_used=True), timeout_s=_COPY_S)
        if (self._directory.path / "history").exists():
            message = CopyHistory(str(into / "history"))
            await self._history.ask(WRITER, message, timeout_s=_COPY_S)

    async def _copy_image(self, into: Path, state_name: str) -> ImageCopied:
        await self._host.ask(addresses.REPLICA, Settle(), timeout_s=_COPY_S)
        message = CopyImage(str(into / state_name), str(into / "events"))
        copied: ImageCopied = await self._host.ask(addresses.IMAGE, message, timeout_s=_COPY_S)
        return copied

    def _need_room(self) -> None:
        """A copy must not be what turns the node read-only."""
        history = self._directory.path / "history" / "jobd.duckdb"
        copied = self._image_bytes() + (history.stat().st_size if history.exists() else 0)
        needed = copied + _SPARE_BYTES
        free = real_free_bytes(self._directory.path)
        if free < needed:
            raise ReadOnly(
                f"a backup temporarily needs {needed >> 20} MiB, but the disk has only "
                f"{free >> 20} MiB free",
                remedy="`jobctl node disk` lists what takes the space, and `jobctl node prune` "
                "deletes what can be recreated",
            )


def new_staging(data: Path) -> Path:
    """Make the directory to stage a backup in; what an earlier one left is gone.

    Raises Conflict while somebody copies that.
    """
    if not remove_staged(data):
        raise Conflict("a backup is being copied", remedy="try again when it is done")
    into = staging(data) / "new"
    into.mkdir(mode=0o700, parents=True)
    return into


def name_staged(
    into: Path, directory: NodeDirectory, engine: str, copied: ImageCopied, made_ms: int
) -> Path:
    """Name a staged backup after its revision, note its origin, and return its path."""
    origin = Origin(
        version=__version__,
        cluster=directory.cluster_id,
        node=directory.node_id,
        engine=engine,
        applied_index=copied.applied_index,
        revision=copied.revision,
        digest=copied.digest,
        made_ms=made_ms,
    )
    (into / ORIGIN).write_bytes(msgspec.json.encode(origin))
    return into.rename(into.with_name(str(origin.revision)))
