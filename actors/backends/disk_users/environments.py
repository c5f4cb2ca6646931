"""List and delete the environments of jobs, and uv's cache beside them."""

from __future__ import annotations

import asyncio
import fcntl
import os
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Final

from actors import limits
from actors.backends.disk_users.directories import size_of
from actors.backends.python import READY
from actors.backends.python.environments.retention import has_process
from actors.core.storage.disk_users import DiskItem, RunningJobs
from actors.errors import Conflict
from actors.folders.removing import remove_tree
from actors.model.spec import JobSpec

_CACHE: Final = "cache"
_ISOLATED: Final = "isolated"
_IN_USE: Final = "a job is using it"


class Environments:
    """Implements `DiskUser`. `root` has a folder for each user, and one for isolated jobs."""

    def __init__(self, root: Path, running: RunningJobs, isolates_all: bool = False) -> None:
        self._isolates_all = isolates_all
        self._root = root
        self._running = running

    def _jobs(self) -> dict[bool, str]:
        """Name the jobs that may be using an environment, by whether it is an isolated one."""
        jobs: dict[bool, list[str]] = {False: [], True: []}
        for job, spec in self._running().items():
            if _may_have_one(spec):
                jobs[self._isolates_all or spec.isolated].append(f"job {job}")
        return {is_isolated: " or ".join(names[:3]) for is_isolated, names in jobs.items()}

    async def items(self) -> list[DiskItem]:
        """List the environments. The cache has links to their files, so it counts as the oldest."""
        return await asyncio.to_thread(list, self._items(self._jobs()))

    def _items(self, users: dict[bool, str]) -> Iterator[DiskItem]:
        for path in self._root.glob("*/*"):
            if path.name == "interpreters" or path.is_symlink() or not path.is_dir():
                continue
            jobs = users[path.parent.name == _ISOLATED]
            try:
                with _exclusively(path, has_jobs=False):
                    kept_for = f"{jobs}, perhaps" if jobs and _is_recent(path) else ""
            except Conflict:
                kept_for = jobs or "an idle Python process"
            yield DiskItem(
                kind="environment",
                name=str(path.relative_to(self._root)),
                size_bytes=size_of(path),
                used_ms=_used_ms(path / READY),
                is_spare=True,
                kept_for=kept_for,
            )

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete an environment, unless a job has chosen it since it was listed."""
        path = self._root / item.name
        jobs = self._jobs()[path.parent.name == _ISOLATED]
        await asyncio.to_thread(_delete, path, item.used_ms, bool(jobs))


def _may_have_one(spec: JobSpec) -> bool:
    return spec.type == "python" or "dependencies" in spec.backend


def _delete(path: Path, used_ms: int, has_jobs: bool) -> None:
    with _exclusively(path, has_jobs=has_jobs):
        if path.name == _CACHE:  # the installer of a new environment must not see half a cache
            path = path.rename(path.with_name(f"{_CACHE}-{os.urandom(4).hex()}"))
        with suppress(FileNotFoundError):
            # A job touches the mark before it starts. Without the mark, it waits for our lock.
            mark = (path / READY).rename(path / "unready")
            if _used_ms(mark) != used_ms:
                mark.rename(path / READY)
                raise Conflict(_IN_USE)
        remove_tree(path)


@contextmanager
def _exclusively(path: Path, *, has_jobs: bool) -> Iterator[None]:
    """Hold the locks of a folder's installers and interpreters. Raises Conflict."""
    if (has_jobs and _is_recent(path)) or has_process(path):
        raise Conflict(_IN_USE)
    own = (path.with_suffix(".lock"), path / READY)
    with ExitStack() as locks:
        for file in path.parent.glob("*.lock") if path.name == _CACHE else own:
            try:
                fd = os.open(file, os.O_RDWR | os.O_NOFOLLOW | os.O_NONBLOCK)
                locks.callback(os.close, fd)
                fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except FileNotFoundError:
                continue
            except BlockingIOError:
                raise Conflict(_IN_USE) from None
        yield


def _is_recent(path: Path) -> bool:
    """Return whether a job that is starting may have chosen it. Such a job holds no lock yet."""
    return time.time() - _used_ms(path / READY) / 1000 < limits.PYTHON_INSTALL_S


def _used_ms(mark: Path) -> int:
    with suppress(FileNotFoundError):
        return mark.stat().st_mtime_ns // 10**6
    return 0
