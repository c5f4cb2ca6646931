"""Replace the links from a project's `src` to its other folders, which aren't sent, by copies."""

from __future__ import annotations

import os
import stat
from collections.abc import Iterable, Iterator
from itertools import islice
from pathlib import Path

from actors import limits
from actors.folders.walking import Found, walk
from jobd.files.choosing.ignore import IgnoreRules
from jobd.files.choosing.selection import Selection, select_folder
from jobd.files.projects.project import top_of


def with_linked_files(folder: Path, selection: Selection) -> Selection:
    """Return the selection of a folder with those copies. Raises InvalidInput, TooLarge."""
    if top_of(folder) == folder:
        return selection

    def copied(entries: Iterable[Found], chain: tuple[Path, ...]) -> Iterator[Found]:
        for found in entries:
            if (target := _outer_target(found, chain)) is None:
                yield found
                continue
            yield next(walk(target, found.path))
            if target.is_dir():
                inner, prefix = select_folder(target), f"{found.path}/"
                selection.notices.extend(inner.notices)
                for reason, paths in inner.left_out.items():
                    selection.left_out.setdefault(reason, []).extend(prefix + p for p in paths)
                moved = (each._replace(path=prefix + each.path) for each in inner.found)
                yield from copied(moved, (*chain, target))

    entries = copied(selection.found, (folder,))
    return selection._replace(found=list(islice(entries, limits.FILE_SET_ENTRIES + 1)))


def _outer_target(found: Found, chain: tuple[Path, ...]) -> Path | None:
    """Return the target to copy. `chain` has `src` and the linked folders that lead to `found`."""
    if not stat.S_ISLNK(found.stat.st_mode):
        return None
    project, target = chain[0].parent, Path(os.path.realpath(found.source))
    is_loop = any(folder.is_relative_to(target) for folder in chain)
    if is_loop or target.is_relative_to(chain[-1]) or not target.is_relative_to(project):
        return None
    is_left_out = not target.exists() or IgnoreRules(project).leaves_out(
        target.relative_to(project)
    )
    return None if is_left_out else target
