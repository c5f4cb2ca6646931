"""`jobctl stream groups`, `reset`, `skip` and `delete-group`: manage a topic's consumer groups."""

from __future__ import annotations

import re
import time
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final

import click

from actors import limits
from actors.core.text.left_records import backlog_text
from jobd.cli.base.complete import TOPIC
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.details import facts, sections, summary
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.words import count, short, when, words
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.options import cursor_option, limit_option
from jobd.cli.base.output import (
    field_lines,
    item_lines,
    note,
    number_column,
    output_option,
    print_items,
    print_lines,
    print_one,
    without,
)
from jobd.cli.base.remarks import say_done
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.whole_lists import read_list
from jobd.client.endpoints import Ops
from jobd.client.left_records import backlog_of

if TYPE_CHECKING:
    from jobd.client.json_views import CursorJson, GroupJson, GroupMemberJson, GroupMovedJson


_OFFSETS: Final = re.compile(r"[0-9]{1,3}=[0-9]{1,16}(,[0-9]{1,3}=[0-9]{1,16})*")
_DRY_RUN: Final = click.option(
    "--dry-run", is_flag=True, help="Show what would change without changing it."
)


def _listed(title: str, field: str) -> Column[Mapping[str, Any]]:
    return title, lambda item: ",".join(map(str, item[field]))


