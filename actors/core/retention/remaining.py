"""Tell which of a job's folders remain. A job has one `Deletion` for all folders of a kind."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from msgspec.structs import replace

from actors import limits
from actors.core.job.files.checkpoint import custody_of, directory_of, is_kept, node_with
from actors.core.job.files.leftovers import is_in_job_folder, recorded_files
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


def remaining_files(
    view: View, work: Work, *, with_doubtful: bool = False
) -> Iterator[tuple[LeftFiles, int | None]]:
    """Yield the files that a task has left, each with its deadline if it has one yet.

    If a `Deletion` names no folders, and the job has several, each of them is doubtful.
    """
    directory = directory_of(work.job_id, work.job)
    custody = custody_of(view, directory)
    if not (recorded := recorded_files(work, custody)):
        return
    own = [left for left in recorded if not is_in_job_folder(work.spec, left)]
    gone = deleted_folders(view, work.job_id, "folder")
    has_several = len(own) > 1 or work.spec.tasks > 1
    is_readable = custody.owner == work.job_id and work.record.state != "running"
    for left in recorded:
        if left not in own:
            node = node_with(custody.elsewhere, work.task_index) or left.node
            is_gone = node in custody.freed or _seems_deleted(view, work, "checkpoint", left)
            if is_readable and not is_gone:
                is_held = is_kept(view, node, directory, work.task_index)
                yield replace(left, node=node), None if is_held else left.until_ms
        elif gone:
            if (work.task_index, left.attempt) not in gone:
                yield left, left.until_ms
        elif (with_doubtful and has_several) or not _seems_deleted(view, work, "folder", left):
            yield left, left.until_ms


def possible_files(view: View, work: Work) -> list[LeftFiles]:
    """Return the files that a task has left, unless they are known to be gone."""
    return [left for left, _ in remaining_files(view, work, with_doubtful=True)]


def _seems_deleted(view: View, work: Work, kind: ResultKind, left: LeftFiles) -> bool:
    if (gone := view.get(keys.deletion(work.job_id, kind))) is None:
        return False
    ended_ms = max(
        (each.ended_ms for each in work.record.last if each.n == left.attempt), default=0
    )
    return gone.record.node == left.node and gone.record.at_ms >= ended_ms
