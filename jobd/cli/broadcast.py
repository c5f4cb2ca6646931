"""`jobctl broadcast`: run a job on every node, and follow, inspect or cancel it."""

from __future__ import annotations

import json
import math
import sys
from collections.abc import Callable, Iterable
from contextlib import nullcontext
from typing import TYPE_CHECKING, Any, Final

import click

from actors.errors import InvalidSpec
from jobd.cli.base.client import Client
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.details import paragraph, prose, sections, summary
from jobd.cli.base.drawing.display import coloured, is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.values import value_text
from jobd.cli.base.drawing.words import short
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.options import cursor_option, follow_option, limit_option, wait_option
from jobd.cli.base.output import (
    age,
    cell,
    item_lines,
    note_warnings,
    output_option,
    print_items,
    print_lines,
    print_one,
    rejected_spec,
    state,
    warn,
)
from jobd.cli.base.remarks import is_watched, say_changed, say_done
from jobd.cli.base.screen_reads import printed_id
from jobd.cli.base.session import Session, Target, pass_session
from jobd.cli.base.watch import Screen
from jobd.cli.base.whole_lists import read_list
from jobd.cli.jobs.follow import poll
from jobd.cli.jobs.leaving import staying_with
from jobd.cli.jobs.several_logs import print_logs
from jobd.cli.pipelines.run_ending import end_broadcast
from jobd.cli.specs.broadcast_spec import broadcast_options, make_broadcast
from jobd.cli.specs.spec_command import ARGV, SpecCommand
from jobd.cli.verbs.targets import OPEN_BROADCAST
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.endpoints import Ops
from jobd.client.retry import outlasting
from jobd.client.work_notices import shown_notices

if TYPE_CHECKING:
    from jobd.client.json_views import (
        BroadcastDetailJson,
        BroadcastJson,
        NodeResultJson,
    )


_ENDED: Final = ("succeeded", "failed", "cancelled")
_GROUPS: Final = ("ok", "failed", "missing", "pending")
_COLOURS: Final = {"ok": "green", "running": "cyan", "failed": "red", "missing": "yellow"}
_COLUMNS: Final[tuple[Column[BroadcastJson], ...]] = (
    ("ID", lambda item: item["group_id"]),
    ("NAME", lambda item: item["name"]),
    ("STATE", state),
    ("OK", lambda item: "{ok}/{total}".format_map(item["counts"])),
    ("REDUCE", lambda item: item["strategy"]),
    ("AGE", lambda item: age(item["created_at"])),
)
_NODES_LAYOUT: Final[Layout[NodeResultJson]] = Layout(
    cells={
        "STATE": cells.state(),
        "JOB": cells.short_id("job"),
        "OUTPUT": lambda node: value_text(node["output"]) or _outcome(node),
    },
    shorten=("OUTPUT",),
)
_LAYOUT: Final[Layout[BroadcastJson]] = Layout(
    cells={"ID": cells.short_id("group_id"), "STATE": cells.state()},
    drop=("REDUCE",),
    shorten=("NAME",),
    empty="No broadcasts were found.",
    create="jobctl broadcast run --wait -- uname",
)
_WIDE: Final[tuple[Column[BroadcastJson], ...]] = (("DETAIL", lambda item: item["detail"]),)


@click.group(cls=KindGroup)
def broadcast() -> None:
    """Run a job on every node and combine the outputs."""


