"""Warn of imported modules that jobs don't get, because an optional import would hide the loss."""

from __future__ import annotations

import os
from functools import lru_cache
from pathlib import Path
from typing import Final

from actors.errors import InvalidInput, TooLarge
from actors.model.notice import Notice
from jobd.files.choosing.selection import select_folder, select_modules
from jobd.files.sizes import some_of
from jobd.notices import report_once

_LIBRARY: Final = Path(os.__file__).parent.resolve()  # a project may contain its interpreter


def warn_of_unsent(sources: tuple[Path, ...], imported: frozenset[str]) -> None:
    """Warn once of the imported files that are inside these sources, but sent with none."""
    if unsent := _unsent(sources, imported):
        text = (
            f"this process imported {some_of(unsent)}, but jobs don't get ignored files, so they "
            "may behave differently"
        )
        remedy = "to send a file or folder, add `!NAME` to a .jobdignore beside it"
        report_once(Notice("module_not_sent", text, remedy))


@lru_cache(maxsize=64)
def _unsent(sources: tuple[Path, ...], imported: frozenset[str]) -> list[str]:
    files = {Path(file).resolve() for file in imported}
    inside, sent = set(), set(sources)
    for folder in filter(Path.is_dir, sources):
        if own := {file for file in files if file.is_relative_to(folder)}:
            inside |= own
            sent |= _sent_from(folder)
    unsent = [each for each in inside - sent if each.exists() and _LIBRARY not in each.parents]
    return sorted(map(str, unsent))


def _sent_from(folder: Path) -> set[Path]:
    try:
        selection = select_folder(folder)
    except (InvalidInput, TooLarge):  # a function's own package is still sent, without its data
        selection = select_modules(folder)
    return {folder / each.path for each in selection.found}
