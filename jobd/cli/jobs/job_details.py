"""`jobctl job logs`, `output`, `output-files`, `attempts`, `calls` and `events`."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Final

import click

from actors.errors import NotFound
from jobd.cli.base.client import Client
from jobd.cli.base.complete import JOB
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.words import words
from jobd.cli.base.ending import shown_id
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.job_lookup import look_up
from jobd.cli.base.options import cursor_option, limit_option, task_option
from jobd.cli.base.output import age, note, output_option, print_items, write_bytes
from jobd.cli.base.remarks import is_watched
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.whole_lists import read_list
from jobd.cli.event import print_events, tail_events
from jobd.cli.jobs.follow import (
    follow_log,
    note_expired,
    warn_about_job,
    written_pages,
)
from jobd.cli.jobs.job_ending import Stay, end_job
from jobd.cli.jobs.leaving import staying_with
from jobd.cli.jobs.log_copy import LogCopy
from jobd.cli.jobs.log_warnings import LogWarnings
from jobd.client.endpoints import Ops
from jobd.client.log_reader import has_expired
from jobd.client.operation import Operation, body_of

if TYPE_CHECKING:
    from jobd.client.json_views import (
        ArtifactJson,
        AttemptJson,
        CallJson,
        JobDetailJson,
        JobJson,
        LogPageJson,
    )


_SHOWN_BYTES: Final = 4_000
_OUTPUT_FILES: Final[tuple[Column[ArtifactJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("TASK", lambda item: str(item["task"])),
    ("BYTES", lambda item: str(item["size_bytes"])),
    ("DIGEST", lambda item: item["digest"]),
)
_OUTPUT_FILES_LAYOUT: Final[Layout[ArtifactJson]] = Layout(
    cells={"BYTES": cells.size()}, titles={"BYTES": "SIZE"}, drop=("DIGEST",)
)
_CALLS: Final[tuple[Column[CallJson], ...]] = (
    ("CALL", lambda item: str(item["number"])),
    ("NAME", lambda item: item["name"]),
    ("STATE", lambda item: item["state"] or ""),
    ("JOB", lambda item: item["job"] or ""),
)
_CALLS_LAYOUT: Final[Layout[CallJson]] = Layout(
    cells={"STATE": cells.state(), "JOB": cells.short_id("job")},
    shorten=("NAME",),
    empty="The job has made no durable calls.",
)
_ATTEMPTS_LAYOUT: Final[Layout[AttemptJson]] = Layout(
    cells={
        "OUTCOME": cells.state("outcome"),
        "REASON": lambda attempt: _attempt_reason(attempt),
        "BEGAN": cells.relative("started_at"),
    },
    drop=("CPU", "NODE", "BEGAN"),
    shorten=("REASON",),
    empty="The job has not started.",
)


def logs(
    session: Session,
    job_id: str,
    *,
    follow: bool,
    attempt: int | None,
    task: int | None,
    since: str | None,
    tail: int | None,
) -> None:
    """Print a job's logs.

    The job's stdout goes to stdout and its stderr to stderr. For a job with several tasks, the logs
    are printed one task after another, and --tail applies to each task.
    """
    job = session.client.call(Ops.get_job(job_id))
    if not follow:
        tasks = range(job["tasks"]) if task is None else range(task, task + 1)
        pages = written_pages(
            session.client, job_id, tasks, attempt=attempt, since=since, tail=tail
        )
        warn_about_job(job, print_pages(job, pages, attempt=attempt, is_tail=bool(tail)))
        return
    _note_if_cached(job)
    warnings = LogWarnings()
    copy = LogCopy(job_id, warnings.copy)
    if tail and task is None and job["tasks"] > 1:
        raise Failure(
            "-f with --tail can follow only one task: choose it with --task", exit_code=USAGE
        )
    with staying_with(job_id):
        if job["finished_at"] and session.client.run(has_expired(job_id, task or 0, attempt)):
            note_expired(job_id)
        ended = follow_log(
            session.client,
            copy,
            attempt=attempt or 0,
            task=task,
            since=since,
            tail=tail or 0,
            on_notice=warnings.tell,
        )
    end_following(session.client, ended, warnings.codes)


def print_pages(
    job: JobJson, pages: Iterable[LogPageJson], *, attempt: int | None, is_tail: bool
) -> set[str]:
    """Print the pages of a job's logs. Return the codes of the warnings that they have shown."""
    _note_if_cached(job)
    if attempt is None and job["tasks"] == 1 and (last := job["attempt"]) > 1:
        note(f"jobctl: this is attempt {last}; add `--attempt {last - 1}` for the one before")
    warnings, is_expired = LogWarnings(), False
    copy = LogCopy(job["id"], warnings.copy)
    for page in pages:
        copy.page(page, is_tail=is_tail)
        is_expired |= page["expired"]
    if is_expired:
        note_expired(job["id"])
    return warnings.codes


def end_following(client: Client, ended: JobJson, shown_codes: set[str]) -> None:
    """Tell a terminal how a job has ended. A program gets only the job's further warnings."""
    if is_watched():
        end_job(client, ended, Stay(has_shown_log=True, shown_codes=shown_codes))
    else:
        warn_about_job(ended, shown_codes)


def _note_if_cached(job: JobJson) -> None:
    if job["reason"] == "cached":
        note(f"jobctl: job {shown_id(job['id'])} has no log, because it {job['detail']}")