@broadcast.command(
    cls=SpecCommand,
    examples={
        "Show the load of every node.": "jobctl broadcast run --wait -- uptime",
        "Add up their cores.": "jobctl broadcast run --reduce sum --wait 'nproc >$JOBD_OUTPUT'",
        "Collect the values that JavaScript returns.": (
            "jobctl broadcast run --wait --code 'function main(ctx) { return ctx.job.nodeId }'"
        ),
    },
    sections={
        "Common options": "--wait --follow --reduce --node-label --exclude --timeout --name",
        "What to run": "--file --code --module --image --input --env --env-file --secret --set",
        "Rollout": "--count --percent --stagger --max-unavailable --min-success",
    },
)
@click.argument("words", nargs=-1, metavar="[COMMAND]...")
@click.option(
    "-f", "--file", help="Read the spec from a YAML or JSON file, or from stdin with `-`."
)
@broadcast_options
@click.option(
    "--idempotency-key",
    "key",
    help="Repeating the command with the same key doesn't start a second broadcast.",
)
@wait_option
@follow_option
@click.option("-w", "short_wait", is_flag=True, hidden=True, help="The same as --wait.")
@output_option
@pass_session
def run(session: Session, /, file: str | None, key: str | None, form: str, **options: Any) -> None:
    """Start a broadcast and print its id.

    A broadcast can run a command, JavaScript or a container. A command writes its output as JSON to
    the file $JOBD_OUTPUT, and JavaScript returns it.
    """
    stays = [options.pop(flag) for flag in ("wait", "follow", "short_wait")]
    spec = make_broadcast(session, file, click.get_current_context().meta[ARGV], options)
    try:
        body = session.client.call(Ops.start_broadcast(body=spec, wait="0").with_key(key))
    except InvalidSpec as error:
        raise rejected_spec(file, error) from None
    note_warnings(file, [warning | {"line": 0} for warning in body.get("spec_warnings", ())])
    if any(stays):
        _follow(session.client, body["group_id"], form)
    elif form in ("table", "wide"):
        click.echo(printed_id(session.client, body["group_id"]))
        say_done("Started the broadcast.")
    else:
        _print(form, body)


def show(session: Session, group_id: str, *, watching: bool, wait: bool, form: str) -> None:
    """Show a broadcast's nodes and result.

    BROADCAST is a name, an id, or the start or the last six characters of an id. A name selects the
    newest broadcast with that name.
    """
    if watching or wait:
        _follow(session.client, group_id, form)
        return
    body = session.client.call(Ops.get_broadcast(group_id))
    _print(form, body)
    if body["detail"] and form in ("table", "wide") and not is_screen(form):
        print_lines([f"{body['state']}: {body['detail']}"])
    if form in ("table", "wide"):
        for notice in shown_notices(body):
            warn(notice)


@broadcast.command("list")
@click.option(
    "--state",
    multiple=True,
    type=click.Choice([*OPEN_BROADCAST, *_ENDED]),
    help="Only broadcasts in this state. Repeatable.",
)
@click.option("--name", help="Only broadcasts with this name.")
@limit_option
@cursor_option
@output_option
@pass_session
def list_(session: Session, /, form: str, **query: Any) -> None:
    """List broadcasts, newest first."""
    body = read_list(session.client, Ops.list_broadcasts(**query), form)
    print_items(
        form, body, kind="broadcast", columns=_COLUMNS, wide=_WIDE, key="group_id", layout=_LAYOUT
    )


def logs(
    session: Session, group_id: str, *, follow: bool, since: str | None, tail: int | None
) -> None:
    """Print the logs of a broadcast's jobs, one node after another.

    With --follow, this waits for the broadcast to finish first.
    """
    client = session.client
    body = _ended(client, group_id, None) if follow else client.call(Ops.get_broadcast(group_id))
    nodes = sorted(
        (node for group in _GROUPS for node in body[group]), key=lambda node: node["name"]
    )
    names = {node["job"]: node["name"] for node in nodes if node["job"]}
    print_logs(session, names, follow=False, since=since, tail=tail)


def wait(
    session: Session, group_id: str, deadline: float | None
) -> tuple[BroadcastDetailJson, int]:
    """Wait for broadcasts to finish, and exit with 0 only if they all succeed."""
    ended = _ended(session.client, group_id, deadline)
    return ended, end_broadcast(ended)


def _ended(client: Client, group_id: str, deadline: float | None) -> BroadcastDetailJson:
    read, remedy = Ops.get_broadcast(group_id), f"`jobctl get {group_id}` shows its nodes."
    with outlasting(deadline_s=deadline or math.inf):
        return poll(client, read, _ENDED, deadline, what=f"broadcast {group_id}", remedy=remedy)


