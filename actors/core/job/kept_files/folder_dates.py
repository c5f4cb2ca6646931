"""Decide until when a node keeps a folder. `actors/core/files/kept.py` describes the two kinds.

An attempt's folder stays after a failure or a loss, or if a pattern matched no artifact. Any other
folder in which a job has written files is *left* for the same time. A folder with uncollected
artifacts may be their only copy, so it stays for at least a day.

Nobody can read a folder while its machine sleeps or its node is stopped, so that time postpones the
deadline. `core/retention/folder_limits.py` has the limits, and the time after a folder's date.
"""

from __future__ import annotations

from actors.core.files.kept import KeptFolder, is_job_folder, is_workspace, job_folder
from actors.core.job.files.checkpoint import custody_of, directory_of, is_kept
from actors.core.job.kept_files.artifacts import recorded_work
from actors.core.job.work import load, load_job
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL


def job_folder_of(view: View, attempt: str) -> str:
    """Return the name of the job folder that an attempt uses if it has a checkpoint."""
    job_id, index, _ = keys.attempt_parts(attempt)
    job = view.get(keys.job(job_id))
    return job_folder(job_id if job is None else directory_of(job_id, job.record), index)


def owner_of(view: View, folder: KeptFolder) -> str:
    """Return the id of the job to which a folder belongs, even after that job's eviction."""
    has_custody = is_workspace(folder.attempt) or view.get(keys.custody(folder.job_id)) is not None
    if is_job_folder(folder.attempt) and has_custody:
        return custody_of(view, folder.job_id).owner
    return keys.attempt_parts(folder.used_by or folder.attempt)[0]


def user_of(view: View, node: str, name: str) -> str:
    """Return the open attempt that uses a folder of this node, or ""."""
    job_id, index, n = keys.attempt_parts(name)
    if n:
        return name if view.get(keys.attempt(job_id, index, n)) is not None else ""
    if (work := load(view, custody_of(view, job_id).owner, index)) is None:
        return ""
    running = view.get(key := keys.attempt(work.job_id, index, work.record.n))
    return key if running is not None and running.record.node == node else ""


def kept_until(view: View, node: str, folder: KeptFolder, keep_ms: int) -> int | None:
    """Return when a folder expires, or None if its time hasn't started."""
    creator, index, n = keys.attempt_parts(folder.attempt)
    # A folder that a restored cluster doesn't know is protected: only a user can delete it. A job
    # folder, which has no attempt number, stays while its task may continue (`checkpoint.py`).
    if folder.is_protected or (not n and is_kept(view, node, creator, index)):
        return None
    if not n and node in custody_of(view, creator).freed:
        return 0
    work = load(view, owner_of(view, folder), index)
    if work is None or work.spec.checkpoint is None or (n and folder.is_left):
        return folder.until_ms
    # The job has a checkpoint, so the folder's time starts only when the job has finished.
    if work.record.state not in TERMINAL:
        return None
    return max(folder.until_ms, max(work.record.since_ms, work.job.since_ms) + keep_ms)


def is_needed(view: View, node: str, folder: KeptFolder) -> bool:
    """Return whether a folder is that of an unfinished job, so that nothing may free it."""
    owner = load_job(view, owner_of(view, folder))
    is_unfinished = owner is not None and owner.job.state not in TERMINAL
    return is_unfinished and not folder.is_protected and kept_until(view, node, folder, 0) is None


def work_in(view: View, folder: KeptFolder) -> int:
    """Return how long it took to write a folder, or 0 unless that work was costly.

    The marker doesn't know that of a folder that a crash has left, or of a checkpoint of 0.4.0.
    """
    if not is_job_folder(folder.attempt):
        is_unknown = folder.is_uncollected and not folder.work_ms
        return recorded_work(view, folder.attempt) if is_unknown else folder.work_ms
    if folder.used_by or folder.work_ms:
        return folder.work_ms
    work = load(view, owner_of(view, folder), keys.attempt_parts(folder.attempt)[1])
    return sum(each.ended_ms - each.started_ms for each in work.record.last) if work else 0
