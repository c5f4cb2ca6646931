"""Describe a node's folders for `actors/core/worth.py`, and apply the node's limits to them.

`core/job/kept_files/folder_dates.py` has the dates. The limits are counts. Only the disk limits the
size of the folders, through `actors/core/disk/cleaning.py`.

Evacuated folders, and artifacts that a node couldn't store, count toward no limit.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from typing import Literal, NamedTuple

from msgspec.structs import replace

from actors import limits
from actors.core.files.kept import KeptFolder, is_job_folder
from actors.core.health.subjects import subjects_of_job
from actors.core.job.files.checkpoint import give_up, is_promised, lineage_of
from actors.core.job.files.leftovers import own_folder
from actors.core.job.files.moves import is_outdated
from actors.core.job.files.saves import are_cheap
from actors.core.job.keeping import kept_until_ms, record_deletion
from actors.core.job.kept_files.folder_dates import is_needed, kept_until, owner_of, work_in
from actors.core.job.work import Work, is_costly_run, load, load_job
from actors.core.records.retention_policy import policy_of, stays_when_overdue
from actors.core.retention.remaining import deleted_folders, with_earlier
from actors.core.store.txn import Txn, merged
from actors.core.store.view import View
from actors.core.worth import Result, Worth, beyond, breaks_promise, worth_of
from actors.errors import Conflict
from actors.model import keys
from actors.model.ids import id_time_ms
from actors.model.job import TERMINAL, Job
from actors.model.keeping import FOREVER_MS, Deletion, FolderId, Reason

# `KEPT_FOLDERS` applies to the cheap failures and, separately, to the other quick attempts, so that
# neither kind displaces the other. `LEFT_FOLDERS` applies to the folders that are "left".
Limit = Literal["failed", "quick", "left", ""]


class FolderAge(NamedTuple):
    """`storage.failed_folders.keep`, and whether an admin has set it."""

    keep_ms: int
    is_set: bool = False

    def lifetime_ms(self, is_uncollected: bool) -> int:
        """Return for how long a new marker keeps its folder."""
        return max(self.keep_ms, limits.UNCOLLECTED_KEEP_S * 1000 if is_uncollected else 0)


class FolderGroup(NamedTuple):
    """Folders that are deleted together, and the limit that counts them."""

    folders: list[KeptFolder]
    job_id: str
    result: Result
    limit: Limit
    has_only_sent_files: bool = False

    @property
    def kind(self) -> Literal["checkpoint", "folder"]:
        """The word for the group in events and in the record of its deletion."""
        return "checkpoint" if is_job_folder(self.folders[0].attempt) else "folder"

    @property
    def ids(self) -> list[FolderId]:
        """The folders, as the record of their deletion names them."""
        return [keys.attempt_parts(folder.attempt)[1:] for folder in self.folders]

    @property
    def listed_kind(self) -> Literal["checkpoint", "folder"]:
        """The word for the group among the contents of a disk."""
        return "folder" if self.has_only_sent_files else self.kind


def groups_of(
    view: View, node: str, folders: Iterable[KeptFolder], age: FolderAge
) -> list[FolderGroup]:
    """Return some folders of a node as results."""
    groups: dict[tuple[str, bool], list[KeptFolder]] = defaultdict(list)
    for folder in sorted(folders, key=lambda folder: folder.attempt):
        if is_job_folder(folder.attempt):
            # The job folders of a fan-out are one result, because a resume needs them all.
            must_stay = folder.is_protected or is_needed(view, node, folder)
            groups[folder.job_id, must_stay].append(folder)
        else:
            groups[folder.attempt, folder.is_protected].append(folder)
    return [_group(view, node, group, age, must_stay) for (_, must_stay), group in groups.items()]


def _group(
    view: View, node: str, folders: list[KeptFolder], age: FolderAge, must_stay: bool
) -> FolderGroup:
    first = folders[0]
    job_id = owner_of(view, first)
    job = _job(view, job_id)
    ended_ms = max(folder.until_ms - age.lifetime_ms(folder.is_uncollected) for folder in folders)
    until_ms = _last_date_ms(view, node, folders, age)
    is_cheap = not must_stay and are_cheap(view, job_id, folders)
    result = Result(
        key=first.attempt,
        name=job_id if job is None else job.name,
        ended_ms=ended_ms,
        until_ms=until_ms,
        expires_on_time=_expires_on_time(view, job_id, first, until_ms, age),
        size_bytes=sum(folder.size_bytes for folder in folders),
        is_costly=not is_cheap and any(work_in(view, folder) for folder in folders),
        is_needed=must_stay,
        kept_until_ms=folders_kept_until_ms(view, job_id),
    )
    if until_ms == FOREVER_MS and is_job_folder(first.attempt):
        checkpoint = _awaiting_resume(view, job, result)
        if is_cheap:  # a resume can do without the folders
            cheap = replace(checkpoint, is_costly=False)
            return FolderGroup(folders, job_id, cheap, "failed", has_only_sent_files=True)
        return FolderGroup(folders, job_id, checkpoint, "")
    if any(folder.is_uncollected for folder in folders):
        # The folder may have the only copy of the job's artifacts.
        return FolderGroup(folders, job_id, replace(result, is_promised=True), "")
    if not is_job_folder(first.attempt) and _is_in_pool(view, job_id):
        # A pool can write far more than its holder can promise to keep.
        result = replace(result, gives_way=True)
    if result.is_costly or (first.is_left and is_job_folder(first.attempt)):
        return FolderGroup(folders, job_id, result, "left", has_only_sent_files=is_cheap)
    if first.is_left:
        return FolderGroup(folders, job_id, result, "quick")
    failure = replace(result, is_failure=True)
    return FolderGroup(folders, job_id, failure, "failed", has_only_sent_files=is_cheap)


def _job(view: View, job_id: str) -> Job | None:
    entry = view.get(keys.job(job_id))
    return None if entry is None else entry.record


def _is_in_pool(view: View, job_id: str) -> bool:
    work = load_job(view, job_id)
    return work is not None and work.spec.placement.pool is not None


def _last_date_ms(view: View, node: str, folders: list[KeptFolder], age: FolderAge) -> int:
    """Return when the last folder expires, or `FOREVER_MS` if a folder's time hasn't started."""
    dates = (kept_until(view, node, folder, age.keep_ms) for folder in folders)
    return max(FOREVER_MS if date is None else date for date in dates)


def _expires_on_time(
    view: View, job_id: str, folder: KeptFolder, until_ms: int, age: FolderAge
) -> bool:
    if _job(view, job_id) is None:  # an overdue folder stays only as long as its job's record
        return True
    if not until_ms:  # the job was deleted, or the node has already given the folder up
        return True
    if not age.is_set:
        return False
    if age.keep_ms < limits.FOLDER_KEEP_S * 1000:
        return True
    # Raising the age must not shorten the life of a folder that was left under the default.
    work = load(view, job_id, keys.attempt_parts(folder.attempt)[1])
    left = work.record.left if work is not None else None
    return left is None or not any(files.stays_longer for files in left.files)


def _awaiting_resume(view: View, job: Job | None, checkpoint: Result) -> Result:
    """Give a checkpoint that a job may still need the age of records instead of that of folders."""
    checkpoint = replace(checkpoint, is_costly=True, expires_on_time=False)
    if job is None or job.state not in TERMINAL:
        return checkpoint
    ended_ms = max(checkpoint.ended_ms, job.since_ms)
    return replace(checkpoint, until_ms=ended_ms + policy_of(view).finished_ms)


def resumable_until_ms(view: View, job_id: str) -> int:
    """Return the date until which a finished job's folder awaits a resume, or else 0."""
    job = _job(view, job_id)
    if job is None or job.state not in TERMINAL:
        return 0
    return job.since_ms + policy_of(view).finished_ms


