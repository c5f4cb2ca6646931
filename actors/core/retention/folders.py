"""Describe a node's folders for `actors/core/worth.py`, and apply the node's limits to them.

Rules (`actors/core/job/folders.py` has the dates):
L1  The job folders of a fan-out are one result, because a resume needs them all.
L2  A node keeps `KEPT_FOLDERS` folders of cheap failures.
L3  Other folders count towards `LEFT_FOLDERS` and `LEFT_FOLDERS_BYTES` until their date. The
    largest has no size there, and the newest stays, so no job loses its only copy at once.
L4  Neither limit counts uncollected artifacts, or a checkpoint that a job may still need.
L5  An overdue folder stays only as long as its job's record.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable
from typing import Literal, NamedTuple

from msgspec.structs import replace

from actors import limits
from actors.core.files.kept import KeptFolder, is_job_folder
from actors.core.health.subjects import subjects_of_job
from actors.core.job.artifacts import is_costly_run
from actors.core.job.checkpoint import give_up, is_promised, lineage_of
from actors.core.job.folders import is_needed, kept_until, owner_of, work_in
from actors.core.job.keeping import kept_until_ms, record_deletion
from actors.core.job.work import load_job
from actors.core.records.retention_policy import policy_of
from actors.core.store.txn import Txn, merged
from actors.core.store.view import View
from actors.core.worth import Result, Worth, beyond, worth_of
from actors.errors import Conflict
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.keeping import FOREVER_MS, Deletion, Reason


class FolderAge(NamedTuple):
    """`storage.failed_folders.keep`, and whether an admin has set it."""

    keep_ms: int
    is_set: bool = False

    def lifetime_ms(self, is_uncollected: bool) -> int:
        """Return for how long a new marker keeps its folder."""
        return max(self.keep_ms, limits.UNCOLLECTED_KEEP_S * 1000 if is_uncollected else 0)


class FolderGroup(NamedTuple):
    """Folders that go together (L1). `limit` is that of L2 or L3, if either counts them."""

    folders: list[KeptFolder]
    job_id: str
    result: Result
    limit: Literal["failed", "left", ""]

    @property
    def kind(self) -> Literal["checkpoint", "folder"]:
        """The word for the group in listings and events."""
        return "checkpoint" if is_job_folder(self.folders[0].attempt) else "folder"


def groups_of(
    view: View, node: str, folders: Iterable[KeptFolder], age: FolderAge
) -> list[FolderGroup]:
    """Return some folders of a node as results."""
    groups: dict[tuple[str, bool], list[KeptFolder]] = defaultdict(list)
    for folder in sorted(folders, key=lambda each: each.attempt):
        is_shared = is_job_folder(folder.attempt)
        stays = folder.is_protected or (is_shared and is_needed(view, node, folder))
        groups[folder.job_id if is_shared else folder.attempt, stays].append(folder)
    return [_group(view, node, each, age, stays) for (_, stays), each in groups.items()]


def _group(
    view: View, node: str, folders: list[KeptFolder], age: FolderAge, stays: bool
) -> FolderGroup:
    first, job_id = folders[0], owner_of(view, folders[0])
    job = entry.record if (entry := view.get(keys.job(job_id))) is not None else None
    is_uncollected = any(each.is_uncollected for each in folders)
    ended_ms = max(each.until_ms - age.lifetime_ms(each.is_uncollected) for each in folders)
    dates = [kept_until(view, node, each, age.keep_ms) for each in folders]
    until_ms = max(FOREVER_MS if each is None else each for each in dates)
    awaits_resume = None in dates and is_job_folder(first.attempt)
    if awaits_resume and job is not None and job.state in TERMINAL:
        until_ms = max(ended_ms, job.since_ms) + policy_of(view).finished_ms
    has_work = awaits_resume or any(work_in(view, each) for each in folders)
    is_on_time = job is None or not until_ms or (age.is_set and not awaits_resume)
    result = Result(
        key=first.attempt,
        name=job.name if job is not None else job_id,
        ended_ms=ended_ms,
        until_ms=until_ms,
        dated_by="spec"
        if is_uncollected and not has_work
        else "admin"
        if is_on_time
        else "default",
        size_bytes=sum(each.size_bytes for each in folders),
        is_costly=has_work,
        is_needed=stays,
        kept_until_ms=folders_kept_until_ms(view, job_id),
    )
    if is_uncollected or awaits_resume:
        return FolderGroup(folders, job_id, result, "")
    return FolderGroup(folders, job_id, result, "left" if has_work or first.is_left else "failed")


def folders_kept_until_ms(view: View, job_id: str) -> int:
    """Return the end of `jobctl job keep` for a job, or for a job whose folder it has resumed."""
    return max(kept_until_ms(view, each) for each in lineage_of(view, job_id))


def surplus(
    view: View, groups: Collection[FolderGroup], now_ms: int
) -> list[tuple[FolderGroup, Reason]]:
    """Return the groups that have expired or exceed a limit, each with the reason."""
    going: list[tuple[FolderGroup, Reason]] = []
    counted: dict[str, list[Result]] = defaultdict(list)
    for group in groups:
        if (worth := worth_of(group.result, now_ms)) == Worth.EXPIRED:
            going.append((group, "age" if view.get(keys.job(group.job_id)) else "record"))
        elif worth in (Worth.CHEAP, Worth.PROMISED):
            counted[group.limit].append(group.result)
    excess = beyond(counted["failed"], now_ms, count=limits.KEPT_FOLDERS)
    if left := counted["left"]:
        newest = max(left, key=lambda each: (each.is_costly, each.ended_ms))
        largest = max(left, key=lambda each: each.size_bytes)
        left = [
            replace(e, is_needed=e is newest, size_bytes=0 if e is largest else e.size_bytes)
            for e in left
        ]
        excess += beyond(
            left, now_ms, count=limits.LEFT_FOLDERS, size_bytes=limits.LEFT_FOLDERS_BYTES
        )
    by_key = {each.result.key: each for each in groups}
    return [*going, *((by_key[each.key], "limit") for each in excess)]


def with_superseded(
    view: View, node: str, groups: Collection[FolderGroup], now_ms: int
) -> list[FolderGroup]:
    """Mark the groups after whose end a costly run of their definition has come to this node."""
    costly = {each.job_id for each in groups if each.result.is_costly}
    for key, entry in view.scan(keys.ATTEMPTS):
        work = load_job(view, keys.attempt_parts(key)[0]) if entry.record.node == node else None
        if work is not None and is_costly_run(work.spec, now_ms - entry.record.started_ms):
            costly.add(work.job_id)
    runs = defaultdict(list)
    for work in filter(None, (load_job(view, each) for each in costly)):
        own = keys.job(work.job_id)
        if starter := set(subjects_of_job(view, own, work.job, work.spec)) - {own}:
            runs[starter.pop(), work.job.name].append(work)
    superseded = set()
    for works in runs.values():
        latest = max((each.job for each in works), key=lambda job: job.submitted_ms)
        superseded |= {
            each.job_id
            for each in works
            if each.job.state in TERMINAL and each.job.since_ms <= latest.submitted_ms
            if each.job is not latest and not (latest.run and latest.run == each.job.run)
        }
    return [
        e._replace(result=replace(e.result, is_superseded=e.job_id in superseded)) for e in groups
    ]


def before_deletion(
    view: View, node: str, group: FolderGroup, reason: Reason, now_ms: int
) -> Txn | None:
    """Return the transaction that has to commit before a group is deleted. Raises Conflict."""
    folders, job_id, result, _ = group
    if reason != "pruned" and folders_kept_until_ms(view, job_id) > now_ms:
        raise Conflict("its job has just been kept")
    parts = []
    tasks = (keys.attempt_parts(e.attempt)[:2] for e in folders if is_job_folder(e.attempt))
    if any(is_promised(view, node, *each) for each in tasks):
        if owner_of(view, folders[0]) != job_id:
            raise Conflict("its job has just been resumed")
        is_for_space = reason in ("disk", "replaced", "pruned")
        parts.append(
            give_up(view, job_id, node, result.size_bytes if is_for_space else None, now_ms)
        )
    if result.is_costly and result.until_ms:  # else its job was deleted, or this is a repetition
        deletion = Deletion(
            kind=group.kind, reason=reason, at_ms=now_ms, size_bytes=result.size_bytes, node=node
        )
        parts.append(record_deletion(view, job_id, deletion))
    return merged(now_ms, *parts) if parts else None
