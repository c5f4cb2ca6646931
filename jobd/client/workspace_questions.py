"""Ask a workspace's node about its files, for a run or after a download.

No answer is ever required. The node checks the open questions when the next run starts.
"""

from __future__ import annotations

import os
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import msgspec

from actors.errors import JobdError
from actors.model.workspace_files import AskedFile, HeldFile
from jobd.client.endpoints import Ops
from jobd.client.flow import Call
from jobd.files.downloads.download import Download
from jobd.files.workspaces.chosen_downloads import choose
from jobd.files.workspaces.local_workspace import LocalWorkspace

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


def has_artifacts(call: Call, job_id: str) -> bool:
    """Return whether the cluster still has a job's artifacts."""
    with suppress(JobdError):
        return bool(call(Ops.list_results(job_id, limit=1))["items"])
    return False


def note_choices(
    call: Call,
    folder: Path,
    job_id: str,
    job: Mapping[str, Any] | None,
    plans: Iterable[Download],
    *,
    is_current: bool,
) -> None:
    """Remember the downloads into a workspace's local folder that the workspace doesn't have.

    A download `is_current` if it has its folder's files as they are now, as with `--get`.
    """
    if (local := LocalWorkspace.around(folder)) is None:
        return
    with suppress(JobdError):  # the download itself has succeeded
        if (mark := local.mark()) is None:
            return
        inside = Path(os.path.realpath(folder)).relative_to(local.folder)
        is_own = job is not None and job["spec"].get("workspace") == {"id": mark.id}
        if is_own and not inside.parts and (is_current or _is_newest(call, mark.id, job_id)):
            return
        entries = [entry for plan in plans for entry in plan.downloads()]
        choose(local, inside, entries, job_id, lambda files: ask_workspace(call, mark.id, files))


def _is_newest(call: Call, workspace_id: str, job_id: str) -> bool:
    found = call(Ops.get_workspace(workspace_id))
    return bool(found["last_job"] == job_id)
