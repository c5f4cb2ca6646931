"""Find out what you have done to the downloads in a workspace's folder."""

from __future__ import annotations

import stat
from collections.abc import Collection, Mapping

from actors.core.files.listing import FileEntry
from actors.core.files.workspace_update import LOCAL_STATE, sent_contents
from actors.folders.packing import pack
from actors.folders.resuming import Version
from actors.folders.walking import walk
from jobd.files.answers import Side
from jobd.files.digest_cache import DigestFile
from jobd.files.downloads.receipt import Answer, contents_of, new_id
from jobd.files.downloads.received import Received
from jobd.files.workspaces.listing import is_empty


class Downloads:
    """The state of each download in a workspace's folder. `seen` spares a second look at a file."""

    def __init__(self, received: Received, workspace_id: str, seen: Mapping[str, Version]) -> None:
        self.received = received
        self.unchanged: set[str] = set()
        self.deleted: list[str] = []
        self.yours: dict[str, FileEntry] = {}  # edited, or from outside the workspace
        self.adopted: list[str] = []  # those from outside that are new
        changed, folders = {}, set()
        for path, receipt in received.receipts.items():
            if stat.S_ISDIR(receipt.kind):
                folders.add(path)
            if not receipt.contents:
                continue
            is_own = receipt.workspace_id == workspace_id and not receipt.tag
            version = seen.get(path) or received.version_of(path)
            if version is None or stat.S_ISDIR(version[0]):
                self.deleted.append(path)
            elif is_own and version == receipt.version:
                self.unchanged.add(path)
            else:
                changed[path] = version, is_own
        for entry in self.read(changed):
            self._sort(entry, *changed[entry.path])
        # A folder without its downloads could pass for a checkpoint.
        self.emptied = {path for path in folders if is_empty(f"{received.folder}/{path}")}

    def read(self, paths: Collection[str]) -> list[FileEntry]:
        """Return the entries of those files that can be sent."""
        if not paths:
            return []
        digests = DigestFile(self.received.folder / LOCAL_STATE / "downloads")
        found = [next(walk(self.received.folder / path, path)) for path in paths]
        entries = pack(found, cache=digests, strict=False).entries
        digests.save()
        return entries

    def _sort(self, entry: FileEntry, version: Version, is_own: bool) -> None:
        receipt = self.received.receipts[path := entry.path]
        if is_own and contents_of(entry) == receipt.contents:  # it only has a new time
            self.received.change(path, modified_ns=version[2])
            self.unchanged.add(path)
            return
        if not receipt.tag:
            self.adopted += [path] if version == receipt.version else []
            self.received.change(path, tag=new_id(), choice=None)
        self.yours[path] = entry

    def contents(self, path: str) -> str:
        """Identify one of `yours` as the workspace's node does."""
        return sent_contents(self.yours[path], self.received.receipts[path].tag)

    def side_of(self, path: str) -> Side | None:
        """Return the answer for one of `yours`, unless you have changed the file since."""
        answer = self.received.receipts[path].answer
        return answer.side if answer and answer.contents == self.contents(path) else None

    def answer(self, path: str, side: Side) -> None:
        """Note an answer for one of `yours`."""
        self.received.change(path, answer=Answer(side, self.contents(path)))

    def take(self, paths: Collection[str]) -> None:
        """Make unchanged downloads yours, and let them replace the workspace's files."""
        for entry in self.read(paths):
            self.received.change(entry.path, tag=new_id(), choice=None)
            self.unchanged.remove(entry.path)
            self.yours[entry.path] = entry
            self.answer(entry.path, "mine")
