"""The part of a claim that keeps a run's steps together, and records a move to another node."""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from actors.core.cluster.node_names import name_of
from actors.core.job.usual_node.choice import Choice
from actors.core.job.usual_node.nodes import absence_of, misfit_of
from actors.core.job.usual_node.part import child_part
from actors.core.job.work import Work, put
from actors.core.records.content import Change
from actors.core.spec.machine_signs import sign_of
from actors.core.store.txn import Op, as_read
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import MOVED, HealthFinding, shortened
from actors.model.usual_node import UsualNode

_REMEMBERED: Final = 32  # absent nodes, and unfit jobs; older entries may alert again


def record_claim(view: View, work: Work, choice: Choice, node: str, now_ms: int) -> Change:
    """Return the changes that go with a node's claim."""
    ops = _run_ops(view, work, choice, node)
    usual = _after_claim(view, work, choice, node, now_ms)
    if usual != choice.usual:
        ops += (put(keys.usual_node(choice.subject), usual),)
    elif choice.nodes == (node,) and not work.job.run:
        return Change()  # no other commit can turn this claim into a move
    return Change(tuple(as_read(view, key) for key in choice.read), ops)


def move_warning(view: View, work: Work, choice: Choice, node: str) -> str:
    """Return the warning for a job that a node claims, or "" if the job belongs there."""
    left = next((other for other in choice.nodes if other != node), "")
    if not left:
        return ""
    place = f"node {name_of(view, left)} with the run's earlier steps"
    if left == choice.usual.node:
        place = f"its usual node {choice.usual.name}"
    if absence := absence_of(view, left):
        why = f"because that node {absence}"
    elif misfit := misfit_of(view, left, work.spec):
        why = f"because it doesn't fit there ({misfit})"
    elif node in choice.nodes:
        why = "to stay with the run's earlier steps"
    else:
        why = "to stay with its checkpoint"
    ran = f"ran on node {name_of(view, node)} instead of {place}"
    names = f"names {sign}, but " if (sign := sign_of(work.spec)) else ""
    return f"the job {names}{ran}, {why}"


def _run_ops(view: View, work: Work, choice: Choice, node: str) -> tuple[Op, ...]:
    run = view.get(keys.run(work.job.run))
    if run is None or run.record.node == node or not choice.subject.startswith(keys.PIPELINES):
        return ()
    available = [other for other in choice.nodes if not absence_of(view, other)]
    if available and available[0] != node:
        return ()  # a step with special needs doesn't take the other steps along
    return (put(keys.run(work.job.run), replace(run.record, node=node)),)


def _name_of_part(work: Work) -> str:
    """The items of a map share an alert, and so do the calls of a function."""
    if work.job.run:
        return work.job.step.partition("/")[0]
    if work.job.stays_with:
        return child_part(work.spec).name
    call = work.spec.app_call
    return call.function if call else work.job.name


def _after_claim(view: View, work: Work, choice: Choice, node: str, now_ms: int) -> UsualNode:
    """Return the definition's record, which has a new `move` if this claim deserves an alert."""
    usual, name = choice.usual, _name_of_part(work)
    warning = move_warning(view, work, choice, node)
    if not warning and name not in usual.unfit:
        return usual
    if not warning:
        return replace(usual, unfit=tuple(other for other in usual.unfit if other != name))
    finding = HealthFinding(MOVED, now_ms, warning, work.key)
    moved, best = replace(usual, move=shortened(finding)), choice.nodes[0]
    if best == node:  # it follows an earlier step, whose move has usually had its alert
        return usual if usual.move else moved
    if absence_of(view, best):
        absent = (*usual.absent, best)[-_REMEMBERED:]
        return usual if best in usual.absent else replace(moved, absent=absent)
    unfit = (*usual.unfit, name)[-_REMEMBERED:]
    return usual if name in usual.unfit else replace(moved, unfit=unfit)
