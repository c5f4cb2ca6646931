"""Where a job with a checkpoint continues, and how long it waits for that node.

Rules (`checkpoint.py` has the others):
K1  A later attempt waits up to `checkpoint.wait` for the previous attempt's node, which has the
    checkpoint, or until that node is removed. Then it starts on any node, and its claim leaves a
    warning on the job. If that node was lost, the attempt has already waited (A5 in `absence.py`),
    so the job waits again only if the node has returned.
K4  A resumed job or task never starts afresh. It waits for its node without a limit, and fails if
    the directory is gone. If the node is removed, another node claims the job only to fail it.
K6  A shutdown of the machine evicts the attempt, as a pause does. An attempt that is lost without
    such a chance requeues its job, unless the job has its own `node_lost`. That counts toward
    `REQUEUES`, because the job may be what crashes the machine.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.cluster.absence import checkpoint_patience_ms, has_default_policy
from actors.core.cluster.node_names import name_of
from actors.core.job.checkpoint import resumed_on
from actors.core.job.displace import takes_jobs
from actors.core.job.end_causes import cause_of
from actors.core.job.work import Work, waits_since_ms
from actors.core.store.level import level_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import FRESH_START_SCHEMA, TERMINAL, FreshStart, Job, Summary, Task
from actors.model.spec import JobSpec

_STARTING_MS: Final = 60_000  # a training script may need this long for its first step
_UNSAVED_TOLD: Final = 3


class Bound(NamedTuple):
    """The node that a pending job or task waits for, and until when (None: always; 0: not now)."""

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
    if not record.last or not is_member(view, node := record.last[-1].node):
        return None
    since_ms, wait_ms = waits_since_ms(record, job), spec.checkpoint.wait_ms
    if cause_of(record.last[-1]) == "node_lost":
        session = view.get(keys.session(node))
        if not (session and takes_jobs(view, node) and checkpoint_patience_ms(view, node, spec)):
            return Bound(node, 0)
        since_ms = max(since_ms, session.noun.since_ms)
    if record.displaced_by or record.state == "waiting":  # its wait hasn't begun
        return Bound(node, None)
    return Bound(node, since_ms + wait_ms)


def survives_loss(spec: JobSpec, summary: Summary) -> bool:
    """Return whether a job is requeued after this attempt because it has a checkpoint (K6)."""
    is_restartable = spec.checkpoint is not None and spec.server is None
    has_vanished = cause_of(summary) in ("vanished", "node_lost", "isolation")
    return is_restartable and has_vanished and has_default_policy(spec)


def fresh_start(view: View, work: Work, node: str, n: int) -> FreshStart | None:
    """Return the warning to store if a node claims attempt `n` without its checkpoint (K1)."""
    last = work.record.last
    if work.spec.checkpoint is None or not last or last[-1].node == node:
        return None
    if resumed_on(view, work.job, work.task_index) or level_of(view) < FRESH_START_SCHEMA:
        return None
    left = name_of(view, last[-1].node) if is_member(view, last[-1].node) else ""
    has_older = any(each.node == node for each in last)
    return FreshStart(work.task_index, n, name_of(view, node), left, has_older)


def checkpoint_warning(job: Job) -> str:
    """Return the warnings about work that a job has had to repeat, or ""."""
    return "; ".join(filter(None, (_fresh_start_warning(job), unsaved_warning(job))))


def _fresh_start_warning(job: Job) -> str:
    if (start := job.fresh_start) is None:
        return ""
    attempt = f"attempt {start.n}" + (f" of task {start.task}" if job.tasks > 1 else "")
    source = "an older checkpoint" if start.has_older else "scratch"
    why = "the node with the latest checkpoint had been removed"
    if start.left:
        why = f"node {start.left}, which had the latest checkpoint, wasn't available in time"
    return f"{attempt} started from {source} on node {start.node}, because {why}"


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


def required_node(view: View, job: Job, index: int) -> str:
    """Return the only node that may claim a resumed job's task, or "" (K4)."""
    node = resumed_on(view, job, index)
    return node if node and is_member(view, node) else ""


def is_member(view: View, node: str) -> bool:
    """Return whether a node is still in the cluster, even if it is away."""
    return view.get(keys.session(node)) is not None or view.get(keys.node(node)) is not None
