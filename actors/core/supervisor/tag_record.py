"""Decide whether an image's tag has moved, and when to ask its registry for a newer image.

An engine keeps no history of its tags, so a node records the image of a tag at each start of a job.
Times are Unix milliseconds on the node's own clock, which the engine uses too.
"""

from __future__ import annotations

from typing import Final

import msgspec
from msgspec.structs import replace

from actors import limits

_MOST_DEFINITIONS: Final = 1000


class TagRecord(msgspec.Struct, frozen=True, kw_only=True):
    """A node's knowledge about one tag."""

    image_id: str = ""
    first_seen_ms: int = 0
    last_seen_ms: int = 0
    other_seen_ms: int = 0  # when the tag was last seen on another image
    is_pulled: bool = False  # JobD has put the tag on this image
    asked_ms: int = 0
    registry_digest: str = ""  # the registry's latest answer
    definitions: tuple[int, ...] = ()  # the revisions of those that have used this image
    deprived: tuple[int, ...] = ()  # those that had used another image, which the node has removed


def seen(record: TagRecord, image_id: str, now_ms: int) -> TagRecord:
    """Return the record of a tag that is on this image now."""
    if record.image_id == image_id:
        return replace(record, last_seen_ms=now_ms)
    return TagRecord(
        image_id=image_id,
        first_seen_ms=now_ms,
        last_seen_ms=now_ms,
        other_seen_ms=record.last_seen_ms,
    )


def pulled(record: TagRecord, before_id: str, image_id: str, now_ms: int) -> TagRecord:
    """Return the record after a pull. `before_id` is empty if the node lacked the tag."""
    deprived = (*record.deprived, *record.definitions)[-_MOST_DEFINITIONS:]
    if before_id:
        record = seen(record, before_id, now_ms)
    after = seen(record, image_id, now_ms)
    if not before_id and is_other_image(record, image_id):
        after = replace(after, deprived=deprived)
    return replace(after, is_pulled=True, asked_ms=now_ms, registry_digest="")


def is_other_image(record: TagRecord, image_id: str) -> bool:
    """Return whether a tag was last seen on another image."""
    return record.image_id not in ("", image_id)


def is_deprived(record: TagRecord, definition: int | None) -> bool:
    """Return whether a definition is about to use the successor of its removed image first."""
    return definition in record.deprived and definition not in record.definitions


def has_moved(record: TagRecord, submitted_ms: int) -> bool | None:
    """Return whether a tag has moved since a submission, or None if the record can't tell."""
    if record.first_seen_ms <= submitted_ms:
        return False
    if record.other_seen_ms > submitted_ms:
        return True
    if record.is_pulled:  # another job or task has only fetched the missing image
        return False
    return None


def should_ask(record: TagRecord, definition: int | None, submitted_ms: int, now_ms: int) -> bool:
    """Return whether to ask the registry. Work that was started by hand has no `definition`."""
    is_recent = 0 <= now_ms - record.asked_ms < limits.TAG_CHECK_EVERY_S * 1000
    if not is_recent:
        return True
    if record.asked_ms >= submitted_ms:  # tasks and queued jobs share an answer
        return False
    return definition not in record.definitions


def used_by(record: TagRecord, definition: int | None) -> TagRecord:
    """Return a record for which this version of a definition no longer counts as changed."""
    if definition is None or definition in record.definitions:
        return record
    return replace(record, definitions=(*record.definitions, definition)[-_MOST_DEFINITIONS:])
