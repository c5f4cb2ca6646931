"""Print a command's output: data on stdout in the requested format, and messages on stderr."""

from __future__ import annotations

import json
import shlex
import sys
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click

from actors.errors import InvalidSpec
from actors.model.notice import Notice
from jobd.cli.base.drawing.display import coloured, is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.words import rough, when
from jobd.cli.base.failure import INVALID_SPEC, Failure
from jobd.cli.base.shown import one_line, unmarked
from jobd.cli.base.suggestions import with_options
from jobd.client.lost_data import missing_history

if TYPE_CHECKING:
    from jobd.client.json_views import HookDetailJson, ItemsJson, TriggerDetailJson


T = TypeVar("T")
Json = TypeVar("Json", bound=Mapping[str, Any])
FORMATS: Final = ("table", "wide", "json", "yaml", "name")
# As in `actors.core.spec.quantity`. Importing that would load the whole spec reader.
UNIT_MS: Final = {"d": 86_400_000, "h": 3_600_000, "m": 60_000, "s": 1_000, "ms": 1}
_COLOURS: Final = {
    "succeeded": "green",
    "running": "cyan",
    "failed": "red",
    "expired": "red",
    "cancelled": "yellow",
}

_SHOWN_CHARS: Final = 4_000
_SHOWN_KEYS: Final = 100
_AS_IN_A_PIPE: Final[Layout[object]] = Layout()


output_option = click.option(
    "-o",
    "--output",
    "form",
    type=click.Choice(FORMATS),
    default="table",
    show_default=True,
    help="The output format. `json` prints the API response unchanged.",
)


def number_column(title: str, field: str) -> Column[Mapping[str, Any]]:
    """Return the column of a number that may be unknown."""
    return title, lambda item: "" if item[field] is None else str(item[field])


def print_items(
    form: str,
    body: ItemsJson[Json],
    *,
    kind: str,
    columns: Sequence[Column[Json]],
    wide: Sequence[Column[Json]] = (),
    key: str = "id",
    layout: Layout[Json] = _AS_IN_A_PIPE,
) -> None:
    """Print a list from the API. The format `name` prints `<kind>/<key>` on each line."""
    items = items_of(body, kind)
    if form in ("json", "yaml"):
        _print_data(form, body)
    elif form == "name":
        for item in items:
            print_lines([f"{kind}/{str(item[key]).lstrip('/')}"])
    else:
        print_lines(
            item_lines(form, [*columns, *wide] if form == "wide" else columns, items, layout)
        )
        if cursor := body.get("next_cursor"):
            flag = "--after" if kind == "event" else "--cursor"
            note(f"jobctl: there are more; continue with {flag} {shlex.quote(str(cursor))}")


def item_lines(
    form: str,
    columns: Sequence[Column[T]],
    items: Sequence[T],
    layout: Layout[T] = _AS_IN_A_PIPE,
) -> list[str]:
    """Return a list in its layout for a terminal, or else as a table with all columns."""
    from jobd.cli.base.drawing.lists import list_lines

    return list_lines(layout, items, columns) if is_screen(form) else table_lines(columns, items)


def items_of(page: ItemsJson[T], noun: str) -> list[T]:
    """Return the items of a page, with a warning if it lacks those of the history."""
    if page.get("partial"):
        warn(missing_history(noun))
    return page["items"]


def print_one(
    form: str,
    body: Json,
    *,
    name: str,
    screen: Callable[[Json], list[str]] | None = None,
) -> None:
    """Print one object. `screen` draws it on a terminal, and a pipe gets a field on each line."""
    if form in ("json", "yaml"):
        _print_data(form, body)
    elif form == "name":
        print_lines([name])
    elif screen and is_screen(form):
        print_lines(screen(body))
    else:
        print_lines(field_lines(form, body))


def print_prose(form: str, lines: Iterable[str]) -> None:
    """Print sentences. On a terminal, they wrap between words."""
    from jobd.cli.base.drawing.details import prose

    print_lines(prose(lines) if is_screen(form) else lines)


