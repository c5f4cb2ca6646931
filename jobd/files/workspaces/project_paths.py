"""Find the paths that a run sends although Git ignores them, because they belong to the project.

Rules:
- A path belongs to the project once you have sent or downloaded it. So do your additions to such a
  folder, and the paths that you have sent from elsewhere, such as `../shared`.
- Such a path is withheld if `.jobdignore` matches it or it may hold credentials, unless the run
  names it. The workspace then keeps its copy, but sets aside credentials that you have changed.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import cached_property
from pathlib import Path

from msgspec.structs import replace

from actors.core.files.listing import digest_of
from actors.core.files.nesting import innermost, is_inside
from actors.folders.packing import pack
from actors.folders.resuming import status_of
from actors.folders.walking import Found, is_folder, walk
from jobd.files.choosing.ignore import CREDENTIALS, IgnoreRules, is_in_credentials
from jobd.files.choosing.selection import is_sent_whole, select_folder
from jobd.files.downloads.receipt import contents_of
from jobd.files.workspaces.belongings import NamedPath
from jobd.files.workspaces.listing import Absences, Fingerprint, fingerprint_of
from jobd.files.workspaces.local_workspace import LocalWorkspace
from jobd.notices import mention


class ProjectPaths:
    """A folder's belongings for one run, which sends the `named` real paths to these places."""

    def __init__(self, local: LocalWorkspace, named: Mapping[str, Path]) -> None:
        self.folder, self.belongings, self.named = local.folder, local.belongings, named
        self._fingerprints: dict[str, Fingerprint] = {}
        self._note_named()
        self._outside = {
            place: Path(os.fsdecode(it.source))
            for place, it in self.belongings.named.items()
            if it.source
        }
        self.absences = Absences(self.place_of, self._outside)

    @cached_property
    def _rules(self) -> IgnoreRules:
        return IgnoreRules(self.folder)

    def _note_named(self) -> None:
        known = self.belongings.named
        for place, named in list(known.items()):
            if named.source and os.path.lexists(self.folder / place):  # the project's own wins
                del known[place]
        for place, path in self.named.items():
            is_own = os.path.realpath(self.folder / place) == str(path)
            source = b"" if is_own else os.fsencode(path)
            is_whole = is_sent_whole(path, place, self.folder)
            known[place] = replace(known.get(place, NamedPath()), source=source, is_whole=is_whole)

    def place_of(self, path: str) -> Path:
        """Return where a path of the workspace is on this machine."""
        if top := innermost(path, self._outside):
            return self._outside[top] / path.removeprefix(top).lstrip("/")
        return self.folder / path

    def source_of(self, place: str) -> Path:
        """Return the real path of a named file or folder."""
        return Path(os.path.realpath(self.place_of(place)))

    def is_outside(self, path: str) -> bool:
        """Return whether a path of the workspace comes from outside the project's folder."""
        return is_inside(self._outside, path)

    def is_withheld(self, path: str, *, is_a_folder: bool = False) -> bool:
        """Return whether the run leaves a path alone although it may belong to the project."""
        return not is_inside(self.named, path) and bool(self._reason(path, is_a_folder))

    def holds_credentials(self, path: str) -> bool:
        """Return whether a file is withheld as credentials."""
        return self._reason(path, False) == CREDENTIALS

    def is_ignored(self, path: str, *, is_a_folder: bool = False) -> bool:
        """Return whether the project's own files would lack a path."""
        return bool(self._rules.outermost_left_out(path, is_a_folder))

    def _reason(self, path: str, is_a_folder: bool) -> str:
        outside = self._outside.get(innermost(path, self._outside))
        if outside and is_in_credentials(outside):
            return CREDENTIALS
        return self._rules.reason_to_withhold(path, is_a_folder)

    def fingerprint(self, place: str) -> Fingerprint:
        """Describe a named path. Its withheld folders don't count, and may be huge."""

        def enters(inner: str) -> bool:
            is_sent = place in self.named or not self._reason(f"{place}/{inner}", True)
            return is_sent or bool(self._reason(place, True))

        if place not in self._fingerprints:
            self._fingerprints[place] = fingerprint_of(self.source_of(place), enters)
        return self._fingerprints[place]

    def deleted(self, paths: Iterable[str]) -> list[str]:
        """Return those of some sent paths that are gone from this machine."""
        unchanged = tuple(
            f"{place}/"
            for place, named in self.belongings.named.items()
            if named.set and named.fingerprint == self.fingerprint(place).digest
        )
        watched = (path for path in paths if not path.startswith(unchanged))
        return list(filter(self.absences.outermost, watched))

    def end_withheld(self) -> list[str]:
        """Stop following each withheld path that you have changed since you named it.

        Return the credentials among those paths.
        """
        known, credentials = self.belongings.named, []
        for place, named in list(known.items()):
            source = self.source_of(place)
            if not os.path.exists(source):  # noqa: PTH110 - never raises
                continue
            reason = self._reason(place, source.is_dir())
            if not reason or named.fingerprint == self.fingerprint(place).digest:
                continue
            contents = _contents_of(source) if reason == CREDENTIALS else ""
            if place in self.named or (contents and contents == named.contents):
                fingerprint = self.fingerprint(place).digest
                known[place] = replace(named, fingerprint=fingerprint, contents=contents)
            elif named.fingerprint:
                del known[place]
                if reason == CREDENTIALS:
                    credentials.append(place)
                else:
                    mention(f"your changes to {place} stay here unless you add --send")
        return credentials

    def follow_ignored_folders(self, files: Collection[str]) -> None:
        """Name the folders that Git has come to ignore, given the project's present `files`."""
        named = self.belongings.named
        for path in sorted(set(self.belongings.files).difference(files)):
            status = status_of(self.folder / path)
            is_new_folder = status and is_folder(status) and not is_inside(named, path)
            if is_new_folder and self.is_ignored(path, is_a_folder=True):
                named[path] = NamedPath(is_whole=False)

    def unnamed(self) -> list[str]:
        """Return the outermost paths that earlier runs have named, and that this run sends too."""
        places: list[str] = []
        for place, named in sorted(self.belongings.named.items()):
            source = self.source_of(place)
            is_covered = not named.source and is_inside({*places, *self.named}, place)
            if place in self.named or is_covered or not os.path.exists(source):  # noqa: PTH110
                continue
            if not self.is_withheld(place, is_a_folder=source.is_dir()):
                places.append(place)
        return places

    def select(self, place: str) -> list[Found]:
        """Return the contents of an `unnamed` path, with their paths in the workspace."""
        source = self.source_of(place)
        if not source.is_dir():
            return list(walk(source, place))
        named = self.belongings.named[place]
        if named.is_whole or named.source:
            found = select_folder(source, is_whole=named.is_whole).found
        else:
            rules = IgnoreRules(self.folder / place, top=self.folder)
            found = list(walk(source, keep=lambda *entry: not rules.reason_to_leave_out(*entry)))
        placed = (each._replace(path=f"{place}/{each.path}") for each in found)
        return [each for each in placed if not self._reason(each.path, is_folder(each.stat))]

    def find(self, paths: Iterable[str], *, with_contents: bool) -> Iterator[Found]:
        """Yield those of some files that are there and aren't withheld, and perhaps folders too."""
        for path in paths:
            status = status_of(self.folder / path)
            if status is None or self._reason(path, is_folder(status)):
                continue
            if with_contents or not is_folder(status):
                yield from walk(self.folder / path, path, lambda *it: not self._reason(*it))


def _contents_of(source: Path) -> str:
    entries = pack(walk(source, "" if source.is_dir() else source.name), strict=False).entries
    return digest_of(ascii([(entry.path, contents_of(entry)) for entry in entries]).encode())[:32]
