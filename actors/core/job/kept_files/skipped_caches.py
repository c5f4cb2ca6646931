"""Name the caches that a job has filled and that its node doesn't keep."""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection, Iterable, Iterator
from itertools import starmap
from typing import Final

from actors import limits
from actors.core.files.caches import NAMED_CACHES, Caches, largest_caches
from actors.core.files.kept import WrittenFile
from actors.core.files.layout import CONTAINER_WORK
from actors.core.job.kept_files.artifacts import works_in_node_folder
from actors.core.text.artifact_paths import all_as_collected
from actors.core.text.named_paths import shown_path
from actors.core.text.sizes import size_text
from actors.model.leftovers import SkippedCache
from actors.model.notice import Notice
from actors.model.spec import JobSpec

_WORK: Final = f"/{CONTAINER_WORK}/"


class FolderCaches:
    """The caches in a job's folder, given its `tags` and the paths that the job didn't write."""

    def __init__(self, spec: JobSpec, tags: Iterable[str], given: Iterable[str]) -> None:
        self._top = _WORK if spec.type == "container" else ""
        paths = spec.artifacts.paths if spec.artifacts is not None else ()
        artifacts = (*all_as_collected(paths), *(path.removeprefix(_WORK) for path in paths))
        self._caches = Caches(tags, (*given, (spec.cwd or "").removeprefix(_WORK)), artifacts)
        self._sizes: dict[str, int] = {}

    def others(self, files: Iterable[WrittenFile]) -> Iterator[WrittenFile]:
        """Yield the files that are in no cache, and measure the caches."""
        for file, cache in self._caches.sort(files, lambda file: file.path):
            if cache:
                self._sizes[cache] = self._sizes.get(cache, 0) + file.size_bytes
            else:
                yield file

    @property
    def measured(self) -> list[SkippedCache]:
        """The caches so far. Those of a container have absolute paths."""
        return [SkippedCache(self._top + path, size) for path, size in self._sizes.items()]


def path_in_folder(cache: SkippedCache) -> str:
    """Return the relative path of a cache that `FolderCaches` has measured."""
    return cache.path.removeprefix(_WORK)


def as_recorded(caches: Iterable[SkippedCache]) -> tuple[SkippedCache, ...]:
    """Return the largest caches. The last entry sums up any others."""
    largest = largest_caches((each.path, each.size_bytes) for each in caches)
    return tuple(starmap(SkippedCache, largest))


def volume_advice(spec: JobSpec, caches: Collection[SkippedCache]) -> tuple[Notice, ...]:
    """Return a notice with the volumes that would spare a container its large downloads."""
    large = sorted(each.path for each in caches if each.size_bytes >= limits.LARGE_CACHE_BYTES)
    if not large or spec.type != "container" or not works_in_node_folder(spec):
        return ()
    size = size_text(sum(each.size_bytes for each in caches if each.path in large))
    paths = large[:NAMED_CACHES]
    cure = "mount a volume there"
    if all(shown_path(path) == path and ":" not in path for path in paths):
        cure = f"add `{' '.join(map(_volume_flag, paths))}`, or the same in `volumes`"
    return (
        Notice(
            "unkept_cache",
            f"the job filled {', '.join(map(shown_path, paths))} with {size}, which its next run "
            "has to fetch again",
            f"to keep that cache, {cure}; an image with a USER must have that folder, owned by "
            "that user",
        ),
    )


def _volume_flag(path: str) -> str:
    name = "-".join(re.findall(r"[A-Za-z0-9]+", path)) or "cache"
    return "-v " + shlex.quote(f"{name}:{path}")
