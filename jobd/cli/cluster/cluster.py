"""`jobctl cluster`: show consensus status, and manage members, join tokens and client keys."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import click

from actors.core.text.placement_advice import NODE_REMOVED
from actors.errors import JobdError
from jobd.cli.base.complete import NODE
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.details import facts, sections, summary, warnings
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.lists import list_lines
from jobd.cli.base.drawing.words import as_sentence, capitalized, count, span, state_label
from jobd.cli.base.ending import shown_id
from jobd.cli.base.failure import CONFLICT, Failure
from jobd.cli.base.minting import mint_token
from jobd.cli.base.output import (
    heard,
    note,
    output_option,
    print_items,
    print_lines,
    print_one,
    table_lines,
)
from jobd.cli.base.remarks import say_changed, say_done, say_outcome
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.watch import watch, watch_option
from jobd.cli.cluster.adopt import adopt, release
from jobd.cli.cluster.ca import ca
from jobd.cli.cluster.node_names import node_id
from jobd.cli.cluster.removal import remove_node
from jobd.cli.cluster.retention import retention
from jobd.client.change_notices import warn_of_fragile_cluster
from jobd.client.endpoints import Ops
from jobd.client.flow import all_items
from jobd.client.operation import Operation
from jobd.client.short_ids import id_with_end

if TYPE_CHECKING:
    from jobd.client.json_views import (
        AttentionItemJson,
        ClientKeyJson,
        ClusterJson,
        JoinTokenJson,
        MemberJson,
    )


_MEMBERS: Final[tuple[Column[MemberJson], ...]] = (
    ("ID", lambda item: item["id"]),
    ("NAME", lambda item: item["name"]),
    ("ROLE", lambda item: item["role"]),
    ("STATE", lambda item: _state(item)),
    ("VERSION", lambda item: item["version"]),
    ("HEARD", lambda item: heard(item["heard_ms"])),
    ("EXECUTED", lambda item: str(item["executed"])),
    ("LAG", lambda item: str(item["lag"])),
    ("ADDRESS", lambda item: item["address"]),
)
_MEMBERS_LAYOUT: Final[Layout[MemberJson]] = Layout(
    cells={"ID": cells.short_id(), "STATE": lambda item: state_label(_state(item))},
    hide=("EXECUTED",),
    drop=("ID", "LAG", "HEARD", "ADDRESS"),
)
_KEYS: Final[tuple[Column[ClientKeyJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("CREATED", lambda item: item["created_at"]),
    ("KEY", lambda item: item["key"]),
)
_KEYS_LAYOUT: Final[Layout[ClientKeyJson]] = Layout(
    cells={"CREATED": cells.relative("created_at")},
    drop=("CREATED",),
    empty="There are no client keys.",
    create="jobctl cluster key put NAME KEY",
)
_TOKENS: Final[tuple[Column[JoinTokenJson], ...]] = (
    ("ID", lambda item: item["id"]),
    ("CREATED", lambda item: item["created_at"]),
    ("EXPIRES", lambda item: item["expires_at"]),
)
_TOKENS_LAYOUT: Final[Layout[JoinTokenJson]] = Layout(
    cells={
        "ID": cells.short_id(),
        "EXPIRES": cells.relative("expires_at"),
        "CREATED": cells.relative("created_at"),
    },
    empty="There are no join tokens.",
    create="jobctl cluster token create",
)


@click.group(invoke_without_command=True)
@watch_option
@output_option
@click.pass_context
def cluster(ctx: click.Context, watching: bool, form: str) -> None:
    """Show the cluster's status and manage its members.

    Without a subcommand, this shows the epoch, the quorum and how far each member has caught up.
    """
    if ctx.invoked_subcommand is not None:
        return
    client = ctx.ensure_object(Session).client
    lines = _screen if is_screen(form) else _lines
    if watching:
        watch(client, form, Ops.get_cluster(), lines=lines)
        return
    body = client.call(Ops.get_cluster())
    if form == "table":
        print_lines(lines(body))
    else:
        print_one(form, body, name="cluster")


@cluster.command()
@output_option
@pass_session
def members(session: Session, form: str) -> None:
    """List the cluster's voters and workers."""
    body = session.client.call(Ops.get_cluster())
    if form in ("table", "wide", "name"):
        print_items(
            form,
            {"items": body["members"]},
            kind="node",
            columns=_MEMBERS,
            layout=_MEMBERS_LAYOUT,
            key="name",
        )
    else:
        print_one(form, body, name="cluster")


