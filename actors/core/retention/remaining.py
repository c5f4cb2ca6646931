"""Tell which of a job's folders remain. A job has one `Deletion` for all folders of a kind."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from actors import limits
from actors.core.job.leftovers import left_files, unsettled_folders
from actors.core.job.work import Work
from actors.core.store.view import View
from actors.model import keys
from actors.model.keeping import FolderId, ResultKind
from actors.model.leftovers import LeftFiles


def deleted_folders(view: View, job_id: str, kind: ResultKind) -> tuple[FolderId, ...]:
    """Return the folders that a job is known to have lost."""
    entry = view.get(keys.deletion(job_id, kind))
    return () if entry is None else entry.record.folders


def with_earlier(
    view: View, job_id: str, kind: ResultKind, going: Iterable[FolderId]
) -> tuple[FolderId, ...]:
    """Return the folders for a job's next `Deletion`: either all that it has lost, or none."""
    earlier = view.get(keys.deletion(job_id, kind))
    if earlier is not None and not earlier.record.folders:
        return ()
    folders = {*deleted_folders(view, job_id, kind), *going}
    return tuple(sorted(folders)) if len(folders) <= limits.LEFT_FOLDERS else ()


def possible_files(view: View, work: Work) -> list[LeftFiles]:
    """Return the files that a task has left, unless they are known to be gone."""
    others = [left for left, _ in remaining_files(view, work)]
    return others + [left for left in _undeleted(view, work) if left not in others]


def remaining_files(view: View, work: Work) -> Iterator[tuple[LeftFiles, int | None]]:
    """Like `left_files`, which guesses, but use the folders that the job's `Deletion` names."""
    is_known = deleted_folders(view, work.job_id, "folder")
    settled = unsettled_folders(view, work) if is_known else []
    yield from ((left, left.until_ms) for left in _undeleted(view, work) if is_known)
    yield from (each for each in left_files(view, work) if each[0] not in settled)


def _undeleted(view: View, work: Work) -> list[LeftFiles]:
    gone = deleted_folders(view, work.job_id, "folder")
    return [e for e in unsettled_folders(view, work) if (work.task_index, e.attempt) not in gone]
