"""Name the files that a job has left on its node, in its record and in warnings."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.core.files.caches import is_cache_tag
from actors.core.files.container_files import is_from_container
from actors.core.files.kept import WrittenFile
from actors.core.job.files.checkpoint import change_custody, custody_of, directory_of
from actors.core.job.notice_groups import storable
from actors.core.job.work import Work, load
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.core.text.named_paths import NAMED_PATHS, named_paths, shown_path
from actors.core.text.tensorboard_names import is_event_file
from actors.model import keys
from actors.model.checkpoint import Custody
from actors.model.job import Job, Task
from actors.model.leftovers import (
    LeftFiles,
    Leftovers,
    SkippedCache,
)
from actors.model.notice import Notice
from actors.model.spec import JobSpec

UNWRITTEN: Final = Notice(
    "unwritten_artifacts",
    "the job wrote none of its artifacts, so they contain only what it was given",
)
_ENTRIES: Final = 4  # in a record


class Tally:
    """Counts files, and remembers the largest. It `is_complete` if no file may be missing."""

    def __init__(self) -> None:
        self.files = 0
        self.size_bytes = 0
        self.is_complete = False
        self.tags: list[str] = []  # of caches
        self.caches: list[SkippedCache] = []  # whose files aren't counted
        self._largest: list[tuple[int, str]] = []
        self._events: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        """Return whether there may be any files."""
        return self.files > 0 or not self.is_complete

    def count(self, files: Iterable[WrittenFile]) -> None:
        """Count all files. If their listing raises, the earlier files still count."""
        for file in files:
            self.files += 1
            self.size_bytes += file.size_bytes
            self._largest = sorted([*self._largest, (-file.size_bytes, file.path)])[:NAMED_PATHS]
            if is_event_file(file.path):
                self._events = (file.path,)
            if is_cache_tag(file.path) and not is_from_container(file.path):
                self.tags.append(file.path)
        self.is_complete = True

    @property
    def paths(self) -> tuple[str, ...]:
        """The paths of the largest files. One is for TensorBoard, if there is such a file."""
        paths = [path for _, path in self._largest]
        if self._events and not any(map(is_event_file, paths)):
            paths[-1:] = self._events
        return tuple(map(shown_path, paths))


def stranded_notice(job_id: str, n: int, paths: Sequence[str]) -> Notice:
    """Return the notice about artifacts whose newest version is in an earlier attempt's folder."""
    return Notice(
        "stranded_artifacts",
        f"the artifacts lack {named_paths(paths)} as written by attempt {n}, which didn't end "
        "cleanly",
        f"these files may be partial, and `jobctl job download {job_id} --folder --attempt {n}` "
        "gets them; with --resumable, all attempts share one folder",
    )


def is_in_job_folder(spec: JobSpec, left: LeftFiles) -> bool:
    """Return whether files are in the folder that a task's attempts share."""
    return left.place == "checkpoint" or spec.is_resumable


def with_leftovers(spec: JobSpec, record: Job | Task, new: Leftovers) -> Job | Task:
    """Add an attempt's leftovers to a record."""
    earlier = record.left.files if record.left is not None else ()
    files = (*(each for each in earlier if not is_in_job_folder(spec, each)), *new.files)
    left = replace(new, files=files[-_ENTRIES:], warnings=storable(new.warnings))
    is_stored = left != Leftovers()
    return replace(record, left=left if is_stored else None)


def record_folder(view: View, attempt: str, left: LeftFiles, now_ms: int) -> Txn | None:
    """Return the transaction that says who has the folder of an attempt that has already ended."""
    work = load(view, *keys.attempt_parts(attempt)[:2])
    if work is None:
        return None
    old = custody_of(view, directory := directory_of(work.job_id, work.job))
    folders = old.folders | {attempt: left}
    if folders == old.folders or len(folders) > limits.RECORDED_FOLDERS:
        return None
    change = change_custody(view, directory, replace(old, folders=folders))
    return Txn((*work.checks(), *change.checks), change.ops, now_ms=now_ms)


def recorded_files(work: Work, custody: Custody) -> Collection[LeftFiles]:
    """Return the files in a task's record, completed by those that `record_folder` has added."""
    found = work.record.left.files if work.record.left is not None else ()
    if not custody.folders:
        return found
    by_place = {(left.attempt, left.place): left for left in found}
    for attempt, left in custody.folders.items():
        if keys.attempt_parts(attempt)[:2] == (work.job_id, work.task_index):
            by_place[left.attempt, left.place] = left
    return by_place.values()


def own_folder(view: View, attempt: str) -> LeftFiles | None:
    """Return the files in an attempt's own folder, even if they have been deleted."""
    job_id, index, n = keys.attempt_parts(attempt)
    if (work := load(view, job_id, index)) is None:
        return None
    found = recorded_files(work, custody_of(view, directory_of(job_id, work.job)))
    own = (left for left in found if not is_in_job_folder(work.spec, left))
    return next((left for left in own if left.attempt == n), None)
