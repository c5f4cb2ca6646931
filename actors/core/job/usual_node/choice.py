"""Choose the node for which a job waits: that of its run's other steps, or its usual node."""

from __future__ import annotations

from typing import NamedTuple

from actors import limits
from actors.core.cluster.absence import patience_ms
from actors.core.cluster.adoption import is_member
from actors.core.job.files.checkpoint_wait import Bound, bound_to
from actors.core.job.origin.starter import runs_around
from actors.core.job.usual_node.nodes import absence_of, keys_of_node, misfit_of, usual_of
from actors.core.job.usual_node.ties import may_be_tied, tie_of
from actors.core.job.work import Work, is_queued, waits_since_ms
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job, Task
from actors.model.spec import JobSpec
from actors.model.usual_node import UsualNode


class Choice(NamedTuple):
    """`nodes` are where a job belongs, best first. Without `bound`, any node may claim it.

    The choice lasts until one of the keys in `read` changes, or until `bound` ends.
    """

    subject: str
    usual: UsualNode
    nodes: tuple[str, ...]
    bound: Bound | None
    read: tuple[str, ...]


def choose(view: View, job: Job, record: Job | Task, spec: JobSpec, now_ms: int) -> Choice | None:
    """Return the choice for a queued job or task, or None if it has no usual node to consider."""
    subject = tie_of(view, job, spec)
    if not subject:
        return None
    usual = usual_of(view, subject) or UsualNode()
    nodes: tuple[str, ...] = (usual.node,) if usual.node else ()
    read: list[str] = [keys.usual_node(subject)]
    if job.run and subject.startswith(keys.PIPELINES):
        nodes = _nodes_of_step(view, job, usual)
        read.append(keys.run(job.run))
    for node in nodes:
        read += keys_of_node(node)
    queued_ms = waits_since_ms(record, job) or record.since_ms
    waits = (_wait_for(view, node, usual, spec, queued_ms) for node in nodes)
    bound = next((wait for wait in waits if wait.holds(now_ms)), None)
    return Choice(subject, usual, nodes, bound, tuple(read))


def choice_for(view: View, work: Work, now_ms: int) -> Choice | None:
    """Like `choose`, for work that has been loaded."""
    if not may_be_tied(work.job, work.spec):
        return None
    return choose(view, work.job, work.record, work.spec, now_ms)


def usual_wait(view: View, work: Work, now_ms: int) -> Bound | None:
    """Return a job's wait for its usual node. The wait for a checkpoint takes precedence."""
    choice = choice_for(view, work, now_ms)
    return wait_of(view, work, choice, now_ms) if choice else None


def wait_of(view: View, work: Work, choice: Choice, now_ms: int) -> Bound | None:
    """Like `usual_wait`, for a choice that has been made."""
    saved = bound_to(view, work.job_id, work.job, work.task_index, work.record, work.spec)
    return None if saved is not None and saved.holds(now_ms) else choice.bound


def awaited_worker_of(view: View, work: Work, now_ms: int) -> Choice | None:
    """Return a queued job's choice if the job waits for a worker that may be off for a while."""
    if not is_queued(work.job) or work.job.is_held or not usual_wait(view, work, now_ms):
        return None
    choice = choice_for(view, work, now_ms)
    assert choice is not None and choice.bound is not None, "the job has a usual wait"
    return choice if _patience_ms(view, choice.bound.node, choice.usual) else None


def _nodes_of_step(view: View, job: Job, usual: UsualNode) -> tuple[str, ...]:
    nodes = [usual.node]
    if run := view.get(keys.run(job.run)):
        own, *outer = (around.node for around in runs_around(view, run.record))
        # A sub-pipeline follows its parent only until it has a usual node itself.
        nodes = [own, usual.node] if usual.node else [own, *outer]
    return tuple(dict.fromkeys(filter(None, nodes)))


def _wait_for(view: View, node: str, usual: UsualNode, spec: JobSpec, queued_ms: int) -> Bound:
    if not is_member(view, node) or misfit_of(view, node, spec):
        return Bound(node, 0)
    if not absence_of(view, node):
        return Bound(node, None)
    # The author of a lone node's definition had no failover in mind, so a reboot must not move it.
    own_ms = limits.USUAL_NODE_WAIT_S * 1000 if usual.was_alone else 0
    wait_ms = max(own_ms, _patience_ms(view, node, usual))
    if not wait_ms or node != usual.node or node in usual.absent:
        return Bound(node, 0)
    since_ms, session = queued_ms, view.get(keys.session(node))
    if session is not None and session.record.state != "up":
        since_ms = session.record.since_ms
    return Bound(node, since_ms + wait_ms)


def _patience_ms(view: View, node: str, usual: UsualNode) -> int:
    entry = view.get(keys.node(node)) if usual.waits_for_worker else None
    if entry is None or (profile := entry.record.profile) is None:
        return 0
    return patience_ms(view, node) if entry.record.worker or profile.has_no_vote else 0
