"""`jobctl pool`: show the Ray and Kubernetes clusters in which jobs can run."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import click

from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.details import facts, sections, summary
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.lists import list_lines
from jobd.cli.base.drawing.words import joined, mark, state_label, tally, words
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.output import (
    field_lines,
    item_lines,
    note,
    output_option,
    print_items,
    print_lines,
    print_one,
    table_lines,
    without,
)
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.watch import watch, watch_option
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import (
        PoolDetailJson,
        PoolJson,
        PoolLargestJson,
        PoolPageJson,
        PoolWaitJson,
    )


_POOLS: Final[tuple[Column[PoolJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("KIND", lambda item: item["kind"]),
    ("HOLDER", lambda item: item["holder_name"]),
    ("STATE", lambda item: item["problem"]["code"] if item["problem"] else "ready"),
    ("SLOTS", lambda item: _slots(item)),
    ("RUNNING", lambda item: str(item["running"]) if item["kind"] else ""),
    ("WAITING", lambda item: str(item["waiting"]) if item["kind"] else ""),
    ("QUEUED", lambda item: str(item["queued"])),
)
_WIDE: Final[tuple[Column[PoolJson], ...]] = (
    ("AHEAD", lambda item: str(item["ahead"] or "")),
    ("LARGEST", lambda item: _largest(item["largest"])),
    ("VERSION", lambda item: item["version"]),
)
_LAYOUT: Final[Layout[PoolJson]] = Layout(
    cells={"STATE": lambda item: _state_label(item)}, drop=("KIND", "HOLDER", "SLOTS")
)
_WAITS: Final[tuple[Column[PoolWaitJson], ...]] = (
    ("JOB", lambda item: item["job"]),
    ("TASK", lambda item: str(item["task"])),
    ("WAITING FOR", lambda item: item["message"]),
)
_WAITS_LAYOUT: Final[Layout[PoolWaitJson]] = Layout(
    cells={"JOB": cells.short_id("job")}, shorten=("WAITING FOR",)
)


@click.group(cls=KindGroup)
def pool() -> None:
    """Show the Ray and Kubernetes clusters in which jobs can run."""


@pool.command("list")
@watch_option
@output_option
@pass_session
def list_(session: Session, watching: bool, form: str) -> None:
    """List the pools, their attempts and their problems.

    WAITING attempts have been handed over to the pool, which has not started them yet. QUEUED
    attempts are still in JobD's queue.
    """
    columns = [*_POOLS, *_WIDE] if form == "wide" else _POOLS
    if watching:
        rows = lambda body: [*item_lines(form, columns, body["items"], _LAYOUT), *_remarks(body)]  # noqa: E731
        watch(session.client, form, Ops.list_pools(), lines=rows)
        return
    body = session.client.call(Ops.list_pools())
    print_items(form, body, kind="pool", columns=columns, key="name", layout=_LAYOUT)
    if form in ("table", "wide") and (remarks := _remarks(body)):
        note(*remarks)


def show(session: Session, name: str, *, form: str) -> None:
    """Show a pool, and what each of its waiting attempts is waiting for."""
    body = session.client.call(Ops.get_pool(name))
    if is_screen(form) or form not in ("table", "wide"):
        print_one(form, body, name=f"pool/{name}", screen=_screen)
        return
    waits, problem = body["waits"], body["problem"]
    fields = without(body, "waits", "holder_name") | {
        "holder": body["holder_name"],
        "largest": _largest(body["largest"]),
        "problem": problem and problem["message"],
    }
    print_lines([*field_lines(form, fields), *(["", *table_lines(_WAITS, waits)] if waits else [])])


def _screen(item: PoolDetailJson) -> list[str]:
    heading = summary("ready", item["name"], "is ready")
    if problem := item["problem"]:
        heading = summary("problem", item["name"], f"has a problem: {problem['message']}")
    rows = {
        "Kind": joined(item["kind"], item["version"], by=" "),
        "Holder": item["holder_name"],
        "Slots": _slots(item),
        "Attempts": tally(
            {state: item[state] for state in ("running", "waiting", "queued", "unfit")}
        ),
        "Largest": _largest(item["largest"]),
    }
    return sections(heading, facts(rows), list_lines(_WAITS_LAYOUT, item["waits"], _WAITS))


def _state_label(item: PoolJson) -> str:
    problem = item["problem"]
    return mark("problem", words(problem["code"])) if problem else state_label("ready")


def _slots(item: PoolJson) -> str:
    return f"{item['running'] + item['waiting']}/{item['slots']}" if item["kind"] else ""


def _largest(most: PoolLargestJson) -> str:
    memory = most["memory_bytes"]
    amounts = {"cpu": most["cpu"], "GiB": memory and memory / 2**30, "gpu": most["gpu"]}
    return ", ".join(f"{amount:g} {unit}" for unit, amount in amounts.items() if amount is not None)


def _remarks(body: PoolPageJson) -> list[str]:
    lines = [] if body["items"] else ["no node has a pool in execution.pools of its configuration"]
    for item in body["items"]:
        if item["problem"]:
            lines.append(f"pool {item['name']}: {item['problem']['message']}")
        if item["unfit"]:
            lines.append(
                f"pool {item['name']}: {item['unfit']} of the queued attempts can never run there; "
                "`jobctl job why` gives the reason"
            )
    return lines


add_verbs(pool, "pool")
