"""Find your changes under the ignored paths that a workspace once got, but a run lacks."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterable, Mapping
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from actors.errors import InvalidInput, TooLarge
from actors.folders.packing import is_folder, pack, walk
from jobd.files.choosing.ignore import IgnoreRules
from jobd.files.choosing.selection import innermost, select_folder
from jobd.files.digest_cache import DigestFile
from jobd.files.workspaces.local_workspace import UNKNOWN, LocalWorkspace, contents_of


class Changes(NamedTuple):
    """Your edits, additions and deletions under `root`. Without any `paths`, they are unknown."""

    root: str
    paths: Collection[str]
    cause: str = "ignored"


class IgnoredPaths:
    """The ignored paths of a folder, for a run that has `sent` its files and `named` some."""

    def __init__(
        self, local: LocalWorkspace, named: Collection[str] = (), sent: Collection[str] = ()
    ) -> None:
        self._local, self.named, self._sent = local, named, sent

    @cached_property
    def _rules(self) -> IgnoreRules:
        return IgnoreRules(self._local.folder)

    def _ignored_part(self, path: str, *, is_folder: bool = False) -> str:
        """Return the ignored part of a path that the run doesn't name. It needn't exist."""
        if innermost(path, self.named):
            return ""
        if part := self._rules.outermost_left_out(path, is_folder):
            return part
        part = innermost(path, self._local.contents.ignored)  # its ignore file may have gone too
        return "" if part in self._sent else part

    def deletions(self) -> list[str]:
        """Return the paths that were once sent and are now gone, except for the ignored ones."""
        gone = self._local.gone(self._sent)
        folders = {path.rpartition("/")[0] for path in gone}
        return [path for path in gone if not self._ignored_part(path, is_folder=path in folders)]

    def is_left_out(self, path: str) -> bool:
        """Return whether a path exists, and the run leaves it out."""
        place = self._local.folder / path
        return os.path.exists(place) and bool(self._ignored_part(path, is_folder=place.is_dir()))  # noqa: PTH110

    def ever_sent(self) -> set[str]:
        """Return the ignored paths that this run or an earlier run has sent by name."""
        earlier = {path for path in self._local.contents.ignored if path not in self._sent}
        named = (path for path in self._sent if innermost(path, self.named)) if self.named else ()
        return earlier.union(self._rules.outermost_left_out(path, False) for path in named) - {""}

    @cached_property
    def roots(self) -> dict[str, dict[str, str]]:
        """The ignored files as last sent, by the path that you had named or have ignored since."""
        contents = self._local.contents
        roots: dict[str, dict[str, str]] = {}
        for path in contents.files.keys() - self._sent:
            if part := self._ignored_part(path):
                root = innermost(path, contents.named) or part
                roots.setdefault(root, {})[path] = contents.files[path]
        roots |= {root: {} for root in contents.named.keys() - roots if self.is_left_out(root)}
        folder = self._local.folder
        return {root: roots[root] for root in sorted(roots) if os.path.exists(folder / root)}  # noqa: PTH110

    def changes(self, is_own: Callable[[str], bool]) -> Iterable[Changes]:
        """Compare each root, but only at the paths that pass `is_own`."""
        for root, files in self.roots.items():
            before = {path: contents for path, contents in files.items() if is_own(path)}
            try:
                changed = self._changed(root, before, is_own)
            except (InvalidInput, TooLarge):  # it could be sent as it was then
                changed = [root]
            if changed or UNKNOWN in before.values():
                yield Changes(root, changed)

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
        is_all_gone = not added and len(deleted) == len(before)  # you have moved the data away
        return [] if is_all_gone else [*added, *deleted, *edited]
