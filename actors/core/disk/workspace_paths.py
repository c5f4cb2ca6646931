"""The paths in a workspace that you can delete without a run, and the sentence that says how."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Mapping
from pathlib import PurePosixPath

import msgspec

from actors import limits
from actors.core.text.sizes import size_text
from actors.errors import InvalidInput


class PathSize(msgspec.Struct, frozen=True):
    """A file, a link or a whole folder, with the space that it takes."""

    path: str
    size_bytes: int


class WorkspaceUsage(msgspec.Struct, frozen=True):
    """A workspace's present size. Its `largest` paths may be in `$JOBD_CHECKPOINT`."""

    id: str
    size_bytes: int
    largest: tuple[PathSize, ...] = ()
    are_in_checkpoint: bool = False
    folder: str = ""  # on the user's machine; a restore may have forgotten it


class PathDeletion(msgspec.Struct, frozen=True):
    """A request to delete paths in a workspace's working directory, or in its `checkpoint`."""

    workspace_id: str
    paths: tuple[str, ...]
    checkpoint: bool = False
    dry_run: bool = False


def checked_paths(paths: Iterable[str]) -> tuple[str, ...]:
    """Return paths in their plain form, without those inside another. Raises InvalidInput."""
    plain = dict.fromkeys(map(_checked, paths))
    return tuple(
        path for path in plain if plain.keys().isdisjoint(map(str, PurePosixPath(path).parents))
    )


def _checked(path: str) -> str:
    names = PurePosixPath(path).parts
    if path.startswith("/") or ".." in names or "\0" in path:
        raise InvalidInput(
            f"{path!r} is not a path in the workspace, so nothing was deleted",
            remedy="Write each path from the top of the workspace, and without `..`.",
        )
    if not names:
        raise InvalidInput(
            f"the path {path!r} would be the whole workspace, so nothing was deleted",
            remedy="Name the files or folders in it. To delete the whole workspace, run "
            "`jobctl workspace delete DIR --all`.",
        )
    return "/".join(names)


def with_deletion(deleted: Mapping[str, int], paths: Iterable[str], now_ms: int) -> dict[str, int]:
    """Add paths to the times of a workspace's deletions. Too many count as one of everything."""
    times = {**deleted, **dict.fromkeys(paths, now_ms)}
    return times if len(times) <= limits.FILE_SET_ENTRIES else {".": now_ms}


def last_deletion_ms(deleted: Mapping[str, int], path: str) -> int:
    """Return when a path or a folder around it was last deleted, or 0."""
    return max(deleted.get(str(place), 0) for place in (path, *PurePosixPath(path).parents))


def how_to_free(usage: WorkspaceUsage, named: int | None = None) -> str:
    """Return a workspace's size and the line that deletes paths in it, with `named` examples."""
    name = usage.folder.replace("\\", "/").rpartition("/")[2]
    subject = f"the workspace of {name}" if name else "a workspace"
    flag = " --checkpoint" if usage.are_in_checkpoint else ""
    line = f"jobctl workspace delete {usage.id}{flag} PATH"
    text = f"{subject} takes {size_text(usage.size_bytes)}, and `{line}` deletes a path in it"
    examples = ", ".join(map(_example, usage.largest[:named]))
    return f"{text}, such as {examples}" if examples else text


def _example(entry: PathSize) -> str:
    path = f"./{entry.path}" if entry.path.startswith("-") else entry.path
    return f"{shlex.quote(path)} ({size_text(entry.size_bytes)})"
