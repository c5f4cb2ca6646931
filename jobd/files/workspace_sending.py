"""Send a folder to its workspace: its files without the downloads, and a list of its changes.

The files alone can't show whether a missing file was deleted or merely left out. So the list names
every path that was ever sent and is now gone, and a cancelled run loses no deletion.
"""

from __future__ import annotations

import os
import shlex
import tempfile
from collections.abc import Callable, Collection
from pathlib import Path, PurePosixPath
from typing import Any

import msgspec
from msgspec.structs import replace

from actors.core.files.workspace_update import CHANGES_FILE, LOCAL_STATE, LocalChanges
from actors.model.notice import Notice
from jobd.files.earlier_downloads import earlier_downloads
from jobd.files.local_workspace import LocalWorkspace
from jobd.files.outputs import EarlierJobs
from jobd.files.sent_sets import Sent
from jobd.files.sizes import some_of
from jobd.files.sources import Source, with_sets
from jobd.notices import report


def with_workspace_sets(
    job: dict[str, Any],
    start: Path,
    send: Callable[[Source], str],
    earlier: EarlierJobs,
    local: LocalWorkspace,
    *,
    is_dry_run: bool,
) -> dict[str, Any]:
    """Like `with_sets`, for a job whose `project` is the local folder of its workspace."""
    receipts = dict(local.receipts)
    states = {path: local.review(path) for path in receipts}
    unchanged = [path for path, state in states.items() if state == "unchanged"]
    deleted = [path for path, state in states.items() if state == "deleted"]
    unsent = [*unchanged, *deleted]  # a deleted download may have left an empty folder
    if local.sent:  # a new workspace starts with the downloads, like a fresh folder
        earlier = earlier._replace(workspace=local.folder)
    sent: dict[str, Any] = with_sets(
        job, start, lambda source: send(_without(source, local.folder, unsent)), earlier
    )
    paths = Sent(sent, local.folder).originals.entries
    downloads = {*unchanged, *earlier_downloads(local.folder, ["."], among=paths)}
    edited = (path for path, state in states.items() if state == "edited" and path in paths)
    changes = LocalChanges(
        gone=frozenset(local.gone(paths)),
        downloads=frozenset(downloads.intersection(paths)),
        edited_downloads={path: local.receipts[path].job_id for path in edited},
    )
    if not is_dry_run:
        local.note_sent(paths)
        if local.receipts != receipts:
            local.save_receipts()
        if new := [path for path in deleted if not local.receipts[path].is_deletion_reported]:
            _report_once(local, new)
    files = [entry for entry in sent["files"] if not _has_changes(entry)]  # of a resumed job
    return sent | {"files": files + _entries_for(changes, send)}


def _without(source: Source, top: Path, downloads: Collection[str]) -> Source:
    """Leave the downloads out of a folder. A file that the user has named is always sent."""
    if source.name or source.is_temporary or not source.path.is_relative_to(top):
        return source
    prefix = "".join(f"{name}/" for name in source.path.relative_to(top).parts)
    inside = tuple(path.removeprefix(prefix) for path in downloads if path.startswith(prefix))
    return source._replace(outputs=source.outputs._replace(in_workspace=inside))


def _has_changes(entry: object) -> bool:
    return isinstance(entry, dict) and entry.get("target") == LOCAL_STATE


def _entries_for(changes: LocalChanges, send: Callable[[Source], str]) -> list[dict[str, str]]:
    if changes == LocalChanges():
        return []
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, CHANGES_FILE).write_bytes(msgspec.json.encode(changes, order="sorted"))
        label = "the list of your changes"
        digest = send(Source(label, Path(folder), "", is_temporary=True, is_bookkeeping=True))
    return [{"set": digest, "target": LOCAL_STATE}]


def _report_once(local: LocalWorkspace, deleted: list[str]) -> None:
    """Say that the workspace still has some deleted downloads, and note that."""
    tops = sorted({_outermost_missing(local, path) for path in deleted})
    folder = "." if local.folder == Path.cwd() else str(local.folder)
    line = shlex.join(["jobctl", "run", "--workspace", folder, "--", "rm", "-rf", "--", *tops[:20]])
    text = (
        f"you have deleted your download of {some_of(tops)}, but the workspace still has it, and "
        "--get would bring it back"
    )
    report(Notice("workspace_keeps_download", text, f"to delete it there too, run `{line}`"))
    for path in deleted:
        local.receipts[path] = replace(local.receipts[path], is_deletion_reported=True)
    local.save_receipts()


def _outermost_missing(local: LocalWorkspace, path: str) -> str:
    """A folder that was downloaded only in part has files of which the user knows nothing."""
    whole = local.receipts[path].whole_folder or path
    for folder in reversed(PurePosixPath(path).parents[:-1]):
        if folder.is_relative_to(whole) and not os.path.lexists(local.folder / folder):
            return str(folder)
    return path
