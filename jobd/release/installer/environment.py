"""Build a release's environment in its final folder. Its manifest comes last, as a seal."""

from __future__ import annotations

import ctypes
import os
import shutil
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from .archive import BASE_LOCK, DEFAULT_INDEX, Archive
from .failure import InstallError
from .index import find_sources
from .manifest import ARCHIVE_COPY, MANIFEST, Manifest, environment_manifest
from .programs import LOCK, locked, program, run, say
from .uv import Uv
from .uv_wheel import download_uv

_PYTHONS: Final = ".python"  # beside the environments, which share it
_START_S: Final = 120


def build_environment(
    archive: Archive,
    folder: Path,
    extras: Iterable[str],
    *,
    is_shared: bool = False,
    is_service: bool = False,
    may_move: bool = False,
) -> None:
    """Build an environment, unless the folder has it already. Raises InstallError and OSError.

    Root builds a shared environment for the service's user, who can't write to it. The environment
    of a remote upgrade `may_move` with the data directory.
    """
    wanted = archive.manifest._replace(extras=archive.checked_extras(extras), digest=archive.digest)
    remedy = "Choose an empty folder."
    if folder.is_dir() and any(folder.iterdir()) and not (folder / LOCK).exists():
        raise InstallError(f"{folder} has files that the installer didn't create", remedy)
    with locked(folder):
        found = environment_manifest(folder)
        if found is not None and found != wanted:
            raise InstallError(f"{folder} has another release, or other extras", remedy)
        if found is not None and starts(folder):
            return
        empty(folder)
        try:
            _fill(
                archive,
                folder,
                wanted,
                is_shared=is_shared,
                is_service=is_service,
                may_move=may_move,
            )
        except BaseException:
            empty(folder)
            raise


def _fill(
    archive: Archive,
    folder: Path,
    wanted: Manifest,
    *,
    is_shared: bool,
    is_service: bool,
    may_move: bool,
) -> None:
    # Not in the system's temporary folder: uv reads settings from every folder above its own.
    work = folder / ".work"
    work.mkdir(mode=0o700)
    sources = find_sources(os.environ, archive.read(DEFAULT_INDEX).decode().strip())
    locks = archive.save_requirements(wanted.extras, work)
    say("Downloading uv...")
    uv = Uv(download_uv(archive.read(BASE_LOCK).decode(), sources, work), sources)
    uv.create(
        folder,
        folder.parent / _PYTHONS,
        is_shared=is_shared,
        is_service=is_service,
        may_move=may_move,
    )
    with_extras = f" with {', '.join(wanted.extras)}" if wanted.extras else ""
    say(f"Installing JobD {wanted.version}{with_extras} in {folder}...")
    uv.install(folder, locks, compiles=is_shared)
    shutil.rmtree(work, ignore_errors=True)
    _check_start(folder)
    (folder / ARCHIVE_COPY).write_bytes(archive.content)
    unfinished = folder / f"{MANIFEST}.new"
    unfinished.write_bytes(wanted.encode())
    sync(folder)
    unfinished.replace(folder / MANIFEST)
    sync(folder)


def starts(folder: Path) -> bool:
    """Return whether an environment works. An upgrade of the system may have removed its Python."""
    try:
        _check_start(folder)
    except InstallError:
        return False
    return True


def _check_start(folder: Path) -> None:
    run(
        [program(folder, "jobd"), "--version"],
        failure="the new JobD doesn't start",
        remedy="Use another release.",
        environment=without_python_settings(),
        timeout_s=_START_S,
    )


def without_python_settings() -> dict[str, str]:
    """Return this process's variables, except those that make Python load other code."""
    return {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")}


def empty(folder: Path) -> None:
    """Delete everything in a folder, except for its lock."""
    (folder / MANIFEST).unlink(missing_ok=True)
    for entry in folder.iterdir():
        if entry.is_dir() and not entry.is_symlink():
            shutil.rmtree(entry, ignore_errors=True)
        elif entry.name != LOCK:
            entry.unlink()


def sync(folder: Path) -> None:
    """Write out a folder's file system, so that a power loss can't reorder the steps of a node."""
    if sys.platform == "linux":
        descriptor = os.open(folder, os.O_RDONLY)
        try:
            if ctypes.CDLL(None, use_errno=True).syncfs(descriptor):
                raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), str(folder))
        finally:
            os.close(descriptor)
