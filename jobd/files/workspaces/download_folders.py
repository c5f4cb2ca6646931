"""Follow the folders that you download as a whole, because your additions there are sent.

The files that such a folder had before are no additions, and nor is a download with `--to`.
"""

from __future__ import annotations

import stat
from collections.abc import Collection, Iterable, Iterator

from actors.core.files.listing import FileEntry
from actors.core.files.nesting import folders_of, is_inside
from jobd.files.downloads.received import Received
from jobd.files.workspaces.listing import unknown_paths
from jobd.files.workspaces.local_workspace import LocalWorkspace


def take_folders(
    local: LocalWorkspace,
    received: Received,
    whole_paths: Collection[str],
    entries: Iterable[FileEntry],
) -> None:
    """Note the folders of a download that are at or below its `whole_paths`."""
    belongings, folders = local.belongings, folders_of(entry.path for entry in entries)
    outermost = {folder for folder in folders if "/" not in folder} if "" in whole_paths else ()
    known = set(belongings.downloaded)
    new = sorted(f for f in folders & {*whole_paths, *outermost} if not is_inside(known, f))
    if not new:
        return
    strangers = unknown_paths(local.folder, new, {*received, *known})
    belongings.strangers = sorted({*belongings.strangers, *strangers})
    belongings.downloaded = [*new, *(folder for folder in known if not is_inside(new, folder))]
    local.save()


def keep_apart(local: LocalWorkspace, destination: str, entries: Iterable[FileEntry]) -> None:
    """Note a download to a place of your choice inside the project."""
    belongings = local.belongings
    if is_inside(belongings.downloaded, destination):
        paths = {f"{destination}/{entry.path.partition('/')[0]}" for entry in entries}
        belongings.strangers = sorted({*belongings.strangers, *paths})
        local.save()


def additions(local: LocalWorkspace, received: Received) -> Iterator[str]:
    """Yield the outermost paths that you have put into downloaded folders."""
    belongings = local.belongings
    known = {*received, *belongings.strangers} if belongings.downloaded else ()
    folders = (path for path, receipt in received.receipts.items() if stat.S_ISDIR(receipt.kind))
    return unknown_paths(local.folder, belongings.downloaded, known, folders)
