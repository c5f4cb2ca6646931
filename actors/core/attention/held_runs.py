"""List the workspaces whose runs are held behind an interrupted run."""

from __future__ import annotations

from actors.core.attention.item import Item
from actors.core.job.display.display_name import display_name
from actors.core.job.display.holds import hold_explanation
from actors.core.job.files.held_runs import held_runs
from actors.core.store.view import View
from actors.model import keys
from actors.model.workspace import Workspace


def held_runs_item(view: View, workspace: Workspace) -> Item | None:
    """Return one item for all held runs of a workspace, under the name of the first."""
    for job_id, job in held_runs(view, workspace).items():
        detail = hold_explanation(view, job_id, job)
        key, interrupted = keys.job(job_id), view.get(keys.job(job.after_failure))
        since_ms = (interrupted.record if interrupted else job).since_ms
        return Item(key, display_name(job), "is held", detail, since_ms, "warning", key)
    return None
