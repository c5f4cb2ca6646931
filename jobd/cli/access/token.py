"""`jobctl token`: manage API tokens."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final

import click

from actors.core.security.token_chains import comes_from
from actors.errors import Forbidden, JobdError, NotFound, Unauthenticated
from jobd.cli.access.token_changes import SHOWN_PER_KIND, note_changes
from jobd.cli.base.client import Client
from jobd.cli.base.complete import TOKEN
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.words import relative
from jobd.cli.base.ending import shown_id
from jobd.cli.base.failure import NOT_FOUND, of_error
from jobd.cli.base.minting import mint_token
from jobd.cli.base.output import age, note, output_option, print_items, print_one, warn
from jobd.cli.base.remarks import say_changed, say_done
from jobd.cli.base.session import Session, pass_session
from jobd.client.endpoints import Endpoint, Ops
from jobd.client.token_names import token_id_of
from jobd.client.work_notices import shown_notices

if TYPE_CHECKING:
    from jobd.client.json_views import (
        InviteJson,
        JoinTokenJson,
        MintedJson,
        NewInviteJson,
        PageJson,
        ProviderJson,
        TokenJson,
    )


SCOPES: Final = click.Choice(["read", "run", "write", "host", "admin"])
only_option = click.option(
    "--only",
    metavar="KIND/NAME",
    multiple=True,
    help="Instead of scopes, allow only app/NAME, job/NAME, pipeline/NAME or trigger/NAME. "
    "Repeatable.",
)


def permissions(scopes: tuple[str, ...], only: tuple[str, ...]) -> dict[str, Any]:
    """Return the part of a request that says what a new token may do."""
    if bool(scopes) == bool(only):
        raise click.UsageError("give either --scope or --only")
    return {"only": only} if only else {"scopes": scopes}


def allowed(item: InviteJson | TokenJson) -> str:
    """Return the scopes of a token or an invite, or its grants if it is narrow."""
    return ",".join(item["scopes"] or item["only"])


def note_grant_warnings(made: MintedJson | NewInviteJson | ProviderJson) -> None:
    """Print the warnings about the grants of a new token or invite."""
    for notice in shown_notices(made):
        warn(notice)


_TOKENS: Final[tuple[Column[TokenJson], ...]] = (
    ("ID", lambda item: item["id"]),
    ("NAME", lambda item: item["name"]),
    ("SCOPES", allowed),
    ("AGE", lambda item: age(item["created_at"])),
    ("EXPIRES", lambda item: item["expires_at"] or "never"),
)
_LAYOUT: Final[Layout[TokenJson]] = Layout(
    cells={"ID": cells.short_id(), "EXPIRES": lambda item: relative(item["expires_at"]) or "never"},
    drop=("AGE",),
    shorten=(
        "NAME",
        "SCOPES",
    ),
)
_CREDENTIALS: Final[dict[str, Endpoint[PageJson[Any]]]] = {
    "invite": Ops.list_invites,
    "join-token": Ops.list_join_tokens,
    "token": Ops.list_tokens,
}


@click.group()
def token() -> None:
    """Create, list, update and revoke API tokens."""


@token.command()
@click.argument("name")
@click.option(
    "--scope",
    "scopes",
    type=SCOPES,
    multiple=True,
    help="A scope to grant to the token. Repeatable.",
)
@only_option
@click.option(
    "--ttl", metavar="DURATION", help="Make the token expire after this long, such as 30d."
)
@output_option
@pass_session
def create(
    session: Session,
    name: str,
    scopes: tuple[str, ...],
    only: tuple[str, ...],
    ttl: str | None,
    form: str,
) -> None:
    """Create an API token.

    Without the scope host, the token's jobs are isolated from the node's files.

    The token is shown only once. With --only it is a narrow token, which can start the pipelines
    and call the apps and servers that you name, and can read and cancel only its own work.
    """
    body = {"name": name} | permissions(scopes, only) | ({"ttl": ttl} if ttl else {})
    made = mint_token(session.client, Ops.create_token, Ops.revoke_token, body)
    note_grant_warnings(made)
    if form == "table":
        click.echo(made["token"])
        say_done(f"Created the token {name}. Save it now, because it can't be shown again.")
    else:
        print_one(form, made, name=f"token/{made['id']}")


@token.command("list")
@output_option
@pass_session
def list_(session: Session, form: str) -> None:
    """List API tokens, without their secret values."""
    page = session.client.call(Ops.list_tokens())
    names = {item["id"]: item["name"] for item in page["items"]}

    def creator(item: TokenJson) -> str:
        chain = item["created_by"]
        return f"{chain[-1]} ({names.get(chain[-1], 'deleted')})" if chain else ""

    print_items(
        form, page, kind="token", columns=_TOKENS, layout=_LAYOUT, wide=(("CREATED BY", creator),)
    )


@token.command()
@click.argument("references", metavar="NAME|ID...", type=TOKEN, nargs=-1, required=True)
@click.option(
    "--host/--no-host",
    default=None,
    help="Give it the scope host, or take that scope away.",
)
@pass_session
def update(session: Session, references: tuple[str, ...], host: bool | None) -> None:
    """Let a token run code as a node's user, or isolate its jobs.

    The work that the token has already saved keeps running as it is, until somebody saves it again.
    """
    if host is None:
        raise click.UsageError("give either --host or --no-host")
    client = session.client
    for token_id in [client.run(token_id_of(reference)) for reference in references]:
        client.call(Ops.update_token(token_id, body={"host": host}))
        say_changed(f"token/{shown_id(token_id)}", "updated")


@token.command()
@click.argument("reference", metavar="NAME|ID", type=TOKEN)
@click.option(
    "--recursive",
    is_flag=True,
    help="Also revoke the tokens that it has created, directly or indirectly, except for yours.",
)
@click.option(
    "--replace-with",
    "successor",
    metavar="NAME|ID",
    type=TOKEN,
    help="Hand its jobs and definitions over to this token. This also works after a revocation.",
)
@pass_session
def revoke(session: Session, reference: str, recursive: bool, successor: str | None) -> None:
    """Revoke an API token, or withdraw an invite.

    Its sessions, login links and unused invites end too. The tokens that it has created are listed,
    and stay valid unless you add --recursive, which you can also do later. Its jobs and definitions
    are listed too. They keep running, but can no longer call JobD unless you add --replace-with.
    Without that option, the command also lists every change that the revoked tokens have made, and
    you can repeat it with the full id to see that list again.

    You need the id if several tokens have the name, or if the token has replaced a namesake.
    """
    if successor is not None and (recursive or not successor):
        raise click.UsageError("--replace-with needs an id, and can't be combined with --recursive")
    client = session.client
    token_id = client.run(token_id_of(reference))
    if successor is None:
        revoke_all(client, [token_id], recursive=recursive)
    else:
        _revoke(client, token_id, recursive=False, successor=client.run(token_id_of(successor)))


def revoke_all(client: Client, ids: list[str], *, recursive: bool) -> None:
    """Revoke tokens, and only then list their changes, which may take a while."""
    family = {*ids} | {
        item["id"]
        for item in client.call(Ops.list_tokens())["items"]
        if any(comes_from(item.get("created_by", ()), each) for each in ids)
    }
    try:
        for token_id in ids:
            _revoke(client, token_id, recursive=recursive)
    except NotFound:
        _note_changes(client, family)
        raise
    _note_changes(client, family)


def _note_changes(client: Client, family: set[str]) -> None:
    try:
        tokens = client.call(Ops.list_tokens())["items"]
    except (Unauthenticated, Forbidden):
        note("To list the token's changes, revoke it again with another admin token.")
    else:
        note_changes(client, family, {item["id"] for item in tokens if not _has_expired(item)})


def _revoke(
    client: Client, token_id: str, *, recursive: bool, successor: str | None = None
) -> None:
    before, work = _offspring(client, token_id), _dependents(client, token_id)
    try:
        client.call(Ops.revoke_token(token_id, recursive=recursive or None, replace_with=successor))
    except JobdError as refusal:
        if of_error(refusal) == NOT_FOUND:  # it was revoked earlier, or expired long ago
            _note_work(work, token_id)
            _note_valid(before, token_id, recursive=recursive)
        raise
    say_changed(f"token/{shown_id(token_id)}", "revoked")
    _note_work(work, token_id, successor)
    try:
        left = _offspring(client, token_id)
    except (Unauthenticated, Forbidden):
        left = [each for each in before if each.startswith("token/")]  # it has revoked itself
    for each in sorted(set(before) - set(left)):
        say_changed(each, "revoked")
        kind, _, own_id = each.partition(" ")[0].partition("/")
        if kind == "token":
            _note_work(_dependents(client, own_id), own_id)
    _note_valid(left, token_id, recursive=recursive)


def _dependents(client: Client, token_id: str) -> list[str]:
    """Describe the definitions and the unfinished work that depend on a token."""
    lines = []
    for each in (client.find(Ops.list_dependents(token_id)) or {"items": ()})["items"]:
        lines += [f"  {each['kind']}/{name}" for name in each["names"][:SHOWN_PER_KIND]]
        if (more := each["count"] - SHOWN_PER_KIND) > 0:
            lines.append(f"  and {more} more")
    return lines


def _note_work(work: list[str], token_id: str, successor: str | None = None) -> None:
    if work and successor:
        note(f"token/{successor} has taken over these definitions and unfinished jobs:", *work)
    elif work:
        note("These definitions and unfinished jobs depend on that token:", *work)
        note("They still run, but can't use JobD. Cancel or delete those that you don't know.")
        note(f"If they are all yours, run `jobctl token revoke {token_id} --replace-with ID`.")


def _note_valid(offspring: list[str], token_id: str, *, recursive: bool) -> None:
    if not offspring:
        return
    note("These credentials come from that token, and are still valid:")
    note(*(f"  {each}" for each in offspring))
    if not recursive:
        note(f"To revoke all but your own, run `jobctl token revoke --recursive {token_id}`.")


def _offspring(client: Client, token_id: str) -> list[str]:
    """Describe each unexpired credential that comes from a token."""
    described = []
    for kind, list_ in _CREDENTIALS.items():
        for item in client.call(list_())["items"]:
            if item["id"] == token_id or not comes_from(item.get("created_by", ()), token_id):
                continue
            if not _has_expired(item):
                details = f" ({item['name']}: {allowed(item)})" if "name" in item else ""
                described.append(f"{kind}/{item['id']}{details}")
    return described


def _has_expired(item: InviteJson | JoinTokenJson | TokenJson) -> bool:
    end = item["expires_at"]
    return end is not None and datetime.fromisoformat(end) <= datetime.now(UTC)
