"""Install the system's packages that jobs need and a new machine may lack."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Final

PACKAGES: Final = {  # by their programs
    "bwrap": ("bubblewrap", "which isolates jobs"),
    "make": ("make", "with which many projects start their work"),
}
_INSTALL: Final = {
    "apt-get": ("install", "--yes", "--no-install-recommends"),
    "dnf": ("install", "--assumeyes"),
    "zypper": ("--non-interactive", "install"),
    "pacman": ("--sync", "--noconfirm"),
}
_STEP_S: Final = 120


def install_packages(say: Callable[[str], None]) -> None:
    """Install the missing packages. A failure is no error, because most jobs can do without."""
    manager = next(filter(shutil.which, _INSTALL), None)
    for program, (package, purpose) in PACKAGES.items():
        if shutil.which(program) is None and manager is not None:
            say(f"Installing the package {package}, {purpose}...")
            install = (manager, *_INSTALL[manager], package)
            if not _succeeds(install) and manager == "apt-get" and _succeeds((manager, "update")):
                _succeeds(install)


def _succeeds(command: Sequence[str]) -> bool:
    with suppress(OSError, subprocess.SubprocessError):
        subprocess.run(  # noqa: S603 - programs of the system
            command,
            env=os.environ | {"DEBIAN_FRONTEND": "noninteractive"},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=_STEP_S,
            check=True,
        )
        return True
    return False
