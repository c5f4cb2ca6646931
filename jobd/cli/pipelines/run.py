"""`jobctl runs`: inspect, draw, cancel and rerun pipeline runs, and approve or reject gates."""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

import click

from jobd.cli.base.complete import RUN
from jobd.cli.base.deletion import delete_each, even_if_kept_option
from jobd.cli.base.drawing.display import coloured, is_screen
from jobd.cli.base.drawing.layout import Column
from jobd.cli.base.ending import shown_id
from jobd.cli.base.failure import CONFLICT, USAGE, Failure
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.options import cursor_option, limit_option
from jobd.cli.base.output import (
    age,
    field_lines,
    output_option,
    print_items,
    print_lines,
    print_one,
    table_lines,
)
from jobd.cli.base.remarks import say_cancelled, say_changed, say_done
from jobd.cli.base.session import Session, Target, pass_session
from jobd.cli.base.watch import watch, watch_option
from jobd.cli.base.whole_lists import read_list
from jobd.cli.event import print_events
from jobd.cli.pipelines.run_ending import end_run
from jobd.cli.pipelines.run_follow import ENDED_RUN, wait_for_run
from jobd.cli.pipelines.run_graph import COLOURS, gate_note, graph_lines, warning_lines
from jobd.cli.pipelines.run_screen import RUNS, graph_screen, latest_rerun, run_screen, steps_done
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.endpoints import Ops
from jobd.client.operation import body_of
from jobd.client.retry import outlasting

if TYPE_CHECKING:
    from jobd.client.json_views import RunDetailJson, RunJson, RunPageJson, StepJson


_EVENTS: Final = "jobd:pipeline:*,jobd:step:*"
state_option = click.option(
    "--state",
    "states",
    multiple=True,
    type=click.Choice(
        ["pending", "running", "succeeded", "succeeded_with_warnings", "failed", "cancelled"]
    ),
    help="Only runs in this state. Repeatable.",
)


def _state(item: RunJson | StepJson) -> str:
    return coloured(item["state"], COLOURS.get(item["state"]))


_COLUMNS: Final[tuple[Column[RunJson], ...]] = (
    ("ID", lambda item: item["id"]),
    ("PIPELINE", lambda item: item["pipeline"]),
    ("STATE", _state),
    ("STEPS", steps_done),
    ("REASON", lambda item: item["reason"]),
    ("AGE", lambda item: age(item["created_at"])),
)
_WIDE: Final[tuple[Column[RunJson], ...]] = (
    ("CAUSE", lambda item: (item["cause"] or {}).get("kind", "")),
    ("PARENT", lambda item: item["parent_run"] or item["of_run"] or ""),
    ("INPUTS", lambda item: item["inputs_summary"]),
    ("DETAIL", lambda item: item["detail"]),
)
_OF_STEPS: Final[tuple[Column[StepJson], ...]] = (
    ("STEP", lambda item: item["name"]),
    ("STATE", _state),
    ("REASON", lambda item: item["reason"]),
    ("JOB", lambda item: item["job"] or item["run"] or ""),
    ("DETAIL", lambda item: gate_note(item) or item["detail"]),
)


@click.group(cls=KindGroup)
def runs() -> None:
    """Inspect, cancel, approve and rerun pipeline runs."""


@runs.command("list")
@state_option
@click.option("--pipeline", help="Only runs of this pipeline.")
@limit_option
@cursor_option
@output_option
@pass_session
def list_(
    session: Session,
    states: tuple[str, ...],
    pipeline: str | None,
    limit: int,
    cursor: str | None,
    form: str,
) -> None:
    """List pipeline runs, newest first."""
    query = {"state": states, "pipeline": pipeline, "limit": limit, "cursor": cursor}
    print_runs(form, read_list(session.client, Ops.list_runs(**query), form))


def print_runs(form: str, body: RunPageJson) -> None:
    """Print a page of runs."""
    print_items(form, body, kind="run", columns=_COLUMNS, wide=_WIDE, layout=RUNS)


def show(session: Session, run_id: str, *, watching: bool, form: str) -> None:
    """Show a run and its steps.

    RUN is a pipeline's name, an id, or the start or the last six characters of an id. For a
    sub-run, write RUN/STEP. A name selects the pipeline's newest run.
    """

    def lines(body: RunDetailJson) -> list[str]:
        if is_screen(form):
            return run_screen(session.client, body)
        fields = {key: value for key, value in body.items() if key not in ("graph", "steps")}
        if form != "wide":  # they follow the steps
            fields.pop("warnings", None)
            fields.pop("notices", None)
        if rerun := latest_rerun(session.client, body):
            fields["latest_rerun"] = f"{rerun['id']} ({rerun['state']})"
        steps = [*table_lines(_OF_STEPS, body["graph"]), *warning_lines(body)]
        return [*field_lines(form, fields), "", *steps]

    if watching:
        _watch(session, run_id, form, lines)
    elif form in ("table", "wide"):
        print_lines(lines(session.client.call(Ops.get_run(run_id))))
    else:
        print_one(form, session.client.call(Ops.get_run(run_id)), name=f"run/{run_id}")


def _watch(
    session: Session, run_id: str, form: str, lines: Callable[[RunDetailJson], list[str]]
) -> None:
    watch(
        session.client,
        form,
        Ops.get_run(run_id),
        lines=lines,
        subject=f"run/{run_id}",
        over=lambda body: body["state"] in ENDED_RUN,
        types=_EVENTS,
    )


