"""Read what releases up to 0.9.0 have stored about the paths that were sent to a workspace."""

from __future__ import annotations

import os
from pathlib import Path

import msgspec

from actors.core.files.nesting import is_inside
from jobd.files.choosing.ignore import IgnoreRules
from jobd.files.downloads.earlier_receipts import earlier_receipts
from jobd.files.folder_state import read_state
from jobd.files.workspaces.belongings import Belongings, NamedPath
from jobd.files.workspaces.listing import unknown_paths


class _SentContents(msgspec.Struct):
    files: dict[str, str] = {}
    named: dict[str, str] = {}
    ignored: set[str] = set()
    outside: dict[str, tuple[bytes, str]] = {}


def belongings_of_0_9_0(folder: Path) -> Belongings:
    """Return the belongings of a folder, which are empty if it has no such records."""
    sent, receipts = read_state(folder, "sent", list[str]) or [], earlier_receipts(folder)
    contents = read_state(folder, "contents", _SentContents)  # 0.8.0 had none
    known, rules = contents or _SentContents(), IgnoreRules(folder)
    belongings = Belongings(named=dict.fromkeys(known.named, NamedPath()))
    belongings.named |= {
        place: NamedPath(source, False) for place, (source, _) in known.outside.items()
    }
    for path in sent:
        is_folder = os.path.isdir(folder / path)  # noqa: PTH112 - never raises
        if is_inside(known.ignored, path) or rules.outermost_left_out(path, is_folder):
            if path in known.files or (contents is None and not is_folder):
                belongings.ignored.append(path)
        elif os.path.lexists(folder / path) or path in known.files:
            belongings.files.append(path)
        else:
            belongings.gone.append(path)
    belongings.downloaded = sorted({each.whole_folder for each in receipts.values()} - {""})
    belongings.strangers = list(unknown_paths(folder, belongings.downloaded, receipts))
    return belongings
