"""Handlers for /backups: stage a backup in the node's data directory, and download it."""

from __future__ import annotations

from typing import Annotated, Final

import msgspec

from jobd.api.gateway import StagedBackup
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, NoQuery
from jobd.api.views.backup_views import BackupListing

ROUTES: Final = Routes()


class StageQuery(ChangeQuery, frozen=True):
    """`without_files` leaves out logs, output files, and file sets that no future work was sent."""

    without_files: bool = False


class BackupPieceQuery(NoQuery, frozen=True):
    """The position in the bytes of all files."""

    offset: Annotated[int, msgspec.Meta(ge=0)] = 0


@ROUTES.add(
    "POST",
    "/backups",
    "admin",
    "Stage a backup in the node's data directory",
    returns=StagedBackup,
    status=201,
)
async def stage_backup(call: Call[StageQuery, None]) -> Reply:
    """Prepare a backup in the node's data directory, from where you can copy or download it."""
    return Reply(await call.gateway.stage_backup(without_files=call.query.without_files))


@ROUTES.add(
    "GET", "/backups/{id}", "admin", "List the files of a staged backup", returns=BackupListing
)
async def get_backup(call: Call[NoQuery, None]) -> Reply:
    """List a staged backup. It is deleted by the next backup, a restart, or a day without use."""
    return Reply(await call.gateway.backups.listing(call.path("id")))


@ROUTES.add(
    "GET",
    "/backups/{id}/bytes",
    "admin",
    "Download a piece of a staged backup",
    returns=bytes,
    produces="application/octet-stream",
)
async def read_backup(call: Call[BackupPieceQuery, None]) -> Reply:
    """Return a piece of a staged backup's files, which follow each other in the listed order."""
    return Reply(await call.gateway.backups.read(call.path("id"), call.query.offset))


@ROUTES.add(
    "DELETE", "/backups/{id}", "admin", "Delete a staged backup", status=204, frees_space=True
)
async def delete_backup(call: Call[ChangeQuery, None]) -> Reply:
    """Delete a staged backup from the node, unless it is already gone."""
    await call.gateway.backups.discard(call.path("id"))
    return Reply()
