"""Send the ignored paths that belong to a project.

A large folder has a set of its own. While its files keep their status, neither the client nor the
node reads that set's listing again. All other files share one set.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from functools import partial
from typing import Final

from msgspec.structs import replace

from actors.core.files.listing import digest_of
from actors.core.files.nesting import is_inside
from actors.folders.known_digests import SETTLED_NS
from actors.folders.resuming import status_of
from actors.folders.walking import Found, is_folder
from jobd.files.choosing.ignore import GITIGNORE, JOBDIGNORE
from jobd.files.downloads.sent_sets import remember_again
from jobd.files.outputs import without_paths
from jobd.files.sources import Source
from jobd.files.workspaces.project_paths import ProjectPaths

LABEL: Final = "the project's ignored files"
_LARGE_FILES: Final = 1000
_LARGE_BYTES: Final = 256 * 2**20


class IgnoredSets:
    """The sets of one run, which leaves out the `unsent` downloads and all `mounts`."""

    def __init__(
        self,
        project: ProjectPaths,
        unsent: Collection[str],
        mounts: Collection[str],
        send: Callable[[Source], str],
        has_set: Callable[[str], bool],
    ) -> None:
        self._project, self._named = project, project.belongings.named
        self._left_out = {*unsent, *mounts}
        self._send, self._has_set = send, has_set
        self.folders: dict[str, str] = {}  # as in `LocalChanges`
        self.unread: set[str] = set()  # the digests of the sets that are as they were
        self.paths: set[str] = set()  # those that `entries` has read

    def send_named(self, place: str, source: Source) -> str:
        """Send a path that the run names, and return its digest."""
        if source.name:
            self._note(place, "")
            return self._send(source)
        return self._unchanged_set(place) or self._note(place, self._send(source))

    def entries(
        self, sent: Collection[str], loose: Callable[[], Iterable[Found]]
    ) -> list[dict[str, str]]:
        """Send all that belongs to the project besides the `sent` paths, and return its entries."""
        entries = []
        found: dict[str, Found] = {}
        for place in self._project.unnamed():
            if is_inside(self._left_out, place):
                continue
            if not (digest := self._unchanged_set(place)):
                files = self._without_left_out(self._project.select(place))
                if not _is_large(files) or files[0].path == place:
                    found |= {each.path: each for each in files}
                    self._note(place, "")
                    continue
                digest = self._note(place, self._send_folder(place, files))
            entries.append({"set": digest, "source": LABEL, "target": place})
        found |= {each.path: each for each in self._without_left_out(loose())}
        if others := [each for path, each in found.items() if path not in sent]:
            self.paths.update(each.path for each in others)
            digest = self._send(Source(LABEL, self._project.folder, "", chosen=others))
            entries.append({"set": digest, "source": LABEL})
        return entries

    def _without_left_out(self, found: Iterable[Found]) -> list[Found]:
        return list(without_paths({each.path: each for each in found}, self._left_out).values())

    def _send_folder(self, place: str, files: Sequence[Found]) -> str:
        self.paths.update((place, *(each.path for each in files)))
        inner = [each._replace(path=each.path[len(place) + 1 :]) for each in files]
        source = Source(place, self._project.source_of(place), "", is_addition=True, chosen=inner)
        return self._send(source)

    def _unchanged_set(self, place: str) -> str:
        """Return the digest with which a folder was last sent, if that still holds."""
        named = self._named[place]
        if not named.set or named.key != self._key(place):
            return ""
        if not (
            remember_again(named.set, self._project.source_of(place)) and self._has_set(named.set)
        ):
            return ""
        self.unread.add(named.set)
        return self._note(place, named.set)

    def _note(self, place: str, digest: str) -> str:
        fingerprint = self._project.fingerprint(place)
        # A file may change again without getting a new time.
        is_settled = fingerprint.changed_ns < fingerprint.taken_ns - SETTLED_NS
        key = self._key(place) if digest and is_settled else ""
        named = replace(self._named[place], fingerprint=fingerprint.digest, key=key, set=digest)
        self._named[place] = named
        if digest:
            self.folders[place] = f"{digest}@{fingerprint.digest}"
        return digest

    def _key(self, place: str) -> str:
        """Identify a folder's files, and all that decides which of them are sent."""
        around = (self._project.folder / place).parents
        rules = (status_of(folder / name) for folder in around for name in (GITIGNORE, JOBDIGNORE))
        facts = (
            self._project.fingerprint(place).digest,
            [status and status.st_ctime_ns for status in rules],
            sorted(filter(partial(is_inside, {place}), self._left_out)),
            place in self._project.named,
        )
        return digest_of(ascii(facts).encode())[:32]


def _is_large(found: Sequence[Found]) -> bool:
    size_bytes = sum(each.stat.st_size for each in found if not is_folder(each.stat))
    return len(found) >= _LARGE_FILES or size_bytes >= _LARGE_BYTES
