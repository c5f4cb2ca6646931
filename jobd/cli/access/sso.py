"""`jobctl sso`: manage the identity providers of single sign-on."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import click

from actors.errors import InvalidInput
from jobd.cli.access import token
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.failure import INVALID_SPEC, NOT_FOUND, Failure
from jobd.cli.base.output import output_option, print_items, warn
from jobd.cli.base.remarks import say_changed
from jobd.cli.base.session import Session, pass_session
from jobd.cli.specs.job_spec import read_spec
from jobd.client.endpoints import Ops
from jobd.client.work_notices import shown_notices

if TYPE_CHECKING:
    from jobd.client.json_views import ProviderJson


_TEXTS: Final = frozenset(("audience", "client_id", "rules"))  # even if they look like numbers
_KEYS: Final = """\b
Keys:
  issuer          the provider's URL
  client_id       JobD's client id, if people sign in
  client_secret   {secret: NAME}, if the client has a secret
  client_auth     how to send the secret: basic, basic_unencoded or post
  request_scopes  the scopes to request besides openid
  name_claim      the claim that names a person
  trust_email     true, to accept addresses without email_verified
  audience        the audience of the ID tokens, if a CI system signs in
  ttl             how long a sign-in lasts, such as 8h
  ca              the certificate of a private CA, in PEM
  rules           a list, in which the first matching rule applies:
    claims        the values that the ID token's claims must have
    scopes        the scopes to give, such as [read, run]
    only          the grants to give instead of scopes
"""
_COLUMNS: Final[tuple[Column[ProviderJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("FOR", lambda item: "people" if "client_id" in item["spec"] else "CI"),
    ("ISSUER", lambda item: item["spec"]["issuer"]),
    ("RULES", lambda item: str(len(item["spec"]["rules"]))),
    ("TTL", lambda item: item["spec"]["ttl"]),
)
_LAYOUT: Final[Layout[ProviderJson]] = Layout(
    drop=("TTL", "RULES", "FOR"),
    empty="There are no identity providers.",
    create="jobctl sso put NAME FILE",
)


@click.group()
def sso() -> None:
    """Manage single sign-on with OpenID Connect."""


@sso.command(epilog=_KEYS)
@click.argument("name")
@click.argument("file", metavar="FILE|-")
@pass_session
def put(session: Session, name: str, file: str) -> None:
    """Create or replace an identity provider and its rules.

    The file is in YAML or JSON. Sign-ins that the new rules no longer allow end at once.
    """
    from actors.core.spec.document import read_document

    try:
        body = read_document(read_spec(file), file, _TEXTS).value
    except InvalidInput as error:
        remedy = "`jobctl sso put --help` lists every key."
        raise Failure(error.message, remedy=remedy, exit_code=INVALID_SPEC) from None
    stored = session.client.call(Ops.put_provider(name, body=body))
    token.note_grant_warnings(stored)
    say_changed(f"provider/{name}", "stored")


@sso.command("list")
@output_option
@pass_session
def list_(session: Session, form: str) -> None:
    """List identity providers.

    Add `-o yaml` to see their rules.
    """
    page = session.client.call(Ops.list_providers())
    print_items(form, page, kind="provider", columns=_COLUMNS, key="name", layout=_LAYOUT)
    for item in page["items"]:
        for notice in shown_notices(item):
            warn(notice, f"provider/{item['name']}")


@sso.command()
@click.argument("name")
@pass_session
def delete(session: Session, name: str) -> None:
    """Delete an identity provider, and end all of its sign-ins."""
    session.client.call(Ops.delete_provider(name))
    say_changed(f"provider/{name}", "deleted")


@sso.command()
@click.argument("name", metavar="PROVIDER:PERSON")
@click.option("--recursive", is_flag=True, help="Also revoke the tokens that they have created.")
@pass_session
def revoke(session: Session, name: str, recursive: bool) -> None:
    """Revoke all sign-ins of a person or a CI system.

    Give the name that `jobctl token list` shows. The person can sign in again unless you also
    remove them from the rules or at the provider.
    """
    client = session.client
    signed_in = [
        (item, (item["name"].partition(":")[0], item["subject"]))
        for item in client.call(Ops.list_tokens())["items"]
        if item.get("subject")
    ]
    accounts = {account for item, account in signed_in if item["name"] == name}
    if not accounts:
        remedy = "`jobctl token list` shows the names."
        raise Failure(f"nobody has signed in as {name}", remedy=remedy, exit_code=NOT_FOUND)
    ids = [item["id"] for item, account in signed_in if account in accounts]  # under any name
    own = client.call(Ops.get_session())["token_id"]
    token.revoke_all(client, sorted(ids, key=lambda each: each == own), recursive=recursive)
