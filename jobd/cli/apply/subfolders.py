"""List the subfolders that may hold specs, and give up before they take too long to read."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from actors import limits
from actors.core.text.sizes import size_text
from actors.errors import TooLarge
from jobd.cli.specs.documents import SUFFIXES


class Subfolders(NamedTuple):
    """The subfolders that fit into the limits, and the error for the others, if there are any."""

    folders: list[Path]
    excess: TooLarge | None


def find_subfolders(tops: Sequence[Path]) -> Subfolders:
    """Return the folders below some folders, each only once."""
    found: dict[Path, Path] = {}  # by their real paths
    budget = _Budget()
    for top in tops:
        for folder in _below(top):
            if (real := folder.resolve()) in found:
                continue
            if exceeded := budget.spend_on(folder):
                return Subfolders(list(found.values()), _too_large(top, folder, exceeded))
            found[real] = folder
    return Subfolders(list(found.values()), None)


def _too_large(top: Path, folder: Path, exceeded: str) -> TooLarge:
    branch = top / folder.relative_to(top).parts[0]
    return TooLarge(
        f"the search for specs stopped in {branch}, because the subfolders have over {exceeded}",
        remedy="List large folders in .jobdignore if no job needs them. Otherwise, move the specs "
        "to a folder of their own.",
    )


class _Budget:
    """Counts the work that it would take to read folders."""

    def __init__(self) -> None:
        self._entries = 0
        self._size_bytes = 0

    def spend_on(self, folder: Path) -> str:
        """Count a folder's contents, and return the limit that they exceed, or ""."""
        with suppress(OSError), os.scandir(folder) as entries:  # its reader reports the error
            for entry in entries:
                self._entries += 1
                self._size_bytes += _bytes_to_read(entry)
                if self._entries > limits.SPEC_SEARCH_ENTRIES:
                    return f"{limits.SPEC_SEARCH_ENTRIES:,} files and folders (SPEC_SEARCH_ENTRIES)"
                if self._size_bytes > limits.SPEC_SEARCH_BYTES:
                    size = size_text(limits.SPEC_SEARCH_BYTES)
                    return f"{size} of YAML and JSON (SPEC_SEARCH_BYTES)"
        return ""


def _bytes_to_read(entry: os.DirEntry[str]) -> int:
    if not entry.name.endswith(SUFFIXES):
        return 0
    try:
        size_bytes = entry.stat().st_size
    except OSError:  # such as a broken link
        return 0
    may_be_spec = size_bytes <= limits.SPEC_FILE_BYTES
    return size_bytes if may_be_spec else 0


def _below(top: Path) -> Iterator[Path]:
    """Yield the folders below a folder that are neither hidden nor ignored. Links are skipped."""
    rules = None
    for parent, names, _ in os.walk(top):
        visible = sorted(name for name in names if name[0] != "." and name != "node_modules")
        names.clear()
        for name in visible:
            from jobd.files.choosing.ignore import (
                IgnoreRules,  # a flat folder needn't load Git's rules
            )

            rules = rules or IgnoreRules(top.resolve())
            folder = Path(parent, name)
            is_ignored = rules.reason_to_leave_out(folder.relative_to(top).as_posix(), True)
            if not is_ignored and not folder.is_symlink():
                names.append(name)
                yield folder
