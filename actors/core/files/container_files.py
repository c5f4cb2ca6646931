"""Decide which of the files that a container has written belong to its system, and not to its job.

Paths are absolute and normal.
"""

from __future__ import annotations

import posixpath
from collections.abc import Collection
from itertools import accumulate
from typing import Final

from actors.core.files.patterns import names_of
from actors.core.files.work_port import REPLACEABLE

# In a kept folder: has the files from the rest of the container, by their absolute paths.
FROM_CONTAINER: Final = "jobd-container"
# A job that starts in / doesn't count these patterns among the files beside its code.
SYSTEM_FOLDERS: Final = ("dev", "etc", "jobd", "root/.*", "run", "sbin", "tmp", "usr", "var")

# Costly work keeps /tmp, where many examples save their models.
_TOPS: Final = {*SYSTEM_FOLDERS, "bin", "lib", "lib32", "lib64", "libexec", "libx32"} - {"tmp"}
_PACKAGES: Final = {"site-packages", *map(posixpath.basename, REPLACEABLE)}


def is_from_container(path: str) -> bool:
    """Return whether a path in a kept folder is that of a file from the rest of a container."""
    return path.partition("/")[0] == FROM_CONTAINER


def system_folder_of(path: str, own: Collection[str], homes: Collection[str]) -> str:
    """Return the system folder that is or contains a path, or "".

    The job's `own` paths count wherever they lie, but may have system folders inside them.
    """
    found = ""
    for each in accumulate((f"/{name}" for name in names_of(path)), str.__add__):
        if each in own:
            found = ""
        elif not found and _is_system(each, homes):
            found = each
    return found


def _is_system(path: str, homes: Collection[str]) -> bool:
    folder, name = posixpath.split(path)
    if name.startswith(".") and (
        folder in ("/root", *homes) or posixpath.dirname(folder) == "/home"
    ):
        return True
    return name in _PACKAGES or (folder == "/" and name in _TOPS)