@cluster.command()
@click.argument("reference", metavar="NODE", type=NODE)
@output_option
@pass_session
def add(session: Session, reference: str, form: str) -> None:
    """Promote a worker to a voter.

    The change of voters starts a new epoch.
    """
    body = {"node": node_id(session, reference)}
    made = session.client.call(Ops.add_member(body=body))
    if form == "table":
        say_outcome(f"node/{reference} is a voter as of epoch {made['epoch']}")
    else:
        print_one(form, made, name="cluster")
    warn_of_fragile_cluster(made["warning"])


@cluster.command()
@click.argument("references", metavar="NODE…", type=NODE, nargs=-1, required=True)
@click.option("--yes", is_flag=True, help="Don't ask for confirmation.")
@pass_session
def remove(session: Session, references: tuple[str, ...], yes: bool) -> None:
    """Demote voters to workers, or remove dead nodes.

    A voter that is up loses its vote and continues as a worker. A node that is permanently gone is
    also removed from the cluster. The change of voters starts a new epoch.

    Removing a node revokes its admin token, and lists the secrets that it could decrypt. If only
    that node has some data, the command lists it first, and asks if you are at a terminal.
    """
    for reference in references:
        member = node_id(session, reference, of_any=True)
        remove_node(session, member, asks=not yes)
        node = session.client.find(Ops.get_node(member))
        if node is None or node["state"] != "up":
            say_changed(f"node/{reference}", "removed")
        else:
            say_outcome(f"node/{reference} has lost its vote, and continues as a worker")
            note(
                "  Its admin token still works. To remove the node, stop it and run "
                f"`jobctl cluster remove {reference}`.",
            )
    for item in _lost_places(session):
        note(as_sentence(capitalized(item["detail"])))
    if exposed := _exposed_secrets(session):
        note(
            f"A removed node had the key for these secrets: {', '.join(exposed)}",
            "  Unless you wipe its disk, give them new values with `jobctl secret put`.",
        )
    if lost := _lost(session, Ops.list_datasets(), "name"):
        note(
            f"No node has these datasets any more: {', '.join(lost)}",
            "  Push them again before you wipe the disk of a removed node.",
        )
    if lost := _lost(session, Ops.list_workspaces(), "folder"):
        note(
            f"Only a removed node has the workspaces of these folders: {', '.join(lost)}",
            "  Keep the work/ of its data directory, so that they return when it joins again.",
        )


@cluster.command()
@click.argument("reference", metavar="NODE", type=NODE)
@pass_session
def demote(session: Session, reference: str) -> None:
    """Demote a voter to a worker.

    The node must be up. The change of voters starts a new epoch.
    """
    node = session.client.call(Ops.get_node(node_id(session, reference)))
    if node["role"] == "worker":
        raise Failure(
            f"node/{reference} is already a worker",
            exit_code=CONFLICT,
        )
    if node["state"] != "up":
        raise Failure(
            f"node/{reference} isn't up, so it can't continue as a worker",
            remedy=f"If the node will never return, run `jobctl cluster remove {reference}`.",
            exit_code=CONFLICT,
        )
    click.get_current_context().invoke(remove, references=(reference,))


def _lost_places(session: Session) -> list[AttentionItemJson]:
    """Return the items about the saved work that has lost its node."""
    try:
        items = session.client.call(Ops.list_attention())["items"]
    except JobdError:  # the token may have been that of the removed node
        return []
    return [item for item in items if item["problem"] == NODE_REMOVED]


def _exposed_secrets(session: Session) -> list[str]:
    try:
        return _names_with(session, Ops.list_secrets(), "exposed")
    except JobdError as failure:  # for example, the token was that of the removed node
        note(f"The secrets that a removed node could read can't be listed: {failure.message}")
        return []


def _lost(session: Session, listed: Operation[Any], name: str) -> list[str]:
    try:
        return _names_with(session, listed, "lost", name)
    except JobdError:  # the token was revoked as above
        return []


def _names_with(
    session: Session, listed: Operation[Any], flag: str, name: str = "name"
) -> list[str]:
    items = session.client.run(all_items(listed))
    return [item[name] or item["id"] for item in items if item.get(flag)]


cluster.add_command(adopt)
cluster.add_command(release)
cluster.add_command(ca)
cluster.add_command(retention)


@cluster.group()
def token() -> None:
    """Manage the single-use tokens that let new nodes join."""


@token.command("create")
@click.option(
    "--ttl", default="1h", show_default=True, help="How long the token is valid, such as 10m."
)
@click.option("-q", "--quiet", is_flag=True, help="Print only the token.")
@output_option
@pass_session
def token_create(session: Session, ttl: str, quiet: bool, form: str) -> None:
    """Create a token that lets one new node join.

    The token is shown only once.
    """
    made = mint_token(session.client, Ops.create_join_token, Ops.revoke_join_token, {"ttl": ttl})
    if form == "table":
        click.echo(made["token"])
        if not quiet:
            note(
                "  Use it to start the new node: `jobd start --join HOST:PORT --join-token-file "
                "FILE`."
            )
    else:
        print_one(form, made, name=f"join-token/{made['id']}")