@click.command()
@click.argument("reference", metavar="JOB", type=JOB)
@task_option
@click.option(
    "--raw", "-r", is_flag=True, help="Print a string as it is, without quotes or escapes."
)
@pass_session
def output(session: Session, reference: str, task: int, raw: bool) -> None:
    """Print a job's JSON output."""
    job_id = look_up(session, reference)
    data = _read_output(session.client, Ops.get_output(job_id, task=task))
    if raw and data.lstrip().startswith(b'"'):
        data = json.loads(data).encode()
    write_bytes(data)
    session.mention_task(job_id)


@click.command()
@click.argument("reference", metavar="JOB", type=JOB)
@click.argument("name", required=False)
@task_option
@output_option
@pass_session
def output_files(session: Session, reference: str, name: str | None, task: int, form: str) -> None:
    """List a job's large or invalid outputs, or write the output NAME to stdout.

    For a job's artifacts, use `jobctl job files` and `jobctl job download`.
    """
    job_id = look_up(session, reference)
    body = session.client.call(Ops.list_artifacts(job_id))
    if name is None:
        empty = f"The job has no output files. `jobctl job files {reference}` lists its artifacts."
        layout = _OUTPUT_FILES_LAYOUT._replace(empty=empty)
        print_items(form, body, kind="artifact", columns=_OUTPUT_FILES, key="name", layout=layout)
        if not body["items"] and form in ("table", "wide") and not is_screen(form):
            note(empty)
    else:
        # The next attempt may replace a rejected output while its download is interrupted.
        digest = next((each["digest"] for each in body["items"] if each["task"] == task), None)
        write_bytes(_read_output(session.client, Ops.get_artifact(job_id, name, task=task), digest))
        session.mention_task(job_id)


@click.command()
@click.argument("reference", metavar="JOB", type=JOB)
@limit_option
@cursor_option
@output_option
@pass_session
def attempts(session: Session, reference: str, limit: int, cursor: str | None, form: str) -> None:
    """List the attempts of a job and its tasks."""
    body = read_list(
        session.client,
        Ops.list_attempts(look_up(session, reference), limit=limit, cursor=cursor),
        form,
    )
    print_items(
        form,
        body,
        kind="attempt",
        columns=_attempt_columns(session),
        key="attempt",
        layout=_ATTEMPTS_LAYOUT,
    )


@click.command()
@click.argument("reference", metavar="JOB", type=JOB)
@limit_option
@cursor_option
@output_option
@pass_session
def calls(session: Session, reference: str, limit: int, cursor: str | None, form: str) -> None:
    """List the children, steps and sleeps of a durable function."""
    body = read_list(
        session.client,
        Ops.list_calls(look_up(session, reference), limit=limit, cursor=cursor),
        form,
    )
    print_items(form, body, kind="call", columns=_CALLS, key="number", layout=_CALLS_LAYOUT)


@click.command()
@click.argument("reference", metavar="JOB", type=JOB)
@click.option(
    "-f", "--follow", is_flag=True, help="Keep printing new events until you press Ctrl-C."
)
@click.option("--after", metavar="ID", help="Only events after the event with this id.")
@limit_option
@output_option
@pass_session
def events(
    session: Session, reference: str, follow: bool, after: str | None, limit: int, form: str
) -> None:
    """List a job's events."""
    job_id = look_up(session, reference)
    if follow:
        query: dict[str, Any] = {"subject": f"job/{job_id}", "after": after or "0-0"}
        tail_events(session.client, form, query)
    else:
        print_events(session.client, form, Ops.list_job_events(job_id, limit=limit), after)


def _attempt_columns(session: Session) -> tuple[Column[AttemptJson], ...]:
    return (
        ("TASK", lambda item: str(item["task"])),
        ("ATTEMPT", lambda item: str(item["attempt"])),
        ("OUTCOME", lambda item: item["outcome"]),
        ("REASON", lambda item: item["reason"]),
        ("EXIT", lambda item: "" if item["exit_code"] is None else str(item["exit_code"])),
        ("NODE", lambda item: session.node_name(item["node"])),
        ("BEGAN", lambda item: age(item["started_at"])),
        ("CPU", lambda item: f"{item['cpu_ms'] / 1000:.1f}s" if item["cpu_ms"] else ""),
    )


def _attempt_reason(attempt: AttemptJson) -> str:
    if attempt["detail"] or attempt["reason"] == "exit":  # the exit code has its own column
        return str(attempt["detail"])
    return words(attempt["reason"])


def _read_output(client: Client, asked: Operation[Any], digest: str | None = None) -> bytes:
    from jobd.client.output_writer import read_output  # hashlib would slow the other commands

    return client.run(read_output(asked, digest))


def shown_output(client: Client, job: JobDetailJson) -> str:
    """Return a job's output on one line, its size if it is large, or "" if there is none."""
    if job["state"] != "succeeded" or job["tasks"] > 1:
        return ""
    if job.get("output_deleted"):
        return ""
    # A file is not downloaded only to be measured: it may be huge, or on a node that is down.
    sizes = [file["size_bytes"] for file in client.call(Ops.list_artifacts(job["id"]))["items"]]
    if not sizes:
        try:
            data = client.call(Ops.get_output(job["id"]).reading(body_of))
        except NotFound:
            return ""
        if len(data) <= _SHOWN_BYTES:  # JSON has line breaks only between its tokens
            return " ".join(line.strip().decode() for line in data.splitlines())
        sizes = [len(data)]
    return f"{sizes[0]} bytes; run `jobctl job output` to print it"
