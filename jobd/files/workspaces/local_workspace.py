"""Remember, in a project's own folder, which workspace it has and what has travelled.

    .jobd-workspace/
        workspace.json   the workspace's id, and the machine and path for which it was written
        sent             the paths that runs have been sent, so that their deletion can be sent too
        contents         the files as they were last sent, so that a run can name those it lacks
        downloads        the files that have come from the workspace
        choices          the downloads that the workspace may not have

This isn't kept only in the user's cache, because a download that is forgotten looks like an edit.
The cache has a copy, for a folder that returns to its workspace after `git clean`.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Collection, Container, Iterator, Mapping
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
from actors.folders.packing import is_folder, split
from actors.folders.resuming import Version, status_of, version_of
from actors.model.ids import is_id
from actors.model.workspace_files import AskedFile
from actors.system.replace_file import replace_file
from jobd.files.cache_files import cache_of, save
from jobd.system.machine import substitute_id, this_machine

T = TypeVar("T")
State = Literal["unchanged", "edited", "deleted"]
_MARK: Final = "workspace.json"
_COPIED: Final = ("sent", "contents", "downloads", "choices")
UNKNOWN: Final = ""  # the contents of a file that 0.8.0 has sent


class Mark(msgspec.Struct, frozen=True, omit_defaults=True):
    """Names a workspace. The other fields show whether this file has been copied or moved."""

    id: str
    machine: str
    folder: str
    substitute_id: str = ""  # unlike `machine`, it outlasts a new host name

    def is_on_machine_of(self, other: Mark) -> bool:
        """Return whether one machine has written both marks."""
        has_same_id = self.substitute_id != "" and self.substitute_id == other.substitute_id
        return has_same_id or self.machine == other.machine


class Receipt(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A downloaded file: its local `version`, and the job that has last changed it."""

    version: Version
    contents: str
    job_id: str
    unused: str = ""  # keeps the stored positions of the following fields
    was_deleted: bool = False  # as a run has noticed
    was_edited: bool = False  # the workspace may have got that edit, so undoing it is an edit too
    whole_folder: str = ""  # the outermost folder around it that was downloaded as a whole
    reported: Version | None = None  # the last ignored edit that a notice has named


class Choice(msgspec.Struct, frozen=True, array_like=True):
    """A download that may be older than the workspace's file, or foreign to the workspace."""

    version: Version
    job_id: str
    file: AskedFile


class OutsidePath(msgspec.Struct, frozen=True, array_like=True):
    """A file or folder that a run has got from elsewhere, with the digest of its contents."""

    path: bytes
    digest: str


class SentContents(msgspec.Struct):
    """What the runs have sent, by paths in the workspace."""

    files: dict[str, str] = {}  # their contents
    named: dict[str, str] = {}  # a digest of each path that was sent by its name
    ignored: set[str] = set()  # the parts of those that were ignored at the time
    outside: dict[str, OutsidePath] = {}

    def copy(self) -> SentContents:
        """Return a copy that later changes don't affect."""
        return SentContents(
            dict(self.files), dict(self.named), set(self.ignored), dict(self.outside)
        )


def contents_of(entry: FileEntry) -> str:
    """Identify the contents of a file or a link."""
    return digest_of(msgspec.msgpack.encode((entry.chunks, entry.target)))[:32]


