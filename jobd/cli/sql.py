"""`jobctl sql`: query the history with SQL."""

from __future__ import annotations

import json
import sys
from itertools import count
from typing import TYPE_CHECKING, Any, Final

import click

from actors import limits
from jobd.cli.base.csv_text import print_csv, spreadsheet_csv
from jobd.cli.base.drawing.details import facts, sections
from jobd.cli.base.drawing.display import is_screen, legible, screen_width
from jobd.cli.base.drawing.fitting import width_of
from jobd.cli.base.drawing.lists import grid
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.output import note, print_lines, table_lines, write_bytes
from jobd.cli.base.session import Session, pass_session
from jobd.client.endpoints import Ops
from jobd.client.queries import check_complete

if TYPE_CHECKING:
    from jobd.client.json_views import QueryResultJson


_TABLE_ROWS: Final = 1000
_NUMBERS: Final = ("INT", "DOUBLE", "FLOAT", "DECIMAL")


@click.command()
@click.argument("query", required=False)
@click.option(
    "-p",
    "--param",
    "values",
    multiple=True,
    metavar="VALUE",
    help="A value for the next placeholder ($1, $2, …). It is read as JSON if possible, and as "
    "text otherwise. Repeatable.",
)
@click.option(
    "--timeout",
    type=click.FloatRange(0, limits.QUERY_S, min_open=True),
    default=10.0,
    show_default=True,
    metavar="SECONDS",
    help="Cancel the query after this many seconds.",
)
@click.option(
    "--max-rows",
    type=click.IntRange(1, limits.QUERY_ROWS),
    help=f"Return only the first rows. By default, a table has {_TABLE_ROWS}, and any other format "
    "has all of them or fails.",
)
@click.option(
    "-o",
    "--output",
    "form",
    type=click.Choice(("table", "csv", "spreadsheet", "json", "ndjson")),
    default="table",
    show_default=True,
    help="Output format. In csv, no text can call a function, and in spreadsheet, none can be a "
    "formula. json is the API's response, and ndjson has one object per row.",
)
@pass_session
def sql(
    session: Session,
    query: str | None,
    values: tuple[str, ...],
    timeout: float,
    max_rows: int | None,
    form: str,
) -> None:
    """Query the history of jobs, runs and events with SQL.

    QUERY is a single SELECT statement. If you omit it or pass `-`, the query is read from stdin.
    Use `show tables` to list the tables, and `describe jobs` to list a table's columns.
    """
    text = _read() if query in (None, "-") else query
    parameters = [_value(value) for value in values]
    most = max_rows or (_TABLE_ROWS if form == "table" else limits.QUERY_ROWS)
    body = {"sql": text, "parameters": parameters, "timeout_s": timeout, "max_rows": most}
    result = session.client.call(Ops.run_query(body=body))
    if form != "table":
        check_complete(len(result["rows"]), max_rows, is_truncated=result["truncated"])
    _print(form, result)
    if result.get("behind"):
        note(
            "jobctl: the history can't be written, so the newest jobs and events may be missing",
            "  `jobctl node doctor NODE` checks the node's disk.",
        )
    if result["truncated"]:
        has_more = len(result["rows"]) == most < limits.QUERY_ROWS
        remedy = "use --max-rows to get more" if has_more else "select fewer rows or columns"
        note(f"jobctl: showing only the first {len(result['rows'])} rows; {remedy}")


def _read() -> str:
    if sys.stdin.isatty():
        raise Failure(
            "no query was given",
            remedy='For example: jobctl sql "select count(*) from jobs".',
            exit_code=USAGE,
        )
    return sys.stdin.read()


def _value(text: str) -> Any:
    try:
        return json.loads(text)
    except (ValueError, RecursionError):
        return text


def _print(form: str, result: QueryResultJson) -> None:
    columns, rows = result["columns"], result["rows"]
    match form:
        case "json":
            click.echo(json.dumps(result, indent=2, ensure_ascii=False))
        case "ndjson":
            keys = _distinct(columns)
            for row in rows:
                click.echo(json.dumps(dict(zip(keys, row, strict=True)), ensure_ascii=False))
        case "csv" | "spreadsheet":
            cells = [columns, *([_cell(value, "") for value in row] for row in rows)]
            if form == "csv":
                print_csv(cells, exact_form="ndjson")
            else:
                write_bytes(spreadsheet_csv(cells).encode())
        case _:
            table = _table(columns, result["types"], rows)
            is_too_wide = is_screen() and max(map(width_of, table)) > screen_width()
            print_lines(_records(columns, rows) if is_too_wide else table)


def _records(columns: list[str], rows: list[list[Any]]) -> list[str]:
    """Return a block for each row, because no column that a query asks for may be dropped."""
    names = _distinct(columns)
    blocks = [
        facts({name: _cell(value, "-") or "-" for name, value in zip(names, row, strict=True)})
        for row in rows
    ]
    return sections(*blocks) or ["The query found no rows."]


def _distinct(columns: list[str]) -> list[str]:
    """Return the names with a number after each repeated one, as in `id`, `id_1`."""
    names: list[str] = []
    for column in columns:
        numbered = (f"{column}_{n}" for n in count(1))
        free = (name for name in numbered if name not in columns and name not in names)
        names.append(next(free) if column in names else column)
    return names


def _table(columns: list[str], types: list[str], rows: list[list[Any]]) -> list[str]:
    """Return lines; numbers stand to the right."""
    cells = [[_cell(value, "-") for value in row] for row in rows]
    for i, type_ in enumerate(types):
        if type_.startswith(_NUMBERS) or "INT" in type_:
            width = max([len(columns[i]), *(len(row[i]) for row in cells)])
            for row in cells:
                row[i] = row[i].rjust(width)
    if is_screen():
        texts = [[legible(text) or "-" for text in row] for row in cells]
        titles = [legible(name.upper()) for name in columns]
        return grid(list(zip(titles, *texts, strict=True)))
    shown = [(name.upper(), lambda row, i=i: row[i]) for i, name in enumerate(columns)]
    return table_lines(shown, cells)


def _cell(value: Any, nothing: str) -> str:
    if value is None:
        return nothing
    if isinstance(value, str):
        return value
    return json.dumps(value, ensure_ascii=False)
