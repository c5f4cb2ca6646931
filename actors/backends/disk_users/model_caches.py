"""List and delete the folders in `~/.cache` of the homes that belong to jobs alone.

A job can replace anything in its home with a link, so no link there is followed.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from actors.backends.disk_users.directories import WORTH_LISTING_BYTES, size_of
from actors.core.storage.disk_users import DiskItem
from actors.errors import Conflict
from actors.folders.removing import remove_tree

CACHES: Final = ".cache"
_OF_NODE: Final = "jobd"
_READER: Final = "a running process"


class ModelCaches:
    """Implements `DiskUser`. An item has the name of its home and its own, as in `home/torch`."""

    def __init__(self, homes: Mapping[str, Path]) -> None:
        self._homes = homes

    async def items(self) -> list[DiskItem]:
        """List the larger caches."""
        return await asyncio.to_thread(list, self._items())

    def _items(self) -> Iterator[DiskItem]:
        for label, home in self._homes.items():
            with suppress(FileNotFoundError, NotADirectoryError), _pinned(home) as caches:
                used = _open_in(caches)
                for path in caches.iterdir():
                    is_listed = path.name.isprintable() and path.name != _OF_NODE
                    if is_listed and (size := size_of(path)) >= WORTH_LISTING_BYTES:
                        name, user = f"{label}/{path.name}", _READER * (path.name in used)
                        yield DiskItem(kind="cache", name=name, size_bytes=size, kept_for=user)

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete a whole cache."""
        await asyncio.to_thread(self._delete, *item.name.split("/"))

    def _delete(self, label: str, name: str) -> None:
        with _pinned(self._homes[label]) as caches:
            if name in _open_in(caches):
                raise Conflict(f"{_READER} is using it")
            remove_tree(caches / name)


@contextmanager
def _pinned(home: Path) -> Iterator[Path]:
    """Give a path that keeps leading to a home's real folder of caches, whatever takes its name."""
    descriptor = os.open(home / CACHES, os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        yield Path(f"/proc/self/fd/{descriptor}")
    finally:
        os.close(descriptor)


def _open_in(caches: Path) -> set[str]:
    """Return the names of the caches in which a process has opened or mapped a file."""
    prefix, lines = f"{caches.readlink()}/", []
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # it has ended, or is another user's
            lines += os.fsdecode((process / "maps").read_bytes()).splitlines()
            for descriptor in (process / "fd").iterdir():
                with suppress(OSError):
                    lines.append(str(descriptor.readlink()))
    return {line.partition(prefix)[2].partition("/")[0] for line in lines if prefix in line}
