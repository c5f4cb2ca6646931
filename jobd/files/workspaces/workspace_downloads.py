"""Bring only the changes when a job's files go into the local folder of the job's workspace."""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping
from pathlib import Path, PurePosixPath
from typing import Any

from actors.core.files.listing import FileEntry
from actors.core.files.patterns import Patterns
from actors.folders.resuming import status_of, version_of
from jobd.files.downloads.received import Received
from jobd.files.downloads.sent_sets import Sent
from jobd.files.local_paths import artifact_paths
from jobd.files.workspaces.local_workspace import LocalWorkspace, Receipt, contents_of


class WorkspaceDownload:
    """One download. If the job's set `is_complete`, it has all of the job's artifacts."""

    def __init__(
        self, local: LocalWorkspace, job: Mapping[str, Any], sent: Sent, *, is_complete: bool
    ) -> None:
        self._local = local
        self._sent = sent
        self._job_id = job["id"]
        self._artifacts = Patterns(artifact_paths(job["spec"]) if is_complete else ())

    @classmethod
    def of(
        cls, folder: Path, job: Mapping[str, Any], sent: Sent, *, is_complete: bool
    ) -> WorkspaceDownload | None:
        """Return None unless the job has run in this folder's workspace."""
        local, workspace = LocalWorkspace(folder), job["spec"].get("workspace")
        is_own = workspace and local.is_for(workspace["id"])
        return cls(local, job, sent, is_complete=is_complete) if is_own else None

    def is_known(self, entry: FileEntry, *, overwrite: bool) -> bool:
        """Return whether a file has been downloaded before, so that the local file can stay."""
        receipt = self._local.receipts.get(entry.path)
        if entry.kind != "file" or receipt is None or receipt.contents != contents_of(entry):
            return False
        state = self._local.state_of(entry.path)
        if state == "edited":  # if the job got that edit, it has written the old version again
            return not overwrite and entry.path not in self._sent.originals.entries
        return state == "unchanged"

    def finish(
        self,
        entries: Iterable[FileEntry],
        listed: Container[str],
        wanted: Patterns,
        received: Received,
    ) -> None:
        """Note the files that are now as in the job."""
        local = self._local
        for entry in entries:
            if self._is_download(entry, listed, received) and (
                status := status_of(local.folder / entry.path)
            ):
                local.receipts.pop(entry.path, None)
                local.receipts[entry.path] = Receipt(
                    version_of(status),
                    contents_of(entry),
                    self._job_id,
                    whole_folder=self._whole_folder(entry.path, wanted),
                )
        local.save_receipts()

    def forget_missing(self, paths: Iterable[str]) -> None:
        """Stop counting these paths as downloads, unless they still have their files."""
        for path in paths:
            if self._local.version_of(path) is None:
                self._local.receipts.pop(path, None)
        self._local.save_receipts()

    def _whole_folder(self, path: str, wanted: Patterns) -> str:
        for folder in map(str, reversed(PurePosixPath(path).parents[:-1])):
            if self._artifacts.covers(folder) and wanted.covers(folder):
                return folder
        return ""

    def _is_download(self, entry: FileEntry, listed: Container[str], received: Received) -> bool:
        """A file that has merely come back as it was sent is still the user's own."""
        if entry.kind == "directory" or entry.path not in listed:
            return False
        is_written = received.job_of(entry.path) is not None
        return is_written or entry.path not in self._sent.originals.entries
