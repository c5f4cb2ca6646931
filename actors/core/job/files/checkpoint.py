"""Checkpoints: a directory on a job's node that outlives the job's attempts, and its failure.

Rules (`checkpoint_wait.py` has those for waiting and requeueing):
- A node keeps the directory until its task succeeds or its owner can no longer be retried, even if
  the task has run elsewhere. After a success, it can be resumed until its node gives it up.
- A directory is named after the job that created it, on every node. Its `Custody` names its one
  owner, and stays as long as either job, so that the creator can't become the owner again.
- A node first commits that it gives a directory up, and then deletes it. So either that commit or a
  resume (`resume.py`) conflicts on the `Custody`.
- The custody of a workspace follows from the workspace's own record, and is never stored.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Container
from typing import Final

from msgspec.structs import replace

from actors.core.files.kept import WORKSPACE, workspace_named
from actors.core.files.references import drop_for_good, gain
from actors.core.job.files.workspace import workspace_of
from actors.core.job.work import Work, load, load_job, put
from actors.core.records.content import Change, combined
from actors.core.store.txn import Check, Txn, absent, at, exists
from actors.core.store.view import View
from actors.errors import Conflict
from actors.model import keys
from actors.model.checkpoint import Copies, Custody, TasksByNode
from actors.model.job import TERMINAL, Job, Task

CHECKPOINT_GONE: Final = "checkpoint"  # why a resumed job fails if its checkpoint is lost


def directory_of(job_id: str, job: Job) -> str:
    """Return the name of the directory that has the checkpoints of a job's tasks.

    It is named after the job that created it, which a resume doesn't change.
    """
    return WORKSPACE + job.workspace if job.workspace else job.resumes or job_id


def custody_of(view: View, directory: str) -> Custody:
    """Return the custody of a directory, which is its creator's unless a record says otherwise."""
    if (workspace_id := workspace_named(directory)) and (its := workspace_of(view, workspace_id)):
        return Custody(its.owner or directory, elsewhere={its.node: (0,)} if its.node else {})
    entry = view.get(keys.custody(directory))
    return entry.record if entry is not None else Custody(directory)


def same_custody(view: View, directory: str) -> Check:
    """Return the check that the custody of a directory hasn't changed."""
    entry = view.get(key := keys.custody(directory))
    return absent(key) if entry is None else at(key, entry.revision)


def change_custody(view: View, directory: str, new: Custody | None) -> Change:
    """Return the change that writes or deletes a custody, and refers to the sets of its copies."""
    key, old = keys.custody(directory), custody_of(view, directory)
    if new == old:
        return Change()
    had, has = ({each.set for each in its.copies.kept} if its else set() for its in (old, new))
    own = Change((same_custody(view, directory),), (put(key, new) if new else (key, None),))
    return combined(own, gain(view, key, sorted(has - had)), drop_for_good(view, key, had - has))


def resumed_by(view: View, job_id: str, job: Job) -> str:
    """Return the later job that now owns a job's checkpoint, or ""."""
    owner = custody_of(view, directory_of(job_id, job)).owner
    if job.workspace:  # a new run takes the folder over too, but it resumes nothing
        entry = view.get(keys.job(owner))
        return owner if entry is not None and entry.record.resumes == job_id else ""
    return "" if owner in (job_id, job.resumes) else owner


def resumed_on(view: View, job: Job, index: int) -> str:
    """Return the node of the checkpoint that an unfinished job's task has taken over, or ""."""
    return node_with(custody_of(view, job.resumes).inherited, index) if job.resumes else ""


def node_with(by_node: TasksByNode, index: int) -> str:
    """Return the node under which a task is listed, or ""."""
    for node, tasks in by_node.items():
        if (place := bisect_left(tasks, index)) < len(tasks) and tasks[place] == index:
            return node
    return ""


def saved_on(view: View, job_id: str, job: Job, index: int, record: Job | Task) -> str:
    """Return the node that has the newest state of a task, or "" (see `moves.py`)."""
    if node := node_with(custody_of(view, directory_of(job_id, job)).elsewhere, index):
        return node
    if (running := view.get(keys.attempt(job_id, index, record.n))) is not None:
        return running.record.node
    return record.last[-1].node if record.last else resumed_on(view, job, index)


def lineage_of(view: View, job_id: str) -> list[str]:
    """Return a job and the jobs that it resumes, as far as their records name them."""
    jobs = [job_id]
    while (entry := view.get(keys.job(jobs[-1]))) is not None and entry.record.resumes:
        jobs.append(entry.record.retry_of or entry.record.resumes)
    return jobs


