"""Find the results of earlier jobs in a folder that is about to be sent."""

from __future__ import annotations

import os
import posixpath
from collections.abc import Container, Iterator, Sequence
from pathlib import Path

from actors.core.files.patterns import Patterns
from jobd.files.downloads.received import Received


def earlier_downloads(
    folder: Path, artifacts: Sequence[str], place: str = "", among: Container[str] | None = None
) -> dict[str, str]:
    """Return the job of each unchanged download that `artifacts` cover, by its path in `folder`.

    `place` is the folder's path in the job's working directory. An unknown job is "".
    """
    if not artifacts:
        return {}
    patterns, jobs = Patterns(artifacts), {}
    for path, received, own_path in _receipts(folder, named_folders(folder, artifacts, place)):
        is_asked = among is None or path in among
        if not (is_asked and patterns.covers(posixpath.join(place, path))):
            continue
        if (job_id := received.job_of(own_path)) is not None:
            jobs[path] = job_id
    return jobs


def named_folders(folder: Path, artifacts: Sequence[str], place: str = "") -> list[str]:
    """Return the subfolders that `artifacts` name or lead through, up to their first wildcard."""
    paths = _fixed_paths(artifacts, place)
    return [path for path in paths if os.path.isdir(folder / path)]  # noqa: PTH112 - never raises


def _fixed_paths(artifacts: Sequence[str], place: str) -> Iterator[str]:
    prefix = f"{place}/" if place else ""
    in_job = (path for path in Patterns(artifacts).fixed_paths() if path.startswith(prefix))
    return (path.removeprefix(prefix) for path in in_job)


def _receipts(folder: Path, subfolders: Sequence[str]) -> Iterator[tuple[str, Received, str]]:
    """Yield each download's path in `folder`, its record, and its path in that record.

    A download is recorded for its destination, which may be above or below the folder.
    """
    folder = Path(os.path.realpath(folder))
    for outer in (folder, *folder.parents):
        received = Received(outer)
        prefix = "".join(f"{name}/" for name in folder.relative_to(outer).parts)
        for path in received:
            if path.startswith(prefix):
                yield path.removeprefix(prefix), received, path
    for inner in subfolders:
        received = Received(folder / inner)
        for path in received:
            yield f"{inner}/{path}", received, path
