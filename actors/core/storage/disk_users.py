"""The port through which a node lists the contents of its disks, and deletes some of them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, Protocol

import msgspec

# The kinds of items that a node deletes by itself when it runs low on space, in this order.
CLEANING_ORDER: Final = ("tree", "files", "environment", "image", "folder", "logs")


class DiskItem(msgspec.Struct, frozen=True, kw_only=True):
    """Something that takes space on a node, such as an image, a volume or the job logs.

    A spare item can be recreated, so a prune deletes it without being given its name. When space is
    low, the node deletes spare and expendable items by itself. An item can't be deleted while
    `kept_for` names its user, such as "job ID". `used_ms` is its last use, or 0 if that is unknown.
    """

    kind: str
    name: str
    size_bytes: int
    used_ms: int = 0
    is_spare: bool = False
    is_expendable: bool = False
    kept_for: str = ""
    is_in_engine: bool = False


class DiskUser(Protocol):
    """The owner of some items. Its methods run on the node's loop, so they must not block."""

    async def items(self) -> Sequence[DiskItem]:
        """List the items. Raises JobdError, OSError."""

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete a listed item. If it has many parts, those beyond `wanted_bytes` may stay.

        This has to work on a full disk. Raises Conflict if the item is in use by now, and
        otherwise JobdError, OSError.
        """
