"""Where a job with a checkpoint continues, and how long it waits for that node.

Rules (`checkpoint.py` has the others):
- A later attempt waits up to `checkpoint.wait` for the node that has the checkpoint, or until that
  node is removed. Then it starts on any node, which fetches the checkpoint (`moves.py`). If the old
  node can't send it, the claim leaves a warning on the job. If that node was lost, the attempt has
  already waited (see `absence.py`), so the job waits again only if it has returned.
- A resumed job or task never starts afresh. It waits without a limit for a node that is away, and
  fails if the directory is gone. If the node is removed, the job needs a node with an older copy.
  With a copy of `copy_every`, it waits like any later attempt instead.
- A shutdown of the machine evicts the attempt, as a pause does. An attempt that is lost without
  such a chance requeues its job, unless the job has its own `node_lost`. That counts toward
  `REQUEUES`, because the job may be what crashes the machine. The same holds for a container engine
  that doesn't answer at the start, as after a reboot.
- A job doesn't wait for a node that can send its checkpoint, but is drained or can't run the job.
  After a move has failed, only that node may claim the job for a while.
- A run of a workspace waits for the workspace's node without a limit, even through a drain, unless
  it names another node. If that node is removed, or can never run a job that has yet to start, any
  node claims the run, and fails it.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.cluster.absence import (
    checkpoint_patience_ms,
    has_default_policy,
    obstacles,
    patience_ms,
)
from actors.core.cluster.adoption import is_member
from actors.core.cluster.node_names import name_of
from actors.core.cluster.node_state import is_draining
from actors.core.job.files.checkpoint import resumed_on, saved_on
from actors.core.job.files.copies import copies_of, fallback, oldest_held
from actors.core.job.files.moves import can_send, keeps_copies
from actors.core.job.files.workspace import workspace_of
from actors.core.job.stopping.displace import takes_jobs
from actors.core.job.stopping.end_causes import cause_of
from actors.core.job.work import Work, load, waits_since_ms
from actors.core.placement import Reason
from actors.core.spec.quantity import duration_text
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import ENGINE_AWAY, NOT_STARTED
from actors.model import keys
from actors.model.checkpoint import StateCopy
from actors.model.job import TERMINAL, FreshStart, Job, Summary, Task
from actors.model.notice import Notice
from actors.model.spec import Checkpoint, JobSpec, Placement

_STARTING_MS: Final = 60_000  # a training script may need this long for its first step
_UNSAVED_TOLD: Final = 3
_MOVE_AGAIN_MS: Final = 300_000


class Bound(NamedTuple):
    """The node that a pending job or task waits for, and until when (None: always; 0: not now)."""

    node: str
    until_ms: int | None

    def holds(self, now_ms: int) -> bool:
        """Return whether the wait is still on."""
        return self.until_ms is None or now_ms < self.until_ms


def bound_to(
    view: View, job_id: str, job: Job, index: int, record: Job | Task, spec: JobSpec
) -> Bound | None:
    """Return which node has the checkpoint of a record that is to start."""
    if spec.checkpoint is None:
        return None
    if job.workspace:
        node = _workspace_node(view, job, spec)
        return Bound(node, None) if node else None
    node = saved_on(view, job_id, job, index, record)
    if not node or not is_member(view, node) or copies_of(view, job_id, job).is_chosen:
        return None
    since_ms, session = waits_since_ms(record, job), view.get(keys.session(node))
    if can_send(view, node, spec):
        if record.last and cause_of(record.last[-1]) == "unmoved":
            return Bound(node, record.last[-1].ended_ms + _MOVE_AGAIN_MS)
        if _must_leave(view, node, spec):
            return Bound(node, 0)
    elif resumed_on(view, job, index) and not fallback(view, job_id, job, node):
        return Bound(node, None)
    ran_there = bool(record.last) and record.last[-1].node == node
    if ran_there and cause_of(record.last[-1]) == "node_lost":
        if not (session and takes_jobs(view, node) and checkpoint_patience_ms(view, node, spec)):
            return Bound(node, 0)
        since_ms = max(since_ms, session.record.since_ms)
    if (ran_there and record.displaced_by) or record.state == "waiting":  # its wait hasn't begun
        return Bound(node, None)
    longer_ms = longer_wait_ms(view, job_id, job, spec, node)
    if longer_ms and session is not None:
        if session.record.state != "up":
            return Bound(node, since_ms + longer_ms)
        # A node that has just returned needs time to take the job back.
        since_ms = max(since_ms, session.record.since_ms)
    return Bound(node, since_ms + spec.checkpoint.wait_ms)


def _workspace_node(view: View, job: Job, spec: JobSpec) -> str:
    """Return the node that has a run's workspace, unless the run may start elsewhere."""
    workspace = workspace_of(view, job.workspace)
    if workspace is None or not workspace.node or not is_member(view, workspace.node):
        return ""
    has_run = any(attempt.reason != "files" for attempt in job.last)
    if not (has_run or spec.placement.node) and lasting_obstacles(view, workspace.node, spec):
        return ""
    is_moving = _names_another(view, workspace.node, spec) and can_send(view, workspace.node, spec)
    return "" if is_moving else workspace.node


