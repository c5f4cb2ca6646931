"""`jobctl job keep`, and the rows in which `jobctl job get` says what is kept."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

import click

from actors.errors import Forbidden, NotFound
from jobd.cli.base.complete import JOB
from jobd.cli.base.output import field_lines, note, print_lines, warn
from jobd.cli.base.session import Session, pass_session
from jobd.cli.jobs.left_files import minute
from jobd.client.endpoints import Ops


@click.command()
@click.argument("reference", metavar="JOB", type=JOB)
@click.argument("duration", required=False)
@click.option("--undo", is_flag=True, help="Let the usual ages and limits apply again.")
@pass_session
def keep(session: Session, reference: str, duration: str | None, undo: bool) -> None:
    """Keep a job with its artifacts, folders, checkpoints and logs.

    They stay for DURATION from now, or else until you delete the job, even if a disk runs short.
    A name selects the newest job with that name. You need the write scope.

    \b
    Example:
      jobctl job keep train 90d
    """
    if undo and duration is not None:
        raise click.UsageError("Give either DURATION or --undo.")
    job_id = session.job_id(reference)
    if undo:
        session.client.call(Ops.unkeep_job(job_id))
    else:
        session.client.call(Ops.keep_job(job_id, body={"duration": duration}))
    note(f"job/{job_id} {'is no longer kept' if undo else 'kept'}")
    with suppress(Forbidden, NotFound):  # the token can't read, or only the artifacts are left
        job = session.client.call(Ops.get_job(job_id))
        if rows := kept_rows(session, job):
            print_lines(field_lines("table", rows))
        if job["deleted"] and not undo:
            warn("keeping the job doesn't bring back the files that were already deleted")


def kept_rows(session: Session, job: dict[str, Any]) -> dict[str, str]:
    """Return a row for each kept or deleted part of a job."""
    rows = {f"{each['kind']}_deleted": each["detail"] for each in job.get("deleted", ())}
    for each in job.get("kept", ()):
        nodes = ", ".join(map(session.node_name, each["nodes"]))
        until = f"until {minute(each['until'])}" if each["until"] else "until you delete the job"
        longer = ", and then while there is room" if each["until"] and each["stays_longer"] else ""
        rows[f"{each['kind']}_kept"] = f"on {nodes} " * bool(nodes) + until + longer
    return rows