def print_lines(lines: Iterable[str]) -> None:
    """Print lines of data. A line break within a line is escaped, so no text can add a line."""
    for line in lines:
        _echo(one_line(line))


def _echo(text: str, *, err: bool = False) -> None:
    stream = sys.stderr if err else sys.stdout
    # Left to itself, click bypasses an ASCII stream, and writes UTF-8 without our colors.
    click.echo(text, file=stream if stream.isatty() else None, err=err)


def field_lines(form: str, body: Mapping[str, Any]) -> list[str]:
    """Return one line for each of an object's fields. Only `wide` includes empty fields.

    A large value, such as a job's input, is replaced by its size.
    """
    if isinstance(spec := body.get("spec"), dict) and "description" in spec:
        body = {**body, "description": spec["description"]}
    width = max(map(len, body))
    return [
        f"{field:<{width}}  {one_line(cell(value))}".rstrip()
        for field, value in body.items()
        if form == "wide" or value not in (None, "", {}, [], False)
    ]


def without(body: Mapping[str, Any], *fields: str) -> dict[str, Any]:
    """Return an object without the fields that are shown in another place."""
    return {field: value for field, value in body.items() if field not in fields}


def table_lines(columns: Sequence[Column[T]], items: Sequence[T]) -> list[str]:
    """Return a table for a pipe or `-o wide`: the titles, and then one row for each item."""
    rows = [[title for title, _ in columns]]
    rows += [[one_line(value(item) or "") or "-" for _, value in columns] for item in items]
    return aligned(rows)


def aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    """Align rows for a pipe or `-o wide`. Their released layout counts characters, without Rich."""
    widths = [max(len(unmarked(cell)) for cell in column) for column in zip(*rows, strict=True)]
    return [
        "  ".join(
            cell + " " * (width - len(unmarked(cell)))
            for cell, width in zip(row, widths, strict=True)
        ).rstrip()
        for row in rows
    ]


def note_problems(file: str | None, problems: Iterable[Mapping[str, Any]]) -> None:
    """Print each problem of a spec, with its position if that is known."""
    from jobd.cli.base.typed_flags import label_of  # few commands have a problem

    for problem in problems:
        place = f"{_position(file, problem)}: " if file else ""
        flag = "" if file else label_of(problem["path"], has_file=False)
        note(f"{place}{flag or problem['path']}: {problem['message']}")


def _position(file: str, found: Mapping[str, Any]) -> str:
    return f"{file}:{found['line']}:{found['column']}" if found["line"] else file


def rejected_spec(file: str | None, error: InvalidSpec) -> Failure:
    """Print the problems that a node has found in a spec, and return the command's error."""
    note_problems(file, (each._asdict() for each in error.problems))
    return Failure("", remedy=error.remedy, exit_code=INVALID_SPEC)


def note_warnings(file: str | None, warnings: Iterable[Mapping[str, Any]]) -> None:
    """Print the warnings of a valid spec, apart from those that it ignores."""
    for warning in warnings:
        if warning.get("ignored"):
            continue
        from jobd.cli.base.typed_flags import label_of  # few commands have a warning

        notice = _notice_in(warning)
        if label := label_of(warning["path"], has_file=bool(file)):
            notice = notice._replace(text=f"{label}: {notice.text}")
        warn(notice, _position(file, warning) if file else "")


def warning_lines(definition: HookDetailJson | TriggerDetailJson) -> list[str]:
    """Return the warnings of a stored hook or trigger, apart from those that it ignores."""
    warnings = definition.get("warnings", ())
    return [_notice_in(warning).line for warning in warnings if not warning.get("ignored")]


def _notice_in(warning: Mapping[str, Any]) -> Notice:
    return Notice(warning["code"], warning["text"], warning.get("remedy", ""))


def write_bytes(data: bytes) -> None:
    """Write bytes to stdout unchanged. Only on a terminal is a missing newline added."""
    sys.stdout.buffer.write(data)
    if data and not data.endswith(b"\n") and sys.stdout.isatty():
        sys.stdout.buffer.write(b"\n")
    sys.stdout.buffer.flush()


