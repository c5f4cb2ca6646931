"""The environment variables that a job supervisor and its jobs inherit, and their defaults."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from actors.backends.machine.wsl import WSL_PROGRAMS, is_wsl

_INHERITED: Final = ("PATH", "HOME", "LANG", "TZ")
_DEFAULT_PATH: Final = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
# Python buffers output to a pipe, so it would reach the log late, and never if the job is killed.
JOB_DEFAULTS: Final = {"PYTHONUNBUFFERED": "1"}


def base_environment(inherited: Mapping[str, str]) -> dict[str, str]:
    """Return the variables that are passed on, PATH always among them, and the defaults."""
    environment = {name: inherited[name] for name in _INHERITED if name in inherited}
    path = environment.setdefault("PATH", _DEFAULT_PATH)
    if is_wsl() and WSL_PROGRAMS not in path.split(":"):
        environment["PATH"] = f"{path}:{WSL_PROGRAMS}"
    return environment | JOB_DEFAULTS
