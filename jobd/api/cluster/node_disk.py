"""Handlers for /nodes/{id}/disk and /nodes/{id}/prune: repair a full disk from anywhere."""

from __future__ import annotations

from typing import Annotated, Final

import msgspec
from msgspec import UNSET, Meta, UnsetType

from actors import limits
from actors.core.disk.disk_users import BUILD_CACHE
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.other_node import is_for_this_node, pass_on
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.views.disk_views import DiskReport

_Name = Annotated[str, Meta(min_length=1, max_length=512)]
_Names = Annotated[tuple[_Name, ...], Meta(max_length=32)] | UnsetType

ROUTES: Final = Routes()


class PruneBody(msgspec.Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """The items to delete. Kept `folders` and `checkpoints` are named by their jobs' ids.

    Those of a kept job stay, unless you set `even_if_kept`.
    """

    volumes: _Names = UNSET
    images: _Names = UNSET
    folders: _Names = UNSET
    build_cache: bool = False
    dry_run: bool = False
    checkpoints: _Names = UNSET
    caches: _Names = UNSET
    even_if_kept: bool = False


@ROUTES.add(
    "GET",
    "/nodes/{id}/disk",
    "admin",
    "List the contents of a node's disks",
    returns=DiskReport,
    errors=("node_unreachable",),
)
async def get_node_disk(call: Call[ReadQuery, None]) -> Reply:
    """Return the free space on a node's disks, and the items that take space there."""
    if not is_for_this_node(call):
        return await pass_on(call, "get_node_disk", takes_s=limits.DISK_REQUEST_S)
    return Reply(await call.gateway.diagnostics.disk.report())


@ROUTES.add(
    "POST",
    "/nodes/{id}/prune",
    "admin",
    "Free space on a node's disks",
    example={"volumes": ["hf"], "dry_run": True},
    returns=DiskReport,
    frees_space=True,
    errors=("node_unreachable",),
)
async def prune_node(call: Call[ChangeQuery, PruneBody]) -> Reply:
    """Delete the named items on a node. Without any list, delete all unused spare items.

    This works on a full disk. The response lists the deleted items. A named item that is missing or
    in use appears in `problems`, and the other items are still deleted.

    An empty list deletes nothing. Only if `volumes`, `images` and `folders` are all empty lists do
    they count as omitted, because the clients of 0.9.0 and earlier always send them.
    """
    asked = call.body
    kinds = {
        "folder": asked.folders,
        "volume": asked.volumes,
        "image": asked.images,
        "checkpoint": asked.checkpoints,
        "cache": asked.caches,
    }
    named = [(kind, name) for kind, names in kinds.items() for name in names or ()]
    if asked.build_cache:
        named.append(BUILD_CACHE)
    has_lists = any(names is not UNSET for names in kinds.values())
    is_of_old_client = asked.volumes == asked.images == asked.folders == ()
    if has_lists and not named and not is_of_old_client:
        return Reply(DiskReport([], [], 0, []))
    if not is_for_this_node(call):
        body = msgspec.json.encode(asked)
        return await pass_on(call, "prune_node", body=body, takes_s=limits.DISK_REQUEST_S)
    disk = call.gateway.diagnostics.disk
    return Reply(await disk.prune(named, dry_run=asked.dry_run, even_if_kept=asked.even_if_kept))
