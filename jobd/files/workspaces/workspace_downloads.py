"""Bring only the changes when a job's files go into the local folder of the job's workspace.

A download from an older run is a *choice* if the workspace may have another version by then. It
stays one until you answer for it or change it, or until a run changes the workspace's file.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from actors.core.files.listing import FileEntry
from actors.model.workspace_files import AskedFile, HeldFile
from jobd.files.downloads.receipt import Choice, contents_of, new_id
from jobd.files.downloads.received import Origin, Received
from jobd.files.downloads.sent_sets import Sent
from jobd.files.workspaces.local_workspace import LocalWorkspace

Ask = Callable[[Sequence[AskedFile]], Mapping[str, HeldFile]]  # may leave out any answer


class WorkspaceDownload:
    """One download."""

    def __init__(self, received: Received, job: Origin, sent: Sent) -> None:
        self._received, self._job, self._sent = received, job, sent

    @classmethod
    def of(cls, received: Received, job: Mapping[str, Any], sent: Sent) -> WorkspaceDownload | None:
        """Return None unless the job has run in the workspace of the download's folder."""
        workspace = job["spec"].get("workspace")
        is_own = workspace and LocalWorkspace(received.folder).is_for(workspace["id"])
        return cls(received, Origin(job["id"], workspace["id"]), sent) if is_own else None

    def is_known(self, entry: FileEntry, *, overwrite: bool) -> bool:
        """Return whether a file has been downloaded before, so that the local file can stay."""
        receipt = self._received.receipts.get(entry.path)
        if entry.kind != "file" or receipt is None or receipt.contents != contents_of(entry):
            return False
        if (version := self._received.version_of(entry.path)) == receipt.version:
            return receipt.chunks is not None and not receipt.tag
        # If the job got your edit, it has written the old version again.
        return bool(version) and not overwrite and entry.path not in self._sent.originals.entries

    def note_identical(self, entries: Iterable[FileEntry]) -> None:
        """Note the job's files that the folder had already.

        A file that has merely come back as it was sent is still your own. So is any other file
        that no download has written, but from now on runs send your edits to it.
        """
        received = self._received
        for entry in (entry for entry in entries if entry.kind != "directory"):
            path = entry.path
            if received.job_of(path) is not None:
                workspace_id = self._job.workspace_id
                received.change(path, workspace_id=workspace_id, tag="", answer=None)
            elif path in self._sent.originals.entries:
                continue
            else:
                received.add(path, *self._job)
                received.change(path, modified_ns=0, tag=new_id())
            received.describe(entry)


def choose(received: Received, entries: Sequence[FileEntry], ask: Ask | None) -> None:
    """Note which files of a download are choices. The newest run's download has no `ask`."""
    for entry in entries:
        if received.receipts[entry.path].choice is not None:
            received.change(entry.path, choice=None)
    if ask is None:
        return
    held, id_ = ask([received.receipts[e.path].as_asked(e.path) for e in entries]), new_id()
    for path in (entry.path for entry in entries):
        if (there := held.get(path)) is None:
            received.change(path, choice=Choice(id_))
        elif there.differs is not False:
            received.change(path, choice=Choice(id_, there.stamp, bool(there.differs)))
