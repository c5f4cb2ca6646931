"""`jobctl runs rerun`: repeat a finished run, also with a corrected definition."""

from __future__ import annotations

from typing import Any, Final

import click

from jobd.cli.base.complete import RUN
from jobd.cli.base.options import no_cache_option
from jobd.cli.base.output import (
    Column,
    is_attended,
    note,
    output_option,
    print_one,
    table_lines,
)
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.stdio import outlive_output
from jobd.cli.pipelines.run_follow import (
    exit_as_run,
    follow_option,
    see_run_end,
    wait_option,
)
from jobd.client.endpoints import Ops
from jobd.client.operation import as_it_is, json_body

_PLAN: Final[tuple[Column, ...]] = (
    ("STEP", lambda step: step["name"]),
    ("ACTION", lambda step: "keep" if step["kept"] else "run"),
    ("REASON", lambda step: step["reason"]),
)


@click.command()
@click.argument("reference", metavar="RUN", type=RUN)
@click.option(
    "--from",
    "since",
    default="failed",
    metavar="failed|start|STEP",
    help="Where the new run starts.",
)
@click.option("--latest", is_flag=True, help="Use the pipeline's current definition.")
@click.option("--resume", is_flag=True, help="Continue steps from their checkpoints.")
@wait_option
@follow_option
@no_cache_option
@output_option
@pass_session
def rerun(
    session: Session,
    reference: str,
    since: str,
    latest: bool,
    resume: bool,
    no_cache: bool,
    waits: bool,
    follows: bool,
    form: str,
) -> None:
    """Repeat a finished run, reusing the steps that succeeded.

    This creates a new run. By default, it repeats the steps that did not succeed and every step
    after them. In a map step, only the items that did not succeed are repeated. Use `--from STEP`
    to repeat that step and every step after it, or `--from start` to repeat everything.

    After you have fixed the pipeline, add `--latest`. Steps whose definition or inputs have changed
    then run again too, unless they come before the step of `--from`.

    You can give a pipeline's name if it has exactly one finished run.
    """
    if waits or follows:
        outlive_output()
    old_id = session.one_run(reference, ended=True)
    if latest:
        _announce(session.client.call(Ops.plan_rerun(old_id, since=since, latest=True)), since)
    chosen = {"no_cache": no_cache, "resume": resume, "latest": latest}
    again = Ops.rerun(old_id, body={"from": since} | {key: True for key in chosen if chosen[key]})
    answer = session.client.call(again.reading(as_it_is))
    begun = json_body(answer)
    run_id = str(begun["run_id"])
    if begun.get("outdated"):
        note("the pipeline has changed, but this rerun has the old definition; see --latest")
    for step in begun.get("lost_artifacts", ()):
        note(f"step {step} runs again, because its artifacts have expired or been lost")
    for step in begun.get("unused_checkpoints", ()):
        note(f"step {step} has a checkpoint, which only a rerun with --resume uses")
    if form == "table":
        click.echo(run_id)
    else:
        print_one(form, begun, name=f"run/{run_id}")
    if waits or follows:
        exit_as_run(see_run_end(session.client, run_id, answer, follows=follows))


def _announce(plan: dict[str, Any], since: str) -> None:
    """Print a rerun's plan. At a terminal, ask before a change repeats successful work."""
    for line in (*table_lines(_PLAN, plan["steps"]), *plan["notes"]):
        note(line)
    if since == "failed" and any(step["changed"] for step in plan["steps"]):
        note("to keep the steps before your fix although they changed, add --from STEP")
        if is_attended():
            click.confirm("Repeat the changed steps?", abort=True, err=True)
