"""Plan the searches for the files that a job has written, and that would go with its container.

The files beside its code and its artifacts keep their usual paths in its folder. Costly work also
keeps the rest, below `FROM_CONTAINER`. No search takes a cache or enters a mount of the node.

The job's directory, the image's directory and the sent folders are searched even inside a system
folder. In a `VOLUME` of the image, written files are recognized by their modification times. The
artifacts of a success aren't kept a second time, and `FROM_CONTAINER` is never an artifact.
"""

from __future__ import annotations

import glob
import posixpath
import time
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from actors import limits
from actors.core.files.caches import Caches, is_cache_tag
from actors.core.files.container_files import FROM_CONTAINER, SYSTEM_FOLDERS, system_folder_of
from actors.core.files.kept import CacheReport
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import ARCHIVE, REPLACEABLE
from actors.core.text.artifact_paths import all_as_collected, as_collected, base_of, relative_only
from actors.model.leftovers import SkippedCache
from actors.runners.job_supervisor.containers.engine import Contents, Search, Written
from actors.runners.job_supervisor.containers.environment import HOME
from actors.runners.job_supervisor.containers.places import (
    Places,
    built_stamps,
    code_directory,
    sent_stamps,
)
from actors.runners.job_supervisor.containers.work import is_within


class Outcome(NamedTuple):
    """What is known of an attempt. The defaults keep the most, as is right after a reboot."""

    has_succeeded: bool = False
    may_be_costly: bool = True
    is_quick_success: bool = False  # comparing it with a large image would cost more than its run
    changed: frozenset[str] | None = None  # the container's `changes`
    collected: Collection[str] = ()  # the paths of the artifacts in the container


def has_searches(places: Places, outcome: Outcome) -> bool:
    """Return whether an attempt may keep files from outside its working directory."""
    if places.keeps_all and outcome.may_be_costly:
        return True
    return bool(code_directory(places) or places.artifacts) and not places.job_folder


