"""Learn a usual node from successes, if no saving has chosen one or that node was removed."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Final

from msgspec.structs import replace

from actors.core.cluster.adoption import is_member
from actors.core.cluster.node_names import name_of
from actors.core.job.usual_node.nodes import absence_of, members_at, sole_node, usual_of
from actors.core.job.usual_node.part import child_part, is_command
from actors.core.job.usual_node.ties import as_part, definition_of, tie_of
from actors.core.job.work import Work, load_job, put
from actors.core.records.content import Change
from actors.core.spec.machine_signs import sign_of
from actors.core.store.txn import as_read
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import HealthRecord
from actors.model.run import Run, Step
from actors.model.usual_node import UsualNode

_STEPS_READ: Final = 32  # of each recent run
_CHILDREN: Final = 64  # each costs a write, and a job may give all its children different names


def record_job_success(view: View, work: Work, node: str) -> Change:
    """Return the change that goes with a job's success. A step counts only with its whole run."""
    if work.job.stays_with:
        return _record_child(view, work, node)
    subject = "" if work.job.run else tie_of(view, work.job, work.spec)
    return record_success(view, subject, node) if subject else Change()


def record_success(view: View, subject: str, node: str) -> Change:
    """Return the change that goes with the success of a job or a run that has a usual node."""
    if view.get(subject) is None:
        return Change()
    stored = usual_of(view, subject)
    usual = _after_success(view, stored or late_record(view, subject), node)
    if usual == stored:
        return Change()
    key = keys.usual_node(subject)
    return Change((as_read(view, key),), (put(key, usual),))


def first_record(
    view: View, subject: str, health: HealthRecord | None = None, *, has_sign: bool = True
) -> UsualNode:
    """Return the record of a definition that has none, judging by its recent successes.

    `health` may have results that aren't stored yet.
    """
    recent = (health or _stored_health(view, subject)).recent
    successes = [result.work for result in recent if result.state == "succeeded"]
    job_ids = [job_id for work in successes for job_id in _jobs_of(view, work)]
    used = _nodes_of(view, job_ids, with_commands=not has_sign)
    nodes = sorted({node for node in used if is_member(view, node)})
    if len(nodes) > 1:
        return UsualNode(rivals=tuple(nodes))
    sole = sole_node(view)
    node = nodes[0] if nodes else sole
    return UsualNode(
        node=node, name=name_of(view, node), is_settled=bool(nodes), was_alone=bool(sole)
    )


def late_record(view: View, subject: str, health: HealthRecord | None = None) -> UsualNode:
    """Return the first record of a definition with a sign that got none when it was saved.

    Nodes may have joined since then.
    """
    usual, lone = first_record(view, subject, health), lone_node_of(view, subject)
    was_alone = lone and not usual.rivals and usual.node in ("", lone)
    return replace(usual, was_alone=True) if was_alone else usual


def beside_reused_steps(view: View, run: Run, reused: Iterable[Step]) -> Run:
    """Keep a rerun on the node on which the steps that it reuses have left their files."""
    nodes = list(_nodes_of(view, (step.job for step in reused), with_commands=False))
    if not nodes:
        return run
    earlier = view.get(keys.run(run.parent_run))
    if earlier is not None and earlier.record.node in nodes:
        return replace(run, node=earlier.record.node)
    return replace(run, node=nodes[-1])


def _record_child(view: View, work: Work, node: str) -> Change:
    """Remember that a child fits the usual node, so that it alerts when it stops fitting."""
    usual, mark = usual_of(view, work.job.stays_with), child_part(work.spec).mark
    if usual is None or usual.node != node:
        return Change()
    if mark in usual.children or len(usual.children) >= _CHILDREN:
        return Change()
    key, children = keys.usual_node(work.job.stays_with), (*usual.children, mark)
    return Change((as_read(view, key),), (put(key, replace(usual, children=children)),))


def _after_success(view: View, usual: UsualNode, node: str) -> UsualNode:
    if usual.rivals or usual.is_retired:
        return usual
    if node == usual.node:
        return replace(usual, is_settled=True)
    is_failover = usual.node in usual.absent or absence_of(view, usual.node)
    if is_member(view, usual.node) and (usual.is_settled or usual.fitted or is_failover):
        return usual
    chosen = UsualNode(node=node, name=name_of(view, node), is_settled=True, move=usual.move)
    return replace(chosen, waits_for_worker=usual.waits_for_worker, holds_all=usual.holds_all)


def lone_node_of(view: View, subject: str) -> str:
    """Return the node that is alone, or was alone when a definition was created, or ""."""
    defined = view.get(subject)
    older = members_at(view, getattr(defined.record, "created_ms", 0) if defined else 0)
    return older[0] if len(older) == 1 else sole_node(view)


def _stored_health(view: View, subject: str) -> HealthRecord:
    defined, health = view.get(subject), view.get(keys.health(subject))
    if defined is None or health is None:
        return HealthRecord()
    is_of_deleted_namesake = health.record.created_ms != getattr(defined.record, "created_ms", 0)
    return HealthRecord() if is_of_deleted_namesake else health.record


def _jobs_of(view: View, key: str) -> list[str]:
    if not key.startswith(keys.RUNS):
        return [keys.last(key)]
    steps = islice(view.scan(keys.steps_of(keys.last(key))), _STEPS_READ)
    return [step.record.job for _, step in steps]


def _nodes_of(view: View, job_ids: Iterable[str], *, with_commands: bool) -> Iterator[str]:
    """Yield the nodes on which these jobs have succeeded, if they would stay on a usual node."""
    for job_id in job_ids:
        work = load_job(view, job_id)
        if work is None or work.job.state != "succeeded" or not work.job.last:
            continue
        job, spec = work.job, work.spec
        # A job's former pin shows its machine, but a pinned step says nothing about other steps.
        part = as_part(view, job, spec)
        if job.run and not definition_of(view, job, spec):
            continue
        if job.run and part.is_fan_out and not tie_of(view, job, spec):
            continue
        is_tied = sign_of(spec) or (job.run and tie_of(view, job, spec))
        if is_tied or (with_commands and is_command(part)):
            yield job.last[-1].node
