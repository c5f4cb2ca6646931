"""Decide how long a node keeps a folder. `actors/core/files/kept.py` describes the two kinds.

Rules:
D1  An attempt's folder stays after a failure, or if a pattern of `artifacts` matched nothing. A
    node keeps `KEPT_FOLDERS` of these. Beyond that, the job name with the most folders loses its
    oldest, so a failing fan-out or schedule can't displace the folder of another job.
D2  A folder with uncollected artifacts may be their only copy. It doesn't count for D1, and only a
    user can delete it before its deadline.
D3  If the job has a checkpoint, the time of D1 and D2 starts only when the job has finished.
D4  A job folder stays while its task may continue (K2 in `checkpoint.py`).
D5  Any other folder in which costly work has written files is *left* for the time of D1. Beyond
    `LEFT_FOLDERS` or `LEFT_FOLDERS_BYTES`, the cheapest work goes first. The largest folder doesn't
    count and the newest never goes, so no outcome deletes the only copy of a file at once.
D6  Nobody can read a folder while its machine sleeps or its node is stopped, so that time postpones
    the deadline. Each sweep records that the node is running, so daily restarts still reach it.
D7  A folder that a restored cluster doesn't know is protected: it has no deadline, and D2 applies.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator

from actors import limits
from actors.core.files.kept import KeptFolder, is_job_folder, job_folder
from actors.core.job.checkpoint import custody_of, directory_of, is_kept
from actors.core.job.work import load, load_job
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL


def job_folder_of(view: View, attempt: str) -> str:
    """Return the name of the job folder that an attempt uses if it has a checkpoint."""
    job_id, index, _ = keys.attempt_parts(attempt)
    job = view.get(keys.job(job_id))
    return job_folder(job_id if job is None else directory_of(job_id, job.noun), index)


def owner_of(view: View, folder: KeptFolder) -> str:
    """Return the id of the job to which a folder belongs, even after that job's eviction."""
    if is_job_folder(folder.attempt) and view.get(keys.custody(folder.job_id)) is not None:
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
    return key if running is not None and running.noun.node == node else ""


def kept_until(view: View, node: str, folder: KeptFolder, keep_ms: int) -> int | None:
    """Return when a folder expires, or None if its time hasn't started (D3, D4, D7)."""
    creator, index, n = keys.attempt_parts(folder.attempt)
    if folder.is_protected or (not n and is_kept(view, node, creator, index)):
        return None
    if not n and node in custody_of(view, creator).freed:
        return 0
    work = load(view, owner_of(view, folder), index)
    if work is None or work.spec.checkpoint is None or (n and folder.is_left):
        return folder.until_ms
    if work.record.state not in TERMINAL:
        return None
    return max(folder.until_ms, max(work.record.since_ms, work.job.since_ms) + keep_ms)


def is_needed(view: View, node: str, folder: KeptFolder) -> bool:
    """Return whether a folder is that of an unfinished job, so that nothing may free it."""
    owner = load_job(view, owner_of(view, folder))
    is_unfinished = owner is not None and owner.job.state not in TERMINAL
    return is_unfinished and not folder.is_protected and kept_until(view, node, folder, 0) is None


def work_in(view: View, folder: KeptFolder) -> int:
    """Return how long it took to write a folder. The checkpoints of 0.4.0 have no such marker."""
    if folder.used_by or not is_job_folder(folder.attempt):
        return folder.work_ms
    work = load(view, owner_of(view, folder), keys.attempt_parts(folder.attempt)[1])
    return sum(each.ended_ms - each.started_ms for each in work.record.last) if work else 0


def surplus(
    view: View, node: str, folders: Collection[KeptFolder], keep_ms: int, now_ms: int
) -> list[KeptFolder]:
    """Return the folders that have expired, or that exceed the node's limits."""
    expired, failed, left = [], [], []
    for folder in folders:
        until_ms = kept_until(view, node, folder, keep_ms)
        if until_ms is not None and until_ms <= now_ms:
            expired.append(folder)
        elif folder.is_left:
            left += [folder] if until_ms is not None else []
        elif not folder.is_uncollected:
            failed.append(folder)
    return [*expired, *_excess_of_failures(view, failed), *_excess_of_left(left)]


def _excess_of_failures(view: View, folders: list[KeptFolder]) -> Iterator[KeptFolder]:
    """D1."""
    jobs = {each: view.get(keys.job(each.job_id)) for each in folders}
    names = {each: job.noun.name if job else each.job_id for each, job in jobs.items()}
    while len(names) > limits.KEPT_FOLDERS:
        counts = Counter(names.values())
        yield (going := min(names, key=lambda each: (-counts[names[each]], each.until_ms)))
        del names[going]


def _excess_of_left(folders: list[KeptFolder]) -> Iterator[KeptFolder]:
    """D5. The job folders of a fan-out count as one, because a resume needs them all."""
    groups: dict[str, list[KeptFolder]] = defaultdict(list)
    newest = ""
    for folder in sorted(folders, key=lambda each: each.until_ms):
        newest = folder.job_id if is_job_folder(folder.attempt) else folder.attempt
        groups[newest].append(folder)
    sizes = {name: sum(each.size_bytes for each in group) for name, group in groups.items()}
    for name in sorted(groups, key=lambda name: sum(each.work_ms for each in groups[name])):
        counted_bytes = sum(sizes.values()) - max(sizes.values())
        if len(sizes) <= limits.LEFT_FOLDERS and counted_bytes <= limits.LEFT_FOLDERS_BYTES:
            return
        if name != newest:
            del sizes[name]
            yield from groups[name]
