"""`jobctl schedule`: manage schedules."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING, Final

import click

from jobd.cli.base.complete import SCHEDULE
from jobd.cli.base.drawing import cells, words
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.words import relative, span, state_label
from jobd.cli.base.health_columns import HEALTH_COLUMNS, health_label, readable
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.options import (
    cursor_option,
    follow_option,
    input_option,
    limit_option,
    wait_option,
)
from jobd.cli.base.output import (
    age,
    local_time,
    note,
    output_option,
    print_items,
    print_lines,
    print_one,
    table_lines,
    time_until,
)
from jobd.cli.base.remarks import remark
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.whole_lists import read_list
from jobd.cli.jobs.starting import print_started
from jobd.cli.pipelines.start_command import add_start
from jobd.cli.triggers.backfill import backfill_input, see_backfill_end, start_backfill
from jobd.cli.verbs.definition_screens import print_definition
from jobd.cli.verbs.deleting import add_delete
from jobd.cli.verbs.pausing import add_pause_and_resume
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import (
        FireJson,
        PreviewedFireJson,
        ScheduleDetailJson,
        ScheduleJson,
        UpcomingFireJson,
    )


_COLUMNS: Final[tuple[Column[ScheduleJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("STATE", lambda item: item["state"]),
    ("WHEN", lambda item: when(item)),
    ("NEXT", lambda item: local_time(item["next_at"])),
    ("LAST", lambda item: _last(item)),
    ("FIRES", lambda item: str(item["fires"])),
    ("MISSED", lambda item: str(item["missed"] + item["skipped"])),
    *HEALTH_COLUMNS,
)
_WIDE: Final[tuple[Column[ScheduleJson], ...]] = (
    ("STARTS", lambda item: item["starts"]),
    ("RUNNING", lambda item: ",".join(item["running"])),
    ("QUEUED", lambda item: str(item["queued"])),
    ("AGE", lambda item: age(item["created_at"])),
)
_LAYOUT: Final[Layout[ScheduleJson]] = Layout(
    cells={
        "WHEN": lambda item: _local_rule(item),
        "NEXT": lambda item: _next(item),
        "MISSED": lambda item: str(item["missed"] + item["skipped"] or ""),
        "HEALTH": health_label,
    },
    hide=("STATE",),
    drop=("FIRES", "SUCCEEDED", "LAST", "MISSED"),
    shorten=("WHEN", "HEALTH"),
    empty="There are no schedules.",
    create='jobctl job create NAME --cron "0 2 * * *" -- COMMAND',
)
_UPCOMING: Final[tuple[Column[UpcomingFireJson], ...]] = (
    ("SCHEDULE", lambda item: item["schedule"]),
    ("NOMINAL", lambda item: local_time(item["nominal"])),
    ("DUE", lambda item: time_until(item["due_at"])),
)
_UPCOMING_LAYOUT: Final[Layout[UpcomingFireJson]] = Layout(
    cells={"NOMINAL": cells.when("nominal"), "DUE": cells.relative("due_at")},
    titles={"NOMINAL": "TIME"},
    empty="No runs are scheduled.",
)
_PREVIEW: Final[tuple[Column[PreviewedFireJson], ...]] = (
    ("NOMINAL", lambda item: item["nominal"]),
    ("LOCAL", lambda item: item["local"]),
    ("NOTE", lambda item: item["note"]),
)
_PREVIEW_LAYOUT: Final[Layout[PreviewedFireJson]] = Layout(
    cells={
        "NOMINAL": cells.when("nominal", seconds=True),
        "LOCAL": lambda fire: f"{datetime.fromisoformat(fire['local']):%a %H:%M:%S %Z}",
    },
    titles={"NOMINAL": "YOUR TIME", "LOCAL": "IN ITS ZONE"},
    shorten=("NOTE",),
)
_FIRES: Final[tuple[Column[FireJson], ...]] = (
    ("NOMINAL", lambda item: item["nominal"]),
    ("OUTCOME", lambda item: _outcome(item)),
    ("REASON", lambda item: item["reason"]),
    ("COUNT", lambda item: str(item["count"]) if item["count"] else "many"),
    ("STARTED", lambda item: item["started"] or ""),
    ("DETAIL", lambda item: item["detail"]),
)
_name = click.argument("name", type=SCHEDULE)


@click.group(cls=KindGroup)
def schedule() -> None:
    """Manage schedules.

    To create a schedule, use `jobctl job create --cron` or `jobctl apply`.
    """


@schedule.command("list")
@limit_option
@cursor_option
@output_option
@pass_session
def list_schedules(session: Session, limit: int, cursor: str | None, form: str) -> None:
    """List schedules, sorted by name."""
    body = read_list(session.client, Ops.list_schedules(limit=limit, cursor=cursor), form)
    print_items(
        form, body, kind="schedule", columns=_COLUMNS, wide=_WIDE, key="name", layout=_LAYOUT
    )


@schedule.command()
@click.option(
    "--limit",
    type=click.IntRange(1, 100),
    default=20,
    show_default=True,
    help="The maximum number of results.",
)
@output_option
@pass_session
def upcoming(session: Session, limit: int, form: str) -> None:
    """List the next scheduled runs across all schedules.

    Unless you set --limit, a terminal shows at most three runs of each schedule.
    """
    source = click.get_current_context().get_parameter_source("limit")
    is_capped = source is click.core.ParameterSource.DEFAULT and is_screen(form)
    body = session.client.call(
        Ops.list_upcoming(limit=limit, per_schedule=3 if is_capped else None)
    )
    print_items(
        form, body, kind="schedule", columns=_UPCOMING, key="schedule", layout=_UPCOMING_LAYOUT
    )
    if is_capped and body["items"]:
        remark("Each schedule shows up to three runs. For more, set --limit.")


def show(session: Session, name: str, *, form: str) -> None:
    """Show a schedule, what it is waiting for, and the results of its recent runs."""
    body = session.client.call(Ops.get_schedule(name))
    if form == "table":
        body.pop("runs_on", None)  # its health has the node
    if form not in ("table", "wide"):
        print_one(form, body, name=f"schedule/{name}")
        return
    left_out = ("recent", "reasons", "spec", "last", "recurrence")
    fields = {key: value for key, value in readable(form, body).items() if key not in left_out}
    print_definition(session.client, form, f"schedule/{name}", fields, _facts(body))
    if is_screen(form):
        return
    print_lines(f"why: {reason['message']}" for reason in body["reasons"])
    if body["recent"]:
        click.echo()
        print_lines(table_lines(_FIRES, body["recent"]))


def _facts(body: ScheduleDetailJson) -> dict[str, list[str]]:
    unusual = [reason for reason in body["reasons"] if reason["code"] not in ("waiting", "paused")]
    return {
        "Status": [reason["message"] for reason in unusual],
        "Running": [words.short(work) for work in body["running"]],
        "Backfills": [
            f"{backfill['id']}, done until {words.when(backfill['done_until'])}"
            for backfill in body["backfills"]
        ],
        "Recent runs": [_fire_line(fire) for fire in body["recent"]],
    }


def _fire_line(fire: FireJson) -> str:
    repeats = "" if fire["count"] == 1 else f"{fire['count'] or 'many'} times"
    is_paused = fire["reason"] == "paused"
    state = "paused" if is_paused else _outcome(fire)
    cause = "" if fire["started"] or is_paused else words.words(fire["reason"])
    details = words.joined(words.short(fire["started"]), repeats, cause, fire["detail"])
    return f"{words.when(fire['nominal'])}  {words.state_label(state)}  {details}"


@schedule.command()
@_name
@click.option(
    "--count",
    type=click.IntRange(1, 100),
    default=10,
    show_default=True,
    help="How many run times to show.",
)
@click.option(
    "--around-dst",
    is_flag=True,
    help="Show the runs around the next two daylight saving time changes.",
)
@click.option(
    "--after", metavar="TIME", help="Show the runs after this time, such as 2026-12-01T09:00:00Z."
)
@output_option
@pass_session
def preview(
    session: Session, name: str, count: int, around_dst: bool, after: str | None, form: str
) -> None:
    """Show a schedule's next run times, including the local time in its time zone."""
    query = {"count": count, "around_dst": around_dst or None, "after": after}
    body = session.client.call(Ops.preview_schedule(name, **query))
    if not body["items"]:
        note("no upcoming clock changes" if around_dst else "the schedule has no more runs")
    print_items(form, body, kind="fire", columns=_PREVIEW, key="nominal", layout=_PREVIEW_LAYOUT)