def is_attended(*, on_stdout: bool = False) -> bool:
    """Return whether somebody at a terminal sees a question on stderr or stdout, and can answer."""
    streams = (sys.stdin, sys.stdout if on_stdout else sys.stderr)
    return all(stream is not None and stream.isatty() for stream in streams)


def note(*lines: str) -> None:
    """Print a message on stderr. A line break within a line is escaped."""
    _echo("\n".join(one_line(with_options(line)) for line in lines), err=True)


def warn(notice: Notice, place: str = "") -> None:
    """Print a warning on stderr. `place` is a position in a spec file."""
    warned_codes().add(notice.code)
    note(warning_line(notice, place))


def warned_codes() -> set[str]:
    """Return the codes of the warnings that the running command has printed."""
    ctx = click.get_current_context(silent=True)
    codes: set[str] = ctx.meta.setdefault("warned_codes", set()) if ctx else set()
    return codes


def warning_line(notice: Notice, place: str = "") -> str:
    """Return the line that `warn` prints."""
    return f"{place or 'jobctl'}: warning: {notice.line}"


def state(item: Mapping[str, Any]) -> str:
    """Return a job's state, in color if colors are on."""
    return coloured(str(item["state"]), _COLOURS.get(str(item["state"])))


def age(stamp: str | None, unknown: str = "-") -> str:
    """Return the age of a timestamp from the API, such as 42s, 5m, 3h or 2d."""
    if not stamp:
        return unknown
    return rough(time.time() - datetime.fromisoformat(stamp).timestamp())


def time_until(stamp: str) -> str:
    """Return the time until a timestamp from the API, such as `in 22h`."""
    return f"in {rough(datetime.fromisoformat(stamp).timestamp() - time.time())}"


def duration(seconds: float) -> str:
    """Format a length of time, such as 26:03:09."""
    minutes, rest = divmod(max(0, int(seconds)), 60)
    return f"{minutes // 60}:{minutes % 60:02}:{rest:02}"


def heard(ms: int | None) -> str:
    """Return the time since a node was heard, such as 0.4s, or - if it never was."""
    return "-" if ms is None else f"{ms / 1000:.1f}s"


def moment(ms: int) -> str:
    """Format Unix milliseconds as local time with its offset."""
    return datetime.fromtimestamp(ms / 1000).astimezone().isoformat(timespec="seconds")


def local_time(stamp: str | None) -> str:
    """Format a timestamp from the API as local time with its offset."""
    return moment(int(datetime.fromisoformat(stamp).timestamp()) * 1000) if stamp else ""


def because(reason: dict[str, Any]) -> str:
    """Return the message of a reason for waiting, and when the wait ends if that is known."""
    if not (due_ms := reason.get("due_ms")):
        return str(reason["message"])
    due = when(moment(due_ms), seconds=True) if is_screen() else moment(due_ms)
    return f"{reason['message']} ({due})"


def _print_data(form: str, body: Mapping[str, Any]) -> None:
    if form == "json":
        click.echo(json.dumps(body, indent=2, ensure_ascii=False))
        return
    from actors.core.spec.yaml_writer import as_yaml

    click.echo(as_yaml([dict(body)]), nl=False)


def cell(value: Any) -> str:
    """Format a value for a table: as JSON, with each large part replaced by its size."""
    return _text(_brief(value))


def _brief(value: Any) -> Any:
    size = len(_text(value))
    if size <= _SHOWN_CHARS:
        return value
    if isinstance(value, dict) and len(value) <= _SHOWN_KEYS:
        return {key: _brief(item) for key, item in value.items()}
    return f"{size} characters; use -o json to see them"


def _text(value: Any) -> str:
    if isinstance(value, float):
        return f"{value:.1f}"
    return json.dumps(value, ensure_ascii=False) if isinstance(value, dict | list) else str(value)
