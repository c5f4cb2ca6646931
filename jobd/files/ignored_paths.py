"""Find your changes under the ignored paths that a workspace once got, but a run lacks."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Container, Iterable, Mapping
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from actors.errors import InvalidInput, TooLarge
from actors.folders.packing import is_folder, pack, walk
from jobd.files.digest_cache import DigestFile
from jobd.files.ignore import IgnoreRules
from jobd.files.local_workspace import UNKNOWN, LocalWorkspace, contents_of
from jobd.files.selection import select_folder


class Changes(NamedTuple):
    """Your edits, additions and deletions under `root`. Without any `paths`, they are unknown."""

    root: str
    paths: Collection[str]


def innermost(path: str, tops: Container[str]) -> str:
    """Return a path, or else its nearest folder, that is among `tops`, or ""."""
    while path and path not in tops:
        path = path.rpartition("/")[0]
    return path


class IgnoredPaths:
    """The ignored paths of a folder, for a run that sends those that are `named`."""

    def __init__(self, local: LocalWorkspace, named: Collection[str]) -> None:
        self._local, self.named = local, named

    @cached_property
    def _rules(self) -> IgnoreRules:
        return IgnoreRules(self._local.folder)

    def _is_left_out(self, path: str, *, is_folder: bool) -> bool:
        """Return whether the run would leave out a path, if that path existed."""
        if innermost(path, self.named):
            return False
        return bool(self._rules.outermost_left_out(path, is_folder))

    def deletions(self, sent: Collection[str]) -> list[str]:
        """Return the paths that were once sent and are now gone, except for the ignored ones."""
        gone = self._local.gone(sent)
        folders = {path.rpartition("/")[0] for path in gone}
        return [path for path in gone if not self._is_left_out(path, is_folder=path in folders)]

    def has_left_out(self, path: str) -> bool:
        """Return whether a path exists, and the run leaves it out."""
        place = self._local.folder / path
        return os.path.exists(place) and self._is_left_out(path, is_folder=place.is_dir())  # noqa: PTH110

    def changes(self, is_own: Callable[[str], bool]) -> Iterable[Changes]:
        """Compare each root that is still there, but only at the paths that pass `is_own`."""
        for root, before in self._roots(is_own).items():
            if not self.has_left_out(root):
                continue
            try:
                changed = self._changed(root, before, is_own)
            except (InvalidInput, TooLarge):  # it could be sent as it was then
                yield Changes(root, [root])
                continue
            if changed or UNKNOWN in before.values():
                yield Changes(root, changed)

    def _roots(self, is_own: Callable[[str], bool]) -> dict[str, dict[str, str]]:
        """Group the files by the path that you had named, or else that you have ignored since."""
        contents = self._local.contents
        roots: dict[str, dict[str, str]] = {root: {} for root in contents.named}
        for path in filter(is_own, contents.files):
            root = innermost(path, contents.named) or self._rules.outermost_left_out(path, False)
            if root:
                roots.setdefault(root, {})[path] = contents.files[path]
        return roots

    def _changed(
        self, root: str, before: Mapping[str, str], is_own: Callable[[str], bool]
    ) -> list[str]:
        """Only the files that were sent before are read, and only if their times have changed."""
        source = Path(os.path.realpath(self._local.folder / root))
        if source.is_dir():
            prefix, found = f"{root}/", select_folder(source, is_addition=True).found
        else:
            folder, slash, name = root.rpartition("/")
            prefix, found = folder + slash, list(walk(source, name))
        files = {prefix + each.path: each for each in found if not is_folder(each.stat)}
        known, cache = self._local.contents.files, DigestFile(source)
        added = [path for path in files if path not in known and is_own(path)]
        deleted = [path for path in before.keys() - files if not self._local.version_of(path)]
        compared = (file for path, file in files.items() if before.get(path, UNKNOWN) != UNKNOWN)
        now = pack(compared, cache=cache, strict=False).entries
        cache.save()
        edited = [prefix + e.path for e in now if contents_of(e) != before[prefix + e.path]]
        return [*added, *deleted, *edited]
