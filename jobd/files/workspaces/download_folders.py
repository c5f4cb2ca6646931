"""Follow the folders that you download as a whole, because your additions there are sent.

The files that such a folder had before are no additions, and nor is a download with `--to`.
A folder with files of the project itself, such as `src`, keeps Git's rules.
"""

from __future__ import annotations

import stat
from collections.abc import Collection, Iterable, Iterator
from functools import partial
from itertools import filterfalse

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
    belongings, known = local.belongings, set(local.belongings.downloaded)
    folders = {path for path in _whole_folders(entries, whole_paths) if not is_inside(known, path)}
    if folders:
        folders -= _folders_of_project(local, received)
    outermost = sorted(path for path in folders if path.rpartition("/")[0] not in folders)
    if not outermost:
        return
    strangers = unknown_paths(local.folder, outermost, {*received, *known})
    belongings.strangers = sorted({*belongings.strangers, *strangers})
    belongings.downloaded = [*outermost, *filterfalse(partial(is_inside, outermost), known)]
    local.save()


def _whole_folders(entries: Iterable[FileEntry], whole_paths: Collection[str]) -> set[str]:
    folders = folders_of(entry.path for entry in entries)
    return folders if "" in whole_paths else set(filter(partial(is_inside, whole_paths), folders))


def _folders_of_project(local: LocalWorkspace, received: Received) -> set[str]:
    """Return the folders that have files of the project itself."""
    own = (path for path in local.belongings.files if path not in received)
    files = (path for path in own if (local.folder / path).is_file())
    return folders_of(filterfalse(is_placeholder, files))


def keep_apart(local: LocalWorkspace, destination: str, entries: Iterable[FileEntry]) -> None:
    """Note a download to a place of your choice inside the project."""
    belongings = local.belongings
    if belongings.dockerfile or is_inside(belongings.downloaded, destination):
        paths = {f"{destination}/{entry.path.partition('/')[0]}" for entry in entries}
        belongings.strangers = sorted({*belongings.strangers, *paths})
        local.save()


def additions(local: LocalWorkspace, received: Received) -> Iterator[str]:
    """Yield the outermost paths that you have put into downloaded folders."""
    belongings = local.belongings
    known = {*received, *belongings.strangers} if belongings.downloaded else ()
    folders = (path for path, receipt in received.receipts.items() if stat.S_ISDIR(receipt.kind))
    return unknown_paths(local.folder, belongings.downloaded, known, folders)
