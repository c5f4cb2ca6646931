"""`jobctl runs rerun`: repeat a finished run, also with a corrected definition."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

import click

from actors.core.text.rerun_choices import MAY_BE_UNDONE
from actors.errors import Conflict, Forbidden
from jobd.api.base.exchange import ApiReply
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.lists import list_lines
from jobd.cli.base.drawing.words import as_sentence, short
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.output import is_attended, note, print_lines, table_lines
from jobd.cli.base.remarks import is_watched
from jobd.cli.base.session import Session
from jobd.cli.base.stdio import outlive_output
from jobd.cli.jobs.starting import print_started, repeating, run_check
from jobd.cli.pipelines.run_request import run_inputs, with_numbers_as_typed
from jobd.cli.pipelines.starting import after_start, stay_with_run
from jobd.client.endpoints import Ops
from jobd.client.operation import as_it_is, json_body

if TYPE_CHECKING:
    from jobd.client.json_views import PlannedStepJson, RunBegunJson


_PLAN: Final[tuple[Column[PlannedStepJson], ...]] = (
    ("STEP", lambda step: step["name"]),
    ("ACTION", lambda step: "keep" if step["kept"] else "run"),
    ("REASON", lambda step: step["reason"]),
)


def rerun(
    session: Session,
    old_id: str,
    *,
    since: str | None,
    latest: bool,
    resume: bool,
    no_cache: bool,
    inputs: tuple[str, ...],
    wait: bool,
    follow: bool,
    form: str,
) -> None:
    """Repeat a finished run, reusing the steps that succeeded.

    This creates a new run. By default, it repeats the steps that did not succeed and every step
    after them. In a map step, only the items that did not succeed are repeated. Use `--from STEP`
    to repeat that step and every step after it, or `--from start` to repeat everything.
    If a step of `finally` has run, it may have undone the reused steps, so you have to choose.

    After you have fixed the pipeline, add `--latest`. Steps whose definition or inputs have changed
    then run again too, unless they come before the step of `--from`.

    With --input, no earlier result is reused. All steps of the current definition run, and your
    values replace those of the old run. The date stays the same.

    A pipeline's name means its newest finished run.
    """
    if wait or follow:
        outlive_output()
    purpose = repeating(old_id)
    if inputs:
        if resume or since not in (None, "failed", "start"):
            cause = "--input runs every step again, so it can't be combined with --from or --resume"
            raise Failure(cause, exit_code=USAGE)
        note("every step runs again with the current definition, because --input was given")
        reply = _start_with_inputs(session.client, old_id, inputs, no_cache=no_cache)
        after_start(
            session.client, "run", reply, wait=wait, follow=follow, form=form, purpose=purpose
        )
        return
    if latest:
        _announce(session.client, old_id, since or "failed")
    chosen = {"from": since, "no_cache": no_cache, "resume": resume, "latest": latest}
    answer = _start(session.client, old_id, {key: item for key, item in chosen.items() if item})
    begun: RunBegunJson = json_body(answer)
    run_id = str(begun["run_id"])
    _note_reuse(session.client, old_id, begun)
    stays = wait or follow
    if not stays or form != "table":
        print_started(session.client, form, begun, "run", purpose)
    elif not is_screen(form):
        print_lines([run_id])  # for a script; a terminal gets the run's start line
    if stays:
        stay_with_run(session.client, run_id, answer, follow=follow, purpose=purpose)


def _start(client: Client, old_id: str, body: dict[str, Any]) -> ApiReply:
    """Start a rerun. If the node needs to know where it starts, ask at a terminal."""
    try:
        return client.call(Ops.rerun(old_id, body=body).reading(as_it_is))
    except Conflict as error:
        if MAY_BE_UNDONE not in error.message or not is_attended():
            raise
    keeping = client.call(Ops.get_run(old_id))["keeping_start"] or "failed"
    note(
        as_sentence(MAY_BE_UNDONE),
        "  start: repeat every step",
        f"  {keeping}: reuse the successful steps",
    )
    since = click.prompt("Rerun from", type=click.Choice(["start", keeping]), err=True)
    resume = body.get("resume", False) and since != "start"
    return _start(client, old_id, body | {"from": since, "resume": resume})


def _note_reuse(client: Client, old_id: str, begun: RunBegunJson) -> None:
    """Say what the new run takes from the old run, or can't take."""
    from jobd.client.rerun_notices import warn_of_rerun  # it loads msgspec

    is_outdated, unused = bool(begun.get("outdated")), begun.get("unused_checkpoints", ())
    run_check(client, warn_of_rerun(old_id, begun["run_id"], is_outdated, unused))
    for step in begun.get("lost_artifacts", ()):
        note(f"step {step} runs again, because its artifacts have expired or been lost")


def _start_with_inputs(
    client: Client, old_id: str, inputs: tuple[str, ...], *, no_cache: bool
) -> ApiReply:
    old = client.call(Ops.get_run(old_id))
    body = {"inputs": run_inputs(client, old["pipeline"], inputs, old["inputs"])}
    if no_cache:
        body["no_cache"] = True
    repeat = Ops.trigger_pipeline(
        old["pipeline"], body=with_numbers_as_typed(body | {"repeats": old["id"]})
    )
    with suppress(Forbidden):  # a narrow token can only start new runs
        return client.call(repeat.reading(as_it_is))
    reply = client.call(
        Ops.trigger_pipeline(old["pipeline"], body=with_numbers_as_typed(body)).reading(as_it_is)
    )
    note("the new run has today's date, because this token can't keep the old date")
    return reply


def _announce(client: Client, old_id: str, since: str) -> None:
    """Print a rerun's plan. At a terminal, ask before a change repeats successful work."""
    plan = client.call(Ops.plan_rerun(old_id, since=since, latest=True))
    if is_watched():
        table = list_lines(Layout(_PLAN, shorten=("REASON",)), plan["steps"])
    else:
        table = table_lines(_PLAN, plan["steps"])
    note(*table, *plan["notes"])
    if since == "failed" and any(step["changed"] for step in plan["steps"]):
        note("to keep the steps before your fix although they changed, add --from STEP")
        if is_attended():
            click.confirm(f"Repeat the changed steps of {short(old_id)}?", abort=True, err=True)
