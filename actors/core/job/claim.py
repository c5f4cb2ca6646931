"""Claim a job or task: the transaction with which a node's scheduler starts an attempt.

Rules:
- A claim checks `at(job)`, and `at(task)` for a task, so an earlier stop or hold wins.
- It checks `absent(attempt)`, and attempt numbers only grow, so an attempt is claimed once.
- It checks `at(session/<node>)`, so no claim from an ended session commits. The state therefore
  shows exactly the slots that the node holds in its next session.
- It checks `absent(permit)` for one free permit of each concurrency key.
- It grants GPUs in the attempt's record, which all schedulers see and which survives a restart. A
  node claims only for itself, so its reservations for claims in flight and the check of its session
  keep two claims from taking the same capacity.
- A claim that takes the capacity of a finishing attempt checks that this attempt is `absent`. The
  two are written together, and the claim commits only if the finish commits first.
- The transaction that creates a job may also claim it, unless other work may have to go first: a
  waiting job that could start, or a job created in the same transaction.
- A claim for a pool checks `at(pool/<name>)`, so only the pool's holder starts attempts in it.
- The claim of a job that is `waiting` for a key also admits it, so the job doesn't lose its turn to
  a job that is already `pending`.
- The claim of a call by name checks `at(app/<name>)`, so no call starts on an outdated version.
- The claim of a workspace's run checks `at(workspace)`, so only the run whose turn it is starts.
- The claim of saved work that has yet to get its node stores that node, and checks `at(place)`.
- A claim that brings a named volume to its node records that, and checks the volume's record.

A finish and the claim behind it stay separate transactions, because cancelling either job would
otherwise undo the other job's step.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import NamedTuple

from msgspec.structs import replace

from actors.core.job.apps.deployed import is_outdated, version_checks, why_held
from actors.core.job.due import as_pending
from actors.core.job.files.checkpoint_wait import fresh_start, required_node, start_after_pool_loss
from actors.core.job.files.moves import at_claim
from actors.core.job.files.workspace import awaited_run
from actors.core.job.files.workspace_turns import take_turn
from actors.core.job.finish import Ending
from actors.core.job.states import move
from actors.core.job.usual_node.ties import Tie, tie_of
from actors.core.job.usual_node.waits import settled_by, wait_of
from actors.core.job.volumes.records import created_by_claim
from actors.core.job.volumes.waits import volume_wait
from actors.core.job.waiting import permits
from actors.core.job.work import Work, is_queued, load, put
from actors.core.records.content import combined
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.txn import Op, Txn, absent, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.gpu import GpuGrant
from actors.model.job import Attempt, FreshStart, Job, Task
from actors.model.spec import JobSpec


class Wait(NamedTuple):
    """Why an attempt can't start now: a code, and a sentence for people."""

    reason: str
    detail: str


def claim(
    view: View,
    job_id: str,
    task_index: int,
    *,
    node: str,
    session_revision: int,
    slot: int,
    supervisor: str,
    gpus: tuple[GpuGrant, ...] = (),
    behind: Iterable[str] = (),
    pool: str = "",
    epoch: int = 0,
    free_port: Callable[[], int],
    now_ms: int,
) -> Txn | Wait:
    """Return the transaction that starts the next attempt, or why it has to wait.

    `behind` are the attempts whose room the claimant counts as free, as their finish is under way.
    `epoch` is that under which the claimant holds the job's `pool`. `free_port` chooses the port
    of a server that has none.
    """
    work = load(view, job_id, task_index)
    if work is None:
        return Wait("gone", "the job is not in this node's view")
    tie = tie_of(view, work.job, work.spec)
    if wait := _obstacle(view, work, tie, node, gpus, now_ms):
        return wait
    n = max(work.record.n, work.job.undone_n) + 1
    attempt = keys.attempt(job_id, work.task_index, n)
    record = _as_running(work, n, now_ms)
    checks = [*work.checks(), *map(absent, behind), *version_checks(work)]
    if work.spec.fanned_out:
        checks.append(at(keys.job(job_id), work.job_revision))
    checks += (absent(attempt), at(keys.session(node), session_revision))
    if pool:
        checks.append(at(keys.pool(pool), epoch))
    port = 0 if work.spec.server is None else work.spec.server.source.port or free_port()
    taken = permits.take(view, work.spec, attempt)
    owned = tuple([key for key, permit in taken.items() if not permit.per_ms])
    held = Attempt(node, slot, supervisor, now_ms, owned, gpus, pool, port, can_set_timeout=True)
    fresh = fresh_start(view, work, node, n)
    if work.job.workspace:
        state, failed = take_turn(view, work, now_ms)
        record = replace(record, after_failure=failed)
    else:
        state = at_claim(view, work, node, is_fresh=fresh is not None)
    if tie is not None:
        state = combined(state, settled_by(view, tie, node))
    if "volumes" in work.spec.backend:
        state = combined(state, created_by_claim(view, work.spec, node))
    fresh = fresh or start_after_pool_loss(view, work, node, n)
    warned = _with_warning(work, record, fresh)
    ops = [*warned, *state.ops, put(attempt, held), *(put(*each) for each in taken.items())]
    checks += (*state.checks, *map(absent, taken))
    events = () if work.spec.batch else (work.event("started", attempt=n, node=node),)
    return Txn(tuple(checks), tuple(ops), events, now_ms)


