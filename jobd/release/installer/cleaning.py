"""Delete the environments that nothing needs any more."""

from __future__ import annotations

import os
import shutil
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from .manifest import MANIFEST


def remove_unused(releases: Path, keep: Collection[Path]) -> list[Path]:
    """Delete the environments in a folder, except for `keep` and those that a process runs from.

    Files, links and names that begin with a dot stay. Returns the deleted folders.
    """
    kept = {folder.resolve() for folder in keep}
    found = [
        folder
        for folder in sorted(releases.glob("[!.]*"))
        if folder.is_dir() and not folder.is_symlink() and folder.resolve() not in kept
    ]
    used = in_use(found)
    unused = [folder for folder in found if folder not in used]
    for folder in unused:
        with suppress(OSError):
            (folder / MANIFEST).unlink()  # first, so that the remains never count as complete
        shutil.rmtree(folder, ignore_errors=True)
    return unused


def in_use(folders: Collection[Path]) -> set[Path]:
    """Return the folders that a process names in its command line, or has loaded a library from.

    Job supervisors outlive the node, and start further processes from their own environment.
    """
    marks = {
        os.fsencode(path) + end: folder
        for folder in folders
        for path in (folder.absolute(), folder.resolve())
        for end in (b"/", b"\0")
    }
    used: set[Path] = set()
    for process in Path("/proc").glob("[0-9]*") if marks else ():
        for name in ("cmdline", "maps"):
            with suppress(OSError):  # it has exited, or belongs to another user
                text = (process / name).read_bytes()
                used.update(folder for mark, folder in marks.items() if mark in text)
    return used
