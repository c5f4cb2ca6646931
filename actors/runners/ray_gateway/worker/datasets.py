"""The datasets that a Ray worker's machine keeps for all of its attempts.

~/.cache/jobd/datasets/
    <digest>/            attempts share a lock on it, so that it isn't evicted
        lock             held while the files are checked or written
        files/           the dataset, without write permission
        seal             the fingerprint of `files`, once they are complete and synced
"""

from __future__ import annotations

import asyncio
import errno
import fcntl
import os
import shutil
import tarfile
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Final

from actors import limits
from actors.backends.disks.syncfs import sync_file_system
from actors.core.text.sizes import size_text
from actors.folders.removing import remove_tree
from actors.folders.sealing import fingerprint, set_modes
from actors.runners.ray_gateway.wire import Channel, Dataset
from actors.runners.ray_gateway.worker import cache_folder
from actors.runners.ray_gateway.worker.archives import extract, receive_archive

_LOCK_AGAIN_S: Final = 0.1


class CachedDataset:
    """One attempt's use of a dataset. Its methods raise OSError and TarError."""

    def __init__(self, dataset: Dataset) -> None:
        self._dataset = dataset
        self._top = cache_folder("datasets") / dataset["digest"]
        self._files = self._top / "files"
        self._seal = ""

    async def place(self, channel: Channel, work: Path, in_use: ExitStack) -> None:
        """Put the dataset into a working directory, and get it first if it is missing."""
        self._top.mkdir(0o700, parents=True, exist_ok=True)
        in_use.callback(os.close, top := os.open(self._top, os.O_RDONLY))
        await _lock(channel, top, fcntl.LOCK_SH)
        os.utime(self._top)
        with (self._top / "lock").open("w") as lock:
            await _lock(channel, lock.fileno(), fcntl.LOCK_EX)
            with suppress(FileNotFoundError):
                self._seal = (self._top / "seal").read_text()
            if not await asyncio.to_thread(self._is_intact):
                await receive_archive(channel, self._dataset["digest"], self._write)
        await asyncio.to_thread(self._show, work / self._dataset["folder"])

    def damage(self) -> str:
        """Return why the attempt may have read wrong data, or an empty text. This blocks."""
        if self._dataset["is_copied"] or self._is_intact():
            return ""
        return (
            f"a job changed the files of the dataset {self._dataset['name']}, so its Ray worker "
            "restores them; a job that writes to a dataset needs `copy: true`"
        )

    def _is_intact(self) -> bool:
        with suppress(OSError):
            return fingerprint(self._files)[1] == self._seal
        return False

    def _write(self, archive: tarfile.TarFile, size_bytes: int) -> None:
        _empty(self._top)
        make_room(self._top.parent, size_bytes)
        try:
            self._files.mkdir()
            extract(archive, self._files, has_times=False)
            set_modes(self._files, 0o555)
            sync_file_system(self._files)
            _, self._seal = fingerprint(self._files)
            (self._top / "seal").write_text(self._seal)
        except BaseException:
            _empty(self._top)
            raise

    def _show(self, target: Path) -> None:
        target.parent.mkdir(parents=True, exist_ok=True)
        if self._dataset["is_copied"]:
            shutil.copytree(self._files, target, symlinks=True)
            set_modes(target, 0o755)
        else:
            target.symlink_to(self._files)


async def _lock(channel: Channel, fd: int, kind: int) -> None:
    """Wait for a lock, unless the attempt is given up meanwhile."""
    while True:
        with suppress(BlockingIOError):
            return fcntl.flock(fd, kind | fcntl.LOCK_NB)
        await asyncio.sleep(_LOCK_AGAIN_S)
        await channel.drain()


def make_room(cache: Path, size_bytes: int) -> None:
    """Delete datasets that no attempt uses: the old ones, and more until a new one fits."""

    def fits() -> bool:
        return shutil.disk_usage(cache).free >= size_bytes + limits.RAY_GATEWAY_FREE_BYTES

    for used_at, top in sorted((each.stat().st_mtime, each) for each in cache.iterdir()):
        if time.time() - used_at > limits.RAY_DATASET_KEEP_S or not fits():
            with ExitStack() as opened, suppress(BlockingIOError):
                opened.callback(os.close, fd := os.open(top, os.O_RDONLY))
                fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
                _empty(top)
    if not fits():
        raise OSError(errno.ENOSPC, f"{cache} has no room for a dataset of {size_text(size_bytes)}")


def _empty(top: Path) -> None:
    """Delete a dataset. Its folder stays, because another keeper may be about to lock it."""
    (top / "seal").unlink(missing_ok=True)
    remove_tree(top / "files")
