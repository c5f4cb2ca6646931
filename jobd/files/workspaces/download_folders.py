"""Follow the folders that you download as a whole, because your additions there are sent.

The files that such a folder had before are no additions, and nor is a download with `--to`.
A folder with files of the project itself, such as `src`, keeps Git's rules.
"""

from __future__ import annotations

import stat
from collections.abc import Collection, Iterable, Iterator

from actors.core.files.listing import FileEntry
from actors.core.files.nesting import folders_of, is_inside
from jobd.files.choosing.selection import is_placeholder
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
    known = set(belongings.downloaded)
    folders = {f for f in folders if "" in whole_paths or is_inside(whole_paths, f)}
    if not (folders := {folder for folder in folders if not is_inside(known, folder)}):
        return
    sent = (path for path in belongings.files if path not in received and not is_placeholder(path))
    folders -= folders_of(path for path in sent if (local.folder / path).is_file())
    new = sorted(folder for folder in folders if folder.rpartition("/")[0] not in folders)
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
