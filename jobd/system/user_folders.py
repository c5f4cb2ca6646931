"""The folders in which JobD keeps a user's files, by the XDG Base Directory Specification."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Final

SYSTEM_USER: Final = "jobd"
SYSTEM_HOME: Final = Path("/var/lib/jobd-home")  # of that user, for the system service's jobs


def config_folder(env: Mapping[str, str]) -> Path:
    """Return the folder for settings and credentials."""
    return _folder(env, "XDG_CONFIG_HOME", ".config")


def state_folder(env: Mapping[str, str]) -> Path:
    """Return the folder for data that must outlast a restart."""
    return _folder(env, "XDG_STATE_HOME", ".local/state")


def cache_folder(env: Mapping[str, str]) -> Path:
    """Return the folder for files that can be deleted at any time."""
    return _folder(env, "XDG_CACHE_HOME", ".cache")


def _folder(env: Mapping[str, str], variable: str, default: str) -> Path:
    home = env.get("HOME") or os.path.expanduser("~")  # noqa: PTH111 - Path raises without a home
    return Path(env.get(variable) or Path(home, default), "jobd")