def folders_kept_until_ms(view: View, job_id: str) -> int:
    """Return the end of `jobctl job keep` for a job, or for a job whose folder it has resumed."""
    return max(kept_until_ms(view, ancestor) for ancestor in lineage_of(view, job_id))


def surplus(
    view: View, groups: Collection[FolderGroup], now_ms: int
) -> list[tuple[FolderGroup, Reason]]:
    """Return the groups that have expired or exceed a limit, each with the reason."""
    going: list[tuple[FolderGroup, Reason]] = []
    counted: dict[Limit, list[Result]] = defaultdict(list)
    for group in groups:
        worth = worth_of(group.result, now_ms)
        if worth == Worth.EXPIRED:
            going.append((group, _why_expired(view, group.job_id, now_ms)))
        elif worth < Worth.KEPT:
            counted[group.limit].append(group.result)
    excess = beyond(counted["failed"], now_ms, count=limits.KEPT_FOLDERS)
    excess += beyond(counted["quick"], now_ms, count=limits.KEPT_FOLDERS)
    excess += beyond(counted["left"], now_ms, count=limits.LEFT_FOLDERS)
    by_key = {group.result.key: group for group in groups}
    going.extend((by_key[result.key], "limit") for result in excess)
    return going


def with_superseded(
    view: View, node: str, groups: Collection[FolderGroup], now_ms: int
) -> list[FolderGroup]:
    """Mark the groups after whose end a costly run of their definition has come to this node."""
    costly = {group.job_id for group in groups if group.result.is_costly}
    costly.update(_running_costly_jobs(view, node, now_ms))
    superseded: set[str] = set()
    for runs in _by_definition(view, costly):
        latest = max(runs, key=lambda run: run.job.submitted_ms)
        superseded.update(run.job_id for run in runs if _supersedes(latest.job, run.job))
    return [
        group._replace(result=replace(group.result, is_superseded=group.job_id in superseded))
        for group in groups
    ]


