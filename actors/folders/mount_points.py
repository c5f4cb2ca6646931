"""Create the empty files over which a container's secrets are mounted.

An engine would create them too, but they would then count as written, and stay for later runs.
"""

from __future__ import annotations

import os
from collections.abc import Iterable
from pathlib import Path


def add_mount_points(top: Path, paths: Iterable[str]) -> None:
    """Add those of the relative paths that a new directory lacks. Raises OSError."""
    for file in (top / path for path in paths if not path.startswith("/")):
        if not os.path.lexists(file):
            file.parent.mkdir(parents=True, exist_ok=True)
            file.touch()
