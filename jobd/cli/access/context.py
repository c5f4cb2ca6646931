"""`jobctl context`: manage saved cluster connections."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from typing import Any, Final

import click

from jobd.cli.access.invite import create
from jobd.cli.access.token import SCOPES, note_grant_warnings, only_option, permissions
from jobd.cli.base.client import Client
from jobd.cli.base.config_file import ConfigFile
from jobd.cli.base.context_name import CONTEXT
from jobd.cli.base.drawing.details import facts
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.values import as_facts
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.given_input import read_argument
from jobd.cli.base.output import note, output_option, print_items, print_one
from jobd.cli.base.remarks import say_changed, say_done, say_outcome
from jobd.cli.base.session import Session, pass_session
from jobd.client.endpoints import Ops
from jobd.discovery.choice import Found, Given, discover, filled
from jobd.discovery.contexts import LOCAL, Context
from jobd.discovery.places import host_of, urls_of

_PLACE: Final = re.compile(r"(?P<host>\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._-]+)(?P<port>:[0-9]{1,5})?")
_COLUMNS: Final[tuple[Column[Mapping[str, Any]], ...]] = (
    ("CURRENT", lambda item: "*" if item["current"] else ""),
    ("NAME", lambda item: item["name"]),
    ("URLS", lambda item: " ".join(item["urls"])),
    ("TOKEN", lambda item: item["token"]),
)
_LAYOUT: Final[Layout[Mapping[str, Any]]] = Layout(drop=("TOKEN",))


@click.group()
def context() -> None:
    """Manage saved cluster connections.

    A context stores a cluster's URLs and an API token under a name. The built-in context `local` is
    the node on this machine.
    """


@context.command("list")
@output_option
def list_(form: str) -> None:
    """List contexts.

    The built-in context `local` is the node on this machine.
    """
    config = ConfigFile.read(os.environ)
    items = [_shown(each, config) for each in (Context(LOCAL, (), None), *config.contexts.values())]
    print_items(
        form, {"items": items}, kind="context", columns=_COLUMNS, key="name", layout=_LAYOUT
    )


@context.command()
@click.argument("name", type=CONTEXT, required=False)
@output_option
@pass_session
def show(session: Session, name: str | None, form: str) -> None:
    """Show a context.

    Without NAME, show which node jobctl connects to and how it was chosen.
    """
    if name not in (None, LOCAL):
        config = ConfigFile.read(os.environ)
        print_one(
            form, _shown(config.context(name or ""), config), name=f"context/{name}", screen=_screen
        )
        return
    given = Given(context=LOCAL) if name else session.given
    found = discover(given, os.environ)
    body = {"source": found.source, "urls": list(found.urls), "token": _masked(found.token)}
    print_one(form, body, name=found.source, screen=_screen)


def _screen(context: dict[str, Any]) -> list[str]:
    others = {field: value for field, value in context.items() if field != "urls"}
    return facts({"URL": context["urls"], **as_facts(others)})


@context.command()
@click.argument("name")
@click.argument("urls", metavar="URL…", nargs=-1, required=True)
@click.option(
    "--token-file", metavar="FILE|-", help="Read the API token from a file, or from stdin with `-`."
)
@click.option("--use", "use_it", is_flag=True, help="Also make this the current context.")
@pass_session
def add(
    session: Session, name: str, urls: tuple[str, ...], token_file: str | None, use_it: bool
) -> None:
    """Add a context, or replace the context with this name.

    If you give the URLs of several nodes in a cluster, jobctl tries the next URL when a node is
    unreachable. The token is taken from --token-file, `jobctl --token` or JOBD_TOKEN, in that
    order.
    """
    token = os.environ.get("JOBD_TOKEN") if session.given.token is None else session.given.token
    if token_file is not None:
        token = read_argument(f"@{token_file}").decode().strip()
    config = ConfigFile.read(os.environ)
    config.add(
        Context(
            name, tuple(url for text in urls for url in urls_of(text)), filled("the token", token)
        )
    )
    if use_it:
        config.current = name
    config.write()
    plain = f"context/{name} added{', and in use' if use_it else ''}"
    say_done(f"Added the context {name}{', which is now in use' if use_it else ''}.", plain=plain)


@context.command()
@click.argument("name", type=CONTEXT)
def use(name: str) -> None:
    """Switch to a context.

    Use `local` to switch back to the node on this machine.
    """
    config = ConfigFile.read(os.environ)
    if name != LOCAL:
        config.context(name)
    config.current = name
    config.write()
    say_outcome(f"context/{name} is in use")


@context.command()
@click.argument("name", type=CONTEXT)
def delete(name: str) -> None:
    """Delete a context.

    If you delete the current context, jobctl switches to `local`.
    """
    config = ConfigFile.read(os.environ)
    config.context(name)
    del config.contexts[name]
    if config.current == name:
        config.current = LOCAL
    config.write()
    say_changed(f"context/{name}", "deleted")


@context.command()
@click.argument("name", type=CONTEXT)
@click.argument("place", metavar="HOST[:PORT]")
@click.option("--from", "old", metavar="HOST", help="The old host, if the context has several.")
def move(name: str, place: str, old: str | None) -> None:
    """Change a node's address in a context from `jobctl login`.

    PORT is the port of the node's public listener, and stays the same by default. The context is
    changed only if a node of the same cluster responds at the new address.
    """
    config = ConfigFile.read(os.environ)
    before = config.context(name)
    new = _PLACE.fullmatch(place)
    if not before.ca:
        remedy = "Replace its URLs with `jobctl context add`."
        raise Failure(
            f"context {name!r} was not created by `jobctl login`", remedy=remedy, exit_code=USAGE
        )
    if new is None:
        raise click.UsageError(f"{place!r} is not HOST or HOST:PORT")
    hosts = sorted(set(map(host_of, before.urls)))
    if old not in hosts and (old is not None or len(hosts) > 1):
        raise click.UsageError(f"use --from to say which host has moved: {', '.join(hosts)}")
    old = old or hosts[0]
    moved = {
        url: f"https://{new['host']}{new['port'] or url.rpartition(old)[2]}"
        for url in before.urls
        if host_of(url) == old
    }
    Client(lambda: Found("given", tuple(moved.values()), None, before.ca)).request(
        "GET", "/healthz"
    )
    urls = tuple(dict.fromkeys(moved.get(url, url) for url in before.urls))
    addresses = tuple(
        each.replace(f"{old}:", f"{new['host']}:") if host_of(each) == old else each
        for each in before.addresses
    )
    config.add(before._replace(urls=urls, addresses=addresses))
    config.write()
    say_outcome(f"context/{name} now uses {' '.join(urls)}")


@context.command()
@click.option(
    "--scope",
    "scopes",
    type=SCOPES,
    multiple=True,
    help="A scope to grant to the new token. Repeatable.",
)
@only_option
@click.option("--name", default="ci", show_default=True, help="The name of the new token.")
@pass_session
def export(session: Session, scopes: tuple[str, ...], only: tuple[str, ...], name: str) -> None:
    """Create credentials for CI, and print them as environment variables.

    This creates another token and client key, so your own stay on this machine. With the variables,
    jobctl and the Python client need no context. You need the scope admin.
    """
    from actors.core.security.invite_text import parse_person_invite
    from jobd.cli.access.login import Secrets, accept
    from jobd.tls.pinned import inline

    body, client = {"name": name, "ttl": "10m"} | permissions(scopes, only), session.client
    invited = create(client, Ops.create_invite, body)
    note_grant_warnings(invited)
    invite = parse_person_invite(invited["invite"] or "")
    ca = inline(client.call(Ops.get_ca())["certificate"])
    made, _ = accept(client, invite, Secrets.draw(), name=name, ca=ca)
    variables = {
        "JOBD_URL": ",".join(made.urls),
        "JOBD_CA": made.ca,
        "JOBD_ADDRESS": ",".join(made.addresses),
        "JOBD_KEY": made.key,
        "JOBD_TOKEN": made.token,
    }
    click.echo("\n".join(f"{variable}={value}" for variable, value in variables.items()))
    note(f"  JOBD_TOKEN and JOBD_KEY are secret. `jobctl token revoke {invite.id}` revokes both.")


def _shown(each: Context, config: ConfigFile) -> dict[str, Any]:
    return {
        "name": each.name,
        "current": each.name == config.current,
        "urls": list(each.urls),
        "token": _masked(each.token),
    }


def _masked(token: str | None) -> str:
    """A token's id, without its secret."""
    return f"{token.rpartition('_')[0]}_…" if token else ""
