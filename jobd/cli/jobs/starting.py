"""Finish a command that has started a job: print its id, or stay until it ends.

A `purpose`, such as `for 2027-01-09`, completes the first line on a terminal.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from contextlib import closing
from typing import TYPE_CHECKING, Any

import click

from jobd.cli.base.client import Client
from jobd.cli.base.drawing.words import joined, short
from jobd.cli.base.output import note, print_one
from jobd.cli.base.remarks import say_done
from jobd.cli.base.screen_reads import hinted_id, printed_id
from jobd.cli.jobs.follow import end_open_line, follow_log, wait_for
from jobd.cli.jobs.job_ending import Stay, end_job
from jobd.cli.jobs.leaving import staying_with
from jobd.cli.jobs.log_copy import LogCopy
from jobd.cli.jobs.narrator import Narrator
from jobd.cli.jobs.seen import mark_seen
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow, run_flow
from jobd.client.retry import without_waiting
from jobd.notices import collecting_facts

if TYPE_CHECKING:
    from jobd.client.edited_files import Occasion
    from jobd.client.json_views import AcceptedJson, JobJson


def after_job_start(
    client: Client,
    made: AcceptedJson,
    *,
    wait: bool,
    follow: bool,
    form: str,
    purpose: str = "",
) -> None:
    """Print the id of a new job, or stay with the job and exit as it does."""
    if wait or follow:
        code = stay_with_job(client, made["id"], follow=follow, form=form, purpose=purpose)
        raise SystemExit(code)
    print_started(client, form, made, "job", purpose)


def check_files(client: Client, kind: str, id_: str, occasion: Occasion) -> None:
    """Warn if a new job or run gets stored copies of files that you have edited."""
    from jobd.client.started_files import compare_started  # a plain `run` needn't load it

    run_check(client, compare_started(kind, id_, occasion))


def run_check(client: Client, check: Flow[None]) -> None:
    """Print a check's findings about a new job or run.

    The check never waits for an unreachable node, because the new work's id must still be printed.
    """
    with without_waiting(), collecting_facts() as facts:
        run_flow(check, client.call)
    for fact in facts:
        note(f"jobctl: {fact}")


def stay_with_job(
    client: Client,
    job_id: str,
    *,
    follow: bool,
    form: str = "table",
    purpose: str = "",
) -> int:
    """Wait for a job or stream its output, and return its exit code."""
    with staying_with(job_id):
        ended, stay = see_job_end(client, job_id, follow=follow, purpose=purpose)
    if form != "table" and not follow:
        print_one(form, ended, name=f"job/{job_id}")
    mark_seen(client, ended, Ops.mark_job_seen(job_id))
    return end_job(client, ended, stay)


def see_job_end(client: Client, job_id: str, *, follow: bool, purpose: str) -> tuple[JobJson, Stay]:
    """Show a new job's start, and with `follow` its output. Return the finished job."""
    narrator = Narrator(client, job_id, purpose)
    copy = LogCopy(job_id, narrator.logged)
    with closing(narrator.line):
        if follow:
            ended = follow_log(
                client,
                copy,
                attempt=1,
                on_running=lambda _: narrator.started(),
                on_notice=narrator.warnings.tell,
            )
        else:
            ended = wait_for(client, job_id, on_running=narrator.watch)
            if ended.get("started_at"):
                narrator.show_preparation()
    narrator.ended(ended)
    end_open_line()  # or the progress of a download would overwrite it
    return ended, Stay(
        has_shown_log=follow,
        has_shown_start=narrator.has_shown_start,
        shown_codes=narrator.warnings.codes,
        lacks_output=copy.lacks_result(ended) and not sys.stdout.isatty(),
    )


def print_started(
    client: Client, form: str, made: Mapping[str, Any], kind: str, purpose: str = ""
) -> None:
    """Print the id of what has been started, or the whole response."""
    id_ = made.get("run_id") or made["id"]
    if form != "table":
        print_one(form, made, name=f"{kind}/{id_}")
    elif kind == "backfill":  # it has neither a short id nor a log
        click.echo(id_)
        if not made.get("runs"):  # otherwise, the line with their number has said it
            say_done("Submitted the backfill.")
    else:
        click.echo(printed_id(client, id_))
        follow = f"`jobctl logs -f {hinted_id(client, id_)}`"
        say_done(f"Submitted the {joined(kind, purpose)}. To follow it: {follow}")


def repeating(id_: str) -> str:
    """Return the purpose of a retry of this job or run."""
    return f"repeating {short(id_)}"


def resuming(job_id: str | None) -> str:
    """Return the purpose of a job that resumes this job, or "" without a job."""
    return f"resuming {short(job_id)}" if job_id else ""