def _running_costly_jobs(view: View, node: str, now_ms: int) -> Iterator[str]:
    for key, attempt in view.scan(keys.ATTEMPTS):
        if attempt.record.node != node:
            continue
        work = load_job(view, keys.attempt_parts(key)[0])
        if work is not None and is_costly_run(work.spec, now_ms - attempt.record.started_ms):
            yield work.job_id


def _by_definition(view: View, job_ids: Iterable[str]) -> Iterable[list[Work]]:
    """Group jobs by their name and the definition that started them. Plain jobs are left out."""
    runs = defaultdict(list)
    for job_id in job_ids:
        work = load_job(view, job_id)
        if work is None:
            continue
        key = keys.job(job_id)
        definitions = set(subjects_of_job(view, key, work.job, work.spec)) - {key}
        if definitions:
            runs[definitions.pop(), work.job.name].append(work)
    return runs.values()


def _supersedes(latest: Job, job: Job) -> bool:
    if job is latest or job.state not in TERMINAL:
        return False
    if job.run and job.run == latest.run:  # the steps of one run are parts of the same work
        return False
    return job.since_ms <= latest.submitted_ms


def before_deletion(
    view: View, node: str, group: FolderGroup, reason: Reason, now_ms: int
) -> Txn | None:
    """Return the transaction that has to commit before a group is deleted. Raises Conflict."""
    folders, job_id, result = group.folders, group.job_id, group.result
    if reason != "pruned" and folders_kept_until_ms(view, job_id) > now_ms:
        raise Conflict("its job has just been kept")
    if reason != "pruned" and worth_of(result, now_ms) == Worth.EXPIRED:  # a low disk came first
        reason = _why_expired(view, job_id, now_ms)
    parts = []
    if any(_offers_resume(view, node, folder) for folder in folders):
        if owner_of(view, folders[0]) != job_id:
            raise Conflict("its job has just been resumed")
        is_for_space = reason in ("disk", "replaced", "pruned")
        parts.append(
            give_up(view, job_id, node, result.size_bytes if is_for_space else None, now_ms)
        )
    # Without a date, its job was deleted, or this is a repetition.
    if result.is_costly and result.until_ms and not _has_moved(view, node, group):
        deletion = Deletion(
            kind=group.kind,
            reason=reason,
            at_ms=now_ms,
            size_bytes=result.size_bytes,
            node=node,
            was_promised=breaks_promise(result, now_ms),
            folders=with_earlier(view, job_id, group.kind, group.ids),
        )
        parts.append(record_deletion(view, job_id, deletion))
    return merged(now_ms, *parts) if parts else None


def _why_expired(view: View, job_id: str, now_ms: int) -> Reason:
    if _job(view, job_id) is not None:
        return "age"
    policy, submitted_ms = policy_of(view), id_time_ms(job_id)
    is_old = now_ms >= submitted_ms + policy.finished_ms
    is_asked = is_old and not stays_when_overdue(policy, "finished_ms", submitted_ms)
    return "age" if is_asked else "record"


def _has_moved(view: View, node: str, group: FolderGroup) -> bool:
    """Return whether another node has taken the folders over, and these are only left behind."""
    if _job(view, group.job_id) is None:  # then both copies go, and only the first is recorded
        return set(group.ids) <= set(deleted_folders(view, group.job_id, group.kind))
    if group.kind == "folder":
        left = own_folder(view, group.result.key)
        return left is not None and left.node != node
    tasks = (keys.attempt_parts(folder.attempt)[1] for folder in group.folders)
    return all(is_outdated(view, node, group.job_id, task) for task in tasks)


def _offers_resume(view: View, node: str, folder: KeptFolder) -> bool:
    job_id, task, _ = keys.attempt_parts(folder.attempt)
    return is_job_folder(folder.attempt) and is_promised(view, node, job_id, task)