class LocalWorkspace:
    """The state of one local folder. Methods raise InvalidInput if it can't be written.

    `seen` has the versions of files in the current folder that the caller has just looked at.
    """

    def __init__(self, folder: Path, seen: Mapping[str, Version] = {}) -> None:
        self.folder = Path(os.path.realpath(folder))
        self._seen = seen if seen and self.folder == Path.cwd() else {}
        self.name = os.fsencode(self.folder).decode(errors="replace")  # as the cluster lists it
        self._prefix = f"{self.folder}/"
        self._state = self.folder / LOCAL_STATE
        self._listings: dict[str, Container[str]] = {}

    @classmethod
    def around(cls, folder: Path) -> LocalWorkspace | None:
        """Return the innermost folder with a workspace that contains a folder, if any."""
        real = Path(os.path.realpath(folder))
        marked = (
            top for top in (real, *real.parents) if os.path.lexists(top / LOCAL_STATE / _MARK)
        )
        return next(map(cls, marked), None)

    @property
    def as_typed(self) -> str:
        """The folder as an argument of a printed command."""
        return "." if self.folder == Path.cwd() else str(self.folder)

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
        return Mark(workspace_id, this_machine(), self.name, substitute_id())

    def is_own(self, mark: Mark) -> bool:
        """Return whether a mark was written on this machine, and at this path."""
        return mark.folder == self.name and mark.is_on_machine_of(self.own_mark(mark.id))

    def adopt(self, workspace_id: str) -> None:
        """Make a workspace that of this folder."""
        self._write(".gitignore", b"*\n")
        self._write(_MARK, msgspec.json.encode(self.own_mark(workspace_id)) + b"\n")

    def return_to(self, workspace_id: str) -> None:
        """Adopt this folder's former workspace, with the state that the user's cache has of it."""
        for name in _COPIED:
            with suppress(OSError):
                self._write(name, self._copy_of(workspace_id, name).read_bytes())
        self.adopt(workspace_id)
        self.receipts = {path: it for path, it in self.receipts.items() if self.version_of(path)}
        self.save_receipts()

    def forget_sent(self, paths: Collection[str]) -> list[str]:
        """Let no run delete these paths. Return those that the last run has sent as files."""
        files = [path for path in paths if self.contents.files.pop(path, None) is not None]
        self.save_contents()
        forgotten = set(paths)
        self.sent = [path for path in self.sent if path not in forgotten]
        self._store("sent", self.sent)
        return files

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
            self._store("sent", known)

    @cached_property
    def contents(self) -> SentContents:
        """The files as they were last sent. `save_contents` stores changes to them."""
        if (stored := self._read("contents", SentContents)) is not None:
            return stored
        statuses = ((path, status_of(self.folder / path)) for path in self.sent)
        files = (path for path, status in statuses if status and not is_folder(status))
        return SentContents(dict.fromkeys(files, UNKNOWN))

    def save_contents(self) -> None:
        """Store the contents."""
        files, named, ignored, outside = msgspec.structs.astuple(self.contents)
        ignored = set(_newest(dict.fromkeys(ignored)))
        self._store(
            "contents", SentContents(_newest(files), _newest(named), ignored, _newest(outside))
        )

    @cached_property
    def choices(self) -> dict[str, Choice]:
        """The choices that you haven't changed since, by path. `save_choices` stores changes."""
        stored = self._read("choices", dict[str, Choice]) or {}
        return {path: it for path, it in stored.items() if self.version_of(path) == it.version}

    def save_choices(self) -> None:
        """Store the choices."""
        self._store("choices", _newest(self.choices))

    def version_of(self, path: str) -> Version | None:
        """Return the present version of a file, if it is there."""
        # Each run asks about every download, and building a Path would triple that time.
        status = status_of(self._prefix + path)
        return None if status is None else version_of(status)

    def gone(self, paths: Collection[str]) -> list[str]:
        """Return the paths that were once sent, and are neither among these nor on the disk."""
        return [path for path in self.sent if path not in paths and self._is_gone(path)]

    def _is_gone(self, path: str) -> bool:
        """A folder's listing shows a rename from `Data` to `data` even where case is ignored."""
        parent, _, name = path.rpartition("/")
        if parent and self._is_gone(parent):
            return True
        if parent not in self._listings:
            try:
                self._listings[parent] = set(os.listdir(self.folder / parent))  # noqa: PTH208
            except (FileNotFoundError, NotADirectoryError):
                self._listings[parent] = ()
            except (OSError, ValueError):  # it may merely be out of reach
                return False
        return name not in self._listings[parent]

    @cached_property
    def receipts(self) -> dict[str, Receipt]:
        """The downloads from the workspace, by path. `save_receipts` stores changes to them."""
        return self._read("downloads", dict[str, Receipt]) or {}

    def save_receipts(self) -> None:
        """Store the receipts."""
        self._store("downloads", _newest(self.receipts))

    def state_of(self, path: str) -> State:
        """Return what has become of a file that has a receipt."""
        if (version := self.version_of(path)) is None:
            return "deleted"
        receipt = self.receipts[path]
        if receipt.was_edited or version != receipt.version:
            return "edited"
        return "unchanged"

    def review_all(self) -> dict[str, State]:
        """Return the state of each download. Read those with a new time, and update receipts."""
        states: dict[str, State] = {}
        for path, receipt in self.receipts.items():
            is_unchanged = self._seen.get(path) == receipt.version and not receipt.was_edited
            states[path] = "unchanged" if is_unchanged else self._review(path)
        return states

    def _review(self, path: str) -> State:
        if (state := self.state_of(path)) != "edited" or (
            receipt := self.receipts[path]
        ).was_edited:
            return state
        # After a deletion, the workspace may lack the file that the user has restored.
        if not receipt.was_deleted and (version := self._version_if_same(path)):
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

    def _store(self, name: str, value: object) -> None:
        self._write(name, data := msgspec.msgpack.encode(value))
        if mark := self.mark():
            save(self._copy_of(mark.id, name), data)

    def _copy_of(self, workspace_id: str, name: str) -> Path:
        return cache_of("workspaces") / f"{workspace_id}.{name}"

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


def _newest(by_path: dict[str, T]) -> dict[str, T]:
    if len(by_path) <= limits.FILE_SET_ENTRIES:
        return by_path
    return dict(list(by_path.items())[-limits.FILE_SET_ENTRIES :])
