"""Let the files of an attempt outlast its container.

The engine keeps only the work volume, so files from other places are first copied into that volume.
This needs no launch, which is unknown after a restart of the machine.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.job_supervisor.complaints import complain
from actors.backends.job_supervisor.containers.engine import COPY_ERRORS, Engine, Search, Written
from actors.backends.job_supervisor.containers.places import (
    SYSTEM_FOLDERS,
    Places,
    code_directory,
    read_places,
    sent_stamps,
)
from actors.backends.job_supervisor.containers.work import WORK
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import ARCHIVE, IN_CONTAINER, IN_ENGINE, REPLACEABLE
from actors.core.text.artifact_paths import all_as_collected, as_collected, base_of, relative_only
from actors.model.notice import Notice

SECRETS_STAY: Final = Notice(
    "secrets_in_container",
    "the job's files can't be copied out of its container, so that container, which has the "
    "job's secrets, stays until the files are copied or deleted",
    "free up space on the node's disk, or download the files and delete the job",
)


def keep_files(
    engine: Engine,
    attempt: str,
    directory: Path,
    changed: frozenset[str] | None = None,
    *,
    has_succeeded: bool = False,
    is_for_notice: bool = False,
) -> bool:
    """Like `Engine.keep_folder`, with the files outside the volume. Raises EngineAwayError.

    `changed` are the container's `changes`, if those are known. With `is_for_notice`, the node
    will only name the files, and then delete them.
    """
    if any((directory / mark).exists() for mark in (IN_ENGINE, IN_CONTAINER)):
        return engine.keep_folder(attempt, directory)
    places = read_places(directory)
    searches = _searches(directory, places, changed, has_succeeded, is_for_notice)
    try:
        has_copied = engine.copy_to_folder(attempt, directory, searches)
    except COPY_ERRORS as error:
        complain(f"the container of {attempt} stays for its files: {error}")
        if not keep_container(directory):
            return False  # the next sweep tries again
    else:
        if places.work != WORK and not (has_copied or places.artifacts):
            return True  # the volume is empty, and keeping it would slow down a short job
    return engine.keep_folder(attempt, directory)


def repeat_failed_copy(engine: Engine, attempt: str, directory: Path) -> None:
    """Try again to make a container dispensable, as it has its secrets. Raises EngineAwayError."""
    if not (directory / IN_CONTAINER).exists():
        return
    searches = _searches(directory, read_places(directory))
    with suppress(*COPY_ERRORS):
        if engine.copy_to_folder(attempt, directory, searches):
            (directory / IN_CONTAINER).unlink()


def keep_container(directory: Path) -> bool:
    """Let a container stay until its files are copied or deleted. Return whether that worked."""
    try:
        (directory / IN_CONTAINER).touch()
    except OSError:
        return False
    return True


def _searches(
    directory: Path,
    places: Places,
    changed: frozenset[str] | None = None,
    has_succeeded: bool = False,
    is_for_notice: bool = False,
) -> Iterator[Search]:
    """Yield the searches for the written files that would go with the container."""
    sent = sent_stamps(directory, places)
    relative = relative_only(places.artifacts)
    is_collected = (directory / ARCHIVE).exists()

    def written_in(base: str, patterns: tuple[str, ...], ignored: tuple[str, ...] = ()) -> Search:
        if base == "/":
            ignored += SYSTEM_FOLDERS
        written = Written(sent, places.image_volumes, Patterns(ignored), changed, is_for_notice)
        return Search(base, Patterns(patterns), (*places.hidden, *places.chosen_volumes), written)

    if code := code_directory(places):
        in_code = [pattern for pattern in places.artifacts if base_of(pattern) in ("", code)]
        # The artifacts of a failure stay too, because those of the next attempt take their place.
        saved = all_as_collected(in_code) if is_collected and has_succeeded else ()
        yield written_in(code, (".",), (*REPLACEABLE, *saved))
    if is_collected:
        return
    if relative and places.start != places.work:
        yield written_in(places.start, relative)
    for pattern in filter(posixpath.isabs, places.artifacts):
        yield written_in(base_of(pattern), (as_collected(pattern),))
