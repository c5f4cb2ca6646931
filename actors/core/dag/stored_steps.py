"""Read the records of a run's steps from the store."""

from __future__ import annotations

from actors.core.dag.definition import plan_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.run import Run, Step


def stored_steps(view: View, run_id: str, run: Run) -> dict[str, Step]:
    """Return the steps that the view still has, in the order of their pipeline's graph."""
    plan = plan_of(view, run.definition)
    entries = {name: view.get(keys.step(run_id, name)) for name in plan.graph.nodes} if plan else {}
    return {name: entry.record for name, entry in entries.items() if entry}
