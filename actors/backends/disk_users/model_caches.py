"""List and delete the folders in `~/.cache` of the homes of jobs, including their volumes.

A job can replace anything in its home with a link, so no link there is followed.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, suppress
from pathlib import Path
from typing import Final

from actors.backends.disk_users.directories import WORTH_LISTING_BYTES, size_of
from actors.core.disk.disk_users import DiskItem, RunningJobs
from actors.core.files.volumes import CACHES, VOLUME_PREFIX, linked_volumes
from actors.errors import Conflict
from actors.folders.removing import remove_tree

_OF_NODE: Final = "jobd"
_READER: Final = "a running process"


class ModelCaches:
    """Implements `DiskUser`. An item has the name of its home and its own, as in `home/torch`.

    The `homes` belong to jobs alone. In the `shared_homes`, only the volumes do.
    """

    def __init__(
        self,
        homes: Mapping[str, Path],
        shared_homes: Mapping[str, Path] = {},
        running: RunningJobs = dict,
    ) -> None:
        self._homes = {**shared_homes, **homes}
        self._shared = shared_homes.keys() - homes.keys()
        self._running = running

    async def items(self) -> list[DiskItem]:
        """List the volumes and the larger caches."""
        jobs = {
            VOLUME_PREFIX + name: f"job {job_id}"
            for job_id, spec in self._running().items()
            for name in linked_volumes(spec).values()
        }
        return await asyncio.to_thread(list, self._items(jobs))

    def _items(self, jobs: Mapping[str, str]) -> Iterator[DiskItem]:
        for label in self._homes:
            with suppress(FileNotFoundError, NotADirectoryError), self._caches(label) as caches:
                sizes = dict(self._sizes(label, caches))
                if not sizes:
                    continue
                users = {**dict.fromkeys(_open_in(caches), _READER), **jobs}
                for name, size in sizes.items():
                    user = users.get(name, "")
                    yield DiskItem(
                        kind="cache", name=f"{label}/{name}", size_bytes=size, kept_for=user
                    )

    def _sizes(self, label: str, caches: Path) -> Iterator[tuple[str, int]]:
        for path in caches.iterdir():
            if not path.name.isprintable() or path.name == _OF_NODE:
                continue
            if path.name.startswith(VOLUME_PREFIX):
                yield path.name, size_of(path)
            elif label not in self._shared and (size := size_of(path)) >= WORTH_LISTING_BYTES:
                yield path.name, size

    def _caches(self, label: str) -> AbstractContextManager[Path]:
        caches = self._homes[label] / CACHES
        if label in self._shared:  # a person may have moved the caches to a larger disk
            caches = Path(os.path.realpath(caches))
        return _pinned(caches)

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete a whole cache."""
        await asyncio.to_thread(self._delete, *item.name.split("/"))

    def _delete(self, label: str, name: str) -> None:
        with self._caches(label) as caches:
            if name in _open_in(caches):
                raise Conflict(f"{_READER} is using it")
            remove_tree(caches / name)


@contextmanager
def _pinned(caches: Path) -> Iterator[Path]:
    """Give a path that keeps leading to a home's real folder of caches, whatever takes its name."""
    descriptor = os.open(caches, os.O_DIRECTORY | os.O_NOFOLLOW)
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
