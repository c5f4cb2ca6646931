"""Show a pipeline run on a terminal: a line for each finished step, and the others' progress."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from jobd.cli.base.client import Client
from jobd.cli.base.drawing.display import legible
from jobd.cli.base.drawing.fitting import padded, width_of
from jobd.cli.base.drawing.words import dim, joined, mark, short, took, words
from jobd.cli.base.ending import jobctl_line
from jobd.cli.base.output import note
from jobd.cli.base.remarks import remark
from jobd.cli.base.screen_reads import hinted_id
from jobd.cli.base.status_line import StatusLine
from jobd.cli.pipelines.run_graph import gate_note

if TYPE_CHECKING:
    from jobd.client.json_views import RunDetailJson, StepJson


_ACTIVE: Final = ("running", "waiting")


class RunNarrator:
    """Receives a run again and again. Without `lists_steps`, only an approval leaves a line."""

    def __init__(self, client: Client, *, lists_steps: bool, purpose: str) -> None:
        self._purpose = purpose
        self._client = client
        self.line = StatusLine()
        self._lists_steps = lists_steps
        self._has_shown_start = False

    def show(self, run: RunDetailJson, changed: list[StepJson]) -> None:
        """Print the steps that have changed, and redraw the status line."""
        if not self._has_shown_start:
            self._has_shown_start = True
            remark(joined(f"Running {run['pipeline']} ({short(run['id'])})", self._purpose))
        width = max((width_of(step["name"]) for step in run["graph"]), default=0)
        for step in changed:
            name = padded(step["name"], width)
            if step["state"] == "waiting" and not step.get("waits_for"):
                run_id = hinted_id(self._client, run["id"])
                approve = jobctl_line("runs", "approve", run_id, step["name"])
                sign = mark("needs_approval", err=True)
                note(f"  {sign} {name}  needs approval:", f"    {approve}")
            elif self._lists_steps and step["state"] not in ("pending", *_ACTIVE):
                result = dim(legible(_result(step)), err=True)
                note(f"  {mark(step['state'], err=True)} {name}  {result}".rstrip())
        active = [_activity(step) for step in run["graph"] if step["state"] in _ACTIVE]
        if not run["finished_at"]:  # the run's last line has its outcome
            self.line.show(f"  {joined(*active) or words(run['state'])}")


def _activity(step: StepJson) -> str:
    if step["state"] == "waiting":
        return f"{step['name']} is waiting"
    return f"{step['name']} is running ({joined(_items(step), took(step))})"


def _items(step: StepJson) -> str:
    items = step["items"]
    return f"{items.get('succeeded', 0):,} of {items['total']:,} items" if items else ""


def _result(step: StepJson) -> str:
    if step["reused"]:
        return "reused from the earlier run"
    if step["reason"] == "cached":
        return "cached"
    if step["state"] == "omitted":
        return "didn't run"
    if decision := gate_note(step):
        return decision
    if step["state"] == "succeeded":
        return joined(took(step), _items(step))
    if step["continued"]:  # the run's ending won't explain this failure
        return joined(f"{step['state']}, but the run continues", step["detail"], by=": ")
    return joined(step["state"], took(step), by=" after ")
