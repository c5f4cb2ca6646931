"""Finish a run: set its outcome and its outputs, and release its concurrency slot."""

from __future__ import annotations

from typing import Any

import msgspec

from actors.core.dag.carried import keep_outputs, not_carried
from actors.core.dag.draft import Draft
from actors.core.dag.missing_values import filled, gaps_in_text, with_warnings, without_left_out
from actors.core.dag.notices import with_notices
from actors.core.dag.states import move_run
from actors.core.dag.template import TemplateError
from actors.core.dag.values import Values
from actors.core.dag.verdict import verdict
from actors.core.job.work import brief
from actors.core.records.content import Change
from actors.core.store.txn import Txn
from actors.core.text.written_numbers import plain, written_text
from actors.errors import Busy, TooLarge
from actors.model.run import RunState

_WORDS: dict[RunState, str] = {
    "succeeded": "completed",
    "succeeded_with_warnings": "completed",
    "failed": "failed",
    "cancelled": "cancelled",
}


def end_run(draft: Draft) -> None:
    """Write the final record of a run whose steps have all finished."""
    state, reason, detail = verdict(draft, draft.plan.graph.nodes)
    run, held = draft.run, Change()
    if state in ("succeeded", "succeeded_with_warnings") and draft.plan.spec.outputs:
        values = draft.values(state)
        try:
            outputs = _outputs(draft, values)
            run = with_warnings(run, gaps_in_text(values))
            done = msgspec.structs.replace(
                run, outputs=plain(outputs), outputs_text=written_text(outputs)
            )
            run, held = keep_outputs(draft.view, draft.run_id, done)
        except TemplateError as error:
            state, reason, detail = "failed", "outputs", str(error)
        except (Busy, TooLarge) as error:
            state, reason, detail = "failed", "outputs", error.message
    if run.slot:
        draft.delete(run.slot)
    draft.merge(Txn(held.checks, held.ops))
    ended = move_run(run, "end", state, now_ms=draft.now_ms, reason=reason, detail=brief(detail))
    draft.put_run(with_notices(draft.view, draft.run_id, ended, draft.steps), _WORDS[state])


def _outputs(draft: Draft, values: Values) -> dict[str, Any]:
    """Fill the pipeline's outputs in. Raises TemplateError."""
    outputs: dict[str, Any] = filled(without_left_out(draft.plan.spec.outputs, values), values)
    if wrong := not_carried(plain(outputs)):
        raise TemplateError(wrong)
    return outputs
