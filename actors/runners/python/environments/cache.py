"""The layout of uv's cache, as far as JobD relies on it.

The cache consists of buckets, whose names end in a version. `archive` has the unpacked wheels,
whose files uv links into environments, and `wheels` says where they came from. If an unpacked wheel
is missing, uv downloads it again. `simple` and `flat-index` have the pages of indexes.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from actors.folders.removing import remove_tree
from actors.runners.python.environments.versions import metadata_folders

CACHE: Final = "cache"
LOCK: Final = ".lock"  # uv holds it while it runs
_ARCHIVE: Final = "archive-v"
_DOWNLOADS: Final = (_ARCHIVE, "wheels-v", LOCK)
_INDEXES: Final = ("simple-v", "flat-index-v")


def variant_of(cache: Path, build: str) -> Path:
    """Return a cache that shares another's downloaded wheels, but has its own source builds.

    uv would reuse a wheel, or the object files in a source tree, whatever their variables were.
    """
    variant = cache / f"variant-{build}"
    variant.mkdir(parents=True, exist_ok=True)
    for bucket in cache.iterdir():
        if bucket.name.startswith((*_DOWNLOADS, *_INDEXES)):
            with suppress(FileExistsError):
                (variant / bucket.name).symlink_to(f"../{bucket.name}")
    return variant


def used_wheels(cache: Path) -> set[Path]:
    """Return the unpacked wheels of the packages that the environments beside a cache have."""
    environments = [config.parent for config in cache.parent.glob("*/pyvenv.cfg")]
    installed = {metadata.name for path in environments for metadata in metadata_folders(path)}
    unpacked = cache.glob(f"{_ARCHIVE}*/*/*.dist-info")
    return {metadata.parent for metadata in unpacked if metadata.name in installed}


def trim(cache: Path, *, keeps_builds: bool) -> None:
    """Delete the wheels that no environment uses. Nobody may use the cache. Raises OSError."""
    used = {wheel.name for wheel in used_wheels(cache)}
    if not used:
        _discard(cache, cache.parent)
        return
    with _entered(cache) as top:
        for bucket in list(top.iterdir()):
            if bucket.name.startswith(_ARCHIVE):
                _trim_archive(bucket, used, cache.parent)
            elif not (keeps_builds or bucket.name.startswith(_DOWNLOADS)):
                _discard(bucket, cache.parent)


def _trim_archive(bucket: Path, used: set[str], folder: Path) -> None:
    with _entered(bucket) as archive:
        for wheel in list(archive.iterdir()):
            if wheel.name not in used:
                _discard(wheel, folder)


@contextmanager
def _entered(folder: Path) -> Iterator[Path]:
    """Yield a path to a folder that no link can divert, because a node may run as root."""
    descriptor = os.open(folder, os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        yield Path(f"/proc/self/fd/{descriptor}")
    finally:
        os.close(descriptor)


def _discard(path: Path, folder: Path) -> None:
    """Move a tree to a folder before deleting it, so that uv never finds half of it."""
    with suppress(FileNotFoundError):
        remove_tree(path.rename(folder / f"{CACHE}-{os.urandom(4).hex()}"))
