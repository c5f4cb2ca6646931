"""Decide which of the folders that a job has filled are caches, whose files it can get again.

A program marks its cache with a file named `CACHEDIR.TAG`. Hugging Face marks any folder that you
give it as `cache_dir`, though, and you may save your model there too. So a tag speaks for its whole
folder only in or below a hidden one. Elsewhere, it speaks only for Hugging Face's own files.

All paths are relative to the top of a search.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import accumulate
from typing import Final, TypeVar

from actors.core.files.patterns import Patterns, names_of
from actors.core.text.named_paths import shown_path

CACHE_TAG: Final = "CACHEDIR.TAG"
NAMED_CACHES: Final = 16  # in a record

_REPOSITORY: Final = "(models|datasets|spaces|kernels)--[^/]+"
_HASH: Final = r"[0-9a-f]{40,64}(\.[^/]+)?"  # a suffix marks a lock or a partial file, for example
# What `huggingface_hub` writes in a `cache_dir`. A container's engine also lists empty folders.
_HUB_FILE: Final = re.compile(
    "|".join(
        (
            re.escape(CACHE_TAG),
            rf"{_REPOSITORY}/(blobs|trees)(/{_HASH})?",
            rf"{_REPOSITORY}/(snapshots|\.no_exist)(/[0-9a-f]{{40}}(/.+)?)?",
            rf"{_REPOSITORY}/refs(/.+)?",
            rf"\.locks(/{_REPOSITORY}(/{_HASH})?)?",
            rf"blobs/[0-9a-f]{{2}}/{_HASH}",
            r"(blobs|\.locks)/\.huggingface-shared-blobs[^/]*",
        )
    )
)

_File = TypeVar("_File")


def is_cache_tag(path: str) -> bool:
    """Return whether a file marks its folder as a cache."""
    return path.rpartition("/")[2] == CACHE_TAG


class Caches:
    """The caches among the folders of some `files`, of which only the tags matter.

    `own` are the job's directory and the paths that it was sent. A cache is deleted as a whole, so
    it is never on or above one of these, nor a folder that may have `artifacts`.
    """

    def __init__(
        self, files: Iterable[str], own: Iterable[str] = (), artifacts: Iterable[str] = ()
    ) -> None:
        self._tagged = {posixpath.dirname(path) for path in files if is_cache_tag(path)}
        self._own = {folder for path in own for folder in _down_to(path)} if self._tagged else set()
        self._artifacts = Patterns(artifacts)
        self._hidden = set(filter(self._may_go, filter(self._is_hidden, self._tagged)))

    def _is_hidden(self, folder: str) -> bool:
        """A hidden folder in which the job works, or to which you sent files, hides nothing."""
        others = (path for path in _down_to(folder) if path not in self._own)
        return any(posixpath.basename(path).startswith(".") for path in others)

    def _may_go(self, folder: str) -> bool:
        is_own = not folder or folder in self._own
        return not is_own and not self._artifacts.may_cover_inside(folder)

    def sort(
        self, files: Iterable[_File], path_of: Callable[[_File], str]
    ) -> Iterator[tuple[_File, str]]:
        """Yield each of the job's written files with the outermost cache around it, or with "".

        Hugging Face's files come last, because their cache is a folder without any other file.
        A tag in no cache is left out, because it is no result either.
        """
        if not self._tagged:
            yield from ((file, "") for file in files)
            return
        fetched: list[tuple[_File, list[str]]] = []
        mixed: set[str] = set()
        for file in files:
            path = path_of(file)
            if cache := next(filter(self._hidden.__contains__, _down_to(path)), ""):
                yield file, cache
            elif folders := self._hub_folders_around(path):
                fetched.append((file, folders))
            else:
                mixed.update(_down_to(posixpath.dirname(path)))
                yield file, ""
        for file, folders in fetched:
            cache = next((e for e in folders if e not in mixed and self._may_go(e)), "")
            if cache or not is_cache_tag(path_of(file)):
                yield file, cache

    def _hub_folders_around(self, path: str) -> list[str]:
        """Return the folders around a file of Hugging Face, from the tagged one inward."""
        folders = ["", *_down_to(posixpath.dirname(path))]
        for depth, folder in enumerate(folders):
            if folder in self._tagged and _HUB_FILE.fullmatch(path[len(folder) :].lstrip("/")):
                return folders[depth:]
        return []

    def split(self, sizes: Mapping[str, int]) -> tuple[dict[str, int], dict[str, int]]:
        """Return the sizes of the files that are in no cache, and the size of each cache."""
        others: dict[str, int] = {}
        caches: dict[str, int] = {}
        for path, cache in self.sort(sizes, str):
            if cache:
                caches[cache] = caches.get(cache, 0) + sizes[path]
            else:
                others[path] = sizes[path]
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
