"""Let the files of an attempt outlast its container.

The engine keeps only the work volume, so files from other places are first copied into that volume.
This needs no launch, which is unknown after a restart of the machine.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterator
from pathlib import Path

from actors.backends.job_supervisor.complaints import complain
from actors.backends.job_supervisor.containers.engine import COPY_ERRORS, Engine, Search, Written
from actors.backends.job_supervisor.containers.places import (
    SYSTEM_FOLDERS,
    read_places,
    sent_stamps,
)
from actors.backends.job_supervisor.containers.work import WORK
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import ARCHIVE, IN_CONTAINER, IN_ENGINE, REPLACEABLE
from actors.core.text.artifact_paths import all_as_collected, as_collected, base_of, relative_only


def keep_files(engine: Engine, attempt: str, directory: Path) -> bool:
    """Like `Engine.keep_folder`, with the files outside the volume. Raises EngineAwayError."""
    is_handed_over = any((directory / mark).exists() for mark in (IN_ENGINE, IN_CONTAINER))
    if not is_handed_over:
        try:
            engine.copy_to_folder(attempt, directory, _searches(directory))
        except COPY_ERRORS as error:
            complain(f"the container of {attempt} stays for its files: {error}")
            if not keep_container(directory):
                return False  # the next sweep tries again
    return engine.keep_folder(attempt, directory)


def keep_container(directory: Path) -> bool:
    """Let a container stay for as long as its attempt's directory. Return whether that worked."""
    try:
        (directory / IN_CONTAINER).touch()
    except OSError:
        return False
    return True


def _searches(directory: Path) -> Iterator[Search]:
    """Yield the searches for the written files that would go with the container."""
    places = read_places(directory)
    sent = sent_stamps(directory, places)
    relative = relative_only(places.artifacts)
    is_collected = (directory / ARCHIVE).exists()

    def written_in(base: str, patterns: tuple[str, ...], ignored: tuple[str, ...] = ()) -> Search:
        if base == "/":
            ignored += SYSTEM_FOLDERS
        written = Written(sent, places.image_volumes, Patterns(ignored))
        return Search(base, Patterns(patterns), (*places.hidden, *places.chosen_volumes), written)

    if places.work != WORK:
        in_work = [pattern for pattern in places.artifacts if base_of(pattern) in ("", places.work)]
        saved = all_as_collected(in_work) if is_collected else ()
        yield written_in(places.work, (".",), (*REPLACEABLE, *saved))
    if is_collected:
        return
    if relative and places.start != places.work:
        yield written_in(places.start, relative)
    for pattern in filter(posixpath.isabs, places.artifacts):
        yield written_in(base_of(pattern), (as_collected(pattern),))
