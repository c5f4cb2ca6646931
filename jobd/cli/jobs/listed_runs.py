"""The pipeline runs that `jobctl ps` lists among the jobs, if you filter by name or state."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from actors.errors import Forbidden
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.layout import Cell, Column
from jobd.cli.base.output import items_of
from jobd.cli.base.session import STATES
from jobd.cli.base.whole_lists import read_list
from jobd.client.endpoints import Ops
from jobd.client.operation import Operation

if TYPE_CHECKING:
    from jobd.client.json_views import JobOverviewJson, RunJson, RunPageJson


Row = Any  # a job, the row of an overview, or a run; each column's cell has its own type
_RUN_STATES: Final = (*STATES["run", False], *STATES["run", True])
_ENDED: Final = (*STATES["job", True], *STATES["run", True])
_FOR_JOBS_ONLY: Final = ("type", "label", "q", "run")


def run_query(filters: dict[str, Any], form: str) -> Operation[RunPageJson] | None:
    """Return the request for the runs that pass the filters of `ps`, if those ask for any."""
    asked = filters["state"]
    states = [state for state in _RUN_STATES if state.removesuffix("_with_warnings") in asked]
    if not (states if asked else filters["name"]) or any(map(filters.get, _FOR_JOBS_ONLY)):
        return None
    if form == "name" and not filters["name"]:
        return None  # a script may pass these names to a command for jobs
    return Ops.list_runs(state=states, pipeline=filters["name"], since=filters["since"])


def read_runs(
    client: Client, query: Operation[RunPageJson], limit: int, form: str
) -> tuple[list[RunJson], bool]:
    """Return the newest runs, and whether there are more."""
    try:
        page = read_list(client, query.with_query(limit=limit), form)
    except Forbidden:
        return [], False
    return items_of(page, "run"), bool(page["next_cursor"])


def overview_with(
    overview: JobOverviewJson, runs: list[RunJson], rows: int, *, has_more: bool
) -> JobOverviewJson:
    """Return an overview of jobs with these runs among its rows."""
    if not runs:
        return overview
    items: list[Row] = [*overview["items"], *runs]
    items.sort(key=lambda row: row["id"], reverse=True)
    items.sort(key=lambda row: (row["state"] in _ENDED, row["state"] != "running"))
    left_out = [row["state"] for row in items[rows:]]
    unfinished = sum(state not in _ENDED for state in left_out)
    return {
        **overview,
        "items": items[:rows],
        "more": overview["more"] + len(left_out) + has_more,
        "more_unfinished": overview["more_unfinished"] + unfinished,
        "is_counted": overview["is_counted"] and not has_more,
    }


def with_run_cells(
    columns: Sequence[Column[Row]], cells: Mapping[str, Cell[RunJson]]
) -> list[Column[Row]]:
    """Return the columns of jobs, with these cells for a run. Its other cells stay empty."""

    def for_both(title: str, of_job: Cell[Row]) -> Cell[Row]:
        of_run: Cell[RunJson] = cells.get(title, lambda run: "")
        return lambda row: of_job(row) if "type" in row else of_run(row)

    return [(title, for_both(title, cell)) for title, cell in columns]
