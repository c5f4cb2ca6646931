"""Find a job's artifacts in its working directory.

A link stays a link if its target is an artifact too. If the target is elsewhere in the directory,
the link is replaced with the target's contents, which would otherwise be deleted with the
directory. No link that leads out of the directory is followed.

The artifacts of a container or a pool arrive as a tar archive, in which a pipe stands for each
entry that couldn't be copied.
"""

from __future__ import annotations

import os
import posixpath
import stat
import tarfile
from collections.abc import Iterator
from functools import cache, cached_property
from itertools import islice
from pathlib import Path
from typing import Final

from actors import limits
from actors.core.files.links import Links
from actors.core.files.listing import FileEntry
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import FINISHED, Check
from actors.errors import InvalidInput
from actors.folders.packing import SPECIAL, Found, Packed, Skipped, is_folder, link_of, walk

_NOT_COPIED: Final = "it couldn't be copied, or isn't a regular file, a folder or a link"


def matching_files(
    top: Path, patterns: Patterns, skipped: list[Skipped], check: Check = lambda: None
) -> Iterator[Found]:
    """Yield the matches below a folder, without following links. Raises InvalidInput."""
    covers_folder = cache(patterns.covers)

    def covers(path: str) -> bool:
        folder = path.rpartition("/")[0]
        return bool(folder and covers_folder(folder)) or patterns.covers(path)

    def is_wanted(path: str, is_a_folder: bool) -> bool:
        check()
        return patterns.may_cover_inside(path) if is_a_folder else covers(path)

    if top.exists() and is_folder(top.lstat()):  # else the job has removed its own directory
        found = walk(top, keep=is_wanted, skipped=skipped)
        yield from (each for each in found if covers(each.path))


def artifacts_in(
    top: Path, patterns: Patterns, skipped: list[Skipped], check: Check = lambda: None
) -> list[Found]:
    """Return the matches below a folder, with the contents of links. Raises InvalidInput."""
    found = list(islice(matching_files(top, patterns, skipped, check), limits.FILE_SET_ENTRIES + 1))
    entries = {each.path: _outline(each) for each in found}
    links = Links(filter(None, entries.values()))
    copier = _Copier(top, found, skipped)
    artifacts = []
    for each in found:
        check()
        end = links.resolve(each.path) if stat.S_ISLNK(each.stat.st_mode) else each.path
        if end is None and (link := entries[each.path]):
            end = _first_step(link, links)  # it may name another link, which gets the contents
        is_whole = end is not None and (end in entries or _contains(end, each.path))
        artifacts += [each] if is_whole else copier.contents_of(each) or [each]
    return artifacts


def as_seen_by_job(top: Path) -> Path:
    """Return the path that a part of a folder had while its job was running."""
    return Path(str(top.parent).removesuffix(FINISHED), top.name)


def dangling_links(packed: Packed) -> list[Skipped]:
    """Return the links whose targets aren't among the artifacts."""
    return [
        Skipped(path, f"it is a link to {target!r}, which isn't among the artifacts")
        for path, target in Links(packed.entries).dangling().items()
    ]


def stand_in(path: str) -> tarfile.TarInfo:
    """Return the member of an archive for an entry that can't be copied."""
    member = tarfile.TarInfo(path)
    member.type = tarfile.FIFOTYPE
    return member


def skipped_in_archive(packed: Packed) -> list[Skipped]:
    """Return the entries that are missing from the artifacts of a container or a pool."""
    return [
        each._replace(reason=_NOT_COPIED) if each.reason == SPECIAL else each
        for each in packed.skipped
    ] + dangling_links(packed)


def _outline(found: Found) -> FileEntry | None:
    """Return an entry without contents, or None for a link that a set can't contain."""
    try:
        return link_of(found) if stat.S_ISLNK(found.stat.st_mode) else FileEntry(found.path)
    except InvalidInput:
        return None


def _first_step(link: FileEntry, links: Links) -> str | None:
    """Return the path that a link names, without following a link at that path."""
    folder, name = posixpath.split(posixpath.join(posixpath.dirname(link.path), link.target))
    return None if (at := links.resolve(folder)) is None else posixpath.join(at, name) or None


def _contains(folder: str, path: str) -> bool:
    return not folder or path.startswith(f"{folder}/")


class _Copier:
    """Lists the contents of links for as long as they fit into the set."""

    def __init__(self, top: Path, found: list[Found], skipped: list[Skipped]) -> None:
        self._given_top = top
        self._skipped = skipped
        self._entries_left = limits.FILE_SET_ENTRIES - len(found)
        self._bytes_left = limits.FILE_SET_BYTES - sum(each.stat.st_size for each in found)

    @cached_property
    def _top(self) -> Path:
        return Path(os.path.realpath(self._given_top))

    def contents_of(self, link: Found) -> list[Found]:
        """Return the contents of a link at its path, or nothing if they can't be kept."""
        contents: list[Found] = []
        skipped: list[Skipped] = []
        pending: list[tuple[Found, tuple[Path, ...]]] = [(link, ())]
        while pending and len(contents) + len(skipped) <= self._entries_left:
            each, above = pending.pop()
            above += (Path(os.path.realpath(Path(each.source).parent)),)
            if (target := self._target_of(each, above)) is None:
                if each is link:
                    return []
                skipped.append(Skipped(each.path, "it is a link whose target can't be kept"))
                continue
            for inner in islice(walk(target, each.path, skipped=skipped), self._entries_left + 1):
                if stat.S_ISLNK(inner.stat.st_mode):  # its text means something else here
                    pending.append((inner, above))
                    self._entries_left -= 1
                else:
                    contents.append(inner)
        # A link that doesn't fit uses up its entries too, which bounds the work for all links.
        self._entries_left -= len(contents) + len(skipped)
        size_bytes = sum(each.stat.st_size for each in contents)
        if pending or self._entries_left < 0 or size_bytes > self._bytes_left:
            return []
        self._bytes_left -= size_bytes
        self._skipped += skipped
        return contents

    def _rebased(self, link: str) -> Path:
        """Follow a link. An absolute link may name the folder by the path that its job saw."""
        target, former = Path(os.path.realpath(link)), as_seen_by_job(self._top)
        if former == self._top or not target.is_relative_to(former):
            return Path(link)
        return self._top / target.relative_to(former)

    def _target_of(self, link: Found, above: tuple[Path, ...]) -> Path | None:
        """Return a link's real target, unless that is outside, missing or a folder around it."""
        try:
            target = Path(os.path.realpath(self._rebased(link.source), strict=True))
        except (OSError, RecursionError):
            return None
        is_loop = any(folder.is_relative_to(target) for folder in above)
        return target if target.is_relative_to(self._top) and not is_loop else None
