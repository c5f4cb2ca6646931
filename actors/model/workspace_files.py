"""The questions that a client asks about files in a workspace, and the node's answers."""

from __future__ import annotations

from typing import Literal

import msgspec

There = Literal["missing", "sent", "written"]


class AskedFile(msgspec.Struct, frozen=True, omit_defaults=True):
    """A path in a workspace. With `chunks`, it is compared with a file or a link that you have.

    `seen` is the `stamp` of an earlier answer in which your file differed.
    """

    path: str
    chunks: tuple[str, ...] | None = None
    size_bytes: int = 0
    target: str = ""
    seen: str = ""


class HeldFile(msgspec.Struct, frozen=True):
    """What a workspace has at a path: nothing, a file as it was sent, or one that a job wrote.

    `stamp` changes with that file. `differs` is false if the file equals yours, or if a job has
    written it since `seen`. It is null if nothing was compared, as with a very large file.

    `deleted_ms` is the Unix time at which a user last deleted the path or a folder around it, or 0.
    `received` identifies the last file that a run has brought to the path, and `settled` the last
    of your answers about it on which a run has acted.
    """

    there: There
    stamp: str
    differs: bool | None = None
    deleted_ms: int = 0
    received: str = ""
    settled: str = ""


class ComparedFiles(msgspec.Struct, frozen=True):
    """The answers by path. They lack the paths that the workspace's node couldn't check in time."""

    files: dict[str, HeldFile]
