"""The part of a job's record that describes the files that exist only on its node."""

from __future__ import annotations

from typing import Literal

import msgspec

from actors.model.notice import StoredNotice

Place = Literal["folder", "checkpoint"]


class LeftFiles(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """Files that a job wrote, and that weren't collected. `paths` are the largest of them."""

    place: Place
    attempt: int
    node: str
    paths: tuple[str, ...]
    files: int
    size_bytes: int
    until_ms: int
    stays_longer: bool = False


class Unsaved(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """Says that a job folder held no save after an attempt. See `core/job/files/saves.py`."""

    attempt: int
    has_by_products: bool = False  # logs or compiled modules


class SkippedCache(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A cache that a job has filled, and that its node didn't keep."""

    path: str
    size_bytes: int


class Leftovers(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The files that a task has left. With `has_state`, a resume can continue after its success."""

    files: tuple[LeftFiles, ...] = ()
    warnings: tuple[StoredNotice, ...] = ()
    has_state: bool = False
    unsaved: Unsaved | None = None
    caches: tuple[SkippedCache, ...] = ()
