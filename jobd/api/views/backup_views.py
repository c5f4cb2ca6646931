"""A staged backup as the API returns it."""

from __future__ import annotations

from typing import Any

import msgspec


class BackupListing(msgspec.Struct, frozen=True):
    """The origin of a staged backup, and the size of each file in the order of the download."""

    id: str
    origin: dict[str, Any]
    files: dict[str, int]
