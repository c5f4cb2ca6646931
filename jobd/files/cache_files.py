"""Keep small files in the user's cache folder. Callers work without them, so errors are ignored."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.core.files.listing import digest_of
from actors.system.replace_file import replace_file
from jobd.system.user_folders import cache_folder

_KEPT: Final = 64  # files of one kind; the least recently written go first


def cache_of(kind: str) -> Path:
    """Return the folder for one kind of file."""
    return cache_folder(os.environ) / kind


def has_sent_files() -> bool:
    """Return whether this machine remembers any files that it has sent."""
    return any(os.path.isdir(cache_of(kind)) for kind in ("sent", "sendings"))  # noqa: PTH112 - never raises


def name_for(folder: Path) -> str:
    """Return a name that stands for a local folder."""
    return digest_of(os.fsencode(os.path.normcase(os.path.realpath(folder))))[:16]


def is_news(kind: str, path: Path, version: str) -> bool:
    """Note the version of a local path, and return whether it differs from the last one noted."""
    file = cache_of(kind) / name_for(path)
    with suppress(OSError):
        if file.read_bytes() == version.encode():
            return False
    save(file, version.encode())
    return True


def save(file: Path, data: bytes, *, kept: int = _KEPT) -> None:
    """Write a file atomically, and delete the oldest files in its folder."""
    with suppress(OSError):
        file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        replace_file(file, data, is_shared=True)
        by_age = sorted(file.parent.iterdir(), key=lambda each: each.stat().st_mtime)
        for old in by_age[:-kept]:
            old.unlink()
