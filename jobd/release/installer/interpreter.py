"""Choose the Python for an environment."""

from __future__ import annotations

import os
import shutil
import stat
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from .failure import InstallError
from .programs import run

# The locked dependencies have wheels for these versions.
SUPPORTED: Final = ("3.11", "3.12", "3.13", "3.14")
SUPPLIED: Final = "3.13"  # the version that uv downloads if the machine has none of them
_SYSTEM_PATH: Final = "/usr/local/bin:/usr/bin"
_PROBE_S: Final = 60
_PROBE: Final = (
    "import ctypes, sqlite3, ssl, sys, sysconfig, zlib;"
    "assert sys.implementation.name == 'cpython';"
    "assert not sysconfig.get_config_var('Py_GIL_DISABLED');"
    "assert sysconfig.get_platform() not in ('win-arm64', 'win32');"  # they lack some wheels
    "print('%d.%d' % sys.version_info[:2])"
)
_TRUST_PROBE: Final = (
    "import glob, ssl, sys; file, folder = ssl.get_default_verify_paths()[:2];"
    "file or folder and glob.glob(folder + '/*.0') or sys.exit('it finds no CA certificates')"
)


def find_python(*, is_shared: bool) -> Path | None:
    """Return a suitable Python of this machine. A shared one serves both root and the service."""
    for python in _candidates():
        if is_shared and why_not_shared(python):
            continue
        with suppress(InstallError):
            version = python_version(python)
            if version in SUPPORTED:
                return _with_version(python, version)
    return None


def python_version(python: Path) -> str:
    """Return a version such as `3.13`. Raises InstallError if JobD can't use this build."""
    probe, remedy = [str(python), "-I", "-c", _PROBE], "Install another Python."
    return run(probe, failure=f"can't use {python}", remedy=remedy, timeout_s=_PROBE_S).strip()


def check_certificates(python: Path) -> None:
    """Raise InstallError if a service that uses this Python couldn't verify any HTTPS server."""
    probe = [str(python), "-I", "-c", _TRUST_PROBE]
    run(probe, failure=f"can't use {python}", remedy="", environment={}, timeout_s=_PROBE_S)


def _with_version(python: Path, version: str) -> Path:
    """Prefer a name like `python3.13`. The packages won't fit once `python3` is a later version."""
    named = python.with_name(f"python{version}")
    return named if named.exists() and named.samefile(python) else python


def _candidates() -> Iterator[Path]:
    """Yield this Python, and then others. None of them is in a virtual environment."""
    own = getattr(sys, "_base_executable", sys.executable)
    names = ["python3", *(f"python{version}" for version in reversed(SUPPORTED))]
    others = [shutil.which(name, path=path) for path in (_SYSTEM_PATH, None) for name in names]
    for found in dict.fromkeys(filter(None, [own, *others])):
        python = Path(found)
        if (python.parent.parent / "pyvenv.cfg").exists():
            python = python.resolve()
        if not (python.parent.parent / "pyvenv.cfg").exists():
            yield python.absolute()


def why_not_shared(path: Path) -> str:
    """Explain why the service can't read a path, or why root can't trust it. Empty if both can."""
    real = Path(os.path.realpath(path))
    for part in dict.fromkeys((path, *path.parents, real, *real.parents)):
        try:
            status = part.stat()
        except FileNotFoundError:
            continue
        if status.st_uid != 0:
            return f"{part} doesn't belong to root"
        if status.st_mode & stat.S_IWOTH:
            return f"every user can write to {part}"
        if status.st_mode & stat.S_IWGRP and status.st_gid in _groups_of_service():
            return f"the service's user can write to {part}"
        if not status.st_mode & stat.S_IXOTH:
            return f"other users can't read {part}"
    return ""


def _groups_of_service() -> list[int]:
    if sys.platform != "win32":
        import pwd

        with suppress(KeyError):
            return os.getgrouplist("jobd", pwd.getpwnam("jobd").pw_gid)
    return []
