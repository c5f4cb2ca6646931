"""Withdraw the answers that a run's `--use` contradicts, so that their questions come up again."""

from __future__ import annotations

from collections.abc import Callable

from msgspec.structs import replace

from jobd.files.answers import Side
from jobd.files.workspaces.belongings import Belongings
from jobd.files.workspaces.download_states import Downloads


def withdraw_answers(
    belongings: Belongings, downloads: Downloads, new_side: Callable[[str], Side | None]
) -> bool:
    """Return whether any answer was withdrawn. What a run has done for an answer stays done."""
    received = downloads.received
    edits = [p for p in downloads.yours if _is_opposite(downloads.side_of(p), new_side, p)]
    for path in edits:
        received.change(path, answer=None)

    choices = {path: received.receipts[path].choice for path in downloads.unchanged}
    declined = {path: choice for path, choice in choices.items() if choice and choice.is_declined}
    wanted = [path for path in declined if new_side(path) == "mine"]
    for path in wanted:
        received.change(path, choice=replace(declined[path], is_declined=False))

    deleted = [path for path in belongings.kept() if new_side(path) == "mine"]
    deleted += [path for path in belongings.given_up if new_side(path) == "theirs"]
    belongings.doubt_again(deleted)
    return bool(edits or wanted or deleted)


def _is_opposite(side: Side | None, new_side: Callable[[str], Side | None], path: str) -> bool:
    return side is not None and new_side(path) not in (None, side)
