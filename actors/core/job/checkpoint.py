"""Checkpoints: a directory on a job's node that outlives the job's attempts, and its failure.

Rules:
K1  A later attempt waits up to `checkpoint.wait` for the previous attempt's node, which has the
    checkpoint. Then it starts afresh on any node. It doesn't wait for a lost node, because
    `node_lost.wait` has covered that.
K2  A node keeps the directory until its owner succeeds, runs elsewhere or can no longer be retried.
K3  A directory is named after the job that created it, and never moves. Its `Custody` names its one
    owner, and stays as long as either job, so that the creator can't become the owner again.
K4  A resumed job or task never starts afresh. It waits for its node without a limit, and fails if
    the directory is gone. If the node is removed, another node claims the job only to fail it.
K5  A node that needs the space first commits that it gives a directory up, and then deletes it. So
    either that commit or a resume (`resume.py`) conflicts on the `Custody`.
K6  A shutdown of the machine evicts the attempt, as a pause does. If the node had no chance to do
    that, the restart requeues the job, unless it has its own `node_lost`. That counts toward
    `REQUEUES`, because the job may be what crashes the machine.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Container
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.job.work import Work, load, load_job, put, waits_since_ms
from actors.core.records.content import Change
from actors.core.store.level import level_of
from actors.core.store.txn import Check, Txn, absent, at, exists
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import MACHINE_RESTARTED
from actors.errors import Conflict
from actors.model import keys
from actors.model.checkpoint import CUSTODY_SCHEMA, Custody
from actors.model.job import TERMINAL, Job, Summary, Task
from actors.model.spec import JobSpec, NodeLost

CHECKPOINT_GONE: Final = "checkpoint"  # the reason of a failure under K4
UNDONE_BY_RESTORE: Final = "the cluster was restored from a backup without its result"
_STARTING_MS: Final = 60_000  # a training script may need this long for its first step
_UNSAVED_TOLD: Final = 3


class Bound(NamedTuple):
    """The node that a pending job or task waits for, and until when (None: without a limit)."""

    node: str
    until_ms: int | None

    def holds(self, now_ms: int) -> bool:
        """Return whether the wait is still on."""
        return self.until_ms is None or now_ms < self.until_ms


def bound_to(view: View, job: Job, index: int, record: Job | Task, spec: JobSpec) -> Bound | None:
    """Return which node has the checkpoint of a record that is to start (K1, K4)."""
    if spec.checkpoint is None:
        return None
    if node := required_node(view, job, index):
        return Bound(node, None)
    if not record.last or _went_with_its_node(record.last[-1]):
        return None
    if record.displaced_by:
        return Bound(record.last[-1].node, None)
    return Bound(record.last[-1].node, waits_since_ms(record, job) + spec.checkpoint.wait_ms)


def survives_reboot(spec: JobSpec, summary: Summary) -> bool:
    """Return whether a restart of its machine has ended an attempt, and requeues its job (K6)."""
    has_default = spec.node_lost == NodeLost.default(idempotent=spec.idempotent)
    is_restartable = spec.checkpoint is not None and spec.server is None
    return is_restartable and has_default and _is_reboot(summary)


def _went_with_its_node(summary: Summary) -> bool:
    is_back = _is_reboot(summary) or summary.detail.startswith(UNDONE_BY_RESTORE)
    return summary.outcome == "lost" and not is_back


def _is_reboot(summary: Summary) -> bool:
    """Return whether an attempt's own node has reported it lost, after its machine restarted."""
    return summary.outcome == "lost" and summary.detail.startswith(MACHINE_RESTARTED)


def unsaved_warning(record: Job | Task) -> str:
    """Return a warning if interruptions keep discarding the work of an unfinished job, or ""."""
    if record.unsaved < _UNSAVED_TOLD or record.state in TERMINAL:
        return ""
    remedy = "make it save on its stop signal, and allow enough time with `kill_grace`"
    if all(each.ended_ms - each.started_ms < _STARTING_MS for each in record.last[-_UNSAVED_TOLD:]):
        remedy = (
            "it ran for less than a minute each time, so check whether a client polls a server "
            f"that has `preempt`; otherwise, {remedy}"
        )
    return (
        f"the job was interrupted {record.unsaved} times in a row without changing its checkpoint; "
        f"{remedy}"
    )


def placed_there(spec: JobSpec, bound: Bound | None, now_ms: int) -> JobSpec:
    """Return the spec as it is to be placed now."""
    return pinned(spec, bound.node) if bound is not None and bound.holds(now_ms) else spec


def pinned(spec: JobSpec, node: str) -> JobSpec:
    """Return a spec that runs only on a node, or the same spec for the node ""."""
    return replace(spec, placement=replace(spec.placement, node=node)) if node else spec


def directory_of(job_id: str, job: Job) -> str:
    """Return the name of the directory that has the checkpoints of a job's tasks (K3)."""
    return job.resumes or job_id


