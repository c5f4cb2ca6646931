"""Resume a finished job: a new job takes its checkpoint over (see `files/checkpoint.py`).

Rules:
- One transaction accepts the new job and makes it the owner. It checks the `Custody`, so only one
  of two resumes commits. It checks the old job's records, so an earlier eviction wins.
- A task that has never started has no checkpoint to take over, nor has one that has succeeded in an
  unsuccessful fan-out.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from actors.core.cluster.adoption import is_member
from actors.core.cluster.node_names import name_of
from actors.core.job.evict import is_partly_evicted
from actors.core.job.files.checkpoint import (
    custody_of,
    directory_of,
    has_given_up,
    resumed_by,
    same_custody,
    saved,
)
from actors.core.job.files.copies import fallback, oldest_held
from actors.core.job.files.moves import why_immovable
from actors.core.job.files.saves import has_only_sent_files
from actors.core.job.keeping import why_deleted
from actors.core.job.stopping.interrupted import stop_advice
from actors.core.job.work import Work, load_job, put
from actors.core.records.content import Change
from actors.core.store.txn import exists
from actors.core.store.view import View
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.checkpoint import Copies
from actors.model.job import TERMINAL
from actors.model.spec import JobSpec, Trigger

_AFRESH: Final = "to start from scratch, leave out --resume"


def take_checkpoint(
    view: View, old_id: str, new_id: str, spec: JobSpec, *, older_copy: bool = False
) -> tuple[str, Change]:
    """Return a job's directory, and the change that hands it over. Raises NotFound, Conflict."""
    old = load_job(view, old_id)
    if old is None or is_partly_evicted(view, old_id, old.job):
        raise NotFound(f"job {old_id} and its checkpoint no longer exist", remedy=_AFRESH)
    if old.job.workspace:
        raise Conflict(
            f"job {old_id} ran in a workspace, so it can only be resumed there",
            remedy="give the new spec the same `workspace`",
        )
    if old.job.state not in TERMINAL:
        remedy = "wait for it to finish, or cancel it first"
        raise Conflict(f"job {old_id} has not finished", remedy=remedy)
    if _has_lost_only_sent_files(view, old):
        return "", Change(old.checks())  # the new job gets a folder of its own
    directory, tasks = directory_of(old_id, old.job), saved(view, old_id)
    if not tasks or has_given_up(view, old):
        remedy = "resume that job instead" if resumed_by(view, old_id, old.job) else _AFRESH
        raise Conflict(f"job {old_id} can't be resumed: {why_not_saved(view, old)}", remedy=remedy)
    for node in tasks:
        _check_fit(view, old, spec, node)
    checks = (*old.checks(), same_custody(view, directory))
    if view.get(first_task := keys.task(old_id, 0)) is not None:  # an eviction begins there
        checks += (exists(first_task),)
    before = custody_of(view, directory)
    copies = _with_older(view, old_id, before.copies) if older_copy else Copies(before.copies.kept)
    custody = replace(before, owner=new_id, inherited=tasks, freed=(), elsewhere={}, copies=copies)
    return directory, Change(checks, (put(keys.custody(directory), custody),))


def _has_lost_only_sent_files(view: View, old: Work) -> bool:
    """Return whether a node has deleted a job's folder, but a new folder would be the same."""
    # The resume of any other job fails on an empty checkpoint, whether or not that is deleted.
    may_be_empty = old.spec.is_resumable or old.spec.fanned_out or old.job.run
    if not may_be_empty or resumed_by(view, old.job_id, old.job):
        return False
    return bool(has_given_up(view, old)) and has_only_sent_files(view, old)


def _with_older(view: View, old_id: str, copies: Copies) -> Copies:
    """Choose the older of a job's copies. Raises Conflict."""
    if (older := oldest_held(view, copies)) is None:
        remedy = "Leave out --older-copy. A job has copies once it has run for its `copy_every`."
        raise Conflict(f"job {old_id} has no copies of its checkpoint", remedy=remedy)
    return Copies(copies.kept, restores=older.set, is_chosen=True)


def resumed_spec(view: View, old_id: str) -> JobSpec | None:
    """Return the spec from which every resume of a job starts, or None if the job is gone."""
    if (old := load_job(view, old_id)) is None:
        return None
    return with_updates(view, old_id, replace(old.spec, trigger=Trigger(), source=""))


def with_old_files(view: View, old_id: str, spec: JobSpec) -> JobSpec:
    """Return a spec that keeps a resumed job's working directory, and the artifacts that it got.

    Those artifacts may have expired by now.
    """
    if (old := load_job(view, old_id)) is None:
        return spec
    if old.spec.is_resumable and spec.checkpoint is not None:
        spec = replace(spec, checkpoint=replace(spec.checkpoint, folder=True))
    known = {replace(each, set=""): each for each in old.spec.files if each.job}
    files = tuple(known.get(each, each) for each in spec.files)
    return replace(spec, files=files)


def with_updates(view: View, old_id: str, spec: JobSpec) -> JobSpec:
    """Return a spec with the priority and the timeout that the resumed job had in the end."""
    if (old := load_job(view, old_id)) is None:
        return spec
    return replace(spec, priority=old.job.priority, timeout_ms=old.timeout_ms)


def why_not_saved(view: View, work: Work) -> str:
    """Return why a job has no checkpoint to read or to resume."""
    if work.spec.checkpoint is None:
        return "its spec has no `checkpoint`"
    if owner := resumed_by(view, work.job_id, work.job):
        return f"job {owner} has taken its checkpoint over"
    if work.job.workspace and work.job.state in TERMINAL and work.job.started_ms:
        return "its workspace has been used by a later job, or has been deleted"
    if gone := why_deleted(view, work.job_id, "checkpoint"):
        return f"its checkpoint was {gone}"
    if work.job.state == "succeeded":
        return "it has succeeded, and its checkpoint was empty or has been deleted since"
    if node := has_given_up(view, work):
        return f"node {name_of(view, node)} has deleted its checkpoint to free disk space"
    if work.job.state == "running":
        return f"it is still running, so first {stop_advice(work)}"
    return "its checkpoint is gone" if has_begun(work) else "it has never started"


def has_begun(work: Work) -> bool:
    """Return whether a job has created a checkpoint or taken one over."""
    return work.spec.checkpoint is not None and bool(work.job.started_ms or work.job.resumes)


def _check_fit(view: View, old: Work, spec: JobSpec, node: str) -> None:
    """Raise Conflict unless a new spec can use the old job's checkpoint on a node.

    The new spec may differ, as long as each task can still get its directory.
    """
    name = name_of(view, node)
    where = f"the checkpoint of job {old.job_id} is on node {name}"
    if not (is_member(view, node) or fallback(view, old.job_id, old.job, node)):
        raise Conflict(f"{where}, which is no longer in the cluster", remedy=_AFRESH)
    if spec.checkpoint is None:
        raise Conflict("the new spec has no `checkpoint`", remedy="add `checkpoint: {}` to it")
    if spec.tasks != old.spec.tasks:
        raise Conflict(
            "each task has its own checkpoint, so a resume can't change the number of tasks",
            remedy=f"set `tasks: {old.spec.tasks}`",
        )
    why = why_immovable(old.spec) or why_immovable(spec)
    if why and spec.placement.node not in (None, node, name):
        raise Conflict(
            f"{where}, and can't move to node {spec.placement.node}, because {why}",
            remedy="remove `placement.node` from the new spec",
        )
