"""Choose the Python for an environment."""

from __future__ import annotations

import os
import shutil
import stat
import sys
from contextlib import suppress
from pathlib import Path
from typing import Final

from .failure import InstallError
from .programs import run

# The version of .python-version, and the only one for which every locked package has wheels.
PYTHON: Final = "3.14"
_SYSTEM_PATH: Final = "/usr/local/bin:/usr/bin"
_PROBE_S: Final = 60
_PROBE: Final = (
    "import ctypes, sqlite3, ssl, sys, sysconfig, zlib;"
    "assert sys.implementation.name == 'cpython';"
    "assert not sysconfig.get_config_var('Py_GIL_DISABLED');"
    "assert sysconfig.get_platform() not in ('win-arm64', 'win32');"  # they lack some wheels
    f"assert '%d.%d' % sys.version_info[:2] == '{PYTHON}';"
    "print(sys._base_executable)"
)
_TRUST_PROBE: Final = (
    "import glob, ssl, sys; file, folder = ssl.get_default_verify_paths()[:2];"
    "file or folder and glob.glob(folder + '/*.0') or sys.exit('it finds no CA certificates')"
)


def find_python(*, is_shared: bool) -> Path | None:
    """Return a suitable Python of this machine. A shared one serves both root and the service."""
    own = getattr(sys, "_base_executable", sys.executable)
    names = (f"python{PYTHON}", "python3")
    others = [shutil.which(name, path=path) for path in (_SYSTEM_PATH, None) for name in names]
    for found in dict.fromkeys(filter(None, [own, *others])):
        if is_shared and why_not_shared(Path(found).absolute()):
            continue
        with suppress(InstallError):
            python = _interpreter_behind(found)
            if not (is_shared and why_not_shared(python)):
                return python
    return None


def check_certificates(python: Path) -> None:
    """Raise InstallError if a service that uses this Python couldn't verify any HTTPS server."""
    probe = [str(python), "-I", "-c", _TRUST_PROBE]
    remedy = f"Link /etc/ssl/cert.pem to the system's CA certificates, or install Python {PYTHON}."
    run(probe, failure=f"can't use {python}", remedy=remedy, environment={}, timeout_s=_PROBE_S)


def _interpreter_behind(command: str) -> Path:
    """Look through a virtual environment or a shim. Raises InstallError unless JobD can use it."""
    probe = [command, "-I", "-X", "utf8", "-c", _PROBE]
    python = Path(run(probe, failure=f"can't use {command}", remedy="", timeout_s=_PROBE_S).strip())
    named = python.with_name(f"python{PYTHON}")  # `python3` may become a later version
    return named if named.exists() and named.samefile(python) else python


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