@schedule.command()
@_name
@click.option(
    "--from",
    "from_",
    metavar="DATE|TIME",
    required=True,
    help="The first day in the schedule's time zone, such as 2026-11-01, or a time such as "
    "2026-11-01T09:00:00Z.",
)
@click.option("--to", metavar="DATE|TIME", required=True, help="The last day or time, inclusive.")
@click.option(
    "--at-once", is_flag=True, help="Start each job without waiting for the previous job to finish."
)
@click.option(
    "--idempotency-key",
    metavar="KEY",
    help="Repeating the command with the same key within 24 hours doesn't start a second backfill.",
)
@input_option
@wait_option
@follow_option
@output_option
@pass_session
def backfill(
    session: Session,
    name: str,
    from_: str,
    to: str,
    at_once: bool,
    inputs: tuple[str, ...],
    wait: bool,
    follow: bool,
    idempotency_key: str | None,
    form: str,
) -> None:
    """Run a schedule for a past time range and print the backfill's id.

    One job is started for each scheduled time in the range. `jobctl cancel ID` stops the backfill.
    """
    body = {"from": from_, "to": to, "at_once": at_once}
    if inputs:
        body |= backfill_input(session.client, name, inputs)
    request = Ops.backfill_schedule(name, body=body).with_key(idempotency_key)
    if wait or follow:
        raise SystemExit(see_backfill_end(session.current, name, request, follow=follow))
    made = start_backfill(session.client, name, request)
    print_started(session.client, form, made, "backfill")


def when(item: ScheduleJson) -> str:
    """Return when a schedule fires, in one cell."""
    if item["at"]:
        return f"at {item['at']}"
    if item["every_ms"]:
        return f"every {item['every_ms'] / 1000:g}s"
    text = " | ".join(item["cron"])
    return text if item["timezone"] == "UTC" else f"{text} {item['timezone']}"


def _outcome(fire: FireJson) -> str:
    return str(fire.get("result") or fire["outcome"])


def _local_rule(item: ScheduleJson) -> str:
    if item["at"]:
        return f"once, {cells.when('at')(item)}"
    if item["every_ms"]:
        return f"every {span(item['every_ms'] / 1000)}"
    return f"{' | '.join(item['cron'])} ({item['timezone']})"


def _next(item: ScheduleJson) -> str:
    return relative(item["next_at"]) if item["state"] == "active" else state_label(item["state"])


def _last(item: ScheduleJson) -> str:
    last = item["last"]
    return f"{_outcome(last)} {age(last['at'])} ago" if last is not None else ""


add_start(schedule, "fire", "Run a schedule's job or pipeline now, and print the id.")
add_delete(schedule, "Delete a schedule.\n\nJobs that it has already started continue.")
add_pause_and_resume(
    schedule,
    "Pause a schedule until you resume it.",
    "Resume a paused schedule.\n\nRuns that were due during the pause are skipped.",
)
add_verbs(schedule, "schedule")
