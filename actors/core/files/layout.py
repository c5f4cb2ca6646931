"""Combine the entries of a spec's `files` into the one tree that an attempt starts with."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import groupby
from pathlib import PurePosixPath
from typing import Final

from msgspec.structs import replace

from actors.core.files.listing import FileEntry, check_entries, select
from actors.core.files.patterns import names_of
from actors.core.files.taking import take
from actors.core.files.volumes import linked_volumes
from actors.errors import InvalidInput, NotFound
from actors.model.job_files import FileSource
from actors.model.spec import JobSpec

CONTAINER_WORK: Final = "jobd/work"  # the working directory of a container, below its root

Part = tuple[FileSource, list[FileEntry]]  # a source, and all entries of its set


def lay_out(parts: Iterable[Part], work: str = "") -> list[FileEntry]:
    """Return the sorted entries of all parts at their targets. A later file replaces an earlier.

    Relative targets are below `work`, and absolute targets are below the top of the tree. Raises
    NotFound for an artifact that its set lacks, InvalidInput and TooLarge.
    """
    tree = {work: FileEntry(work, "directory")} if work else {}
    for source, entries in _with_their_artifacts(list(parts)):
        is_absolute = source.target.startswith("/")
        top = "" if is_absolute else work
        placed = _placed(source, entries)
        if top:
            placed = [replace(entry, path=f"{top}/{entry.path}") for entry in placed]
        tree.update({entry.path: entry for entry in placed})
        outermost = len(names_of(source.target if is_absolute else top))
        parents = {entry.path.rpartition("/")[0] for entry in placed}
        if is_absolute and not placed:  # such as the copy of a volume for the job's results
            parents.add("/".join(names_of(source.target)))
        for parent in parents:
            for folder in _folders_down_to(parent, outermost):
                tree.setdefault(folder, FileEntry(folder, "directory"))
    ordered = [tree[path] for path in sorted(tree)]
    check_entries(ordered)
    return ordered


def leaving_room(entries: list[FileEntry], spec: JobSpec, work: str = "") -> list[FileEntry]:
    """Return a layout without the empty folders at datasets and volumes. Raises InvalidInput."""
    for source in spec.datasets:
        entries = _without_folder(entries, source.folder, work, f"the dataset {source.dataset}")
    for target, name in linked_volumes(spec).items():
        entries = _without_folder(entries, target, work, f"the volume {name}")
    return entries


def _without_folder(
    entries: list[FileEntry], folder: str, work: str, occupant: str
) -> list[FileEntry]:
    target = str(PurePosixPath("/", work, folder)).lstrip("/")
    for entry in entries:
        if _is_in_the_way(entry, target):
            path = entry.path.removeprefix(f"{work}/")
            raise InvalidInput(
                f"the job's other files already contain {path}; leave that path out, or give "
                f"{occupant} another target"
            )
    return [entry for entry in entries if not f"{entry.path}/".startswith(f"{target}/")]


def _is_in_the_way(entry: FileEntry, target: str) -> bool:
    if entry.kind == "directory":
        return False
    if entry.path.startswith(f"{target}/"):
        return not entry.path.endswith("/.gitkeep")  # which stands for an empty folder
    return f"{target}/".startswith(f"{entry.path}/")


def inside_work(entries: Iterable[FileEntry]) -> list[FileEntry]:
    """Return the entries of a container's working directory, with their paths in it."""
    inside = (entry for entry in entries if entry.path.startswith(f"{CONTAINER_WORK}/"))
    return [replace(entry, path=entry.path[len(CONTAINER_WORK) + 1 :]) for entry in inside]


def _with_their_artifacts(parts: list[Part]) -> Iterator[Part]:
    """Leave out the jobs of a sub-run that lack an artifact. Raises NotFound if all of them do."""
    for (step, artifact, _), group in groupby(parts, _wanted):
        same = list(group)
        if step and not (same := [e for e in same if take(e[1], "/".join(names_of(artifact)))]):
            raise NotFound(f"the artifacts of the step {step} contain no {artifact}")
        yield from same


def _wanted(part: Part) -> tuple[str, str, str]:
    return part[0].step, part[0].artifact, part[0].target


def _placed(source: FileSource, entries: list[FileEntry]) -> list[FileEntry]:
    """Return the entries that a source takes from its set, at their paths below its target."""
    # The set of a URL has only the downloaded file or folder, which is its first entry.
    path = entries[0].path if source.url else "/".join(names_of(source.artifact))
    found = take(entries, path)
    if path and not found:
        raise NotFound(f"the artifacts of job {source.job} contain no {source.artifact}")
    if not source.target:
        return found
    target = names_of(source.target)
    if source.target.endswith("/") and found and (found[0].path, found[0].kind) == (path, "file"):
        target.append(path.rpartition("/")[2])
    return select(found, path, "/".join(target))


def _folders_down_to(folder: str, outermost: int) -> Iterator[str]:
    """Yield a folder and those that contain it, but none with fewer than `outermost` names."""
    names = folder.split("/") if folder else []
    for count in range(max(outermost, 1), len(names) + 1):
        yield "/".join(names[:count])
