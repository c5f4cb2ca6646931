"""Remember the listings of the sets that were sent, so that a download knows what a job changed.

A cache file is named after the set and the local folder from which it was sent.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from actors.core.files.listing import FileEntry, digest_of, is_digest, read_listing, select
from actors.core.files.patterns import names_of
from actors.errors import JobdError
from actors.folders.packing import Packed
from jobd.files.cache_files import cache_of, save


class Sent(NamedTuple):
    """The files with which a job started, by path.

    `originals` has those that were sent from the same path in the folder that gets the results.
    """

    entries: Mapping[str, FileEntry] = {}
    originals: Mapping[str, FileEntry] = {}


def remember(packed: Packed, folder: Path) -> None:
    """Store the listing of a set whose paths begin at a local folder."""
    save(_file_of(packed.summary.digest, folder), msgspec.msgpack.encode(packed.listing))


def recall(spec: Mapping[str, Any], folder: Path) -> Sent:
    """Return the `files` of a job's stored spec, as far as this machine remembers sending them."""
    entries: dict[str, FileEntry] = {}
    originals: dict[str, FileEntry] = {}
    for source in spec.get("files", ()):
        digest, target = source.get("set", ""), source.get("target", "")
        if not is_digest(digest) or source.get("job") or target.startswith("/"):
            continue
        target = "/".join(names_of(target))
        placed = {each.path: each for each in select(_listing(digest), "", target)}
        if target:
            placed[target] = FileEntry(target, "directory")
        entries |= placed
        if os.path.exists(_file_of(digest, folder / target)):  # noqa: PTH110 - never raises
            originals |= placed
    return Sent(entries, originals)


def _listing(digest: str) -> list[FileEntry]:
    with suppress(OSError, ValueError, KeyError, JobdError):
        for file in cache_of("sent").glob(f"{digest}.*"):
            chunks = msgspec.msgpack.decode(file.read_bytes(), type=dict[str, bytes])
            return read_listing(digest, chunks.__getitem__)
    return []


def _file_of(digest: str, folder: Path) -> Path:
    place = os.fsencode(os.path.normcase(os.path.realpath(folder)))
    return cache_of("sent") / f"{digest}.{digest_of(place)[:16]}"