@token.command("list")
@output_option
@pass_session
def token_list(session: Session, form: str) -> None:
    """List unused join tokens."""
    body = session.client.call(Ops.list_join_tokens())
    print_items(form, body, kind="join-token", columns=_TOKENS, layout=_TOKENS_LAYOUT)


@token.command("revoke")
@click.argument("ids", metavar="ID…", nargs=-1, required=True)
@pass_session
def token_revoke(session: Session, ids: tuple[str, ...]) -> None:
    """Revoke join tokens."""
    for reference in ids:
        token_id = session.client.run(id_with_end("join_token", reference)) or reference
        session.client.call(Ops.revoke_join_token(token_id))
        say_changed(f"join-token/{shown_id(token_id)}", "revoked")


@cluster.group()
def key() -> None:
    """Manage the client keys that every node accepts on its cluster port."""


@key.command("list")
@output_option
@pass_session
def key_list(session: Session, form: str) -> None:
    """List the accepted client keys."""
    body = session.client.call(Ops.list_client_keys())
    print_items(form, body, kind="client-key", columns=_KEYS, layout=_KEYS_LAYOUT, key="name")


@key.command("put")
@click.argument("name")
@click.argument("key")
@pass_session
def key_put(session: Session, name: str, key: str) -> None:
    """Accept a client's public KEY under the name NAME.

    Generate the key on the client's machine with `jobd keys new --client FILE`.
    """
    session.client.call(Ops.put_client_key(name, body={"key": key}))
    say_done(f"Stored the client key {name}.", plain=f"client-key/{name} put")


@key.command("delete")
@click.argument("names", metavar="NAME…", nargs=-1, required=True)
@pass_session
def key_delete(session: Session, names: tuple[str, ...]) -> None:
    """Revoke client keys.

    Their connections close within seconds.
    """
    for name in names:
        session.client.call(Ops.delete_client_key(name))
        say_changed(f"client-key/{name}", "deleted")


def _state(member: MemberJson) -> str:
    """Return a member's state. Without a majority, a dead node is never recorded as lost."""
    return "silent" if member["state"] == "up" and not member["alive"] else str(member["state"])


def _screen(body: ClusterJson) -> list[str]:
    quorums = body["quorums"]
    if body["reachable"]:
        heading = summary("ok", "The cluster", "has a quorum")
    else:
        since = f" for {span(body['isolated_ms'] / 1000)}" if body["isolated_ms"] else " yet"
        heading = summary("lost", "This node", f"has not reached a quorum{since}")
    needed = quorums["voters"] - quorums["tolerates"]
    voters = count(quorums["voters"], "voter")
    rows = {
        "Quorum": f"{needed} of {voters}; {quorums['tolerates_now'] or 'none'} may fail",
        "Level": f"{body['level']} (cluster schema version)",
        "Id": body["cluster"],
    }
    members = list_lines(_MEMBERS_LAYOUT, body["members"], _MEMBERS)
    return sections(heading, warnings([body["warning"]]), members, facts(rows))


def _lines(body: ClusterJson) -> list[str]:
    """Return the cluster for a pipe: a few lines, then its members."""
    quorums, consensus = body["quorums"], body["consensus"]
    isolated_s = body["isolated_ms"] / 1000
    not_so = f"not for {isolated_s:.0f} s" if isolated_s else "not yet"
    reach = "yes" if body["reachable"] else not_so
    names = {member["id"]: member["name"] for member in body["members"]}
    return [
        f"mode       {body['mode']}, epoch {body['epoch']} of {body['cluster'] or 'no cluster id'}",
        f"quorum     {quorums['voters'] - quorums['tolerates']} of {quorums['voters']} voters"
        f" (fast path {quorums['fast']}), {quorums['tolerates_now']} may fail; reachable: {reach}",
        f"recovery   coordinated by {names.get(body['leader'], body['leader'])}",
        f"commands   {consensus['executed']} executed; {consensus['fast']} fast,"
        f" {consensus['slow']} slow, {consensus['recovered']} recovered by this node",
        (
            f"stability  {consensus['stable_lag']} commands waiting, the oldest for "
            f"{consensus['unstable_ms']} ms"
        ),
        f"level      {body['level']} (cluster schema version)",
        *([f"warning    {body['warning']}"] if body["warning"] else []),
        "",
        *table_lines(_MEMBERS, body["members"]),
    ]
