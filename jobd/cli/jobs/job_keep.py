"""`jobctl job keep`, and the rows in which `jobctl job get` says what is kept."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any

import click

from actors.errors import Forbidden, NotFound
from jobd.cli.base.complete import JOB
from jobd.cli.base.drawing.details import Facts, facts
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.words import day
from jobd.cli.base.ending import shown_id
from jobd.cli.base.job_lookup import KEEP, look_up
from jobd.cli.base.output import field_lines, note, print_lines
from jobd.cli.base.remarks import say_changed, say_outcome
from jobd.cli.base.session import Session, pass_session
from jobd.cli.jobs.left_files import minute
from jobd.client.endpoints import Ops


@click.command()
@click.argument("reference", metavar="JOB", type=JOB)
@click.argument("duration", required=False)
@click.option("--undo", is_flag=True, help="Let the usual ages and limits apply again.")
@pass_session
def keep(session: Session, reference: str, duration: str | None, undo: bool) -> None:
    """Keep a job with its artifacts, output, folders, checkpoints and logs.

    They stay for DURATION from now, or else until you delete the job, even if a disk runs short.
    A cache of them on another node can still go. A name skips finished jobs that have no results.
    You need the write scope.

    \b
    Example:
      jobctl job keep train 90d
    """
    if undo and duration is not None:
        raise click.UsageError("Give either DURATION or --undo.")
    job_id = look_up(session, reference, KEEP)
    if undo:
        session.client.call(Ops.unkeep_job(job_id))
    else:
        session.client.call(Ops.keep_job(job_id, body={"duration": duration}))
    if undo:
        say_outcome(f"job/{shown_id(job_id)} is no longer kept")
    else:
        say_changed(f"job/{shown_id(job_id)}", "kept")
    with suppress(Forbidden, NotFound):  # the token can't read, or only the artifacts are left
        job = session.client.call(Ops.get_job(job_id))
        if is_screen():
            print_lines(facts(kept_facts(job)))
        elif rows := kept_rows(job):
            print_lines(field_lines("table", rows))
        if _parts(job, "deleted") and not undo:
            note("jobctl: keeping the job doesn't bring back the files that were already deleted")


def kept_rows(job: dict[str, Any]) -> dict[str, str]:
    """Return a row for each kept or deleted part of a job."""
    rows = {f"{each['kind']}_deleted": each["detail"] for each in _parts(job, "deleted")}
    for each in _parts(job, "kept"):
        rows[f"{each['kind']}_kept"] = _terms(each, minute)
    if limits := job.get("result_limits"):
        rows["kept_within"] = "; ".join(limits)
    return rows


def kept_facts(job: dict[str, Any]) -> Facts:
    """Return where and how long a job's main result is kept, for a terminal.

    The node lists that part first. The other parts and the limits are left to `kept_rows`.
    """
    parts = [(part["kind"], _terms(part, day)) for part in _parts(job, "kept")]
    kinds = [kind for kind, terms in parts if terms == parts[0][1]]
    return {
        "Kept": f"{', '.join(kinds)} {parts[0][1]}" if parts else "",
        "Deleted": [f"{part['kind']}: {part['detail']}" for part in _parts(job, "deleted")],
    }


def _parts(job: dict[str, Any], field: str) -> list[dict[str, Any]]:
    """Return the parts of a job that are `kept` or `deleted`, including its large output."""
    output = job.get(f"output_{field}")
    return [*([output | {"kind": "output"}] if output else []), *job.get(field, ())]


def _terms(part: dict[str, Any], time_text: Callable[[str], str]) -> str:
    terms: str = part.get("terms", "until {until}" if part["until"] else "")
    return terms.replace("{until}", time_text(part["until"])) if part["until"] else terms