def wait(session: Session, run_id: str, deadline: float | None) -> tuple[RunDetailJson, int]:
    """Wait for runs to finish, and exit with 0 only if they all succeed."""
    with outlasting(deadline_s=deadline or math.inf):
        ended = wait_for_run(session.client, run_id, deadline)
    return ended, end_run(session.client, ended)


@runs.command()
@click.argument("reference", metavar="RUN", type=RUN)
@click.option("--svg", is_flag=True, help="Print the graph as an SVG image.")
@watch_option
@pass_session
def graph(session: Session, reference: str, svg: bool, watching: bool) -> None:
    """Draw a run's steps, their states and their dependencies."""
    run_id = session.run_id(reference)
    if svg:
        click.echo(session.client.call(Ops.draw_run(run_id).reading(body_of)))
    elif watching:
        _watch(session, run_id, "table", _drawn)
    else:
        print_lines(_drawn(session.client.call(Ops.get_run(run_id))))


def _drawn(body: RunDetailJson) -> list[str]:
    if is_screen():
        return graph_screen(body)
    head = f"run/{body['id']} {body['pipeline']} {_state(body)}"
    why = body["detail"] or body["reason"]
    steps = [*graph_lines(body["graph"]), *warning_lines(body)]
    return [f"{head} — {why}" if why else head, *steps]


@runs.command()
@click.argument("reference", metavar="RUN", type=RUN)
@click.option("--after", metavar="ID", help="Only events after the event with this id.")
@limit_option
@output_option
@pass_session
def events(session: Session, reference: str, after: str | None, limit: int, form: str) -> None:
    """List the events of a run and its steps."""
    listed = Ops.list_run_events(session.run_id(reference), limit=limit)
    print_events(session.client, form, listed, after)


def cancel(session: Session, targets: list[Target], *, reason: str) -> None:
    """Cancel runs.

    The `finally` steps of a cancelled run still run. Cancel the run a second time to stop those
    too.

    You can give a pipeline's name if it has exactly one active run. If it has several, they are
    listed and nothing is cancelled.
    """
    for run_id in [each.name for each in targets]:
        body = session.client.call(Ops.cancel_run(run_id, body={"reason": reason}))
        outcome: str = body["state"] if body["state"] in ENDED_RUN else "is stopping"
        if outcome in ENDED_RUN and outcome != "cancelled":
            outcome = f"had already finished ({outcome})"
        say_cancelled(f"run/{shown_id(run_id)}", outcome)


@runs.command()
@click.argument("references", metavar="RUN…", type=RUN, nargs=-1, required=True)
@even_if_kept_option
@pass_session
def delete(session: Session, references: tuple[str, ...], even_if_kept: bool) -> None:
    """Delete finished runs with their jobs, logs and artifacts.

    You can give a pipeline's name if it has exactly one run. Unfinished runs and those with a kept
    job are skipped and named, and the command then fails.
    """

    def delete_one(run_id: str) -> None:
        session.client.call(Ops.delete_run(run_id, even_if_kept=even_if_kept or None))
        say_changed(f"run/{shown_id(run_id)}", "deleted")

    delete_each([session.one_run(reference) for reference in references], delete_one)


@runs.command()
@click.argument("reference", metavar="RUN", type=RUN)
@click.argument("step", required=False)
@click.option("--reject", is_flag=True, help="Reject the gate instead of approving it.")
@click.option("--comment", default="", help="A comment to record with the decision.")
@pass_session
def approve(session: Session, reference: str, step: str | None, reject: bool, comment: str) -> None:
    """Approve or reject a gate that a run is waiting at.

    Name the gate as RUN STEP or RUN/STEP. You can omit STEP if only one gate is waiting. For RUN,
    you can give a pipeline's name if it has exactly one active run.

    Name a step that waits for a time, an event or a webhook to continue without that trigger.
    """
    if "/" in reference and not step:
        reference, _, step = reference.rpartition("/")
    run_id = session.one_run(reference, ended=False)
    step = step or _waiting(session, run_id)
    body = {"approve": not reject, "comment": comment}
    session.client.call(Ops.answer_gate(run_id, step, body=body))
    verb, shown = "rejected" if reject else "approved", shown_id(run_id)
    say_done(f"{verb.capitalize()} {step} in the run {shown}.", plain=f"run/{shown}: {step} {verb}")


def _waiting(session: Session, run_id: str) -> str:
    steps = session.client.call(Ops.get_run(run_id))["graph"]
    asking = (step for step in steps if step["state"] == "waiting" and not step.get("waits_for"))
    waiting = [str(step["name"]) for step in asking]
    if len(waiting) == 1:
        return waiting[0]
    if not waiting:
        raise Failure(
            f"run {run_id} has no gate that is waiting for approval",
            remedy=f"`jobctl runs graph {run_id}` shows its steps. To continue a step without its "
            "trigger, add the step's name.",
            exit_code=CONFLICT,
        )
    raise Failure(
        f"{len(waiting)} gates of run {run_id} are waiting: {', '.join(waiting)}",
        remedy="Add the name of the step.",
        exit_code=USAGE,
    )


add_verbs(runs, "run", retry="rerun")