def _as_running(work: Work, n: int, now_ms: int) -> Job | Task:
    return move(
        as_pending(work, "admit", now_ms) if work.record.state == "waiting" else work.record,
        "claim",
        "running",
        now_ms=now_ms,
        n=n,
        reason="",
        detail="",
        reservation=None,
        displaced_by="",
        started_ms=work.record.started_ms or now_ms,
    )


def _with_warning(work: Work, record: Job | Task, fresh: FreshStart | None) -> tuple[Op, ...]:
    """Write a claimed record, and note on its job if it lacks its checkpoint."""
    if fresh is None:
        return (put(work.key, record),)
    job = replace(record if isinstance(record, Job) else work.job, fresh_start=fresh)
    if isinstance(record, Job):
        return (put(work.key, job),)
    return put(work.key, record), put(keys.job(work.job_id), job)


def _obstacle(
    view: View,
    work: Work,
    tie: Tie | None,
    node: str,
    gpus: tuple[GpuGrant, ...],
    now_ms: int,
) -> Wait | None:
    if not is_queued(work.record):
        return Wait("state", f"it is {work.record.state}")
    if work.stopping:
        return Wait("stopping", "it was asked to stop")
    if work.job.is_held:
        return Wait("held", "it is on hold")
    if is_outdated(view, work):
        return Wait("version", "it is about to get its app's new version")
    if held := why_held(view, work, node):
        return Wait("version", held)
    if other := awaited_run(view, work.job_id, work.job):
        return Wait("workspace", f"it is the turn of job {other}")
    if required_node(view, work) not in ("", node):
        return Wait("checkpoint", "another node has its checkpoint")
    if tie and (bound := wait_of(view, work, tie, now_ms)) and bound.node != node:
        return Wait("usual_node", "it waits for its node")
    if (volume := volume_wait(view, work, now_ms)) and node not in volume.nodes:
        return Wait("volume", "another node has its volume")
    if full := permits.first_full(view, work.spec):
        return Wait("concurrency", f"key {full.key}: all {full.max} permits are in use")
    if work.spec.local_gpu is not None and not gpus:
        return Wait("gpu", "nothing was granted to it")
    return None


def only_new_job(txn: Txn) -> str:
    """Return the id of the job that a transaction creates, or "" for none or several."""
    made = [key for key, value in txn.ops if key.startswith("spec/") and value is not None]
    return keys.last(made[0]) if len(made) == 1 else ""


def can_claim_with_accept(spec: JobSpec) -> bool:
    """Return whether a job needs only a slot, CPU and memory, so that its accept may claim it."""
    return not (spec.fanned_out or spec.concurrency or spec.gpu or spec.placement.pool)


def frees_room_early(spec: JobSpec, ending: Ending) -> bool:
    """Return whether a claim may take an attempt's capacity while its finish is committing.

    It may not if the finish could release work that has to go first: the same job again, or a job
    that waits for its permit or its workspace. GPUs, containers and pools are released later.
    """
    is_plain = JOB_TYPES[spec.type].frees_room_early and not spec.concurrency and not spec.gpu
    is_free = not spec.placement.pool and spec.workspace is None
    return is_plain and is_free and ending.outcome in ("succeeded", "failed")
