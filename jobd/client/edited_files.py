"""Warn when work gets a stored copy of files that you have edited since."""

from __future__ import annotations

import os
import posixpath
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache, partial
from pathlib import Path
from typing import Any, Literal

from actors.core.files.listing import FileEntry, digest_of
from actors.core.python.variables import OWN_PACKAGE
from actors.errors import JobdError
from actors.model.notice import Notice, Refusal
from jobd.client.flow import Call
from jobd.client.job_download import read_listing_chunk
from jobd.client.sent_again import absolute, is_sent_by
from jobd.files.choosing.build_context import BuildChoices
from jobd.files.comparison import edits_in
from jobd.files.downloads.sent_sets import stored_listing
from jobd.files.local_paths import jobs_in, map_jobs
from jobd.files.sendings import PACKAGE_LISTS, Sending, Sendings
from jobd.files.sizes import from_here, some_of
from jobd.files.sources import Source, located
from jobd.files.stored_copies import Copy, copies_in
from jobd.notices import ignored_by, mention, report_once

Occasion = Literal["start", "retry"]
_Placed = dict[Copy, Sending]


class Comparison:
    """Compares each folder once, however many steps get it."""

    def __init__(self, call: Call) -> None:
        self._call = call
        self.listing = cache(self._listing)
        self._edits_in = cache(self._compare)

    def _listing(self, digest: str) -> list[FileEntry] | None:
        """Return a set's entries, or None if they can't be read."""
        with suppress(JobdError):
            return stored_listing(digest, partial(read_listing_chunk, self._call))
        return None

    def edits(self, placed: _Placed) -> dict[Copy, set[Path]]:
        """Return the files that differ from each copy of a job, unless a later copy has them."""
        edits: dict[Copy, set[Path]] = {}
        for copy, sending in placed.items():
            own = sending.edited_texts()
            if not _is_script(copy, sending):
                own |= self._edits_in(_source_of(copy, placed), copy.digest)
            for earlier, paths in edits.items():
                if paths and copy.key == "files" and not sending.is_large_script:
                    replaced = self._replaced(paths, placed[earlier], sending)
                    paths -= replaced - needing_a_build(earlier, placed[earlier])
            edits[copy] = own
        return {copy: paths for copy, paths in edits.items() if paths}

    def _replaced(self, paths: set[Path], earlier: Sending, later: Sending) -> set[Path]:
        if later.path == earlier.path:
            return set(paths)
        if later.name:
            return {Path(later.path)}
        return {Path(later.path, entry.path) for entry in self.listing(later.digest) or ()}

    def _compare(self, source: Source, digest: str) -> frozenset[Path]:
        with suppress(JobdError, OSError):  # sending the files would explain this
            if (stored := self.listing(digest)) is not None:
                return frozenset(edits_in(source, stored))
        return frozenset()


def _is_script(copy: Copy, sending: Sending) -> bool:
    """Return whether a copy is a job's code, which may be a bundle of its local files."""
    return copy.key == "code" or sending.is_large_script


def needing_a_build(copy: Copy, sending: Sending) -> set[Path]:
    """Return the files of a build whose edits have no effect if they are laid over its image."""
    names = (copy.dockerfile, *PACKAGE_LISTS) if copy.key == "build" else ()
    return {Path(sending.path, name) for name in names}


def _source_of(copy: Copy, placed: _Placed) -> Source:
    """Return a copy's source, so that it leaves out the same files as when it was sent."""
    path = Path(placed[copy].path)
    others = (Path(sending.path, copy.target) for other, sending in placed.items() if other != copy)
    return Source(
        "",
        path,
        placed[copy].name,
        build=BuildChoices(copy.dockerfile) if copy.key == "build" else None,
        is_own_package=copy.target.startswith(f"{OWN_PACKAGE}/"),
        # The records of 0.9.0 lack `is_whole`, which then held beside a folder around this one.
        is_whole=placed[copy].is_whole or (bool(copy.target) and path in others),
    )


def warn_of_edits(
    call: Call, spec: dict[str, Any], origin: str, occasion: Occasion, *, is_outdated: bool
) -> None:
    """Warn if the files of work that has just been submitted differ from those that you sent."""
    name = spec["name"]
    sendings, comparison = Sendings(name, origin=origin), Comparison(call)
    paths: set[Path] = set()
    remedy = ""
    for job in jobs_in(spec):
        if "edited_files" in ignored_by(spec) | ignored_by(job):
            continue
        placed = {copy: sending for copy in copies_in(job) if (sending := sendings.of(copy))}
        for copy, edited in comparison.edits(placed).items():
            paths |= edited
            is_saved = placed[copy].is_saved or "jobs" in spec
            remedy = _remedy(name, occasion, is_saved=is_saved)
            if "app_call" in job:
                remedy = "to run your files, deploy its app again"
    if paths:
        differ = f"but yours differ: {_some(paths)}"
        if is_outdated:
            mention(f"{name} gets the earlier run's files, {differ}")
        else:
            report_once(Notice("edited_files", f"{name} gets its stored files, {differ}", remedy))