def longer_wait_ms(view: View, job_id: str, job: Job, spec: JobSpec, node: str) -> int:
    """Return the `wait_when_away` of a job's node if it replaces `checkpoint.wait`, or else 0."""
    if spec.checkpoint is None or spec.server is not None or spec.placement.pool:
        return 0
    if spec.checkpoint.wait_ms != Checkpoint().wait_ms:
        return 0  # the job has chosen its own wait
    if fallback(view, job_id, job, node):
        return 0  # another node has a copy, so the job loses little by moving
    away_ms = patience_ms(view, node)
    return away_ms if away_ms > spec.checkpoint.wait_ms else 0


def _must_leave(view: View, node: str, spec: JobSpec) -> bool:
    return is_draining(view, node) or _cannot_run(view, node, spec)


def _cannot_run(view: View, node: str, spec: JobSpec) -> bool:
    if spec.placement.pool or _names_another(view, node, spec):
        return True
    return bool(lasting_obstacles(view, node, spec))


def _names_another(view: View, node: str, spec: JobSpec) -> bool:
    return spec.placement.node not in (None, node, name_of(view, node))


def lasting_obstacles(view: View, node: str, spec: JobSpec) -> list[Reason]:
    """Return why a node could never run a job, even once it is idle and takes jobs."""
    if (pool := spec.placement.pool) is not None:  # it doesn't return to a former holder
        holder = pool_holder(view, pool)
        text = f"node {name_of(view, holder)} holds the pool {pool}"
        return [] if holder in ("", node) else [Reason("executor", text, True)]
    found = obstacles(view, node, spec) or ()
    return [reason for reason in found if reason.permanent and reason.code != "cordoned"]


def pool_holder(view: View, pool: str) -> str:
    """Return the node that holds a pool, or ""."""
    lease = view.get(keys.pool(pool))
    return "" if lease is None else lease.record.node


def way_out(view: View, node: str, spec: JobSpec) -> str | None:
    """If only one node can run a job, name a node to which it could move, or return ""."""

    def able(its: JobSpec) -> list[str]:
        nodes = (keys.last(key) for key, _ in view.scan(keys.NODES))
        return [each for each in nodes if each != node and not _must_leave(view, each, its)]

    if spec.placement.pool or spec.server or _cannot_run(view, node, spec) or able(spec):
        return None
    others = sorted(
        able(replace(spec, placement=Placement())), key=lambda e: not takes_jobs(view, e)
    )
    return name_of(view, others[0]) if others else ""


def survives_loss(spec: JobSpec, summary: Summary) -> bool:
    """Return whether a job is requeued after this attempt because it has a checkpoint."""
    if spec.checkpoint is None or spec.server is not None or not has_default_policy(spec):
        return False
    has_vanished = cause_of(summary) in ("vanished", "node_lost", "isolation")
    return (has_vanished and spec.can_resume) or summary.reason == ENGINE_AWAY


def fresh_start(view: View, work: Work, node: str, n: int) -> FreshStart | None:
    """Return the warning to store if a node claims attempt `n` without its checkpoint."""
    if work.spec.checkpoint is None or work.job.workspace:
        return None
    holder = saved_on(view, work.job_id, work.job, work.task_index, work.record)
    if holder in ("", node) or can_send(view, holder, work.spec):
        return None
    if copies_of(view, work.job_id, work.job).is_chosen:
        return None
    has_copy = bool(digest := fallback(view, work.job_id, work.job, holder))
    inherited_on = resumed_on(view, work.job, work.task_index)
    ran_on = (each.node for each in work.record.last if cause_of(each) != "unmoved")
    has_older = node in (inherited_on, *ran_on)
    if inherited_on and not (has_older or has_copy):
        return None
    left = name_of(view, holder) if is_member(view, holder) else ""
    start = FreshStart(work.task_index, n, name_of(view, node), left, has_older, has_copy)
    copy = next((e for e in copies_of(view, work.job_id, work.job).kept if e.set == digest), None)
    return _from_copy(start, copy, _earlier_attempts(view, work))


def start_after_pool_loss(view: View, work: Work, node: str, n: int) -> FreshStart | None:
    """Return the warning to store if a pool hasn't returned the last attempt's checkpoint."""
    if work.spec.checkpoint is None or not (earlier := _earlier_attempts(view, work)):
        return None
    copies = copies_of(view, work.job_id, work.job)
    if not earlier[-1].lacks_state or copies.is_chosen:
        return None
    saved_ms = max((each.ended_ms for each in earlier if not each.lacks_state), default=0)
    copy = next((each for each in reversed(copies.kept) if each.taken_ms > saved_ms), None)
    has_copy = copy is not None or not keeps_copies(work.spec)
    has_older = bool(saved_ms or (work.job.resumes and work.record.last))
    start = FreshStart(work.task_index, n, name_of(view, node), "", has_older, has_copy, True)
    return _from_copy(start, copy, earlier)


