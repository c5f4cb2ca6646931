"""Fill in the description that a run shows for one of its steps, such as a gate's question.

A description only informs, so it makes its step neither wait nor fail. A template without a value
stays as it is.
"""

from __future__ import annotations

import re
from contextlib import suppress

from actors.core.dag.definition import plan_of
from actors.core.dag.stored_steps import stored_steps
from actors.core.dag.template import TemplateError, as_text, parse
from actors.core.dag.values import Values
from actors.core.job.work import brief
from actors.core.store.view import View
from actors.model.run import Run
from actors.model.templates import HOLE


def description_of(view: View, run_id: str, run: Run, name: str, *, shows_outputs: bool) -> str:
    """Return a step's description. Not every reader of a run may see the outputs of its steps."""
    plan = plan_of(view, run.definition)
    if plan is None:
        return ""
    spec = plan.graph.nodes[name].spec
    text = (spec.gate.description if spec.gate else "") or str(spec.job.get("description", ""))
    if (spec.gate is None and not spec.needs_approval) or "${" not in text:
        return text
    steps = stored_steps(view, run_id, run) if shows_outputs else {}
    values = Values(view, run_id, run, plan, steps)

    def inserted(hole: re.Match[str]) -> str:
        with suppress(TemplateError):
            (piece,) = parse(hole[0])
            if isinstance(piece, str):
                return piece
            if piece.root not in ("item", "map") and (value := values.resolve(piece)) is not None:
                return brief(as_text(value))
        return hole[0]

    return HOLE.sub(inserted, text)
