"""Finish a command that has started a job: print its id, or stay until it ends."""

from __future__ import annotations

from typing import Any

import click

from jobd.cli.base.client import Client
from jobd.cli.base.output import print_one
from jobd.cli.jobs.follow import follow_log, note_unmatched, report_end, wait_for
from jobd.cli.jobs.leaving import staying_with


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
    note_unmatched(ended)
    if form != "table" and not follow:
        print_one(form, ended, name=f"job/{job_id}")
    return report_end(ended, was_followed=follow)


def print_started(form: str, made: dict[str, Any], kind: str, id_: str) -> None:
    """Print the id of what has been started, or the whole response."""
    if form == "table":
        click.echo(id_)
    else:
        print_one(form, made, name=f"{kind}/{id_}")
