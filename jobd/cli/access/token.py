"""`jobctl token`: manage API tokens."""

from __future__ import annotations

from typing import Any, Final

import click

from jobd.cli.base.complete import TOKEN
from jobd.cli.base.output import Column, age, note, output_option, print_items, print_one
from jobd.cli.base.session import Session, pass_session

SCOPES: Final = click.Choice(["read", "run", "write", "admin"])
only_option = click.option(
    "--only",
    metavar="pipeline/NAME|trigger/NAME",
    multiple=True,
    help="Instead of scopes, allow only this pipeline or on-demand server. Repeatable.",
)


def permissions(scopes: tuple[str, ...], only: tuple[str, ...]) -> dict[str, Any]:
    """Return the part of a request that says what a new token may do."""
    if bool(scopes) == bool(only):
        raise click.UsageError("give either --scope or --only")
    return {"only": only} if only else {"scopes": scopes}


def allowed(item: dict[str, Any]) -> str:
    """Return the scopes of a token or an invite, or its grants if it is narrow."""
    return ",".join(item["scopes"] or item["only"])


def note_grant_warnings(made: dict[str, Any]) -> None:
    """Print the warnings about the grants of a new token or invite."""
    for warning in made.get("warnings", ()):  # older nodes send none
        note(f"jobctl: warning: {warning}")


_TOKENS: Final[tuple[Column, ...]] = (
    ("ID", lambda item: item["id"]),
    ("NAME", lambda item: item["name"]),
    ("SCOPES", allowed),
    ("AGE", lambda item: age(item["created_at"])),
    ("EXPIRES", lambda item: item["expires_at"] or "never"),
)


@click.group()
def token() -> None:
    """Create, list and revoke API tokens."""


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

    The token is shown only once. With --only it is a narrow token, which can start the pipelines
    and call the servers that you name, and can read and cancel only its own runs.
    """
    body = {"name": name} | permissions(scopes, only) | ({"ttl": ttl} if ttl else {})
    made = session.client.request("POST", "/tokens", body=body).json
    note_grant_warnings(made)
    if form == "table":
        click.echo(made["token"])
    else:
        print_one(form, made, name=f"token/{made['id']}")


@token.command("list")
@output_option
@pass_session
def list_(session: Session, form: str) -> None:
    """List API tokens, without their secret values."""
    print_items(form, session.client.get("/tokens"), kind="token", columns=_TOKENS)


@token.command()
@click.argument("token_id", metavar="ID", type=TOKEN)
@pass_session
def revoke(session: Session, token_id: str) -> None:
    """Revoke the API token with this id.

    Its sessions end too. Tokens, invites and definitions that it has created keep working; `jobctl
    audit --actor ID` lists those changes.
    """
    session.client.request("DELETE", f"/tokens/{token_id}")
    note(f"token/{token_id} revoked")
