"""Offer to isolate all jobs, and install bubblewrap for isolated jobs."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Final

import click

from jobd.cli.base.output import is_attended

_PACKAGE: Final = "bubblewrap"
_INSTALL: Final = {
    "apt-get": ("install", "--yes", "--no-install-recommends"),
    "dnf": ("install", "--assumeyes"),
    "zypper": ("--non-interactive", "install"),
    "pacman": ("--sync", "--noconfirm"),
}
_STEP_S: Final = 120


def ask_for_isolation() -> bool | None:
    """Offer `execution.isolate`, unless nobody is there to answer."""
    question = (
        "Isolation keeps commands, Python jobs and their packages away from this node's keys.\n"
        "Such jobs then can't use Docker, and see only the system's programs and shared folders.\n"
        "Isolate all of them?"
    )
    return click.confirm(question, default=False) if is_attended(on_stdout=True) else None


def install_bubblewrap(say: Callable[[str], None]) -> None:
    """Install the package. The doctor reports the result, so failures aren't errors."""
    manager = next(filter(shutil.which, _INSTALL), None)
    if shutil.which("bwrap") is None and manager is not None:
        say(f"Installing the package {_PACKAGE}, which isolates jobs...")
        install = (manager, *_INSTALL[manager], _PACKAGE)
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