def custody_of(view: View, directory: str) -> Custody:
    """Return the custody of a directory, which is its creator's unless a record says otherwise."""
    entry = view.get(keys.custody(directory))
    return entry.noun if entry is not None else Custody(directory)


def same_custody(view: View, directory: str) -> Check:
    """Return the check that the custody of a directory hasn't changed."""
    entry = view.get(key := keys.custody(directory))
    return absent(key) if entry is None else at(key, entry.revision)


def resumed_by(view: View, job_id: str, job: Job) -> str:
    """Return the later job that now owns a job's checkpoint, or ""."""
    owner = custody_of(view, directory_of(job_id, job)).owner
    return "" if owner in (job_id, job.resumes) else owner


def resumed_on(view: View, job: Job, index: int) -> str:
    """Return the node of the checkpoint that an unfinished job's task has taken over, or ""."""
    if job.resumes:
        for node, tasks in custody_of(view, job.resumes).inherited.items():
            if (place := bisect_left(tasks, index)) < len(tasks) and tasks[place] == index:
                return node
    return ""


def required_node(view: View, job: Job, index: int) -> str:
    """Return the only node that may claim a resumed job's task, or "" (K4)."""
    node = resumed_on(view, job, index)
    return node if node and is_member(view, node) else ""


def is_member(view: View, node: str) -> bool:
    """Return whether a node is still in the cluster, even if it is away."""
    return view.get(keys.session(node)) is not None or view.get(keys.node(node)) is not None


def is_kept(view: View, node: str, directory: str, index: int) -> bool:
    """Return whether a node still keeps the directory of a job or a task (K2)."""
    custody = custody_of(view, directory)
    owner = load_job(view, custody.owner)
    if owner is None or node in custody.freed or not _may_continue(owner):
        return False
    return _node_of(view, owner, index) == node


def saved(view: View, job_id: str) -> dict[str, tuple[int, ...]]:
    """Return the tasks of a job that have a checkpoint and aren't running, by node."""
    owner = load_job(view, job_id)
    if owner is None or not _may_continue(owner) or owner.job.reason == CHECKPOINT_GONE:
        return {}
    custody = custody_of(view, directory_of(job_id, owner.job))
    tasks: dict[str, list[int]] = {}
    for index in range(owner.spec.tasks if custody.owner == job_id else 0):
        work, node = load(view, job_id, index), _node_of(view, owner, index)
        if node and node not in custody.freed and (work is None or work.record.state != "running"):
            tasks.setdefault(node, []).append(index)
    return {node: tuple(indexes) for node, indexes in tasks.items()}


def _may_continue(owner: Work) -> bool:
    spec, state = owner.spec, owner.job.state
    can_be_retried = state != "succeeded" and spec.batch is None and spec.server is None
    return spec.checkpoint is not None and (state not in TERMINAL or can_be_retried)


def _node_of(view: View, owner: Work, index: int) -> str:
    """Return the node that has the newest checkpoint of a task, or ""."""
    work = load(view, owner.job_id, index)
    if work is None or work.record.n == 0:
        return resumed_on(view, owner.job, index)
    if (running := view.get(keys.attempt(owner.job_id, index, work.record.n))) is not None:
        return running.noun.node
    return "" if work.record.state == "succeeded" else work.record.last[-1].node


def give_up(view: View, job_id: str, node: str, size_bytes: int, now_ms: int) -> Txn:
    """Return the transaction after which a node may delete a job's checkpoints (K5).

    A cluster that can't store a custody can't resume either. Raises Conflict.
    """
    work = load_job(view, job_id)
    if work is None:
        raise Conflict("its job has been deleted, so it is about to go anyway")
    directory = directory_of(job_id, work.job)
    custody = custody_of(view, directory)
    if custody.owner != job_id or work.job.state not in TERMINAL:
        raise Conflict(f"job {custody.owner} is using it")
    freed = put(keys.custody(directory), replace(custody, freed=(*custody.freed, node)))
    return Txn(
        (*work.checks(), same_custody(view, directory)),
        (freed,) if level_of(view) >= CUSTODY_SCHEMA else (),
        (work.event("checkpoint_deleted", node=node, size_bytes=size_bytes),),
        now_ms,
    )


def release_custody(view: View, job_id: str, going: Container[str]) -> Change:
    """Return the change that goes with a job's eviction (K3). `going` are the keys that go too."""
    work = load_job(view, job_id)
    if work is None or work.spec.checkpoint is None:
        return Change()
    directory = directory_of(job_id, work.job)
    unchanged, key = same_custody(view, directory), keys.custody(directory)
    for other in (directory, custody_of(view, directory).owner):
        if other != job_id and keys.job(other) not in going and view.get(keys.job(other)):
            return Change((unchanged, exists(keys.job(other))))
    return Change((unchanged,), ((key, None),) if view.get(key) and key not in going else ())