_LAG: Final[tuple[Column[CursorJson | GroupJson], ...]] = (
    number_column("LAG", "lag_records"),
    ("BEHIND", lambda item: f"{item['lag_seconds']:.1f}s" if item["lag_records"] else ""),
    ("EXPIRED", lambda item: str(item["expired"] or "")),
)
_GROUPS: Final[tuple[Column[GroupJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("KIND", lambda item: item["kind"]),
    ("STATE", lambda item: item["state"]),
    number_column("MEMBERS", "member_count"),
    *_LAG,
)
_GROUPS_LAYOUT: Final[Layout[GroupJson]] = Layout(
    cells={"STATE": cells.state()},
    drop=("KIND", "MEMBERS", "BEHIND"),
    empty="The topic has no groups.",
    create="jobctl stream consume TOPIC --group NAME",
)
_CURSORS: Final[tuple[Column[CursorJson], ...]] = (
    *[number_column(field.upper(), field) for field in ("partition", "offset", "end")],
    *_LAG,
    ("READ BY", lambda item: item["member"] or item["job"] or item["paused"]),
)
_CURSORS_LAYOUT: Final[Layout[CursorJson]] = Layout(
    cells={"READ BY": lambda item: item["member"] or short(item["job"]) or item["paused"]},
    drop=("END", "BEHIND"),
    shorten=("READ BY",),
)
_MEMBERS: Final[tuple[Column[GroupMemberJson], ...]] = (
    ("MEMBER", lambda item: item["id"]),
    _listed("PARTITIONS", "partitions"),
    _listed("GIVING UP", "giving_up"),
    _listed("WAITING FOR", "waiting_for"),
)
_MEMBERS_LAYOUT: Final[Layout[GroupMemberJson]] = Layout(
    shorten=("PARTITIONS", "GIVING UP", "WAITING FOR")
)
_MOVES: Final = [number_column(field.upper(), field) for field in ("partition", "before", "after")]


@click.command()
@click.argument("topic", type=TOPIC)
@click.argument("group", required=False)
@limit_option
@cursor_option
@output_option
@pass_session
def groups(
    session: Session, topic: str, group: str | None, limit: int, cursor: str | None, form: str
) -> None:
    """List a topic's consumer groups and their lag.

    With GROUP, show that group and its partitions.
    """
    if group is None:
        page = read_list(session.client, Ops.list_groups(topic, limit=limit, cursor=cursor), form)
        print_items(
            form,
            page,
            kind=f"stream/{topic}/group",
            columns=_GROUPS,
            layout=_GROUPS_LAYOUT,
            key="name",
        )
        return
    body = session.client.call(Ops.get_group(topic, group))
    if form not in ("table", "wide"):
        print_one(form, body, name=f"stream/{topic}/group/{group}")
        return
    partitions, members = body["partitions"], body["members"]
    fields = without(body, "partitions", "members")
    heading = _heading(body) if is_screen(form) else field_lines(form, fields)
    print_lines([*heading, "", *item_lines(form, _CURSORS, partitions, _CURSORS_LAYOUT)])
    if members:
        print_lines(["", *item_lines(form, _MEMBERS, members, _MEMBERS_LAYOUT)])


def _heading(group: GroupJson) -> list[str]:
    text = f"is {words(group['state'])}"
    if group["lag_records"] is not None:
        text += f", and has {count(group['lag_records'], 'record')} left to read"
    rows = {
        "Topic": group["topic"],
        "Trigger": group["trigger"],
        "Created": when(group["created_at"]),
    }
    return sections(summary(group["state"], group["name"], text), facts(rows))


@click.command()
@click.argument("topic", type=TOPIC)
@click.argument("group")
@click.option(
    "--to",
    required=True,
    metavar="WHERE",
    help="`earliest`, `latest`, a time, a duration before now (2h), or an offset for each "
    "partition (0=17,1=4).",
)
@click.option(
    "--create", is_flag=True, help="Create the group, for use by clients, if it doesn't exist."
)
@_DRY_RUN
@output_option
@pass_session
def reset(
    session: Session, topic: str, group: str, to: str, create: bool, dry_run: bool, form: str
) -> None:
    """Move a consumer group to different offsets.

    You don't need to stop the group's members or jobs. They continue from the new offsets.
    """
    body = {"start_from": _start_of(to), "dry_run": dry_run}
    if not create:
        session.client.call(Ops.get_group(topic, group))
    _print_moves(form, topic, group, session.client.call(Ops.put_group(topic, group, body=body)))


@click.command()
@click.argument("topic", type=TOPIC)
@click.argument("group")
@click.option(
    "--partition",
    type=click.IntRange(0, limits.TOPIC_PARTITIONS - 1),
    required=True,
    help="The partition to skip records in.",
)
@click.option(
    "--count",
    type=click.IntRange(1),
    default=1,
    show_default=True,
    help="How many offsets to skip.",
)
@_DRY_RUN
@output_option
@pass_session
def skip(session: Session, /, topic: str, group: str, form: str, **body: Any) -> None:
    """Make a consumer group skip its next records in a partition."""
    answer = session.client.call(Ops.skip_records(topic, group, body=body))
    _print_moves(form, topic, group, answer)


@click.command("delete-group")
@click.argument("topic", type=TOPIC)
@click.argument("group")
@pass_session
def delete_group(session: Session, topic: str, group: str) -> None:
    """Delete an unused consumer group and its offsets."""
    backlog = backlog_text(*session.client.run(backlog_of(topic, group)))
    session.client.call(Ops.delete_group(topic, group))
    plain = f"stream/{topic}/group/{group} deleted"
    say_done(f"Deleted the group {group} of the stream {topic}.", plain=plain)
    if backlog:
        note(f"The group still had {backlog}.")


def _start_of(text: str) -> str | dict[str, int]:
    from actors.core.spec.quantity import duration_ms, moment_ms

    if text in ("earliest", "latest") or moment_ms(text) is not None:
        return text
    if _OFFSETS.fullmatch(text):
        pairs = [pair.split("=") for pair in text.split(",")]
        return {str(int(number)): int(offset) for number, offset in pairs}
    if (ago_ms := duration_ms(text)) is None:
        raise Failure(
            f"{text!r} is not a valid value for --to",
            remedy="Give earliest, latest, 2026-12-01T09:00:00Z, 2h, or offsets as in 0=17,1=4.",
            exit_code=USAGE,
        )
    return datetime.fromtimestamp(max(0, time.time() - ago_ms / 1000), UTC).isoformat()


def _print_moves(form: str, topic: str, group: str, body: GroupMovedJson) -> None:
    if form in ("table", "wide"):
        print_lines(item_lines(form, _MOVES, body["partitions"]))
    else:
        print_one(form, body, name=f"stream/{topic}/group/{group}")
    if body["dry_run"]:
        note("dry run: nothing was changed")


COMMANDS: Final = (groups, reset, skip, delete_group)
