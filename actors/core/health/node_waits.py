"""Describe a job's wait for the node of its saved work, and decide when that needs an alert."""

from __future__ import annotations

from typing import NamedTuple

from actors import limits
from actors.core.cluster.adoption import is_member
from actors.core.cluster.node_names import name_of
from actors.core.job.usual_node.nodes import AWAY, absence_of, may_sleep, misfit_of, other_nodes
from actors.core.job.usual_node.ties import Tie, tie_of
from actors.core.job.usual_node.waits import wait_of
from actors.core.job.waiting.permits import first_full
from actors.core.job.work import Work, load_job, waits_since_ms
from actors.core.places.syntax import syntax_of
from actors.core.scheduling.wait_graph import first_queued
from actors.core.spec.quantity import duration_text
from actors.core.store.view import View
from actors.core.text.placement_advice import move_advice
from actors.model import keys
from actors.model.health import HealthFinding


class NodeWait(NamedTuple):
    """Queued work with its tie. `trouble` is like `is away`, or "" if its node is merely busy."""

    work: Work
    tie: Tie
    trouble: str

    def cause(self, view: View) -> str:
        """Say what keeps the job from starting."""
        return f"its node {name_of(view, self.tie.node)} {self.trouble or 'is busy'}"

    def remedy(self, view: View) -> str:
        """Offer a move, but only if another node fits."""
        if not (others := other_nodes(view, self.tie.node, self.work.spec)):
            return "No other node could run it"
        subject, part = self.tie.subject, self.tie.part
        kind = "step" if part.is_step and part.is_special else keys.kind(subject)
        return move_advice(name_of(view, others[0]), kind, syntax_of(view, subject))


def node_wait_of(view: View, job_id: str, now_ms: int) -> NodeWait | None:
    """Return a job's wait for its node, if it has one and could start otherwise."""
    job = load_job(view, job_id)
    tie = tie_of(view, job.job, job.spec) if job else None
    work = first_queued(view, job) if job and tie and tie.node else None
    if tie is None or work is None or not wait_of(view, work, tie, now_ms):
        return None
    if work.record.state != "pending" or first_full(view, work.spec):
        return None
    misfit = misfit_of(view, tie.node, work.spec) if is_member(view, tie.node) else ""
    trouble = f"no longer fits it ({misfit})" if misfit else absence_of(view, tie.node)
    return NodeWait(work, tie, trouble)


def long_wait(view: View, wait: NodeWait, now_ms: int) -> HealthFinding | None:
    """Return a problem if a wait has lasted long enough for an alert."""
    work, node, part = wait.work, wait.tie.node, wait.tie.part
    is_queue_normal = part.is_many or part.is_consumer
    if not wait.trouble and (is_queue_normal or not other_nodes(view, node, work.spec)):
        return None
    since_ms, limit_ms = waits_since_ms(work.record, work.job), limits.USUAL_NODE_WAIT_S * 1000
    if may_sleep(view, node) and (session := view.get(keys.session(node))):
        if wait.trouble == AWAY:
            limit_ms = limits.HEALTH_AWAY_S * 1000
        else:  # only the time since its return counts
            since_ms = max(since_ms, session.record.since_ms)
    if now_ms < since_ms + limit_ms:
        return None
    detail = f"it has waited {duration_text(limit_ms)}, because {wait.cause(view)}"
    job = keys.job(work.job_id)
    return HealthFinding("stuck", since_ms + limit_ms, f"{detail}. {wait.remedy(view)}", job)
