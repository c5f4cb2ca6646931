"""`jobctl event`: list, follow and emit events."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final

import click

from actors.model.ids import is_id
from jobd.api.base.exchange import last_event_id
from jobd.cli.base.client import Client
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.display import is_screen, screen_width
from jobd.cli.base.drawing.fitting import shortened
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.values import value_text
from jobd.cli.base.drawing.words import short
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.given_input import read_argument
from jobd.cli.base.options import limit_option
from jobd.cli.base.output import cell, note, output_option, print_items, print_lines
from jobd.cli.base.remarks import say_done
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.whole_lists import read_list
from jobd.client.endpoints import Ops
from jobd.client.lost_data import is_from_oldest, lost_events
from jobd.client.operation import Operation
from jobd.client.short_ids import SUBJECT_NOUNS, full_subject

if TYPE_CHECKING:
    from jobd.client.json_views import EventJson, EventPageJson


_EVENTS: Final[tuple[Column[EventJson], ...]] = (
    ("ID", lambda item: item["id"]),
    ("TIME", lambda item: item["time"]),
    ("TYPE", lambda item: item["type"]),
    ("SUBJECT", lambda item: item["subject"]),
    ("DATA", lambda item: cell(item["data"])),
)
_LAYOUT: Final[Layout[EventJson]] = Layout(
    cells={
        "TIME": cells.when("time", seconds=True),
        "SUBJECT": lambda event: _subject(event),
        "DATA": lambda event: _data(event),
    },
    drop=("ID", "DATA"),
    shorten=(
        "SUBJECT",
        "DATA",
    ),
    empty="No events were found.",
)

_type_option = click.option(
    "--type",
    "types",
    multiple=True,
    metavar="GLOB",
    help="Only events whose type matches this pattern. Repeatable.",
)
_subject_option = click.option("--subject", help="Only events with this subject.")
_filter_option = click.option(
    "--filter",
    "filters",
    multiple=True,
    metavar="PATH=VALUE",
    help="Only events whose data has VALUE at PATH. Repeatable.",
)


@click.group()
def event() -> None:
    """Emit, list and follow events."""


@event.command()
@click.argument("type_", metavar="TYPE")
@click.option("--subject", default="", help="The event's subject.")
@click.option(
    "--data", default="{}", metavar="JSON|@FILE", help="The event's data, as a JSON object."
)
@pass_session
def emit(session: Session, type_: str, subject: str, data: str) -> None:
    """Emit a custom event and print its id."""
    try:
        content = json.loads(read_argument(data))
    except (ValueError, RecursionError) as e:
        raise Failure(f"--data is not JSON: {e}", exit_code=USAGE) from None
    body = {"type": type_, "subject": subject, "data": content}
    click.echo(session.client.call(Ops.emit_event(body=body))["id"])
    say_done(f"Emitted the event {type_}.")


@event.command("list")
@_type_option
@_subject_option
@_filter_option
@click.option("--after", metavar="ID", help="Only events after the event with this id.")
@limit_option
@output_option
@pass_session
def list_events(
    session: Session,
    types: tuple[str, ...],
    subject: str | None,
    filters: tuple[str, ...],
    after: str | None,
    limit: int,
    form: str,
) -> None:
    """List events, oldest first."""
    subject = session.client.run(full_subject(subject))
    asked: dict[str, Any] = {"types": types, "subject": subject, "filter": filters}
    listed = Ops.list_events(**asked, limit=limit)
    print_events(session.client, form, listed, after, from_oldest=is_from_oldest(after))


@event.command()
@_type_option
@_subject_option
@_filter_option
@click.option(
    "--after", metavar="ID", help="Start after the event with this id.  [default: only new events]"
)
@output_option
@pass_session
def tail(
    session: Session,
    types: tuple[str, ...],
    subject: str | None,
    filters: tuple[str, ...],
    after: str | None,
    form: str,
) -> None:
    """Print events as they happen, until you press Ctrl-C.

    With `-o json`, each event is printed as one line of JSON.
    """
    subject = session.client.run(full_subject(subject))
    query: dict[str, Any] = {
        "types": types,
        "subject": subject,
        "filter": filters,
        "after": after,
    }
    tail_events(session.client, form, query)


def _subject(event: EventJson) -> str:
    """Shorten only the ids that --subject accepts in their short form."""
    subject: str = event["subject"]
    return short(subject) if subject.partition("/")[0] in SUBJECT_NOUNS else subject


def _data(event: EventJson) -> str:
    data = event["data"]
    if event["type"].startswith("jobd:"):  # its ids would leave no room for the rest
        data = {key: value for key, value in data.items() if value and not is_id(str(value))}
    return value_text(data)


def print_events(
    client: Client,
    form: str,
    listed: Operation[EventPageJson],
    after: str | None,
    *,
    from_oldest: bool = False,
) -> None:
    """Print a list of events. Then fail if it lacks any, except for the oldest if `from_oldest`."""
    body = read_list(client, listed.with_query(after=after), form, cursor="after")
    if body["gap"] and "partial" not in body:
        from jobd.client.event_pages import confirmed_gap

        first = next(((event["type"], event["id"]) for event in body["items"]), None)
        body["gap"] = client.run(confirmed_gap(listed, after, first))
    print_items(form, body, kind="event", columns=_EVENTS, layout=_LAYOUT)
    if body["gap"]:
        if body.get("partial") or not from_oldest:
            raise lost_events()
        note("jobctl: older events are no longer kept")


def tail_events(client: Client, form: str, query: dict[str, Any]) -> None:
    """Print events as they come, a line each, until Ctrl-C."""
    # With a position from the start, no event is lost if the stream moves before its first one.
    after = query["after"] or last_event_id(client.call(Ops.get_status())["revision"])
    data: EventJson
    for name, _, data in client.stream(Ops.stream_events(**query | {"after": after})):
        if name == "gap":
            note("jobctl: some events are no longer kept")
        elif form in ("json", "yaml"):
            click.echo(json.dumps(data, ensure_ascii=False))
        elif form == "name":
            click.echo(f"event/{data['id']}")
        elif is_screen(form):
            texts = [_LAYOUT.cells.get(title, value)(data) or "" for title, value in _EVENTS]
            print_lines([shortened("  ".join(texts), screen_width())])
        else:
            print_lines(["  ".join(value(data) or "" for _, value in _EVENTS)])
