"""`jobctl ps`: list jobs, without loading the other commands of `jobctl job`."""

from __future__ import annotations

import time
from datetime import datetime
from functools import partial
from typing import Any, Final

import click
from click.core import ParameterSource

from jobd.cli.base.complete import RUN
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.job_text import beyond_state, display_name
from jobd.cli.base.options import cursor_option, limit_option
from jobd.cli.base.output import (
    age,
    duration,
    item_lines,
    output_option,
    print_items,
    print_lines,
    state,
    warn,
)
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.since import SINCE
from jobd.cli.base.watch import watch, watch_option
from jobd.cli.base.whole_lists import read_list
from jobd.cli.jobs.job_metrics import progress_text
from jobd.cli.jobs.list_screen import jobs_layout, kept_mark, overview_lines, rows_that_fit
from jobd.cli.specs.job_options import TYPES
from jobd.client.endpoints import Ops
from jobd.client.lost_data import missing_history
from jobd.client.operation import Operation

STATES: Final = click.Choice(
    ["scheduled", "waiting", "pending", "running", "succeeded", "failed", "cancelled", "expired"]
)
_COLUMNS: Final[tuple[Column, ...]] = (
    ("ID", lambda job: job["id"]),
    ("NAME", display_name),
    ("TYPE", lambda job: job["type"]),
    ("STATE", state),
    ("AGE", lambda job: age(job["submitted_at"])),
)
_WIDE: Final[tuple[Column, ...]] = (
    ("REASON", lambda job: job["reason"]),
    ("ATTEMPT", lambda job: str(job["attempt"])),
    ("EXIT", lambda job: "" if job["exit_code"] is None else str(job["exit_code"])),
    ("PRIORITY", lambda job: str(job["priority"])),
    ("LABELS", lambda job: ",".join(f"{k}={v}" for k, v in job["labels"].items())),
    ("COMMAND", lambda job: job.get("command", "")),
)


def _optional(page: dict[str, Any]) -> list[Column]:
    """Return the columns that appear only if a job on the page has a value for them."""
    columns: list[Column] = [
        ("PROGRESS", progress_text),
        ("KEPT", kept_mark),
        ("STATUS", beyond_state),
    ]
    return [(title, cell) for title, cell in columns if any(map(cell, page["items"]))]


def _columns(session: Session) -> tuple[Column, ...]:
    return (*_COLUMNS, ("NODE", session.place_of), ("DURATION", _duration))


def _duration(job: dict[str, Any]) -> str:
    start, end = job["started_at"], job["finished_at"]
    if not start or not (end or job["state"] == "running"):
        return ""
    end_s = datetime.fromisoformat(end).timestamp() if end else time.time()
    return duration(end_s - datetime.fromisoformat(start).timestamp())


@click.command("list")
@click.option(
    "--state", "states", type=STATES, multiple=True, help="Only jobs in this state. Repeatable."
)
@click.option(
    "-t", "--type", "types", type=TYPES, multiple=True, help="Only jobs of this type. Repeatable."
)
@click.option(
    "--label", "labels", multiple=True, metavar="K=V", help="Only jobs with this label. Repeatable."
)
@click.option("--name", help="Only jobs with this name.")
@click.option("-q", "--query", help="Search by part of a name or the start of an id.")
@click.option("--run", type=RUN, help="Only jobs that belong to this pipeline run.")
@click.option(
    "--since",
    type=SINCE,
    metavar="TIME",
    help="Only jobs submitted since this time, or within this period, such as 12h.",
)
@limit_option
@cursor_option
@watch_option
@output_option
@pass_session
def list_(
    session: Session,
    states: tuple[str, ...],
    types: tuple[str, ...],
    labels: tuple[str, ...],
    name: str | None,
    query: str | None,
    run: str | None,
    since: str | None,
    limit: int,
    cursor: str | None,
    watching: bool,
    form: str,
) -> None:
    """List jobs, newest first.

    On a terminal, unfinished jobs come first, and a definition's successes share a row. To list
    those singly, use --name, --query, --run or --state.
    """
    filters: dict[str, Any] = {
        "state": states,
        "type": types,
        "label": labels,
        "name": name,
        "q": query,
        "run": session.run_id(run) if run is not None else None,
        "since": since,
    }
    layout = jobs_layout(session, is_filtered=any((*filters.values(), cursor)))
    if is_screen(form) and not cursor:
        source = click.get_current_context().get_parameter_source("limit")
        rows = rows_that_fit(limit) if source is ParameterSource.DEFAULT else limit
        overview = Ops.get_job_overview(**filters, limit=rows)
        _show_overview(session, overview, layout, watching=watching)
        return
    listed = Ops.list_jobs(**filters, limit=limit, cursor=cursor)
    if watching:
        columns = [*_columns(session), *_WIDE] if form == "wide" else _columns(session)
        watch(
            session.client,
            form,
            listed,
            lines=lambda body: item_lines(
                form, [*columns, *_optional(body)], body["items"], layout
            ),
        )
        return
    body = read_list(session.client, listed, form)
    print_items(
        form,
        body,
        kind="job",
        columns=[*_columns(session), *_optional(body)],
        wide=_WIDE,
        layout=layout,
    )


def _show_overview(
    session: Session, read: Operation[Any], layout: Layout, *, watching: bool
) -> None:
    if watching:
        watch(session.client, "table", read, lines=partial(overview_lines, layout))
    else:
        overview = session.client.call(read)
        print_lines(overview_lines(layout, overview))
        if overview["partial"]:
            warn(missing_history("job"))
