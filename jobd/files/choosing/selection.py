"""Find the files to send for a path that a user named, and reject likely mistakes."""

from __future__ import annotations

import itertools
import os
import re
from collections import Counter
from collections.abc import Collection
from pathlib import Path
from typing import Final, NamedTuple

from actors import limits
from actors.core.files.listing import check_size
from actors.core.files.nesting import is_inside
from actors.core.text.sizes import size_text
from actors.errors import InvalidInput, TooLarge
from actors.folders.packing import Found, is_folder, walk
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

_NAMED: Final = 3  # of the largest folders, in an error
_ALL_IGNORED: Final = "all_files_ignored"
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

    def as_part(self) -> Selection:
        """Stop reporting a folder as empty, because the job gets other files of it."""
        return self._replace(notices=[each for each in self.notices if each.code != _ALL_IGNORED])


def is_placeholder(path: str) -> bool:
    """Return whether a file may only be there to keep its folder in Git, or to explain it."""
    return bool(_PLACEHOLDER_OR_README.fullmatch(path.rpartition("/")[2]))


def select_folder(folder: Path, *, is_addition: bool = False) -> Selection:
    """Return the contents of a folder without the ignored paths. Raises InvalidInput, TooLarge.

    A folder `is_addition` if one around it is sent too, so it was named for its ignored files.
    """
    check_not_home(folder)
    found, left_out, _ = selection = _select_named(folder, is_addition)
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


def _select_named(folder: Path, is_addition: bool) -> Selection:
    """Select a folder, which the rules above it must not leave empty. Raises InvalidInput."""
    usual = _select(folder, "all")
    if all(map(is_never_needed, usual.left_out.get(IGNORED, ()))):
        return usual
    if is_addition:
        whole = _select(folder, "none")
        if len(whole.found) > len(usual.found) and ENVIRONMENT not in whole.left_out:
            return whole
    if _has_more_than(_PLACEHOLDER_OR_README, usual):
        return usual
    if _has_more_than(_PLACEHOLDER_OR_README, whole := _select(folder, "specific")):
        return whole
    if _has_more_than(_PLACEHOLDER, usual):
        return usual
    if _has_more_than(_PLACEHOLDER, whole := _select(folder, "none")):
        return whole
    remedy = f"To send its files, add the line `!*` to {folder / JOBDIGNORE}"
    usual.notices.append(Notice(_ALL_IGNORED, f"the contents of {folder} are ignored", remedy))
    return usual


def _select(folder: Path, above: Above) -> Selection:
    rules = IgnoreRules(folder, above)
    left_out: dict[str, list[str]] = {}

    def keep(path: str, is_a_folder: bool) -> bool:
        reason = rules.reason_to_leave_out(path, is_a_folder)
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
