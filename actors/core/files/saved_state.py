"""The file set in which a job folder travels.

A listing has no times or modes, and allows only some names and links. So this set has a file
`MANIFEST` that describes every entry, and it names each other file after its row in the manifest.
"""

from __future__ import annotations

import stat
from collections.abc import Sequence
from typing import Final, NamedTuple

import msgspec
from msgspec.structs import replace

from actors.core.files.listing import FileEntry, Read

MANIFEST: Final = "manifest"
CHECKPOINT: Final = "checkpoint"
ASIDE: Final = "abandoned-"  # begins the name of each state that is set aside in a job folder


class Row(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """An entry of a job folder, which comes after its parent.

    `target` is that of a symbolic link, or the path of an earlier hard link to the same file.
    An absolute link into the job folder `is_rebased`: its target is given relative to that folder.
    """

    path: bytes
    mode: int
    modified_ns: int
    owner: tuple[int, int]
    target: bytes = b""
    is_rebased: bool = False


class EarlierCopy(NamedTuple):
    """The entries of such a set, and a blocking function that reads its chunks."""

    entries: Sequence[FileEntry]
    read: Read

    def rows(self) -> dict[bytes, tuple[Row, FileEntry | None]]:
        """Return each row by its path, with the contents of its file or hard link."""
        files = {each.path: each for each in self.entries}
        manifest = b"".join(map(self.read, files[MANIFEST].chunks))
        found: dict[bytes, tuple[Row, FileEntry | None]] = {}
        for number, row in enumerate(msgspec.msgpack.decode(manifest, type=list[Row])):
            if stat.S_ISREG(row.mode) and row.target:
                found[row.path] = replace(row, target=b""), found[row.target][1]
            else:
                found[row.path] = row, files.get(str(number))
        return found


class Recipient(NamedTuple):
    """Who uses the files. Ids mean the same in every container, but not on every machine."""

    is_container: bool
    user: str | None
