"""Follow the downloads that a workspace doesn't have, because a run never sends them back.

A download is a *choice* if a later run had already changed its file, or if it comes from a job
outside the workspace. It stays one until you change it, or until the workspace's file changes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import PurePath

from msgspec.structs import replace

from actors.core.files.listing import FileEntry
from actors.model.workspace_files import AskedFile, HeldFile
from jobd.files.workspaces.local_workspace import Choice, LocalWorkspace

Ask = Callable[[Sequence[AskedFile]], Mapping[str, HeldFile]]  # may leave out any answer


def choose(
    local: LocalWorkspace, inside: PurePath, entries: Iterable[FileEntry], job_id: str, ask: Ask
) -> None:
    """Note the files that a download has written into a subfolder, or into the folder itself."""
    prefix = "".join(f"{name}/" for name in inside.parts)
    moved = (replace(entry, path=prefix + entry.path) for entry in entries)
    paths = [entry.path for entry in moved if add_choice(local, entry, job_id)]
    for path, held in ask([local.choices[path].file for path in paths]).items():
        if prefix and held.there == "missing":  # you have put it aside on purpose
            del local.choices[path]
        else:
            update_choice(local, path, held)
    local.save_choices()


def add_choice(local: LocalWorkspace, entry: FileEntry, job_id: str) -> bool:
    """Count a local file as a choice until the workspace answers. Return False if it is gone."""
    if (version := local.version_of(entry.path)) is None:
        return False
    file = AskedFile(entry.path, entry.chunks, entry.size_bytes, entry.target)
    local.choices[entry.path] = Choice(version, job_id, file)
    return True


def update_choice(local: LocalWorkspace, path: str, held: HeldFile) -> None:
    """Remember the workspace's version that differs from a choice, or else forget the choice."""
    choice = local.choices[path]
    if held.differs:
        local.choices[path] = replace(choice, file=replace(choice.file, seen=held.stamp))
    elif held.differs is not None:
        del local.choices[path]
