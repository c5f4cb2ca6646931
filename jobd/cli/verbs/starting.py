"""Finish a command that has started a job or a run: print its id, or stay until it ends."""

from __future__ import annotations

from typing import Any

import click

from jobd.api.base.exchange import ApiReply
from jobd.cli.base.client import Client
from jobd.cli.base.output import note, print_one
from jobd.cli.base.stdio import outlive_output
from jobd.cli.jobs.follow import follow_log, report_end, wait_for
from jobd.cli.jobs.leaving import staying_with
from jobd.client.operation import Operation, as_it_is, json_body


def start(
    client: Client, kind: str, request: Operation[Any], *, wait: bool, follow: bool, form: str
) -> None:
    """Send the request that starts a job or a run, and do as --wait, --follow and -o say."""
    if wait or follow:
        outlive_output()
    reply = client.call(request.reading(as_it_is))
    made = json_body(reply)
    id_ = str(made.get("run_id") or made["id"])
    if kind == "job":
        after_job_start(client, made, wait=wait, follow=follow, form=form)
    elif wait or follow:
        stay_with_run(client, id_, reply, follow=follow, form=form)
    else:
        print_started(form, made, kind, id_)


def after_job_start(
    client: Client, made: dict[str, Any], *, wait: bool, follow: bool, form: str
) -> None:
    """Print the id of a new job, or stay with the job and exit as it does."""
    if wait or follow:
        raise SystemExit(stay_with_job(client, made["id"], follow=follow, form=form))
    print_started(form, made, "job", made["id"])


def stay_with_job(client: Client, job_id: str, *, follow: bool, form: str = "table") -> int:
    """Wait for a job or stream its output, and return its exit code."""
    with staying_with(job_id):
        ended = follow_log(client, job_id, attempt=1) if follow else wait_for(client, job_id)
    if form != "table" and not follow:
        print_one(form, ended, name=f"job/{job_id}")
    return report_end(ended, was_followed=follow)


def stay_with_run(
    client: Client, run_id: str, begun: ApiReply, *, follow: bool, form: str = "table"
) -> None:
    """Wait for a new run or report its steps, and exit as it does."""
    from jobd.cli.pipelines.run_follow import report_run_end, see_run_end

    ended = see_run_end(client, run_id, begun, follows=follow)
    if form != "table":
        print_one(form, ended, name=f"run/{run_id}")
    elif not follow:
        note(f"run/{run_id} {ended['state']}")
    raise SystemExit(report_run_end(ended))


def print_started(form: str, made: dict[str, Any], kind: str, id_: str) -> None:
    """Print the id of what has been started, or the whole response."""
    if form == "table":
        click.echo(id_)
    else:
        print_one(form, made, name=f"{kind}/{id_}")
