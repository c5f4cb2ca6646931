"""Find a job's artifacts in its working directory.

A link stays a link if its target is an artifact too. If the target is elsewhere in the directory,
the link is replaced with the target's contents, which would otherwise be deleted with the
directory. No link that leads out of the directory is followed.

The artifacts of a container or a pool arrive as a tar archive, in which a pipe stands for each
entry that couldn't be copied. A keeper on Ray uses this module, so it needs only the standard
library.
"""

from __future__ import annotations

import os
import posixpath
import stat
import tarfile
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache, cached_property
from itertools import islice
from pathlib import Path
from typing import Final, NamedTuple

from actors import limits
from actors.core.files.links import MOST_LINKS, Links, stays_inside
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import FINISHED, SEEN_AT, Check
from actors.errors import InvalidInput
from actors.folders.walking import Found, Skipped, is_folder, link_text, walk

_IN_CONTAINER: Final = Path("/jobd/work")


class _Outline(NamedTuple):
    """An entry without contents."""

    path: str
    target: str = ""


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


def add_artifacts(
    archive: tarfile.TarFile,
    top: Path,
    patterns: Patterns,
    is_wanted: Callable[[Found], bool] = bool,
) -> list[str]:
    """Add the wanted artifacts, and return all paths but folders. Raises InvalidInput, OSError."""
    skipped: list[Skipped] = []
    artifacts = list(filter(is_wanted, artifacts_in(top, patterns, skipped)))
    for found in artifacts:
        try:
            archive.add(found.source, found.path, recursive=False)
        except PermissionError:
            archive.addfile(stand_in(found.path))
        archive.members.clear()  # type: ignore[attr-defined]
    for each in skipped:
        archive.addfile(stand_in(each.path))
    return [each.path for each in artifacts if not is_folder(each.stat)]


def as_seen_by_job(top: Path) -> Path:
    """Return the path that a part of a folder had while its job was running."""
    return Path(str(top.parent).removesuffix(FINISHED), top.name)


def note_seen_at(top: Path, directory: str) -> None:
    """Record the path that a container gives a job's folder, for the links that it makes."""
    with suppress(OSError):  # the job's result then names such a link
        top.with_name(SEEN_AT).unlink(missing_ok=True)
        top.with_name(SEEN_AT).symlink_to(directory)  # unlike a file, it can't block its reader


def stand_in(path: str) -> tarfile.TarInfo:
    """Return the member of an archive for an entry that can't be copied."""
    member = tarfile.TarInfo(path)
    member.type = tarfile.FIFOTYPE
    return member


def _outline(found: Found) -> _Outline | None:
    """Return None for a link that a set can't contain."""
    if not stat.S_ISLNK(found.stat.st_mode):
        return _Outline(found.path)
    with suppress(InvalidInput):
        if stays_inside(found.path, target := link_text(found)):
            return _Outline(found.path, target)
    return None


def _first_step(link: _Outline, links: Links) -> str | None:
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

    @cached_property
    def _aliases(self) -> list[Path]:
        """The other paths by which the job's absolute links may name the folder."""
        aliases = [as_seen_by_job(self._top), _IN_CONTAINER]
        with suppress(OSError):
            aliases.append((self._top.parent / SEEN_AT).readlink())
        return [Path(os.path.realpath(each)) for each in aliases]

    def _rebased(self, path: Path) -> Path:
        """Return a path whose links lead where they led the job, as far as that is the folder."""
        for _ in range(MOST_LINKS):
            target = Path(os.path.realpath(path))
            alias = next(filter(target.is_relative_to, self._aliases), None)
            if alias is None or target.is_relative_to(self._top):
                break
            path = self._top / target.relative_to(alias)
        return path

    def _target_of(self, link: Found, above: tuple[Path, ...]) -> Path | None:
        """Return a link's real target, unless that is outside, missing or a folder around it."""
        try:
            target = Path(os.path.realpath(self._rebased(Path(link.source)), strict=True))
        except (OSError, RecursionError):
            return None
        is_loop = any(folder.is_relative_to(target) for folder in above)
        return target if target.is_relative_to(self._top) and not is_loop else None
