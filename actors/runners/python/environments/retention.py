"""Delete environments and their downloads, for an installer and for the node's disk cleaner.

An environment is never deleted while it is in use. Its installer holds a lock beside it, its
interpreters hold a lock on its mark (`hold_environment`), and a job that is about to start has just
touched that mark.
"""

from __future__ import annotations

import fcntl
import os
import shutil
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from actors import limits
from actors.folders.removing import remove_tree
from actors.runners.python import READY
from actors.runners.python.environments.cache import CACHE, LOCK, trim

_Sizes = dict[int, int]  # by inode, because uv links the same files into many environments


class InUse(Exception):
    """A job or an installer is using an environment or the cache."""


def make_room(folder: Path) -> None:
    """Apply the limits to one user's environments, and keep the most recently used."""
    share_bytes = shutil.disk_usage(folder).total * limits.PYTHON_ENVIRONMENTS_DISK_PERCENT // 100
    most_bytes = max(limits.PYTHON_ENVIRONMENTS_BYTES, share_bytes)
    kept: _Sizes = {}
    times_ms = {file.parent: last_used_ms(file.parent) for file in folder.glob("*/pyvenv.cfg")}
    for path in sorted(times_ms, key=times_ms.__getitem__, reverse=True):
        together = kept | _sizes(path)
        is_old = _unused_s(path) > limits.PYTHON_ENVIRONMENT_KEEP_S
        if is_old or sum(together.values()) > most_bytes:
            with suppress(InUse):
                delete_environment(path, times_ms[path], has_jobs=True)
                continue
        kept = together
    for keeps_builds in True, False:  # a build can take an hour, so the builds go last
        if sum((kept | _sizes(folder / CACHE)).values()) <= most_bytes:
            return
        with suppress(InUse):
            trim_cache(folder / CACHE, keeps_builds=keeps_builds)


def delete_environment(path: Path, used_ms: int, *, has_jobs: bool) -> None:
    """Delete an environment and its downloads. Raises InUse, also after a use since `used_ms`."""
    if has_jobs and is_recent(path):
        raise InUse
    with exclusively(path):
        with suppress(FileNotFoundError):
            # A job touches the mark before it starts. Without the mark, it waits for our lock.
            mark = (path / READY).rename(path / "unready")
            if _modified_ms(mark) != used_ms:
                mark.rename(path / READY)
                raise InUse
        remove(path)
    with suppress(InUse):  # then the downloads go with those of the next environment
        trim_cache(path.with_name(CACHE), keeps_builds=True)


def trim_cache(cache: Path, *, keeps_builds: bool) -> None:
    """Delete the downloads that no environment uses. Raises InUse."""
    with exclusively(cache):
        trim(cache, keeps_builds=keeps_builds)


def remove(path: Path) -> None:
    """Delete an environment that isn't ready, with its lock and the marks of its projects."""
    remove_tree(path)
    for file in path.parent.glob(f"{path.name}.*"):
        file.unlink(missing_ok=True)


@contextmanager
def installing(path: Path) -> Iterator[None]:
    """Wait for other installers of an environment, and keep it and the cache from being deleted."""
    while True:
        with path.with_suffix(".lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if os.fstat(lock.fileno()).st_nlink:  # or its last holder has deleted it
                yield
                return


@contextmanager
def exclusively(path: Path) -> Iterator[None]:
    """Hold the locks of all users of an environment or of the cache. Raises InUse."""
    if path.name == CACHE:
        files = [*path.parent.glob("*.lock"), path / LOCK]
    else:
        files = [path.with_suffix(".lock"), path / READY]
    with _locked(files):
        yield


def is_held(path: Path) -> bool:
    """Return whether a job is running in an environment."""
    with suppress(InUse), _locked([path / READY]):
        return False
    return True


@contextmanager
def _locked(files: list[Path]) -> Iterator[None]:
    with ExitStack() as locks:
        for file in files:
            try:
                descriptor = os.open(file, os.O_RDWR | os.O_NOFOLLOW | os.O_NONBLOCK)
                locks.callback(os.close, descriptor)
                fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except FileNotFoundError:
                continue
            except BlockingIOError:
                raise InUse from None
        yield


def is_recent(path: Path) -> bool:
    """Return whether a job that is starting may have chosen it. Such a job holds no lock yet."""
    return _unused_s(path) < limits.PYTHON_INSTALL_S


def last_used_ms(path: Path) -> int:
    """Return when a job last chose an environment, or 0 if it isn't ready."""
    return _modified_ms(path / READY)


def _unused_s(path: Path) -> float:
    return time.time() - last_used_ms(path) / 1000


def _modified_ms(mark: Path) -> int:
    with suppress(FileNotFoundError):
        return mark.stat().st_mtime_ns // 10**6
    return 0


def _sizes(top: Path) -> _Sizes:
    sizes = {}
    for folder, _, names in os.walk(top):
        for name in names:
            with suppress(FileNotFoundError):
                status = os.lstat(f"{folder}/{name}")
                sizes[status.st_ino] = status.st_size
    return sizes
