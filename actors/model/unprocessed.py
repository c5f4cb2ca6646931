"""The records that a stream trigger's group has passed without processing them."""

from __future__ import annotations

from typing import Literal

import msgspec

LostKind = Literal["unread", "dead_letter", "skipped"]


class Skipped(msgspec.Struct, frozen=True, array_like=True):
    """So many `records` from `offset` up to `end` were skipped, the last of them at `at_ms`."""

    partition_id: str
    offset: int
    end: int
    records: int
    at_ms: int


class Lost(msgspec.Struct, frozen=True, array_like=True):
    """Retention has removed so many unprocessed `records` from `since_ms` until `at_ms`."""

    kind: LostKind
    records: int
    since_ms: int
    at_ms: int


class Unprocessed(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """A part of the group's record. `actors/core/topic/unprocessed.py` has the rules."""

    letters: int = 0  # the dead letters that no redrive has processed
    letters_ms: int = 0  # when the oldest of them was appended
    skipped: tuple[Skipped, ...] = ()  # oldest first
    skipped_ms: int = 0  # when the oldest of them was appended
    lost: tuple[Lost, ...] = ()  # oldest first
    counted: dict[str, int] = {}  # by partition id: `lost` has all that expired below this offset
    failure: str = ""  # why the latest record has failed
    job: str = ""  # in which it has failed
    loop: str = ""  # why the latest record was refused as a loop
    noted_ms: int = 0  # of the latest news
    measured_ms: int = 0  # of the latest news that the numbers and times include
