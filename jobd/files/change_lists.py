"""Tell a job's lasting folder the facts about your folder that the files don't show."""

from __future__ import annotations

import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

import msgspec

from actors.core.files.workspace_update import CHANGES_FILE, LOCAL_STATE, LocalChanges
from jobd.files.sources import Source


def with_changes(
    job: dict[str, Any], changes: LocalChanges, send: Callable[[Source], str]
) -> dict[str, Any]:
    """Return a job with this list of changes, in place of that of the job that it resumes."""
    files = [entry for entry in job.get("files") or () if not _has_changes(entry)]
    if changes == LocalChanges() and job.get("workspace"):
        return job | {"files": files}
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, CHANGES_FILE).write_bytes(msgspec.json.encode(changes, order="sorted"))
        label = "the list of your changes"
        digest = send(Source(label, Path(folder), "", is_temporary=True, is_bookkeeping=True))
    return job | {"files": [*files, {"set": digest, "target": LOCAL_STATE}]}


def _has_changes(entry: object) -> bool:
    return isinstance(entry, dict) and entry.get("target") == LOCAL_STATE
