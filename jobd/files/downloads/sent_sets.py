"""Find the listings of the sets that a job was sent, so that a download knows what the job changed.

The machine that sent a set keeps its listing in a cache file, which is named after the set and the
local folder. Without that file, the cluster is asked, which has the set until a day after its last
use.
"""

from __future__ import annotations

import glob
import os
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import cached_property, partial
from pathlib import Path
from typing import Any

import msgspec

from actors.core.files.links import Links
from actors.core.files.listing import FileEntry, is_digest, read_listing, select
from actors.core.files.patterns import Patterns, names_of
from actors.errors import ActorUnavailable, JobdError
from actors.folders.packing import Packed
from actors.model.build import BuildKeys
from actors.model.job_files import FileSource, start_files
from jobd.files.cache_files import cache_of, name_for, save
from jobd.files.local_paths import changes_of

AskCluster = Callable[[str, str], bytes]  # returns a chunk of a set's listing; raises JobdError


class Tree:
    """The files, folders and links that a job was sent, by their paths in the job's folder.

    A download compares the job's artifacts with them. If the listing of a sent set can't be found,
    its files are missing from `entries`, and `unknown` names the folder to which it was sent.
    """

    def __init__(self, entries: Mapping[str, FileEntry], unknown: tuple[str, ...] = ()) -> None:
        self.entries = entries
        self._unknown = tuple(f"{folder}/".lstrip("/") for folder in unknown)
        self._links = Links(entries.values())

    def has(self, entry: FileEntry) -> bool:
        """Return whether an artifact equals the sent file, or the target of the sent link."""
        paths = (entry.path, self._links.resolve(entry.path) or "")
        return any(_contents(self.entries.get(path)) == _contents(entry) for path in paths)

    def changes_from(self, other: Tree) -> set[str]:
        """Return the files in which two trees differ, or none if a listing is unknown."""
        if self._unknown or other._unknown:
            return set()
        return {path for path, _ in self._files() ^ other._files()}

    def _files(self) -> set[tuple[str, object]]:
        files = (entry for entry in self.entries.values() if entry.kind != "directory")
        return {(entry.path, _contents(entry)) for entry in files}

    def may_have(self, entry: FileEntry) -> bool:
        """Return whether an artifact may have come from a set whose listing is unknown."""
        return entry.path.startswith(self._unknown)


class Sent:
    """The files that a job started with, for a download into `folder`. Each part is found lazily.

    `spec` is None if the artifacts have outlived the job's record. A job that `is_retry` may have
    resumed another. `continues` says whether it has worked on in the folder of a given job.
    """

    def __init__(
        self,
        spec: Mapping[str, Any] | None,
        folder: Path,
        ask: AskCluster | None = None,
        *,
        is_retry: bool = False,
        continues: Callable[[str], bool] = lambda _: False,
    ) -> None:
        self.continues = continues
        build = msgspec.convert((spec or {}).get("backend", {}).get("build"), BuildKeys | None)
        sources = start_files(map(_source, (spec or {}).get("files", ())), build)
        self._has_other_files = any(source.job or source.url or source.git for source in sources)
        # Other files may have taken the place of sent files, which the job then never saw.
        self.may_be_hidden = is_retry or self._has_other_files
        # A Dockerfile may copy only some files, and a workspace may keep a job's version instead.
        self.may_have_dropped = build is not None or bool((spec or {}).get("workspace"))
        self._has_spec = spec is not None
        self._folder = folder
        self._ask = ask
        homes = changes_of(spec or {})
        self._volumes = Patterns(map(glob.escape, homes.values()))
        places = [(source, homes.get(source.target, source.target)) for source in sources]
        self._sets = [
            (source.set, "/".join(names_of(place)))
            for source, place in places
            if is_digest(source.set) and not (source.dataset or source.job or place.startswith("/"))
        ]

    def may_have_got(self, path: str, job_id: str) -> bool:
        """Return whether the job may have started with a file that another job has produced."""
        return self._has_other_files or path in self.originals.entries or self.continues(job_id)

    def had_in_volume(self, path: str) -> bool:
        """Return whether the job may have got a path in a volume, of which only changes return."""
        if not self._volumes.covers(path):
            return False
        return path in self.everything.entries or self.everything.may_have(FileEntry(path))

    @cached_property
    def everything(self) -> Tree:
        """All that the job was sent."""
        entries: dict[str, FileEntry] = {}
        unknown = [] if self._has_spec else [""]
        for digest, target in self._sets:
            listing = stored_listing(digest, self._ask)
            if listing is None:
                unknown.append(target)
            entries |= _placed(listing or [], target)
        return Tree(entries, tuple(unknown))

    @cached_property
    def originals(self) -> Tree:
        """The files that this machine remembers sending from the same paths in the folder."""
        entries: dict[str, FileEntry] = {}
        for digest, target in self._sets:
            if os.path.exists(_file_of(digest, self._folder / target)):  # noqa: PTH110 - never raises
                entries |= _placed(_cached_listing(digest) or [], target)
        return Tree(entries)


def remember(packed: Packed, folder: Path) -> None:
    """Store the listing of a set whose paths begin at a local folder."""
    save(_file_of(packed.summary.digest, folder), msgspec.msgpack.encode(packed.listing))


def remember_again(digest: str, folder: Path) -> bool:
    """Keep the listing of a set that is sent again unread. Return False if it is lost."""
    with suppress(OSError):
        os.utime(_file_of(digest, folder))
        return True
    return False


def stored_listing(digest: str, ask: AskCluster | None) -> list[FileEntry] | None:
    """Return a set's entries, or None if they are unknown. Raises ActorUnavailable."""
    if (listing := _cached_listing(digest)) is not None or ask is None:
        return listing
    try:
        return read_listing(digest, partial(ask, digest))
    except ActorUnavailable:
        raise
    except JobdError:
        return None


def listing_sent_from(digest: str, folder: Path) -> list[FileEntry] | None:
    """Return a set's entries if this machine remembers sending it from a folder."""
    is_known = os.path.exists(_file_of(digest, folder))  # noqa: PTH110 - never raises
    return _cached_listing(digest) if is_known else None


def _source(entry: Mapping[str, Any]) -> FileSource:
    """Read an entry of `files`, to which a newer node may have added keys."""
    return FileSource(**{key: entry[key] for key in FileSource.__struct_fields__ if key in entry})


def _contents(entry: FileEntry | None) -> object:
    return entry and (entry.kind, entry.chunks, entry.target)


def _placed(listing: list[FileEntry], target: str) -> dict[str, FileEntry]:
    top = [FileEntry(target, "directory")] if target else []
    return {each.path: each for each in top + select(listing, "", target)}


def _cached_listing(digest: str) -> list[FileEntry] | None:
    with suppress(OSError, ValueError, KeyError, JobdError):
        for file in cache_of("sent").glob(f"{digest}.*"):
            chunks = msgspec.msgpack.decode(file.read_bytes(), type=dict[str, bytes])
            return read_listing(digest, chunks.__getitem__)
    return None


def _file_of(digest: str, folder: Path) -> Path:
    return cache_of("sent") / f"{digest}.{name_for(folder)}"
