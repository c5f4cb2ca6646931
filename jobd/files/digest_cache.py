"""Remember the digests of files that were sent, so that unchanged files aren't read again.

Each source has one cache file. The cache is only an optimization: if it can't be read or written,
the files are read.
"""

from __future__ import annotations

import hashlib
from contextlib import suppress
from pathlib import Path

from actors.folders.known_digests import KnownDigests
from jobd.files.cache_files import cache_of, save


class DigestFile(KnownDigests):
    """The digests of the files of one source, by path."""

    def __init__(self, source: Path) -> None:
        super().__init__(cache_of("digests") / hashlib.sha256(bytes(source)).hexdigest()[:32])

    def save(self) -> None:
        """Store the digests of the files that were asked about."""
        save(self.file, self.encoded())

    def forget(self) -> None:
        """Delete the stored digests, because one of them turned out to be wrong."""
        with suppress(OSError):
            self.file.unlink()
