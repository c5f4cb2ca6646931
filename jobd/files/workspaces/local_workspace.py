"""Remember, in a project's own folder, which workspace it has and what has travelled.

    .jobd-workspace/
        workspace.json   the workspace's id, and the machine and path for which it was written
        belongings       the paths that belong to the project
        received         the downloads (`downloads/received.py`)

The user's cache has a copy, for a folder that returns to its workspace after `git clean`.
"""

from __future__ import annotations

import os
import shutil
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Final

import msgspec

from actors.core.files.workspace_update import LOCAL_STATE
from actors.errors import InvalidInput
from actors.model.ids import is_id
from jobd.files.cache_files import cache_of, save
from jobd.files.folder_state import MARK, changing_state, has_workspace, read_state, write_state
from jobd.files.workspaces.belongings import Belongings
from jobd.system.machine import substitute_id, this_machine

_BELONGINGS: Final = "belongings"
_OF_0_9_0: Final = ("sent", "contents", "downloads", "choices")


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


class LocalWorkspace:
    """The state of one local folder. Methods raise InvalidInput if it can't be written."""

    def __init__(self, folder: Path) -> None:
        self.folder = Path(os.path.realpath(folder))
        self.name = os.fsencode(self.folder).decode(errors="replace")  # as the cluster lists it
        self._state = self.folder / LOCAL_STATE

    @classmethod
    def around(cls, folder: Path) -> LocalWorkspace | None:
        """Return the innermost folder with a workspace that contains a folder, if any."""
        real = Path(os.path.realpath(folder))
        return next(map(cls, filter(has_workspace, (real, *real.parents))), None)

    @property
    def as_typed(self) -> str:
        """The folder as an argument of a printed command."""
        return "." if self.folder == Path.cwd() else str(self.folder)

    def mark(self) -> Mark | None:
        """Return the folder's mark, or None if it has no workspace. Raises InvalidInput."""
        if not os.path.lexists(file := self._state / MARK):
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
        write_state(self.folder, ".gitignore", b"*\n")
        write_state(self.folder, MARK, msgspec.json.encode(self.own_mark(workspace_id)) + b"\n")

    def return_to(self, workspace_id: str) -> None:
        """Adopt this folder's former workspace, with the state that the user's cache has of it."""
        has_belongings = self._copy_of(workspace_id, _BELONGINGS).exists()
        for name in (_BELONGINGS,) if has_belongings else _OF_0_9_0:
            with suppress(OSError):
                write_state(self.folder, name, self._copy_of(workspace_id, name).read_bytes())
        self.adopt(workspace_id)
        self.belongings.doubt_deletions()  # files may have gone by accident, along with the mark
        self.save()

    def forget(self) -> None:
        """Let the folder's next run start a new workspace."""
        with changing_state(self.folder) as state, suppress(FileNotFoundError):
            shutil.rmtree(state)

    @cached_property
    def belongings(self) -> Belongings:
        """The paths that belong to the project. `save` stores changes to them."""
        if (stored := read_state(self.folder, _BELONGINGS, Belongings)) is not None:
            return stored
        from jobd.files.workspaces.earlier_belongings import belongings_of_0_9_0

        return belongings_of_0_9_0(self.folder)

    def save(self) -> None:
        """Store the belongings."""
        data = msgspec.msgpack.encode(self.belongings)
        with suppress(OSError):
            if (self._state / _BELONGINGS).read_bytes() == data:
                return
        write_state(self.folder, _BELONGINGS, data)
        if mark := self.mark():
            save(self._copy_of(mark.id, _BELONGINGS), data)

    def _copy_of(self, workspace_id: str, name: str) -> Path:
        return cache_of("workspaces") / f"{workspace_id}.{name}"
