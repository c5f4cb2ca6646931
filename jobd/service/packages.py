"""Install the system's packages that jobs need and a new machine may lack."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Final

from jobd.node.doctor.compilers import missing_tools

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
_STEP_S: Final = 600  # a compiler is a large download


def install_packages(say: Callable[[str], None]) -> None:
    """Install the missing packages. A failure is no error, because most jobs can do without."""
    manager = next(filter(shutil.which, _INSTALL), None)
    if manager is None:
        return
    wanted = dict(about for program, about in PACKAGES.items() if not shutil.which(program))
    for tool in missing_tools(os.environ):
        wanted[tool.package_for(manager)] = "with which PyTorch compiles kernels for your GPU"
    for package, purpose in wanted.items():
        say(f"Installing the package {package}, {purpose}...")
        if not _install(manager, package):
            say(f"Warning: {manager} couldn't install {package}. Install it yourself.")


def _install(manager: str, package: str) -> bool:
    install = (manager, *_INSTALL[manager], package)
    if _succeeds(install):
        return True
    has_new_lists = manager == "apt-get" and _succeeds((manager, "update"))
    return has_new_lists and _succeeds(install)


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
