"""The record of one downloaded path. Its fields are stored by position."""

from __future__ import annotations

import secrets
import time

import msgspec

from actors.core.files.listing import FileEntry, digest_of
from actors.folders.resuming import Version
from actors.model.ids import make_id
from actors.model.workspace_files import AskedFile
from jobd.files.answers import Side


class Choice(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """Marks the download of an older run. The other fields describe the workspace's file then."""

    id: str
    stamp: str = ""
    differs: bool = False  # for certain
    is_declined: bool = False  # you have answered `theirs`


class Answer(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """Says whose version a workspace uses, for as long as your file has these contents."""

    side: Side
    contents: str


class Receipt(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A file or folder as a download has left it."""

    kind: int
    size_bytes: int
    modified_ns: int
    job_id: str = ""  # clients before 0.7.0 didn't record it
    workspace_id: str = ""
    replaced_jobs: tuple[str, ...] = ()  # whose downloads this path has had since the last `settle`
    may_expire: bool = False  # it is in `.jobd-replaced`, and another download has taken its path
    carried_by: str = ""  # the last job whose download had the file too
    # The rest matters only to a workspace, and only for a file at the path that it had in its job.
    contents: str = ""
    chunks: tuple[str, ...] | None = None
    target: str = ""
    tag: str = ""  # once runs send the file as yours; undoing an edit is then an edit too
    choice: Choice | None = None
    answer: Answer | None = None

    @property
    def version(self) -> Version:
        """The file's status after its download."""
        return self.kind, self.size_bytes, self.modified_ns

    def as_asked(self, path: str) -> AskedFile:
        """Return the question whether a workspace has this download."""
        seen = self.choice.stamp if self.choice and self.choice.differs else ""
        return AskedFile(
            path, self.chunks, 0 if self.target else self.size_bytes, self.target, seen
        )


def contents_of(entry: FileEntry) -> str:
    """Identify the contents of a file or a link."""
    return digest_of(msgspec.msgpack.encode((entry.chunks, entry.target)))[:32]


def new_id() -> str:
    """Return an id that sorts after the earlier ids of this machine."""
    time_ms, rest_ns = divmod(time.time_ns(), 10**6)
    return make_id(time_ms, rest_ns << 60 | secrets.randbits(60))
