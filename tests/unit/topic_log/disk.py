"""Real files, of which a power loss takes any sectors and names that were not synced."""

from __future__ import annotations

import errno
import os
import random
import shutil
from collections.abc import Callable
from pathlib import Path

from actors.backends.disks.disk import Disk, DiskFile

_SECTOR = 512


class _Shadow:
    """What is durable of a file, and the sectors that the next sync would add."""

    def __init__(self, durable: bytes) -> None:
        self.durable = bytearray(durable)
        self.dirty: set[int] = set()

    def keep(self, data: bytes, sectors: set[int], size: int) -> None:
        self.durable = self.durable[:size].ljust(size, b"\0")
        for at in sectors:
            part = data[at : min(at + _SECTOR, size)]
            self.durable[at : at + len(part)] = part
        self.dirty = set()


class ShadowedDisk(Disk):
    """`before` comes ahead of each change. While it `is_full`, no file is made and none grows.

    A sync for which `before` raises OSError forgets its sectors, which still read as written.
    """

    def __init__(self) -> None:
        self.before: Callable[[str], None] = lambda what: None
        self.is_full = False
        self._shadows: dict[Path, _Shadow] = {}
        self._new_names: set[Path] = set()

    def lose_power(self, rng: random.Random) -> None:
        for path, shadow in self._shadows.items():
            if path.exists():
                data, chance = path.read_bytes(), rng.choice((0, 0.5, 0.9, 1))
                size = rng.choice((len(shadow.durable), len(data)))
                shadow.keep(
                    data, {at for at in sorted(shadow.dirty) if rng.random() < chance}, size
                )
                if shadow.durable != data:
                    path.write_bytes(shadow.durable)
        for path in sorted(self._new_names):
            if rng.random() < 0.5 and path.exists():
                shutil.rmtree(path) if path.is_dir() else path.unlink()
        self._shadows, self._new_names = {}, set()

    def need_room(self) -> None:
        if self.is_full:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    def open(self, path: Path) -> DiskFile:
        fd = os.open(path, os.O_RDWR)
        if path not in self._shadows:
            self._shadows[path] = _Shadow(path.read_bytes())
        return _File(fd, self, self._shadows[path])

    def begin(self, path: Path) -> DiskFile:
        if not path.exists():
            self.before("begin")
            self.need_room()
            self._new_names |= {each for each in (path, path.parent) if not each.exists()}
            self._shadows.pop(path, None)
            super().begin(path).close()
        return self.open(path)

    def rename(self, path: Path, to: Path) -> None:
        self.before("rename")
        if path in self._shadows:
            self._shadows[to] = self._shadows.pop(path)
        self._new_names.add(to)
        super().rename(path, to)

    def sync_dir(self, path: Path) -> None:
        self.before("sync_dir")
        self._new_names = {each for each in self._new_names if each.parent != path}


class _File(DiskFile):
    def __init__(self, fd: int, disk: ShadowedDisk, shadow: _Shadow) -> None:
        super().__init__(fd)
        self._disk = disk
        self._shadow = shadow

    def write_at(self, offset: int, data: bytes) -> None:
        self._disk.before("write")
        is_refused = self._disk.is_full and offset + len(data) > self.size()
        data = data[: len(data) // 2] if is_refused else data
        self._shadow.dirty.update(range(offset - offset % _SECTOR, offset + len(data), _SECTOR))
        super().write_at(offset, data)
        if is_refused:
            self._disk.need_room()

    def allocate(self, size: int) -> None:
        self._disk.before("allocate")
        if size > self.size():
            self._disk.need_room()
            self.truncate(size)

    def sync(self) -> None:
        try:
            self._disk.before("sync")
        except OSError:
            self._shadow.dirty = set()
            raise
        self._shadow.keep(self.read(), self._shadow.dirty, self.size())