def _earlier_attempts(view: View, work: Work) -> list[Summary]:
    """Return the attempts that have run the task, or else those of the job that it resumes."""
    resumed = work.job.resumes and load(
        view, work.job.retry_of or work.job.resumes, work.task_index
    )
    last = work.record.last or (resumed.record.last if resumed else ())
    return [each for each in last if each.reason != NOT_STARTED]


def _from_copy(start: FreshStart, copy: StateCopy | None, earlier: list[Summary]) -> FreshStart:
    if copy is None or not earlier:
        return start
    return replace(start, copy_age_ms=max(1, earlier[-1].ended_ms - copy.taken_ms), busy=copy.busy)


def checkpoint_notices(view: View, job_id: str, job: Job) -> list[Notice]:
    """Return the notices about work that a job has had to repeat or can't continue."""
    notices = [_fresh_start_notice(view, job_id, job), unsaved_notice(job)]
    if job.state == "pending" and job.last and cause_of(job.last[-1]) == "unmoved":
        notices.append(Notice("unmoved_checkpoint", job.last[-1].detail))
    return [notice for notice in notices if notice]


def _fresh_start_notice(view: View, job_id: str, job: Job) -> Notice | None:
    if (start := job.fresh_start) is None:
        return None
    attempt = f"attempt {start.n}" + (f" of task {start.task}" if job.tasks > 1 else "")
    source = "an older checkpoint" if start.has_older else "scratch"
    if start.has_copy:
        source = "the last copy of its checkpoint"
    why = "the node with the latest checkpoint had been removed"
    if start.left:
        why = f"node {start.left}, which had the latest checkpoint, wasn't available in time"
    place = f" on node {start.node}"
    if start.is_after_pool:
        place, why = "", "the latest checkpoint was lost in its pool"
        if start.has_copy and not start.copy_age_ms:
            source += " (or from scratch if it had none)"
    text = f"{attempt} started from {source}{place}, because {why}"
    if start.copy_age_ms:
        age = duration_text(max(1000, start.copy_age_ms // 1000 * 1000))
        text += f"; that copy was {age} old when the attempt before it ended"
    if start.busy:
        text += f"; it is partial, and lacks the latest version of {start.busy}"
    remedy = ""
    if _can_undo_partial_start(view, job_id, job, start):
        first = "" if job.state in TERMINAL else "cancel the job and "
        remedy = (
            f"To continue from the older, complete copy, {first}run "
            f"`jobctl job retry {job_id} --resume --older-copy`"
        )
    return Notice("fresh_start", text, remedy)


def _can_undo_partial_start(view: View, job_id: str, job: Job, start: FreshStart) -> bool:
    if not start.busy or job.state == "succeeded":
        return False
    older = oldest_held(view, copies_of(view, job_id, job))
    if older is None or older.busy:
        return False
    # A copy from after that start builds on the partial copy, so it would undo nothing.
    earlier_ends_ms = [attempt.ended_ms for attempt in job.last if attempt.n < start.n]
    return older.taken_ms <= max(earlier_ends_ms, default=job.submitted_ms)


def unsaved_notice(record: Job | Task) -> Notice | None:
    """Return a notice if interruptions keep discarding the work of an unfinished job."""
    if record.unsaved < _UNSAVED_TOLD or record.state in TERMINAL:
        return None
    remedy = "make it save on its stop signal, and allow enough time with `kill_grace`"
    if all(each.ended_ms - each.started_ms < _STARTING_MS for each in record.last[-_UNSAVED_TOLD:]):
        remedy = (
            "it ran for less than a minute each time, so check whether a client polls a server "
            f"that has `preempt`; otherwise, {remedy}"
        )
    text = (
        f"the job was interrupted {record.unsaved} times in a row without changing its checkpoint"
    )
    return Notice("unsaved_interruptions", text, remedy)


def placed_there(spec: JobSpec, bound: Bound | None, now_ms: int) -> JobSpec:
    """Return the spec as it is to be placed now."""
    return pinned(spec, bound.node) if bound is not None and bound.holds(now_ms) else spec


def pinned(spec: JobSpec, node: str) -> JobSpec:
    """Return a spec that runs only on a node, or the same spec for the node ""."""
    return replace(spec, placement=replace(spec.placement, node=node)) if node else spec


def required_node(view: View, work: Work) -> str:
    """Return the only node that may claim a resumed job's task or a workspace's run, or ""."""
    if work.job.workspace:
        return _workspace_node(view, work.job, work.spec)
    if not resumed_on(view, work.job, work.task_index):
        return ""
    node = saved_on(view, work.job_id, work.job, work.task_index, work.record)
    can_leave = can_send(view, node, work.spec) or fallback(view, work.job_id, work.job, node)
    return node if is_member(view, node) and not can_leave else ""