class Writes:
    """The written files of an exited container. Methods raise as those of `Contents` do."""

    def __init__(
        self, contents: Contents, directory: Path, places: Places, outcome: Outcome
    ) -> None:
        self._contents = contents
        self._directory = directory
        self._places = places
        self._outcome = outcome
        self._keeps_all = places.keeps_all and outcome.may_be_costly
        self._code = "" if places.job_folder else code_directory(places)
        self._is_collected = (directory / ARCHIVE).exists()
        self._sent = sent_stamps(directory, places)

    # -- the searches

    def searches(self) -> list[Search]:
        """Return the searches, of which no two take the same file."""
        usual = [*self._beside_code(), *self._of_artifacts()]
        return [*usual, self._rest(usual)] if self._keeps_all else usual

    def rest(self) -> Search:
        """Return the search for all that costly work has written outside the folder of its code."""
        return self._rest(list(self._beside_code()))

    def _beside_code(self) -> Iterator[Search]:
        if self._code:
            artifacts = [e for e in self._places.artifacts if base_of(e) in ("", self._code)]
            saved = all_as_collected(artifacts) if self._drops_artifacts else ()
            paths = self._uncached.difference(self._collected)
            yield self._search(self._code, (".",), paths, (*REPLACEABLE, *saved))

    def _of_artifacts(self) -> Iterator[Search]:
        places, relative = self._places, relative_only(self._places.artifacts)
        if self._is_collected or places.job_folder:
            return
        if relative and places.start != places.work:
            yield self._search(places.start, relative, self._changed)
        for pattern in filter(posixpath.isabs, places.artifacts):
            yield self._search(base_of(pattern), (as_collected(pattern),), self._changed)

    @property
    def _drops_artifacts(self) -> bool:
        """The artifacts of a failure stay, because those of the next attempt take their place."""
        return self._is_collected and self._outcome.has_succeeded

    @property
    def _collected(self) -> Collection[str]:
        """The paths of the artifacts that need no second copy."""
        return self._outcome.collected if self._drops_artifacts else ()

    def _search(
        self, base: str, patterns: Sequence[str], paths: frozenset[str], ignored: Sequence[str] = ()
    ) -> Search:
        places = self._places
        ignored = (*ignored, *SYSTEM_FOLDERS) if base == "/" else ignored
        unlisted = tuple(each for each in places.image_volumes if each not in self._listed_volumes)
        avoided = {*self._contents.mounts, *self._cached} if paths else ()
        written = Written(self._sent, unlisted, Patterns(ignored), paths, avoided)
        return Search(base, Patterns(patterns), (*places.hidden, *places.chosen_volumes), written)

    def _rest(self, others: Sequence[Search]) -> Search:
        wanted, avoided = set(), {*self._contents.mounts, *self._cached}
        for path in self._uncached:
            if system_folder := self._system_folder_of(path):
                avoided.add(system_folder)
            elif path not in self._collected and not any(_takes(other, path) for other in others):
                wanted.add(path)
        written = Written(self._sent, (), changed=frozenset(wanted), avoided=avoided)
        return Search("/", Patterns(["."]), self._node_mounts, written, into=FROM_CONTAINER)

    # -- the written paths

    @cached_property
    def _changed(self) -> frozenset[str]:
        changed = self._outcome.changed
        if changed is None:
            changed = frozenset() if self._is_untouched() else self._contents.changes()
        in_volumes = (
            self._contents.written_in(each, self._node_mounts) for each in self._listed_volumes
        )
        return changed.union(*in_volumes)

    def _is_untouched(self) -> bool:
        if not (self._code or self._keeps_all or not self._is_collected):
            return True  # no search needs the changes
        if not self._outcome.is_quick_success:
            return False
        glance = self._search(self._code, (".",), frozenset(), REPLACEABLE)
        given = built_stamps(self._directory, self._places) | self._sent
        return self._contents.is_untouched(glance, given)

    @cached_property
    def _node_mounts(self) -> tuple[str, ...]:
        """The mounts that outlast the container, or have secrets or datasets."""
        places, contents = self._places, self._contents
        mounts = contents.mounts - contents.image_volumes
        return tuple({*mounts, *places.hidden, *places.chosen_volumes})

    @cached_property
    def _listed_volumes(self) -> list[str]:
        """The image's volumes whose files have to be known in advance, as they may be caches."""
        if not self._keeps_all:
            return []
        return [
            volume
            for volume in self._contents.image_volumes
            if not self._system_folder_of(volume) or any(is_within(e, [volume]) for e in self._own)
        ]

    @cached_property
    def _own(self) -> set[str]:
        """The job's directories and the paths that it was sent."""
        folders = {self._places.start, *self._places.others}
        real = map(self._contents.real_path, folders) if self._keeps_all else ()
        return {*folders, *real, *self._sent, self._code, HOME}

    @cached_property
    def _homes(self) -> Collection[str]:
        return {HOME, *self._contents.homes()} if self._keeps_all else ()

    def _system_folder_of(self, path: str) -> str:
        return system_folder_of(path, self._own, self._homes)

    # -- the caches

    @cached_property
    def _tags(self) -> list[str]:
        """The tags that the job has written."""
        paths: Iterable[str] = self._changed
        if not self._keeps_all:
            paths = (e for e in paths if self._code and is_within(e, [self._code]))
            paths = (e for e in paths if not self._system_folder_of(e))
        packages = Patterns(REPLACEABLE)
        return [path for path in paths if is_cache_tag(path) and not packages.covers(path[1:])]

    def _caches(self) -> Caches:
        places, tags = self._places, self._tags
        if not tags:
            return Caches(())
        bases = {places.work, places.start, *places.others}
        artifacts = (posixpath.join(glob.escape(e), a) for e in bases for a in places.artifacts)
        own = (*self._own, *built_stamps(self._directory, places))
        return Caches((tag[1:] for tag in tags), own, artifacts)

    @cached_property
    def _by_cache(self) -> dict[str, list[str]]:
        """The written paths in each cache. All others are under "/"."""
        found: dict[str, list[str]] = {}
        for path, cache in self._caches().sort(self._changed, lambda path: path[1:]):
            found.setdefault(f"/{cache}", []).append(path)
        return found

    @cached_property
    def _cached(self) -> dict[str, list[str]]:
        return {cache: paths for cache, paths in self._by_cache.items() if cache != "/"}

    @cached_property
    def _uncached(self) -> frozenset[str]:
        return frozenset(self._by_cache.get("/", ()))

    def report(self) -> CacheReport:
        """Measure the caches for a bounded time."""
        until_s = time.monotonic() + limits.LEFT_FILES_SEARCH_S
        skipped = tuple(
            SkippedCache(cache, self._contents.size_of(cache, paths, self._node_mounts, until_s))
            for cache, paths in sorted(self._cached.items(), key=lambda each: len(each[1]))
        )
        return CacheReport(skipped)


def _takes(search: Search, path: str) -> bool:
    assert search.written is not None, "these searches take only written files"
    inner = path.removeprefix(search.base).lstrip("/")
    if not is_within(path, [search.base]) or search.written.ignored.covers(inner):
        return False
    return search.patterns.covers(inner)
