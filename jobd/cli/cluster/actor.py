"""`jobctl actor`: list and inspect the live actors of a node."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import click

from actors.errors import NotFound
from jobd.cli.base.complete import ACTOR, NODE
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.details import facts, paragraph, sections, summary
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.values import as_facts
from jobd.cli.base.drawing.words import count, span
from jobd.cli.base.options import cursor_option
from jobd.cli.base.output import output_option, print_items, print_one
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.whole_lists import read_list
from jobd.cli.cluster.node_names import known_node_id, node_id
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import ActorJson


_COLUMNS: Final[tuple[Column[ActorJson], ...]] = (
    ("ADDRESS", lambda item: item["address"]),
    ("STATE", lambda item: item["state"]),
    ("MAILBOX", lambda item: str(item["mailbox"])),
    ("HANDLED", lambda item: str(item["handled"])),
    ("RATE", lambda item: f"{item['rate']:.1f}/s"),
    ("BUSY", lambda item: f"{item['handler_s']:.1f}s"),
    ("RESTARTS", lambda item: str(item["restarts"])),
)
_WIDE: Final[tuple[Column[ActorJson], ...]] = (
    ("CLASS", lambda item: item["class"]),
    ("LAST ERROR", lambda item: item["last_error"] or ""),
)
_LAYOUT: Final[Layout[ActorJson]] = Layout(
    cells={"STATE": cells.state(), "RESTARTS": cells.text("restarts")},
    drop=("BUSY", "HANDLED", "RATE", "MAILBOX"),
    empty="No actors match.",
)


_node_option = click.option(
    "--node",
    type=NODE,
    help="The id or name of the node to inspect.  [default: the node you are connected to]",
)


@click.group()
def actor() -> None:
    """Inspect the actors inside a node."""


def _id(session: Session, reference: str | None) -> str | None:
    return None if reference is None else node_id(session, reference)


@actor.command("list")
@click.option(
    "--prefix", default="", help="Only actors whose address starts with this prefix, such as /slot."
)
@click.option(
    "--limit",
    type=click.IntRange(1, 500),
    default=500,
    show_default=True,
    help="The maximum number of results.",
)
@cursor_option
@_node_option
@output_option
@pass_session
def list_(
    session: Session,
    prefix: str,
    limit: int,
    cursor: str | None,
    node: str | None,
    form: str,
) -> None:
    """List actors with their mailbox sizes, message rates and restarts."""
    query = {"prefix": prefix, "limit": limit, "cursor": cursor, "node": _id(session, node)}
    body = read_list(session.client, Ops.list_actors(**query), form)
    print_items(
        form, body, kind="actor", columns=_COLUMNS, wide=_WIDE, key="address", layout=_LAYOUT
    )


@actor.command()
@click.argument("address", type=ACTOR)
@_node_option
@output_option
@pass_session
def get(session: Session, address: str, node: str | None, form: str) -> None:
    """Show what the actor at ADDRESS is doing.

    These actors give a report: /scheduler, /slot/N, /run/ID, /partition/TOPIC/N, /replica and
    /gpus. ADDRESS can begin with a node, as in pc/slot/0. Without a node, a run or a partition is
    asked on its owner.
    """
    try:
        body = session.client.call(Ops.get_actor(address.lstrip("/"), node=_id(session, node)))
    except NotFound:  # the slash is optional, so `slot/0` is an address even if a node is `slot`
        first, _, path = address.partition("/")
        named = known_node_id(session, first) if first and path and node is None else None
        if named is None:
            raise
        body = session.client.call(Ops.get_actor(path, node=named))
    print_one(form, body, name=f"actor{body['address']}", screen=_screen)


def _screen(body: ActorJson) -> list[str]:
    where = f"on {body['node_name']} " if body["node_name"] else ""
    state, text = body["state"], f"{where}is {body['state']}"
    if body.get("stuck"):
        state, text = "problem", f"{where}is stuck"
    heading = [*summary(state, body["address"], text), *paragraph(body.get("summary"), "  ")]
    rows = as_facts({field: body[field] for field in ("parent", "class", "mailbox", "restarts")})
    rows["Handled"] = f"{count(body['handled'], 'message')} in {span(body['handler_s'])}"
    rows["Rate"] = f"{body['rate']:.1f}/s"
    details = facts(body.get("details", {}))
    return sections([*heading, *paragraph(body["last_error"], "  ")], details, facts(rows))
