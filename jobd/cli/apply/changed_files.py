"""Name the files that differ between two versions of a spec, which only have their digests."""

from __future__ import annotations

import posixpath
from contextlib import suppress
from functools import partial
from typing import Any

from actors.core.files.listing import FileEntry, read_listing
from actors.errors import Forbidden, NotFound, Unavailable
from jobd.cli.base.session import Session
from jobd.client.job_download import read_listing_chunk
from jobd.files.comparison import differences


class ChangedFiles:
    """Compares the file sets of one definition. `changes` has a word for each path that differs."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._compared: dict[tuple[str, str], bool] = {}
        self.changes: dict[str, str] = {}

    def explained(self, before: Any, after: Any) -> Any:
        """Return the old spec with the new digest of each set whose changes could be named."""
        if isinstance(before, list) and isinstance(after, list):
            return [*map(self.explained, before, after), *before[len(after) :]]
        if not isinstance(before, dict) or not isinstance(after, dict):
            return before
        old, new = before.get("set"), after.get("set")
        if isinstance(old, str) and isinstance(new, str) and old != new:
            if (old, new) not in self._compared:
                self._compared[old, new] = self._compare(old, new)
            return before | {"set": new} if self._compared[old, new] else before
        return {key: self.explained(value, after.get(key)) for key, value in before.items()}

    def _compare(self, old_digest: str, new_digest: str) -> bool:
        """Record the changes between a stored and a local set, and return whether there are any."""
        local = self._session.unsent_sets.get(new_digest)
        stored = self._listing(old_digest) if local else None
        if local is None or stored is None:
            return False
        source = posixpath.normpath(local.source.written)
        folder = posixpath.dirname(source) if local.source.name else source
        words = differences(stored, local.packed.entries)
        for path, word in words.items():
            self.changes[posixpath.normpath(posixpath.join(folder, path))] = word
        return bool(words)

    def _listing(self, digest: str) -> list[FileEntry] | None:
        with suppress(Forbidden, NotFound, Unavailable):  # the diff then shows the digests
            read = partial(read_listing_chunk, self._session.client.call, digest)
            return read_listing(digest, read)
        return None
