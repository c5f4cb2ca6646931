"""Follow the ignored files that reach a workspace through a build, because Docker sends them too.

A later build updates them. A command has no image, so it is sent those that you have changed.
"""

from __future__ import annotations

from collections.abc import Container, Mapping
from typing import Any

from actors.folders.resuming import status_of
from jobd.files.downloads.sent_sets import listing_sent_from
from jobd.files.workspaces.local_workspace import LocalWorkspace


def note_build(local: LocalWorkspace, job: Mapping[str, Any], sent: Container[str]) -> None:
    """Note the files of a job's build that aren't `sent` to its workspace too."""
    if not isinstance(build := job.get("build"), dict):
        return
    listing = listing_sent_from(build.get("set", ""), local.folder) or ()
    built = (e.path for e in listing if e.kind != "directory" and e.path not in sent)
    local.belongings.built = {path: _modified_ns(local, path) for path in built}


def take_changed(local: LocalWorkspace) -> None:
    """Let the built files that you have changed or deleted belong to the project."""
    belongings = local.belongings
    changed = [p for p, time_ns in belongings.built.items() if _modified_ns(local, p) != time_ns]
    belongings.ignored += changed
    for path in changed:
        del belongings.built[path]


def _modified_ns(local: LocalWorkspace, path: str) -> int:
    status = status_of(f"{local.folder}/{path}")
    return 0 if status is None else status.st_mtime_ns
