"""Approve or reject a gate, or a step that waits for its trigger.

The transaction checks `at(step)`, so only the first of two decisions, or of a decision and a
timeout, counts. A gate can still be decided after its run was asked to stop, because it may be part
of `finally`.
"""

from __future__ import annotations

import msgspec

from actors.core.dag.definition import plan_of
from actors.core.dag.draft import run_event
from actors.core.dag.states import move_step
from actors.core.dag.wait import with_payload
from actors.core.job.work import brief
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.run import RUN_TERMINAL, StepState


def answer_gate(
    view: View, run_id: str, name: str, *, approve: bool, by: str, comment: str, now_ms: int
) -> Txn | None:
    """Return the transaction that answers a gate, None when it waits for no answer (any more)."""
    key = keys.step(run_id, name)
    run, step = view.get(keys.run(run_id)), view.get(key)
    if run is None or run.record.state in RUN_TERMINAL:
        return None
    if (
        step is None
        or step.record.state != "waiting"
        or (step.record.wait and step.record.wait.payload)
    ):
        return None
    cause, word = ("approve", "approved") if approve else ("reject", "rejected")
    target: StepState = "succeeded" if approve else "failed"
    answered = move_step(
        step.record,
        cause,
        target,
        now_ms=now_ms,
        reason=word,
        detail=brief(comment),
        due_ms=0,
        by=by or "local",
    )
    held, plan = Txn((), ()), plan_of(view, run.record.definition)
    if approve and plan is not None and plan.graph.nodes[name].spec.has_work:
        approval = {"approved_by": answered.by, "comment": answered.detail}
        approved = msgspec.structs.replace(step.record, by=answered.by)
        answered, held = with_payload(view, key, approved, "approval", approval)
    search = [(wait, None) for wait in [keys.wait(run_id, name)] if view.get(wait) is not None]
    told = run_event(word, run_id, run.record, step=name, by=answered.by)
    event = msgspec.structs.replace(told, type=f"jobd:step:{word}")
    checks = (at(keys.run(run_id), run.revision), at(key, step.revision), *held.checks)
    return Txn(checks, ((key, encode(answered)), *held.ops, *search), (event,), now_ms)
