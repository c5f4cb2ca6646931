"""Remember, in a project's own folder, which workspace it has and what has travelled.

    .jobd-workspace/
        workspace.json   the workspace's id, and the machine and path for which it was written
        sent             the paths that runs have been sent, so that their deletion can be sent too
        downloads        the files that have come from the workspace

This isn't kept in the user's cache, because a download that is forgotten looks like an edit.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from functools import cached_property
from pathlib import Path
from typing import Final, Literal, TypeVar

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.files.listing import FileEntry, digest_of
from actors.core.files.workspace_update import LOCAL_STATE
from actors.errors import InvalidInput
from actors.folders.packing import split
from actors.folders.resuming import Version, status_of, version_of
from actors.model.ids import is_id
from actors.system.replace_file import replace_file
from jobd.system.machine import this_machine

T = TypeVar("T")
_MARK: Final = "workspace.json"


class Mark(msgspec.Struct, frozen=True):
    """Names a workspace. `machine` and `folder` show whether this file has been copied or moved."""

    id: str
    machine: str
    folder: str


class Receipt(msgspec.Struct, frozen=True, array_like=True):
    """A downloaded file: its local `version`, and its job with the time at which that started."""

    version: Version
    contents: str
    job_id: str
    started_at: str
    is_deletion_reported: bool = False
    was_edited: bool = False  # the workspace may have got that edit, so undoing it is an edit too
    whole_folder: str = ""  # the outermost folder around it that was downloaded as a whole


def contents_of(entry: FileEntry) -> str:
    """Identify the contents of a file or a link."""
    return digest_of(msgspec.msgpack.encode((entry.chunks, entry.target)))[:32]


class LocalWorkspace:
    """The state of one local folder. Methods raise InvalidInput if it can't be written."""

    def __init__(self, folder: Path) -> None:
        self.folder = Path(os.path.realpath(folder))
        self._state = self.folder / LOCAL_STATE

    def mark(self) -> Mark | None:
        """Return the folder's mark, or None if it has no workspace. Raises InvalidInput."""
        if not os.path.lexists(file := self._state / _MARK):
            return None
        with suppress(OSError, ValueError):
            if is_id((mark := msgspec.json.decode(file.read_bytes(), type=Mark)).id):
                return mark
        raise InvalidInput(
            f"{file} is damaged, so this folder's workspace is unknown",
            remedy=f"To start a new workspace, delete {self._state}.",
        )

    def is_for(self, workspace_id: object) -> bool:
        """Return whether the folder has this workspace."""
        with suppress(InvalidInput):
            return (mark := self.mark()) is not None and mark.id == workspace_id
        return False

    def own_mark(self, workspace_id: str) -> Mark:
        """Return the mark that this machine would write here."""
        return Mark(workspace_id, this_machine(), os.fsencode(self.folder).decode(errors="replace"))

    def adopt(self, workspace_id: str) -> None:
        """Make a workspace that of this folder."""
        self._write(".gitignore", b"*\n")
        self._write(_MARK, msgspec.json.encode(self.own_mark(workspace_id)) + b"\n")

    def forget(self) -> None:
        """Let the folder's next run start a new workspace."""
        with self._writing(), suppress(FileNotFoundError):
            shutil.rmtree(self._state)

    @cached_property
    def sent(self) -> list[str]:
        """The paths that have ever been sent to the workspace."""
        return self._read("sent", list[str]) or []

    def note_sent(self, paths: Collection[str]) -> None:
        """Add to the paths that have ever been sent."""
        others = [path for path in self.sent if path not in paths]
        if (known := [*others, *paths][-2 * limits.FILE_SET_ENTRIES :]) != self.sent:
            self._write("sent", msgspec.msgpack.encode(known))

    def gone(self, paths: Collection[str]) -> list[str]:
        """Return the paths that were once sent, and are neither among these nor on the disk."""
        return [path for path in self.sent if path not in paths and self._is_gone(path)]

    def _is_gone(self, path: str) -> bool:
        try:
            (self.folder / path).lstat()
        except (FileNotFoundError, NotADirectoryError):
            return True
        except (OSError, ValueError):  # it may merely be out of reach
            return False
        return False

    @cached_property
    def receipts(self) -> dict[str, Receipt]:
        """The downloads from the workspace, by path. `save_receipts` stores changes to them."""
        return self._read("downloads", dict[str, Receipt]) or {}

    def save_receipts(self) -> None:
        """Store the receipts."""
        newest = list(self.receipts.items())[-limits.FILE_SET_ENTRIES :]
        self._write("downloads", msgspec.msgpack.encode(dict(newest)))

    def state_of(self, path: str) -> Literal["unchanged", "edited", "deleted"]:
        """Return what has become of a file that has a receipt."""
        # Each run asks about every download, and building a Path would triple that time.
        if (status := status_of(f"{self.folder}/{path}")) is None:
            return "deleted"
        receipt = self.receipts[path]
        if receipt.was_edited or version_of(status) != receipt.version:
            return "edited"
        return "unchanged"

    def review(self, path: str) -> Literal["unchanged", "edited", "deleted"]:
        """Like `state_of`, but read a file that has only a new time, and update its receipt."""
        state, receipt = self.state_of(path), self.receipts[path]
        if state != "edited" or receipt.was_edited:
            return state
        # After a reported deletion, the workspace may lack the file that the user has restored.
        if not receipt.is_deletion_reported and (version := self._version_if_same(path)):
            self.receipts[path] = replace(receipt, version=version)
            return "unchanged"
        self.receipts[path] = replace(receipt, was_edited=True)
        return "edited"

    def _version_if_same(self, path: str) -> Version | None:
        place, receipt = self.folder / path, self.receipts[path]
        with suppress(OSError):
            version = version_of(status := place.lstat())
            if version[:2] != receipt.version[:2]:  # the type or the size
                return None
            if place.is_symlink():
                entry = FileEntry(path, target=os.readlink(place))  # noqa: PTH115 - as it is written
            else:
                with place.open("rb") as file:
                    chunks = split(file.read, status.st_size, None, None)
                entry = FileEntry(path, chunks=chunks or ())
            return version if contents_of(entry) == receipt.contents else None
        return None

    def _read(self, name: str, kind: type[T]) -> T | None:
        with suppress(OSError, ValueError):
            return msgspec.msgpack.decode((self._state / name).read_bytes(), type=kind)
        return None

    def _write(self, name: str, data: bytes) -> None:
        with self._writing():
            self._state.mkdir(exist_ok=True)
            replace_file(self._state / name, data, is_shared=True)

    @contextmanager
    def _writing(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            raise InvalidInput(
                f"a workspace needs to write to {self._state}: {error.strerror}",
                remedy="Make that folder writable, or use --project.",
            ) from error
