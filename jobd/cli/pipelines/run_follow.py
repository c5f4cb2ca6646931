"""Follow a pipeline run until it finishes, and report its steps."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing
from typing import TYPE_CHECKING, Final

from actors.errors import Forbidden
from jobd.api.base.exchange import ApiReply
from jobd.cli.base.client import Client
from jobd.cli.base.output import note
from jobd.cli.base.remarks import is_watched
from jobd.cli.jobs.follow import poll
from jobd.cli.jobs.leaving import staying_with
from jobd.cli.pipelines.run_narrator import RunNarrator
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import EventJson, RunDetailJson, RunJson, StepJson


ENDED_RUN: Final = frozenset(("succeeded", "succeeded_with_warnings", "failed", "cancelled"))
_TYPES: Final = "jobd:pipeline:*,jobd:step:*"
_STATES: Final = {"completed": "succeeded", "started": "running"}


def see_run_end(
    client: Client, run_id: str, begun: ApiReply, *, follows: bool, purpose: str
) -> RunDetailJson:
    """Return a run once it has ended; `follows` tells of its steps since `begun`, the answer."""
    with staying_with(run_id, "run"):
        if is_watched():
            narrator = RunNarrator(client, lists_steps=follows, purpose=purpose)
            with closing(narrator.line):
                return _poll_run(client, run_id, narrator.show)
        try:
            if follows:
                _follow_run(client, run_id, after=begun.headers["X-JobD-Revision"])
        except Forbidden:  # a narrow token can't read events
            _poll_run(client, run_id, _tell_changes)
        return wait_for_run(client, run_id)


def _follow_run(client: Client, run_id: str, *, after: str) -> None:
    """Tell of the steps of a run until it has ended; `after` is a revision before its first."""
    query = {"types": _TYPES, "subject": f"run/{run_id}"}
    event: EventJson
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


def _poll_run(
    client: Client, run_id: str, show: Callable[[RunDetailJson, list[StepJson]], None]
) -> RunDetailJson:
    """Call `show` with a run and its changed steps every second, and return the finished run."""
    states: dict[str, str] = {}
    run = client.call(Ops.get_run(run_id))
    while True:
        steps = run["graph"]
        changed = [step for step in steps if step["state"] != states.get(step["name"], "pending")]
        changed.sort(key=lambda step: (not step["finished_at"], step["finished_at"] or ""))
        states = {step["name"]: step["state"] for step in steps}
        show(run, changed)
        if run["state"] in ENDED_RUN:
            return run
        run = client.call(Ops.get_run(run_id).waiting(1))


def _tell_changes(run: RunJson, changed: list[StepJson]) -> None:
    for step in changed:
        _tell(f"  {step['name']}", step["state"], step["job"] or step["run"] or step["reason"])
    if run["state"] in ENDED_RUN:
        _tell(f"run/{run['id']}", run["state"])


def _tell(subject: str, state: str, about: str = "") -> None:
    note(f"{subject} {state} {about}".rstrip())


def wait_for_run(client: Client, run_id: str, deadline: float | None = None) -> RunDetailJson:
    """Return a run once it has ended. Raises Failure at the deadline (monotonic)."""
    read, remedy = Ops.get_run(run_id), f"`jobctl runs get {run_id}` shows its steps."
    return poll(client, read, ENDED_RUN, deadline, what=f"run {run_id}", remedy=remedy)
