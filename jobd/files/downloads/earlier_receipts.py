"""Read the lists of downloads that releases up to 0.9.0 have stored in a workspace's folder."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec.structs import replace

from actors.core.files.listing import FileEntry
from actors.core.files.workspace_update import LOCAL_STATE
from actors.folders.resuming import Version, status_of, version_of
from actors.model.workspace_files import AskedFile
from jobd.files.downloads.receipt import Choice, Receipt, contents_of, new_id
from jobd.files.folder_state import MARK, read_state


class EarlierReceipt(msgspec.Struct, array_like=True):
    """A download from the workspace."""

    version: Version
    contents: str
    job_id: str
    unused: str = ""
    was_deleted: bool = False
    was_edited: bool = False
    whole_folder: str = ""


class _Choice(msgspec.Struct, array_like=True):
    version: Version
    job_id: str
    file: AskedFile


def earlier_receipts(folder: Path) -> dict[str, EarlierReceipt]:
    """Return the downloads from a folder's workspace, by path."""
    return read_state(folder, "downloads", dict[str, EarlierReceipt]) or {}


def receipts_of_0_9_0(folder: Path, cached: Mapping[str, Receipt]) -> dict[str, Receipt]:
    """Return the receipts that complete those in the user's cache."""
    workspace_id = ""
    with suppress(OSError, ValueError):
        mark = (folder / LOCAL_STATE / MARK).read_bytes()
        workspace_id = msgspec.json.decode(mark, type=dict[str, str]).get("id", "")
    receipts = {}
    for path, old in earlier_receipts(folder).items():
        kind, size_bytes, modified_ns = old.version
        receipts[path] = replace(
            cached.get(path) or Receipt(*old.version, old.job_id),
            kind=kind,
            size_bytes=size_bytes,
            modified_ns=modified_ns,
            workspace_id=workspace_id,
            contents=old.contents,
            tag=old.job_id if old.was_edited else "",
        )
    for path, choice in (read_state(folder, "choices", dict[str, _Choice]) or {}).items():
        if (status := status_of(folder / path)) and version_of(status) == choice.version:
            file = choice.file
            receipts[path] = Receipt(
                *choice.version,
                choice.job_id,
                workspace_id,
                contents=contents_of(FileEntry(path, chunks=file.chunks or (), target=file.target)),
                chunks=file.chunks,
                target=file.target,
                choice=Choice(new_id(), file.seen, bool(file.seen)),
            )
    return receipts
