"""The backups of a node in memory, which has no files to stage."""

from __future__ import annotations

from typing import NamedTuple, NoReturn

from actors.core.store.view import View
from actors.errors import NotFound
from jobd.api.gateway import StagedBackup


class NoBackups(NamedTuple):
    view: View

    async def stage(self, *, without_files: bool) -> StagedBackup:
        return StagedBackup("/data/backups/1", self.view.revision)

    async def listing(self, backup_id: str) -> NoReturn:
        raise NotFound(f"there is no backup {backup_id}")

    async def read(self, backup_id: str, offset: int) -> NoReturn:
        await self.listing(backup_id)

    async def discard(self, backup_id: str) -> None:
        pass
