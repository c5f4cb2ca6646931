"""`jobctl invite` and `jobctl login`: let a person or a node in with a single text."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import click

from jobd.cli.access.token import SCOPES, allowed
from jobd.cli.base.client import Client
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.ending import shown_id
from jobd.cli.base.output import note, output_option, print_items, print_one
from jobd.cli.base.session import Session, pass_session
from jobd.client.endpoints import Endpoint, Ops
from jobd.discovery import is_loopback
from jobd.discovery.places import host_of
from jobd.release.line import JOIN_NOTES, LOGIN_NOTES

if TYPE_CHECKING:
    from jobd.client.json_views import InviteJson, NewInviteJson


DEFAULT_SCOPES: Final = ("read", "run", "write")
_COLUMNS: Final[tuple[Column[InviteJson], ...]] = (
    ("ID", lambda item: item["id"]),
    ("NAME", lambda item: item["name"]),
    ("SCOPES", allowed),
    ("EXPIRES", lambda item: item["expires_at"]),
)
_LAYOUT: Final[Layout[InviteJson]] = Layout(
    cells={"ID": cells.short_id(), "EXPIRES": cells.relative("expires_at")},
    shorten=("SCOPES",),
    empty="There are no open invites.",
    create="jobctl invite NAME",
)


@click.command()
@click.argument("name", required=False)
@click.option("--node", "for_node", is_flag=True, help="Invite a node instead of a person.")
@click.option(
    "--scope",
    "scopes",
    type=SCOPES,
    multiple=True,
    help="A scope to grant to the person. Repeatable.  [default: read, run and write]",
)
@click.option(
    "--ttl",
    metavar="DURATION",
    default="24h",
    show_default=True,
    help="How long the invite can be used.",
)
@click.option("--list", "listing", is_flag=True, help="List the unused invites of people.")
@output_option
@pass_session
def invite(
    session: Session,
    name: str | None,
    for_node: bool,
    scopes: tuple[str, ...],
    ttl: str,
    listing: bool,
    form: str,
) -> None:
    """Invite a person or a node to the cluster.

    NAME becomes the name of the person's token. An invite works once, and anyone who has it can use
    it, so send it as you would send a password. Only the invite is printed to stdout. Unless
    pip installed the node, you also get a line that installs JobD on the other machine.
    """
    if sum((name is not None, for_node, listing)) != 1:
        raise click.UsageError("give exactly one of a NAME, --node and --list")
    if scopes and name is None:
        raise click.UsageError("--scope applies only to the invite of a person")
    if listing:
        print_items(
            form,
            session.client.call(Ops.list_invites()),
            kind="invite",
            columns=_COLUMNS,
            layout=_LAYOUT,
        )
        return
    if name is None:
        made = create(session.client, Ops.create_node_invite, {"ttl": ttl})
        use, revoke = "jobd install --join INVITE", "jobctl cluster token revoke"
    else:
        body = {"name": name, "scopes": scopes or DEFAULT_SCOPES, "ttl": ttl}
        made = create(session.client, Ops.create_invite, body)
        use, revoke = "jobctl login INVITE", "jobctl token revoke"
    if form != "table":
        print_one(form, made, name=f"invite/{made['id']}")
        return
    click.echo(made["invite"])
    if line := made.get("install_line"):
        note("", f"  On the other machine, run this line before {made['expires_at']}:", "")
        note(f"  {line}", "", *(f"  {text}" for text in (JOIN_NOTES if for_node else LOGIN_NOTES)))
    elif for_node and _is_local(made["invite"] or ""):
        note(
            "  Other machines can't use this invite, because it has only loopback addresses.",
            "  To let them join, set cluster.bind and cluster.advertise on a node, and restart it.",
        )
    else:
        note(f"  On the other machine, run `{use}` before {made['expires_at']}.")
    note(f"  To withdraw the invite, run `{revoke} {shown_id(made['id'])}`.")


def _is_local(text: str) -> bool:
    from actors.core.security.invite_text import parse_node_invite  # it loads msgspec

    return all(is_loopback(host_of(address)) for address, _ in parse_node_invite(text).nodes)


@click.command()
@click.argument("words", metavar="INVITE|FILE|-|URL", nargs=-1)
@click.option("--name", help="The name of the new context.  [default: the cluster's host name]")
@click.option("--sso", is_flag=True, help="Sign in through the cluster's identity provider.")
@click.option("--provider", metavar="NAME", help="The identity provider, if there are several.")
@click.option(
    "--id-token", metavar="FILE|-", help="Sign in with a CI system's ID token instead of a browser."
)
@pass_session
def login(
    session: Session,
    words: tuple[str, ...],
    name: str | None,
    sso: bool,
    provider: str | None,
    id_token: str | None,
) -> None:
    """Log in to a cluster with an invite or single sign-on.

    Give the invite itself, a file that contains it, or `-` to read it from stdin. This saves a
    context and makes it the current one. jobctl, the Python client and `jobd repl` then use it. If
    the login is interrupted, run the same command again.

    With --sso, give the cluster's URL, or nothing to sign in to the current context again. If the
    cluster uses its own CA, set JOBD_CA to a file with the output of `jobctl cluster ca`.
    """
    if sso:
        from jobd.cli.access.sign_in import sign_in

        given = session.given._replace(url=",".join(words)) if words else session.given
        sign_in(given, name, provider or "", id_token)
        return
    if provider or id_token:
        raise click.UsageError("--provider and --id-token need --sso")
    if not words or words[0].startswith(("https://", "http://")):
        raise click.UsageError("give an invite, or --sso and the cluster's URL")
    from jobd.cli.access.login import log_in  # it loads msgspec and ZeroMQ

    log_in(" ".join(words), name)


def create(
    client: Client, endpoint: Endpoint[NewInviteJson], body: dict[str, Any]
) -> NewInviteJson:
    """Create an invite. If the first response is lost, its replay has none, so create another."""
    while True:
        made = client.call(endpoint(body=body))
        if made["invite"] is not None:
            return made
