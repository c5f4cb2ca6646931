"""Decide which of the folders that a job has filled are caches, whose files it can get again.

A program marks its cache with a file named `CACHEDIR.TAG`. Hugging Face marks any folder that you
give it as `cache_dir`, though, so a tag doesn't count where the job's own files are.

All paths are relative to the top of a search, and a tag in that top never counts.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from itertools import accumulate
from typing import Final

from actors.core.files.patterns import Patterns, names_of
from actors.core.text.named_paths import shown_path

CACHE_TAG: Final = "CACHEDIR.TAG"
NAMED_CACHES: Final = 16  # in a record


def is_cache_tag(path: str) -> bool:
    """Return whether a file marks its folder as a cache."""
    return path.rpartition("/")[2] == CACHE_TAG


class Caches:
    """The caches among the folders of some `files`, of which only the tags matter.

    `own` are the job's directory and the paths that it was sent. A tag doesn't count on or above
    one of these, nor in a folder that may have `artifacts`.
    """

    def __init__(
        self, files: Iterable[str], own: Iterable[str] = (), artifacts: Iterable[str] = ()
    ) -> None:
        tagged = {path.rpartition("/")[0] for path in files if is_cache_tag(path)} - {""}
        if tagged:
            tagged.difference_update(folder for path in own for folder in _down_to(path))
        wanted = Patterns(artifacts)
        self._folders = {folder for folder in tagged if not wanted.may_cover_inside(folder)}

    def around(self, path: str) -> str:
        """Return the outermost cache that is or contains a path, or ""."""
        if not self._folders:
            return ""
        return next(filter(self._folders.__contains__, _down_to(path)), "")

    def split(self, sizes: Mapping[str, int]) -> tuple[dict[str, int], dict[str, int]]:
        """Return the sizes of the files that are in no cache, and the size of each cache."""
        others: dict[str, int] = {}
        caches: dict[str, int] = {}
        for path, size in sizes.items():
            if cache := self.around(path):
                caches[cache] = caches.get(cache, 0) + size
            else:
                others[path] = size
        return others, caches


def largest_caches(sizes: Iterable[tuple[str, int]]) -> tuple[tuple[str, int], ...]:
    """Return the paths and sizes for a record. The last entry sums up any smaller caches."""
    ordered = sorted(sizes, key=lambda each: (-each[1], each[0]))
    named = [(shown_path(path), size) for path, size in ordered[:NAMED_CACHES]]
    if others := ordered[NAMED_CACHES:]:
        named.append((f"{len(others):,} more", sum(size for _, size in others)))
    return tuple(named)


def _down_to(path: str) -> Iterable[str]:
    return accumulate(names_of(path), "{}/{}".format)
