"""Find the files to send for a path that a user named, and reject likely mistakes."""

from __future__ import annotations

import itertools
import os
from collections import Counter
from pathlib import Path
from typing import Final, NamedTuple

from actors import limits
from actors.core.files.listing import check_size
from actors.errors import InvalidInput, TooLarge
from actors.folders.packing import Found, is_folder, walk
from jobd.files.ignore import ENVIRONMENT, GITIGNORE, IGNORED, JOBDIGNORE, IgnoreRules
from jobd.files.sizes import size_text

_NAMED: Final = 3  # of the largest folders, in an error


class Selection(NamedTuple):
    """The files of one source, the paths that were left out, by reason, and warnings."""

    found: list[Found]
    left_out: dict[str, list[str]]
    warnings: list[str]


def select_folder(folder: Path) -> Selection:
    """Return the contents of a folder without the ignored paths. Raises InvalidInput, TooLarge."""
    if Path(os.path.realpath(os.path.expanduser("~"))).is_relative_to(folder):  # noqa: PTH111
        raise InvalidInput(
            f"{folder} is your home directory or contains it, so it was not sent",
            remedy="Change to your project's folder, or name the files that the job needs.",
        )
    rules = IgnoreRules(folder)
    left_out: dict[str, list[str]] = {}

    def keep(path: str, is_a_folder: bool) -> bool:
        reason = rules.reason_to_leave_out(path, is_a_folder)
        if reason == ENVIRONMENT and not _has_files_to_send(folder, path, rules):
            reason = IGNORED
        if reason:
            left_out.setdefault(reason, []).append(f"{path}/" if is_a_folder else path)
        return not reason

    found = list(itertools.islice(walk(folder, keep=keep), limits.FILE_SET_ENTRIES + 1))
    if environments := sorted(left_out.get(ENVIRONMENT, ())):
        raise InvalidInput(
            f"{folder} contains installed packages, which are large and rarely work on another "
            f"machine: {', '.join(environments[:_NAMED])}",
            remedy=f"Add the line `{environments[0]}` to .gitignore or {JOBDIGNORE}. To send the "
            f"folder anyway, add `!{environments[0]}` to {JOBDIGNORE}.",
        )
    try:
        check_size(len(found), sum(each.stat.st_size for each in found))
    except TooLarge as error:
        raise TooLarge(
            f"{folder} is too large to send: {error.message}",
            remedy=f"Leave something out with {JOBDIGNORE}. The largest parts are "
            f"{_largest(found)}.",
        ) from None
    if IGNORED in left_out and all(map(_is_placeholder, found)):
        rules.warnings.append(
            f"every file in {folder} is ignored. To send some, add a line such as `!*.csv` to "
            f"{folder / JOBDIGNORE}"
        )
    return Selection(found, left_out, rules.warnings)


def _is_placeholder(found: Found) -> bool:
    return is_folder(found.stat) or found.path.rpartition("/")[2] in (GITIGNORE, ".gitkeep")


def _has_files_to_send(folder: Path, environment: str, rules: IgnoreRules) -> bool:
    """Return whether an environment isn't ignored from within, as those of uv and conda are."""

    def keep(path: str, is_a_folder: bool) -> bool:
        return rules.reason_to_leave_out(path, is_a_folder) in ("", ENVIRONMENT)

    return any(
        not is_folder(each.stat) and each.path != f"{environment}/{GITIGNORE}"
        for each in walk(folder / environment, environment, keep)
    )


def _largest(found: list[Found]) -> str:
    counts: Counter[str] = Counter()
    sizes: Counter[str] = Counter()
    for each in found:
        top = each.path.partition("/")[0]
        counts[top] += 1
        sizes[top] += each.stat.st_size
    by = counts if len(found) > limits.FILE_SET_ENTRIES else sizes
    return ", ".join(
        f"{top} ({counts[top]:,} files, {size_text(sizes[top])})"
        for top, _ in by.most_common(_NAMED)
    )
