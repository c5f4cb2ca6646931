"""Find the files to send for a path that a user named, and reject likely mistakes."""

from __future__ import annotations

import itertools
import os
import re
from collections import Counter
from collections.abc import Callable, Collection
from functools import cache, partial
from pathlib import Path
from typing import Final, NamedTuple

from actors import limits
from actors.core.files.listing import check_size
from actors.core.files.nesting import is_inside
from actors.core.python.variables import OUTER_PROJECTS, OWN_PACKAGE
from actors.core.text.sizes import size_text
from actors.errors import InvalidInput, TooLarge
from actors.folders.walking import Found, is_folder, walk
from actors.model.notice import Notice
from jobd.files.choosing.ignore import (
    ENVIRONMENT,
    GITIGNORE,
    IGNORED,
    JOBDIGNORE,
    Above,
    IgnoreRules,
    is_never_needed,
)
from jobd.files.choosing.repository import is_repository

_NAMED: Final = 3  # of the largest folders, in an error
# The files that keep an otherwise ignored folder in Git.
_PLACEHOLDER: Final = re.compile(r"\.gitignore|\.(git)?keep")
_PLACEHOLDER_OR_README: Final = re.compile(rf"{_PLACEHOLDER.pattern}|(?i:readme(\.\w+)?)")
_SUBPACKAGE: Final = re.compile(r"\w+")
_MODULE: Final = re.compile(r"\w+\.py")


class Selection(NamedTuple):
    """The files of one source, the paths that were left out, by reason, and notices."""

    found: list[Found]
    left_out: dict[str, list[str]]
    notices: list[Notice]

    def besides(self, sent: Collection[str]) -> Selection:
        """Stop reporting paths as left out that are `sent` separately."""
        left_out = {}
        for reason, paths in self.left_out.items():
            if missing := [path for path in paths if not is_inside(sent, path)]:
                left_out[reason] = missing
        return self._replace(left_out=left_out)


def is_placeholder(path: str) -> bool:
    """Return whether a file may only be there to keep its folder in Git, or to explain it."""
    return bool(_PLACEHOLDER_OR_README.fullmatch(path.rpartition("/")[2]))


def is_sent_whole(folder: Path, place: str, start: Path) -> bool:
    """Return whether Git's rules leave out nothing of a folder that a job gets at `place`.

    They still apply to a project: the folder in which you work, a folder around that one, a folder
    that becomes the job's own, and the code that JobD adds.
    """
    if place.partition("/")[0] in (OWN_PACKAGE, OUTER_PROJECTS) or not place:
        return False
    return not any(Path(os.path.realpath(here)).is_relative_to(folder) for here in (start, "."))


def select_folder(folder: Path, *, is_whole: bool = False) -> Selection:
    """Return the contents of a folder without the ignored paths. Raises InvalidInput, TooLarge.

    With `is_whole`, the files that only Git ignores are included, unless the folder is the top of a
    repository.
    """
    check_not_home(folder)
    select = _select_whole if is_whole and not is_repository(folder) else _select_project
    found, left_out, _ = selection = select(folder)
    if environments := sorted(left_out.get(ENVIRONMENT, ())):
        raise InvalidInput(
            f"{folder} contains installed packages, which are large and rarely work on another "
            f"machine: {', '.join(environments[:_NAMED])}",
            remedy=f"Add the line `{environments[0]}` to .gitignore or {JOBDIGNORE}. To send the "
            f"folder anyway, add `!{environments[0]}` to {JOBDIGNORE}.",
        )
    check_sendable(folder, found, JOBDIGNORE)
    return selection


def check_not_home(folder: Path) -> None:
    """Raise InvalidInput for a folder that contains the user's home directory."""
    if Path(os.path.realpath(os.path.expanduser("~"))).is_relative_to(folder):  # noqa: PTH111
        raise InvalidInput(
            f"{folder} is your home directory or contains it, so it was not sent",
            remedy="Change to your project's folder, or name the files that the job needs.",
        )


def check_sendable(folder: Path, found: list[Found], ignore_file: str) -> None:
    """Raise TooLarge unless a folder's files fit into a set."""
    try:
        check_size(len(found), sum(each.stat.st_size for each in found))
    except TooLarge as error:
        raise TooLarge(
            f"{folder} is too large to send: {error.message}",
            remedy=f"Leave something out with {ignore_file}. The largest parts are "
            f"{_largest(found)}.",
        ) from None


def select_modules(package: Path) -> Selection:
    """Return the Python files of a package that aren't ignored. Raises InvalidInput."""
    rules = IgnoreRules(package)
    unusable: list[str] = []

    def keep(path: str, is_a_folder: bool) -> bool:
        is_code = (_SUBPACKAGE if is_a_folder else _MODULE).fullmatch(path.rpartition("/")[2])
        if not is_code or rules.reason_to_leave_out(path, is_a_folder):
            return False
        file = f"{package}/{path}"
        if os.path.islink(file) or not os.access(file, os.R_OK):  # noqa: PTH114 - Path is slow
            unusable.append(path)
            return False
        return True

    found = list(walk(package, keep=keep, skipped=[]))
    return Selection(found, {"a link, or not readable": unusable} if unusable else {}, [])


def _select_whole(folder: Path) -> Selection:
    """Select a folder with the files that Git ignores, apart from credentials and environments."""
    usual, lifted = IgnoreRules(folder), cache(partial(IgnoreRules, folder, "none"))

    def reason_for(path: str, is_a_folder: bool) -> str:
        if (reason := usual.reason_to_leave_out(path, is_a_folder)) != IGNORED:
            return reason
        asks_git = usual.is_in_inner_repository(path)
        reason = lifted().reason_to_leave_out(path, is_a_folder, asks_git=asks_git)
        return IGNORED if reason == ENVIRONMENT else reason

    return _select(folder, usual, reason_for)


def _select_project(folder: Path) -> Selection:
    """Select a folder as Git lists it, unless the rules above it would leave it empty."""

    def select(above: Above) -> Selection:
        rules = IgnoreRules(folder, above)
        return _select(folder, rules, rules.reason_to_leave_out)

    usual = select("all")
    if all(map(is_never_needed, usual.left_out.get(IGNORED, ()))):
        return usual
    if _has_more_than(_PLACEHOLDER_OR_README, usual):
        return usual
    if _has_more_than(_PLACEHOLDER_OR_README, wider := select("specific")):
        return wider
    return usual if _has_more_than(_PLACEHOLDER, usual) else select("none")


def _select(folder: Path, rules: IgnoreRules, reason_for: Callable[[str, bool], str]) -> Selection:
    left_out: dict[str, list[str]] = {}

    def keep(path: str, is_a_folder: bool) -> bool:
        reason = reason_for(path, is_a_folder)
        if reason == ENVIRONMENT and not _has_files_to_send(folder, path, rules):
            reason = IGNORED
        if reason:
            left_out.setdefault(reason, []).append(f"{path}/" if is_a_folder else path)
        return not reason

    found = list(itertools.islice(walk(folder, keep=keep), limits.FILE_SET_ENTRIES + 1))
    return Selection(found, left_out, rules.notices)


def _has_more_than(names: re.Pattern[str], selection: Selection) -> bool:
    return not all(
        is_folder(each.stat) or names.fullmatch(each.path.rpartition("/")[2])
        for each in selection.found
    )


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
