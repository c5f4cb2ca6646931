"""`jobctl alert`: set up the hooks that report broken work."""

from __future__ import annotations

import json
import sys
from typing import TYPE_CHECKING, Final

import click

from actors.errors import InvalidInput, JobdError, PreconditionFailed
from actors.model.ids import own_secret
from jobd.api.base.failure import may_be_done
from jobd.cli.base.client import Client
from jobd.cli.base.complete import ALERT
from jobd.cli.base.drawing.layout import Column
from jobd.cli.base.failure import NOT_FOUND, USAGE, Failure
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.output import output_option, print_items, print_one
from jobd.cli.base.remarks import say_changed
from jobd.cli.base.session import Session, pass_session
from jobd.cli.triggers.hook import delete_hook, has_own_secret, last_delivery, send_test
from jobd.cli.triggers.hook_screen import ALERTS, hook_screen
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.endpoints import Ops
from jobd.client.flow import all_items

if TYPE_CHECKING:
    from jobd.client.json_views import HookDetailJson, HookJson


_COLUMNS: Final[tuple[Column[HookJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("PENDING", lambda item: str(item["pending"])),
    ("LAST", last_delivery),
    ("DISABLED", lambda item: item["disabled"]),
)
_name = click.argument("name", type=ALERT)


@click.group(cls=KindGroup)
def alert() -> None:
    """Get a message when work breaks and when it recovers.

    An alert is a hook, so `jobctl hook deliveries` lists its messages.
    """


@alert.command("add")
@click.argument("name")
@click.argument("url", metavar="URL|-")
@pass_session
def add_alert(session: Session, name: str, url: str) -> None:
    """Create an alert, or change its URL, and send a test message.

    URL is an Apprise URL, such as ntfys://ntfy.example.org/jobs. It is stored as the secret
    alert-NAME. Use `-` to read it from stdin, which keeps a password out of the process list.
    """
    url = (sys.stdin.read() if url == "-" else url).strip()
    client = session.client
    stored = client.find(Ops.get_hook(name))
    if stored is not None and not has_own_secret(stored):
        remedy = f"Choose another name, or run `jobctl hook delete {name}` first."
        raise Failure(f"there already is a hook {name}", remedy=remedy, exit_code=USAGE)
    if stored is None:
        _create(client, name, url)
    else:
        _put_url(client, own_secret(name), url, is_new=False)
    say_changed(f"hook/{name}", "created" if stored is None else "updated")
    send_test(session, name)


def _create(client: Client, name: str, url: str) -> None:
    secret = own_secret(name)
    try:
        _put_url(client, secret, url, is_new=True)
    except PreconditionFailed:
        raise Failure(
            f"the secret {secret}, in which this alert would store its URL, already exists",
            remedy=f"Choose another name, or run `jobctl secret delete {secret}` first.",
            exit_code=USAGE,
        ) from None
    hook = json.dumps({"alert": {"to": {"secret": secret}}}).encode()
    try:
        client.call(Ops.put_hook(name, body=hook).only_if(is_new=True))
    except JobdError as error:
        if not may_be_done(error):
            client.call(Ops.delete_secret(secret))
        raise


def _put_url(client: Client, secret: str, url: str, *, is_new: bool) -> None:
    """The node refuses a URL that can never work. A node of 0.9.0 lacks that check."""
    try:
        checked = Ops.put_secret(secret, body=url.encode(), alert_url=True)
        client.call(checked.only_if(is_new=is_new))
    except InvalidInput as error:
        if not error.message.startswith("unknown query parameter"):
            raise
        client.call(Ops.put_secret(secret, body=url.encode()).only_if(is_new=is_new))


@alert.command("list")
@output_option
@pass_session
def list_alerts(session: Session, form: str) -> None:
    """List alerts."""
    hooks = session.client.run(all_items(Ops.list_hooks(limit=500)))
    alerts = [each for each in hooks if each["format"] == "alert"]
    print_items(form, {"items": alerts}, kind="alert", columns=_COLUMNS, key="name", layout=ALERTS)


def show(session: Session, name: str, *, form: str) -> None:
    """Show an alert."""
    print_one(form, _find(session.client, name), name=f"alert/{name}", screen=hook_screen)


@alert.command("test")
@_name
@pass_session
def try_alert(session: Session, name: str) -> None:
    """Send a test message, and wait for the result."""
    send_test(session, _find(session.current, name)["name"])


@alert.command("delete")
@_name
@pass_session
def delete_alert(session: Session, name: str) -> None:
    """Delete an alert, and the secret in which `alert add` stored its URL."""
    delete_hook(session, _find(session.current, name))


def _find(client: Client, name: str) -> HookDetailJson:
    found = client.find(Ops.get_hook(name))
    if found is None or found["format"] != "alert":
        remedy = "`jobctl alert list` lists the alerts."
        raise Failure(f"there is no alert {name}", remedy=remedy, exit_code=NOT_FOUND)
    return found


add_verbs(alert, "alert")
