"""`jobctl job retry`: run a finished job again, from scratch or from its checkpoint."""

from __future__ import annotations

from contextlib import suppress

import click

from actors.errors import JobdError
from jobd.cli.base.complete import JOB
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.output import note, note_warnings, output_option, print_one
from jobd.cli.base.session import Session, pass_session
from jobd.cli.jobs.job_create import submit_spec
from jobd.cli.jobs.job_exec import is_interactive
from jobd.cli.specs.documents import Document
from jobd.cli.specs.job_spec import read_spec
from jobd.cli.specs.working_directory import settle_document
from jobd.client.endpoints import Ops


@click.command()
@click.argument("reference", metavar="JOB", type=JOB)
@click.option("--resume", is_flag=True, help="Continue from the job's checkpoint.")
@click.option("-f", "--file", metavar="FILE|-", help="With --resume, use this spec instead.")
@click.option(
    "--older-copy",
    is_flag=True,
    help="With --resume, continue from the older of the two copies of checkpoint.copy_every.",
)
@output_option
@pass_session
def retry(
    session: Session, reference: str, resume: bool, file: str | None, older_copy: bool, form: str
) -> None:
    """Run a finished job again as a new job.

    You can give a name if exactly one finished job has that name. If there are several, they are
    listed and nothing is submitted.

    The new job runs the files that were sent with the old job. To resume with your edits, or with
    other flags, use `jobctl run --resume JOB --send .`.
    """
    if file is not None and not resume:
        remedy = "To run another spec from scratch, use `jobctl job create -f`."
        raise Failure("-f works only with --resume", remedy=remedy, exit_code=USAGE)
    if older_copy and (file is not None or not resume):
        raise Failure("--older-copy works only with --resume, and without -f", exit_code=USAGE)
    job_id = session.one_job(reference, ended=True, resume=resume)
    if file is None:
        made = session.client.call(
            Ops.retry_job(job_id, resume=resume or None, older_copy=older_copy or None)
        )
        for warning in made.get("warnings", ()):
            note(f"jobctl: {warning['message']}")
    else:
        spec = settle_document(session, Document(file, 1, read_spec(file)))
        made = submit_spec(session, spec, None, job_id)
        note_warnings(None, made.get("warnings", ()))
    with suppress(JobdError):  # the job has been accepted, so its id must be printed
        if is_interactive(session.client, made["id"]):
            note(f"jobctl: the job is interactive; connect with `jobctl job exec {made['id']}`")
    if form == "table":
        click.echo(made["id"])
    else:
        print_one(form, made, name=f"job/{made['id']}")
