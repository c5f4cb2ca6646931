"""Let the files of an attempt outlast its container.

The engine keeps only the work volume, so files from other places are first copied into that volume,
or into the folder of a resumable job.
This needs no launch, which is unknown after a restart of the machine.

If the copy fails, as on a full disk, the exited container stays, and downloads read from it. That
container has the job's secrets, so the node warns, and tries the copy again every hour.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from actors.backends.reports.cache_report import write_cache_report
from actors.core.files.work_port import IN_CONTAINER, IN_ENGINE
from actors.model.notice import Notice
from actors.runners.job_supervisor.complaints import complain
from actors.runners.job_supervisor.containers.engine import (
    COPY_ERRORS,
    Contents,
    Engine,
    Log,
    Search,
)
from actors.runners.job_supervisor.containers.places import Places, read_places
from actors.runners.job_supervisor.containers.work import WORK, is_within
from actors.runners.job_supervisor.containers.writes import Outcome, Writes, has_searches

SECRETS_STAY: Final = Notice(
    "secrets_in_container",
    "the job's files can't be copied out of its container, so that container, which has the "
    "job's secrets, stays until the files are copied or deleted",
    "free up space on the node's disk, or download the files and delete the job",
)
_UNKNOWN: Final = Outcome()


def keep_files(
    engine: Engine,
    attempt: str,
    directory: Path,
    outcome: Outcome = _UNKNOWN,
    warn: Callable[[Notice], None] = lambda _: None,
) -> bool:
    """Like `Engine.keep_folder`, with the files outside the volume. Raises EngineAwayError."""
    if any((directory / mark).exists() for mark in (IN_ENGINE, IN_CONTAINER)):
        return engine.keep_folder(attempt, directory)
    places = read_places(directory)
    plan = partial(_searches, directory, places, outcome)
    try:
        has_copied = has_searches(places, outcome) and engine.copy_to_folder(
            attempt, directory, plan
        )
    except COPY_ERRORS as error:
        if places.job_folder:  # downloads read only that folder
            warn(_uncopied(error))
            return True
        complain(f"the container of {attempt} stays for its files: {error}")
        if not keep_container(directory):
            return False  # the next sweep tries again
    else:
        if places.work != WORK and not (has_copied or places.artifacts):
            return True  # the volume is empty, and keeping it would slow down a short job
    return engine.keep_folder(attempt, directory)


def repeat_failed_copy(engine: Engine, attempt: str, directory: Path) -> None:
    """Try again to make a container dispensable, as it has its secrets. Raises EngineAwayError."""
    if not (directory / IN_CONTAINER).exists() or (places := read_places(directory)).job_folder:
        return
    with suppress(*COPY_ERRORS):
        if engine.copy_to_folder(
            attempt, directory, partial(_searches, directory, places, _UNKNOWN)
        ):
            (directory / IN_CONTAINER).unlink()


def keep_container(directory: Path) -> bool:
    """Let a container stay until its files are copied or deleted. Return whether that worked."""
    try:
        (directory / IN_CONTAINER).touch()
    except OSError:
        return False
    return True


def tell_of_unread_files(log: Log, directory: Path) -> None:
    """Say that containerd can't keep all of costly work.

    Warn if the job has worked elsewhere, unless it expects its results in `WORK`.
    """
    places = read_places(directory)
    text = f"containerd keeps no files outside {WORK}, the checkpoint and the job's volumes"
    works_inside = places.job_folder or is_within(places.start, [WORK, *places.chosen_volumes])
    if works_inside or any(is_within(pattern, [WORK]) for pattern in places.artifacts):
        log.note(text)
    else:
        text += f", so any files that the job wrote in {places.start} are gone"
        remedy = f"write them to {WORK} and name them with --get, or use Docker or Podman"
        log.warn(Notice("files_left_in_container", text, remedy))


def _uncopied(error: Exception) -> Notice:
    why = getattr(error, "strerror", None) or error
    return Notice(
        "files_left_in_container",
        f"the files outside the job's folder can't be copied out of its container ({why})",
        "save them in the working directory or in a volume",
    )


def _searches(
    directory: Path, places: Places, outcome: Outcome, contents: Contents
) -> list[Search]:
    writes = Writes(contents, directory, places, outcome)
    write_cache_report(directory, writes.report())
    return writes.searches()
