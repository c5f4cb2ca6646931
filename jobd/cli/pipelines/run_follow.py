"""Follow a pipeline run until it finishes: report its steps, then exit with its exit code."""

from __future__ import annotations

from typing import Any, Final

from actors.errors import Forbidden
from jobd.api.base.exchange import ApiReply
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.display import coloured
from jobd.cli.base.failure import CANCELLED, FAILED, OUT_OF_TIME
from jobd.cli.base.output import note
from jobd.cli.jobs.follow import note_unmatched, poll
from jobd.cli.jobs.leaving import staying_with
from jobd.cli.pipelines.run_graph import COLOURS, warning_lines
from jobd.client.endpoints import Ops

ENDED_RUN: Final = frozenset(("succeeded", "succeeded_with_warnings", "failed", "cancelled"))
_TYPES: Final = "jobd:pipeline:*,jobd:step:*"
_STATES: Final = {"completed": "succeeded", "started": "running"}


def see_run_end(client: Client, run_id: str, begun: ApiReply, *, follows: bool) -> dict[str, Any]:
    """Return a run once it has ended; `follows` tells of its steps since `begun`, the answer."""
    with staying_with(run_id, "run"):
        try:
            if follows:
                _follow_run(client, run_id, after=begun.headers["X-JobD-Revision"])
        except Forbidden:
            _poll_run(client, run_id)
        return wait_for_run(client, run_id)


def _follow_run(client: Client, run_id: str, *, after: str) -> None:
    """Tell of the steps of a run until it has ended; `after` is a revision before its first."""
    query = {"types": _TYPES, "subject": f"run/{run_id}"}
    for name, _, event in client.stream(Ops.stream_events(**query), after=f"{int(after) - 1}-0"):
        if name == "gap":
            note("jobctl: some of the events are no longer kept")
        if name != "event":
            continue
        _, noun, word = event["type"].split(":")
        data = event["data"]
        if noun == "pipeline":
            if data["state"] in ENDED_RUN:
                _tell(f"run/{run_id}", data["state"])
                return
            continue
        index = f"[{data['index']}]" if "index" in data else ""
        about = data.get("job") or data.get("child") or data.get("reason", "")
        _tell(f"  {data['step']}{index}", _STATES.get(word, word), about)


def _poll_run(client: Client, run_id: str) -> None:
    """Report the steps of a run until it has ended, for a narrow token, which can't read events."""
    told: dict[str, str] = {}
    while True:
        run = client.call(Ops.get_run(run_id).waiting(1))
        for step in run["graph"]:
            if step["state"] != told.get(step["name"], "pending"):
                told[step["name"]] = step["state"]
                about = step["job"] or step["run"] or step["reason"]
                _tell(f"  {step['name']}", step["state"], about)
        if run["state"] in ENDED_RUN:
            _tell(f"run/{run_id}", run["state"])
            return


def _tell(subject: str, state: str, about: str = "") -> None:
    note(f"{subject} {coloured(state, COLOURS.get(state))} {about}".rstrip())


def wait_for_run(client: Client, run_id: str, deadline: float | None = None) -> dict[str, Any]:
    """Return a run once it has ended. Raises Failure at the deadline (monotonic)."""
    read, remedy = Ops.get_run(run_id), f"`jobctl runs get {run_id}` shows its steps."
    return poll(client, read, ENDED_RUN, deadline, what=f"run {run_id}", remedy=remedy)


def report_run_end(ended: dict[str, Any], noun: str = "run") -> int:
    """Return the exit code of a run or a broadcast, and say why if it did not succeed."""
    state = ended["state"]
    for line in warning_lines(ended.get("graph", ())):
        note(f"jobctl: {line}")
    if state in ("succeeded", "succeeded_with_warnings"):
        note_unmatched(ended)
        return 0
    note(f"jobctl: {noun} {ended['id']} {state}: {ended['detail'] or ended['reason']}")
    if state == "cancelled":
        return CANCELLED
    return OUT_OF_TIME if ended["reason"] == "timeout" else FAILED