def _remedy(name: str, occasion: Occasion, *, is_saved: bool) -> str:
    if occasion == "start":
        return f"to run your files, apply or save {name} again"
    if is_saved:
        return f"to run your files, apply or save {name} again, and retry with --latest"
    return "to run your files, submit the job anew"


def check_stored_copies(call: Call, spec: dict[str, Any], start: Path) -> None:
    """Refuse a spec that has both a path and a stored copy, if the files at that path differ."""
    sendings, comparison = Sendings(str(spec.get("name") or "")), Comparison(call)

    def check(job: dict[str, Any]) -> dict[str, Any]:
        placed = {}
        for copy in copies_in(job):
            beside, recorded = _beside(copy, job, start, comparison), sendings.of(copy)
            is_recorded = recorded and (beside is None or beside.path == recorded.path)
            if sending := recorded if is_recorded else beside:
                placed[copy] = sending
        for copy, edited in comparison.edits(placed).items():
            is_script = _is_script(copy, placed[copy])
            is_replaceable = copy.key == "files" and not is_script
            if paths := set(unsent(edited, job, start)) if is_replaceable else edited:
                text = f"the spec has a stored copy of {copy.label}, but yours differs"
                text += "" if placed[copy].name or is_script else f" in {_some(paths)}"
                remedy = f"to send your files, {_correction(copy, placed[copy], start)}"
                report_once(Refusal("stored_copy_differs", text, remedy))
        return job

    map_jobs(spec, check)


def _beside(copy: Copy, job: dict[str, Any], start: Path, comparison: Comparison) -> Sending | None:
    """Return a copy's path as your spec names it, unless that lacks most of the copy's files."""
    if "\0" in copy.label or not os.path.exists(path := _named(copy, start)):  # noqa: PTH110
        return None
    sending = partial(Sending, copy.digest, copy.label, copy.target, str(path))
    if copy.key == "code":
        imported = job["modules"] if isinstance(job.get("modules"), dict) else {}
        codes = {path.name: job["code"], **imported}.items()
        texts = {f"{path.parent}/{name}": digest_of(str(code).encode()) for name, code in codes}
        return sending(texts=texts)
    stored = comparison.listing(copy.digest) or ()
    names = [entry.path for entry in stored if entry.kind != "directory"]
    if path.is_file():
        return sending(name=names[0]) if len(names) == 1 else None
    shared = sum(os.path.lexists(path / name) for name in names)
    return sending() if 2 * shared > len(names) else None


def _named(copy: Copy, start: Path) -> Path:
    return absolute(start / os.path.expanduser(copy.label))  # noqa: PTH111 - never raises


def unsent(paths: set[Path], job: dict[str, Any], start: Path) -> Iterator[Path]:
    """Leave out the files that the job's plain paths send too."""
    sent = [path for path, _ in located(job, start)]
    return (file for file in paths if not any(is_sent_by(file, path) for path in sent))


def _correction(copy: Copy, sending: Sending, start: Path) -> str:
    """Say how to change a spec, so that the files at a path take the place of their copy."""
    if sending.is_large_script:
        deletion = f"delete the entry of `files` with `source: {copy.label}`"
        return f"{deletion}, and write `module: {sending.path}`"
    stored_key, path_key = {
        "files": ("set", "source"),
        "build": ("set", "context"),
        "code": ("code", "module"),
    }[copy.key]
    is_beside = _named(copy, start) == Path(sending.path)
    keys = {} if is_beside else {path_key: sending.path}
    if copy.key == "files":
        entry = {"source": copy.label, "target": copy.target or None} | keys
        place = posixpath.join(copy.target, sending.name).rstrip("/")
        if located({"files": [entry]}, start)[0][1] != place:
            keys["target"] = place or "."
    written = " and ".join(f"`{key}: {value}`" for key, value in keys.items())
    deletion = f"delete `{stored_key}` beside `{path_key}: {copy.label}`"
    return f"{deletion}, and write {written}" if written else deletion


def _some(paths: Iterable[Path]) -> str:
    return some_of(list(map(from_here, paths)))
