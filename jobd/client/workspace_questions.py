"""Ask a workspace's node about its files, for a run or after a download.

No answer is ever required. The node checks the open questions when the next run starts.
"""

from __future__ import annotations

import os
import time
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import msgspec

from actors.errors import JobdError
from actors.model.workspace_files import AskedFile, HeldFile
from jobd.client.endpoints import Ops
from jobd.client.flow import Call
from jobd.files.downloads.received import Received
from jobd.files.workspaces.download_folders import keep_apart, take_folders
from jobd.files.workspaces.local_workspace import LocalWorkspace
from jobd.files.workspaces.workspace_downloads import choose

if TYPE_CHECKING:  # a run that downloads nothing needn't load it
    from jobd.files.downloads.download import Download

_ASKING_S: Final = 5.0
_FILES_IN_REQUEST: Final = 5000
_CHUNKS_IN_REQUEST: Final = 10_000


def ask_workspace(call: Call, workspace_id: str, files: Sequence[AskedFile]) -> dict[str, HeldFile]:
    """Return the answers that the node can give within a few seconds."""
    held: dict[str, HeldFile] = {}
    until_s = time.monotonic() + _ASKING_S
    with suppress(JobdError):  # a node that is away, or a token that may not ask
        for page in _pages(files):
            asked = Ops.compare_workspace(workspace_id, body=msgspec.json.encode({"files": page}))
            held |= msgspec.convert(call(asked)["files"], dict[str, HeldFile])
            if not held or time.monotonic() > until_s:
                break
    return held


def _pages(files: Iterable[AskedFile]) -> Iterator[list[AskedFile]]:
    page: list[AskedFile] = []
    chunks = 0
    for file in files:
        page.append(file)
        chunks += len(file.chunks or ())
        if len(page) == _FILES_IN_REQUEST or chunks >= _CHUNKS_IN_REQUEST:
            yield page
            page, chunks = [], 0
    if page:
        yield page


def note_download(
    call: Call,
    received: Received,
    job: Mapping[str, Any] | None,
    plans: Iterable[Download],
    whole_paths: Collection[str],
    *,
    is_current: bool,
) -> None:
    """Note what a download into a workspace's local folder means for its later runs.

    A download `is_current` if it has its folder's files as they are now, as with `--get`.
    """
    if (local := LocalWorkspace.around(received.folder)) is None:
        return
    with suppress(JobdError):  # the download itself has succeeded
        entries = [entry for plan in plans for entry in plan.downloads()]
        if inside := Path(os.path.realpath(received.folder)).relative_to(local.folder).parts:
            keep_apart(local, "/".join(inside), entries)
            return
        take_folders(local, received, whole_paths, entries)
        if job is None or not local.is_for(id_ := job["spec"].get("workspace", {}).get("id")):
            return
        is_newest = is_current or call(Ops.get_workspace(id_))["last_job"] == job["id"]
        choose(received, entries, None if is_newest else partial(ask_workspace, call, id_))