def cancel(session: Session, targets: list[Target], *, reason: str) -> None:
    """Cancel broadcasts and their jobs."""
    for each in targets:
        body = session.client.call(Ops.cancel_broadcast(each.name, body={"reason": reason}))
        key = f"broadcast/{printed_id(session.client, body['group_id'])}"
        if is_screen() and is_watched():
            say_changed(key, "cancelled")
        else:
            click.echo(f"{key} {state(body)}")


def _follow(client: Client, group_id: str, form: str) -> None:
    """Show a broadcast at its end, on a terminal meanwhile too, and exit as it did."""
    is_live = form in ("table", "wide") and sys.stdout.isatty()
    nodes: dict[str, NodeResultJson] = {}
    with (
        staying_with(group_id, "broadcast"),
        Screen() if is_live else nullcontext() as screen,
    ):
        for event, _, data in client.stream(Ops.stream_broadcast(group_id)):
            if is_live and event == "node":
                nodes[data["node"]] = data
            elif screen is not None and event in ("progress", "end"):
                has_end_line = event == "end" and is_watched()  # which gives the outcome
                screen.draw(_lines(data, nodes.values(), form, with_summary=not has_end_line))
            if event == "end":
                break
    if not is_live:
        _print(form, data)
    raise SystemExit(end_broadcast(data))


def _print(form: str, body: BroadcastDetailJson) -> None:
    if form in ("table", "wide"):
        print_lines(broadcast_lines(body, form))
    else:
        print_one(form, body, name=f"broadcast/{body['group_id']}")


def broadcast_lines(body: BroadcastDetailJson, form: str = "table") -> list[str]:
    """Return a broadcast as its state, a table of its nodes, and its result."""
    return _lines(body, [node for group in _GROUPS for node in body[group]], form)


def _lines(
    body: BroadcastDetailJson,
    nodes: Iterable[NodeResultJson],
    form: str,
    *,
    with_summary: bool = True,
) -> list[str]:
    counts = ", ".join(f"{n} {group}" for group in _GROUPS if (n := body["counts"][group]))
    columns: tuple[Column[NodeResultJson], ...] = (
        ("NODE", lambda node: node["name"]),
        ("STATE", lambda node: coloured(node["state"], _COLOURS.get(node["state"]))),
        ("JOB", lambda node: node["job"]),
        ("OUTPUT", _outcome),
    )
    table = item_lines(form, columns, sorted(nodes, key=lambda node: node["name"]), _NODES_LAYOUT)
    if not is_screen(form):
        heading = f"broadcast/{body['group_id']} {body['name']} {state(body)}: {counts}"
        return [heading, *table, *_results(body, _value)]
    results = [] if body.get("is_empty") else prose(_results(body, value_text))
    if not with_summary:
        return sections(table, results)
    text = f"({short(body['group_id'])}) {body['state']}: {counts}"
    first = [*summary(body["state"], body["name"], text), *paragraph(body["detail"], "  ")]
    return sections(first, table, results)


def _results(body: BroadcastDetailJson, as_text: Callable[[Any], str]) -> list[str]:
    lines = []
    if body["state"] == "succeeded":
        lines.append(f"{body['strategy']}: {as_text(body['result'])}")
    elif body["counts"]["ok"] and body["partial_result"] is not None:
        lines.append(f"{body['strategy']} (partial): {as_text(body['partial_result'])}")
    if body.get("conflicts"):
        lines.append(f"conflicts: {', '.join(body['conflicts'])}")
    return lines


def _outcome(node: NodeResultJson) -> str:
    if node["output_omitted"]:
        return "too large to show; run `jobctl job output JOB`"
    if line := node.get("last_line"):
        return f"(log) {line}"
    return (
        str(node["detail"] or node["reason"]) if node["output"] is None else _value(node["output"])
    )


def _value(value: Any) -> str:
    return cell(json.dumps(value, ensure_ascii=False))


add_verbs(broadcast, "broadcast")
