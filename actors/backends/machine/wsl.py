"""Detect WSL 2, where the GPUs and the disk belong to Windows."""

from __future__ import annotations

from pathlib import Path
from typing import Final

WSL_PROGRAMS: Final = "/usr/lib/wsl/lib"  # has nvidia-smi, but isn't on the PATH of services


def is_wsl() -> bool:
    """Return whether GPUs come from Windows here."""
    return Path("/dev/dxg").exists()
