"""`jobctl ps`: list jobs, without loading the other commands of `jobctl job`."""

from __future__ import annotations

import time
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final

import click
from click.core import ParameterSource

from jobd.cli.base.complete import RUN
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Cell, Column, Layout
from jobd.cli.base.job_text import beyond_state, display_name, shown_type
from jobd.cli.base.options import cursor_option, limit_option
from jobd.cli.base.output import (
    age,
    duration,
    item_lines,
    note,
    output_option,
    print_items,
    print_lines,
    state,
    warn,
)
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.since import SINCE
from jobd.cli.base.watch import once_per_change, watch, watch_option
from jobd.cli.base.whole_lists import read_list, wants_every_item
from jobd.cli.jobs.job_metrics import progress_text
from jobd.cli.jobs.list_screen import jobs_layout, kept_mark, overview_lines, rows_that_fit
from jobd.cli.jobs.listed_runs import Row, overview_with, read_runs, run_query, with_run_cells
from jobd.cli.specs.job_options import TYPES
from jobd.client.endpoints import Ops
from jobd.client.lost_data import missing_history
from jobd.client.operation import Operation

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson, JobOverviewJson, JobPageJson, RunJson, RunPageJson


STATES: Final = click.Choice(
    ["scheduled", "waiting", "pending", "running", "succeeded", "failed", "cancelled", "expired"]
)


def _labels(work: JobJson | RunJson) -> str:
    return ",".join(f"{name}={value}" for name, value in work["labels"].items())


_COLUMNS: Final[tuple[Column[JobJson], ...]] = (
    ("ID", lambda job: job["id"]),
    ("NAME", display_name),
    ("TYPE", shown_type),
    ("STATE", state),
    ("AGE", lambda job: age(job["submitted_at"])),
)
_WIDE: Final[tuple[Column[JobJson], ...]] = (
    ("REASON", lambda job: job["reason"]),
    ("ATTEMPT", lambda job: str(job["attempt"])),
    ("EXIT", lambda job: "" if job["exit_code"] is None else str(job["exit_code"])),
    ("PRIORITY", lambda job: str(job["priority"])),
    ("LABELS", _labels),
    ("COMMAND", lambda job: job.get("command", "")),
)


def _optional(page: JobPageJson) -> list[Column[JobJson]]:
    """Return the columns that appear only if a job on the page has a value for them."""
    columns: list[Column[Row]] = [
        ("PROGRESS", progress_text),
        ("KEPT", kept_mark),
        ("STATUS", beyond_state),
    ]
    return [(title, cell) for title, cell in columns if any(map(cell, page["items"]))]


def _columns(session: Session) -> tuple[Column[JobJson], ...]:
    return (*_COLUMNS, ("NODE", session.place_of), ("DURATION", _duration))


def _duration(job: JobJson | RunJson) -> str:
    start, end = job["started_at"], job["finished_at"]
    if not start or not (end or job["state"] == "running"):
        return ""
    end_s = datetime.fromisoformat(end).timestamp() if end else time.time()
    return duration(end_s - datetime.fromisoformat(start).timestamp())


_RUN_CELLS: Final[dict[str, Cell[RunJson]]] = {
    "ID": lambda run: run["id"],
    "REASON": lambda run: run["reason"],
    "LABELS": _labels,
    "NAME": lambda run: run["pipeline"],
    "TYPE": lambda run: "pipeline",
    "STATE": lambda run: run["state"],
    "AGE": lambda run: age(run["created_at"]),
    "DURATION": _duration,
}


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

    With --name or --state, `jobctl ps` also lists the matching runs of pipelines, which JSON has
    under `runs`. `jobctl job list` lists only jobs.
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
    context = click.get_current_context()
    is_ps = context.parent is context.find_root()
    runs = run_query(filters, form) if is_ps and not cursor else None
    if is_screen(form) and not cursor:
        source = context.get_parameter_source("limit")
        rows = rows_that_fit(limit) if source is ParameterSource.DEFAULT else limit
        overview = Ops.get_job_overview(**filters, limit=rows)
        _show_overview(session, overview, runs, rows, layout, watching=watching)
        return
    listed = Ops.list_jobs(**filters, limit=limit, cursor=cursor)
    if watching:
        shown = [*_columns(session), *_WIDE] if form == "wide" else _columns(session)
        watch(
            session.client,
            form,
            listed,
            lines=lambda body: item_lines(form, [*shown, *_optional(body)], body["items"], layout),
        )
        return
    body = read_list(session.client, listed, form)
    _print_page(session, body, _runs_after(session, runs, body, limit, form), form, layout)


def _show_overview(
    session: Session,
    read: Operation[JobOverviewJson],
    runs: Operation[RunPageJson] | None,
    rows: int,
    layout: Layout[Row],
    *,
    watching: bool,
) -> None:
    runs_beside = once_per_change(
        lambda: read_runs(session.client, runs, rows, "table") if runs else ([], False)
    )

    def lines(overview: JobOverviewJson) -> list[str]:
        found, has_more = runs_beside(overview)
        return overview_lines(layout, overview_with(overview, found, rows, has_more=has_more))

    if watching:
        types = "jobd:job:*,jobd:pipeline:*" if runs else "jobd:job:*"
        watch(session.client, "table", read, lines=lines, types=types)
    else:
        overview = session.client.call(read)
        print_lines(lines(overview))
        if overview["partial"]:
            warn(missing_history("job"))


def _runs_after(
    session: Session, query: Operation[RunPageJson] | None, page: JobPageJson, limit: int, form: str
) -> list[RunJson] | None:
    """Return the runs for which a page of jobs has room, and say if there are more."""
    if query is None:
        return None
    runs, has_more = read_runs(session.client, query, limit, form)
    room = len(runs) if wants_every_item(form) else limit - len(page["items"])
    if has_more or len(runs) > room:
        note("jobctl: there are more runs, which `jobctl runs list` lists")
    return runs[:room]


def _print_page(
    session: Session,
    page: JobPageJson,
    runs: list[RunJson] | None,
    form: str,
    layout: Layout[Row],
) -> None:
    columns = with_run_cells([*_columns(session), *_optional(page)], _RUN_CELLS)
    wide = with_run_cells(_WIDE, _RUN_CELLS)
    shown: Any = page  # a page of jobs has no place for runs
    if runs is not None:
        is_table = form in ("table", "wide")
        shown = {**page, **({"items": [*page["items"], *runs]} if is_table else {"runs": runs})}
    print_items(form, shown, kind="job", columns=columns, wide=wide, layout=layout)
    if runs and form == "name":
        print_lines(f"run/{run['id']}" for run in runs)
