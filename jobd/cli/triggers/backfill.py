"""Start a backfill, stay until all of its jobs or runs have ended, or cancel it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from actors.errors import Forbidden
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.details import facts, sections, summary
from jobd.cli.base.drawing.words import count
from jobd.cli.base.ending import shown_id
from jobd.cli.base.failure import FAILED
from jobd.cli.base.given_input import input_key
from jobd.cli.base.output import note, print_one
from jobd.cli.base.remarks import say_changed
from jobd.cli.base.session import Session, Target
from jobd.cli.base.stdio import outlive_output
from jobd.cli.jobs.starting import stay_with_job
from jobd.cli.pipelines.run_ending import end_run
from jobd.cli.pipelines.run_follow import wait_for_run
from jobd.cli.pipelines.run_request import run_inputs
from jobd.cli.verbs.started import NewWork, Started
from jobd.client.endpoints import Ops
from jobd.client.operation import Operation
from jobd.client.retry import outlasting

if TYPE_CHECKING:
    from jobd.client.json_views import BackfilledJson, BackfillWorkJson


def backfill_input(client: Client, name: str, inputs: Sequence[str]) -> dict[str, Any]:
    """Return the key that --input gives the request for a backfill."""
    try:
        schedule = client.call(Ops.get_schedule(name))
    except Forbidden:
        return input_key(inputs)
    if schedule["starts"] == "job":
        return input_key(inputs, schedule["spec"])
    return {"input": run_inputs(client, name, inputs)}


def start_backfill(client: Client, name: str, request: Operation[BackfilledJson]) -> BackfilledJson:
    """Send the request for a backfill, and say how much work that starts."""
    made = client.call(request)
    if runs := made["runs"]:
        note(
            f"jobctl: the backfill starts {count(runs, 'run')}; "
            f"to stop it, use `jobctl cancel {made['id']}`"
        )
    if made.get("paused"):
        note(f"jobctl: {name} is paused, so the backfill waits for `jobctl resume {name}`")
    return made


def show(session: Session, backfill_id: str, *, form: str) -> None:
    """Show the work that a backfill has left."""
    work = session.client.call(Ops.get_backfill(backfill_id))
    print_one(form, work, name=f"backfill/{backfill_id}", screen=_screen)


def _screen(work: BackfillWorkJson) -> list[str]:
    rows = {
        "Unfinished": count(work["unfinished"], "run"),
        "Not started": count(work["remaining"], "run"),
        "Id": work["id"],
    }
    state = "running" if work["unfinished"] or work["remaining"] else "finished"
    return sections(summary(state, work["schedule"], "has a backfill"), facts(rows))


def cancel(session: Session, targets: list[Target]) -> None:
    """Cancel backfills with their unfinished jobs or runs."""
    for target in targets:
        work = session.client.call(Ops.cancel_backfill(target.name))
        say_changed(
            f"backfill/{target.name} of {work['schedule']}",
            "cancelled",
            f", with {count(work['unfinished'], 'unfinished run')}; "
            f"{count(work['remaining'], 'more run')} won't start",
        )


def see_backfill_end(
    client: Client, name: str, request: Operation[BackfilledJson], *, follow: bool
) -> int:
    """Start a backfill, and return the exit code of its first time that didn't succeed.

    Work doesn't name its backfill, so that of a simultaneous backfill of the schedule counts too.
    """
    outlive_output()
    started = Started.by(client, "schedule", name)
    work, before = NewWork(started), started.definition
    backfill_id = start_backfill(client, name, request)["id"]
    codes: dict[str, int] = {}  # by the schedule's name and the time

    def is_over() -> bool:
        schedule = client.call(Ops.get_schedule(name))
        for fire in reversed(schedule["recent"]):
            day = f"{name}@{fire['nominal']}"
            is_past = not before["next_at"] or fire["nominal"] < before["next_at"]
            is_new = fire not in before["recent"] and day not in codes
            if fire["outcome"] == "missed" and is_past and is_new:
                note(f"jobctl: {day} didn't start: {fire['detail'] or fire['reason']}")
                codes[day] = FAILED
        return all(each["id"] != backfill_id for each in schedule["backfills"])

    with outlasting():
        for item in work.until(is_over):
            if (cause := item["cause"]) and cause["kind"] == "backfill":
                code = _see_end(client, started.kind, item["id"], cause["id"], follow=follow)
                codes[cause["id"]] = codes.get(cause["id"]) or code
    return next((codes[day] for day in sorted(codes) if codes[day]), 0)


def _see_end(client: Client, kind: str, id_: str, day: str, *, follow: bool) -> int:
    if follow:
        note(f"==> {day} ({kind}/{shown_id(id_)}) <==")
    if kind == "job":
        return stay_with_job(client, id_, follow=follow)
    return end_run(client, wait_for_run(client, id_))