def is_kept(view: View, node: str, directory: str, index: int) -> bool:
    """Return whether a node keeps the directory of a job or a task without a deadline."""
    custody = custody_of(view, directory)
    owner = load_job(view, custody.owner)
    if owner is None or node in custody.freed or not _may_continue(owner):
        return False
    return owner.job.state != "succeeded" and bool(node_of_task(view, owner, index))


def is_promised(view: View, node: str, directory: str, index: int) -> bool:
    """Return whether a node has to `give_up` a directory before it deletes it."""
    tasks = saved(view, custody_of(view, directory).owner).get(node, ())
    return index in tasks or is_kept(view, node, directory, index)


def has_given_up(view: View, owner: Work) -> str:
    """Return a node that has deleted the newest checkpoint of one of a job's tasks, or ""."""
    freed = custody_of(view, directory_of(owner.job_id, owner.job)).freed
    nodes = (node_of_task(view, owner, index) for index in range(owner.spec.tasks if freed else 0))
    return next((node for node in nodes if node in freed), "")


def saved(view: View, job_id: str) -> dict[str, tuple[int, ...]]:
    """Return the tasks of a job that have a checkpoint and aren't running, by node."""
    owner = load_job(view, job_id)
    if owner is None or not _may_continue(owner) or owner.job.reason == CHECKPOINT_GONE:
        return {}
    custody = custody_of(view, directory_of(job_id, owner.job))
    tasks: dict[str, list[int]] = {}
    for index in range(owner.spec.tasks if custody.owner == job_id else 0):
        work, node = load(view, job_id, index), node_of_task(view, owner, index)
        if node and node not in custody.freed and (work is None or work.record.state != "running"):
            tasks.setdefault(node, []).append(index)
    return {node: tuple(indexes) for node, indexes in tasks.items()}


def awaits_resume(view: View, job_id: str) -> bool:
    """Return whether a job has a checkpoint with work that it hasn't completed."""
    job = view.get(keys.job(job_id))
    return job is not None and job.record.state != "succeeded" and bool(saved(view, job_id))


def _may_continue(owner: Work) -> bool:
    spec, state = owner.spec, owner.job.state
    can_be_retried = spec.batch is None and spec.server is None
    return spec.checkpoint is not None and (state not in TERMINAL or can_be_retried)


def node_of_task(view: View, owner: Work, index: int) -> str:
    """Return the node with the checkpoint from which a task may continue, or ""."""
    work = load(view, owner.job_id, index)
    if work is None:
        return resumed_on(view, owner.job, index)
    if work.record.n and "succeeded" in (owner.job.state, work.record.state):
        left = work.record.left
        if owner.job.state != "succeeded" or left is None or not left.has_state:
            return ""
    return saved_on(view, owner.job_id, owner.job, index, work.record)


def give_up(view: View, job_id: str, node: str, size_bytes: int | None, now_ms: int) -> Txn:
    """Return the transaction after which a node may delete a job's checkpoints.

    An expiry has no `size_bytes`, and emits no event. Raises Conflict.
    """
    work = load_job(view, job_id)
    if work is None:
        raise Conflict("its job has been deleted, so it is about to go anyway")
    directory = directory_of(job_id, work.job)
    custody = custody_of(view, directory)
    if custody.owner != job_id or work.job.state not in TERMINAL:
        raise Conflict(f"job {custody.owner} is using it")
    copies = Copies() if node_of_task(view, work, 0) == node else custody.copies
    new = replace(custody, freed=(*custody.freed, node), copies=copies)
    # A resume changes the custody too, so only one of the two commits.
    freed = change_custody(view, directory, new)
    event = work.event("checkpoint_deleted", node=node, size_bytes=size_bytes)
    return Txn(
        (*work.checks(), *freed.checks),
        freed.ops,
        (event,) if size_bytes is not None else (),
        now_ms,
    )


def release_custody(view: View, job_id: str, going: Container[str]) -> Change:
    """Return the change that goes with a job's eviction. `going` are the keys that go too."""
    work = load_job(view, job_id)
    if work is None or (work.spec.checkpoint is None and view.get(keys.custody(job_id)) is None):
        return Change()
    directory = directory_of(job_id, work.job)
    unchanged, key = same_custody(view, directory), keys.custody(directory)
    # The custody stays as long as its creator or its owner, so the creator can't own it again.
    for other in (directory, custody_of(view, directory).owner):
        if other != job_id and keys.job(other) not in going and view.get(keys.job(other)):
            return Change((unchanged, exists(keys.job(other))))
    if view.get(key) is None or key in going:
        return Change((unchanged,))
    return change_custody(view, directory, None)
