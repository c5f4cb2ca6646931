"""`jobctl hook`: manage hooks and their deliveries."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Final

import click

from actors import limits
from actors.errors import Forbidden
from actors.model.ids import own_secret
from jobd.cli.base.complete import HOOK
from jobd.cli.base.deletion import warn_about_followers
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.failure import Failure
from jobd.cli.base.health_columns import HEALTH_COLUMN, readable
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.options import (
    cursor_option,
    limit_option,
)
from jobd.cli.base.output import age, note, output_option, print_items, print_lines, print_one
from jobd.cli.base.remarks import say_changed, say_outcome
from jobd.cli.base.resource_commands import ResourceCommands
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.whole_lists import read_list
from jobd.cli.triggers.hook_screen import HOOKS, hook_screen
from jobd.cli.verbs.deleting import add_delete
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.endpoints import Ops
from jobd.client.flow import all_items

if TYPE_CHECKING:
    from jobd.client.json_views import DeliveryJson, HookDetailJson, HookJson


_POLL_S: Final = 0.25


def last_delivery(item: HookJson) -> str:
    """Return when a hook last acted, and why that failed if it did."""
    failure = item.get("failure")
    return age(item["last_at"]) + (f" (failed: {failure})" if failure else "")


def _pending(item: HookJson) -> str:
    return str(item["pending"]) + (f" ({item['waits']})" if item.get("waits") else "")


_HOOKS: Final[tuple[Column[HookJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("ON", lambda item: ",".join(item["event"]["types"]) or "health"),
    ("DOES", lambda item: item["url"] or item["starts"] or "sends to a secret URL"),
    ("PENDING", _pending),
    ("LAST", last_delivery),
    ("DISABLED", lambda item: item["disabled"]),
    HEALTH_COLUMN,
)
_DELIVERIES: Final[tuple[Column[DeliveryJson], ...]] = (
    ("ID", lambda item: item["id"]),
    ("EVENT", lambda item: item["event_type"]),
    ("STATE", lambda item: item["state"]),
    ("ATTEMPTS", lambda item: str(item["attempts"])),
    ("STATUS", lambda item: str(item["status"] or "")),
    ("AGE", lambda item: age(item["created_at"])),
    ("DETAIL", lambda item: item["detail"]),
)
_DELIVERIES_LAYOUT: Final[Layout[DeliveryJson]] = Layout(
    cells={"STATE": cells.state()},
    drop=("STATUS", "ATTEMPTS", "EVENT"),
    shorten=("DETAIL",),
    empty="The hook has no deliveries.",
)


@click.group(cls=KindGroup)
def hook() -> None:
    """Manage hooks, which send webhooks or start jobs on events."""


ResourceCommands(hook, HOOK).add_list(Ops.list_hooks, _HOOKS, HOOKS, "List hooks.")


def show(session: Session, name: str, *, form: str) -> None:
    """Show a hook."""
    body = session.client.call(Ops.get_hook(name))
    if form == "table":
        body.pop("runs_on", None)  # its health has the node
    if is_screen(form):
        print_lines(hook_screen(body))
    else:
        print_one(form, readable(form, body), name=f"hook/{name}")


def has_own_secret(found: HookDetailJson) -> bool:
    """Return whether a hook is an alert such as `jobctl alert add` creates."""
    return bool(
        (found["spec"].get("alert") or {}).get("to") == {"secret": own_secret(found["name"])}
    )


def delete_hook(session: Session, found: HookDetailJson, if_match: int | None = None) -> None:
    """Delete a hook, and say what has become of an alert's own secret."""
    client, name = session.client, found["name"]
    client.call(Ops.delete_hook(name).only_if(if_match))
    say_changed(f"hook/{name}", "deleted")
    warn_about_followers(client, found)
    if not has_own_secret(found):
        return
    secret = own_secret(name)
    remedy = f"remove it with `jobctl secret delete {secret}`"
    try:
        stays = any(each["name"] == secret for each in client.run(all_items(Ops.list_secrets())))
    except Forbidden:
        note(f"the URL stays stored; an admin can {remedy}")
        return
    note(f"secret/{secret} " + (f"stays; once nothing uses it, {remedy}" if stays else "deleted"))


@hook.command("deliveries")
@click.argument("name", type=HOOK)
@limit_option
@cursor_option
@output_option
@pass_session
def list_deliveries(session: Session, name: str, limit: int, cursor: str | None, form: str) -> None:
    """List a hook's sent and pending deliveries, oldest first."""
    body = read_list(session.client, Ops.list_deliveries(name, limit=limit, cursor=cursor), form)
    print_items(
        form, body, kind=f"hook/{name}/delivery", columns=_DELIVERIES, layout=_DELIVERIES_LAYOUT
    )


@hook.command("redeliver")
@click.argument("name", type=HOOK)
@click.argument("delivery", metavar="ID")
@pass_session
def redeliver(session: Session, name: str, delivery: str) -> None:
    """Send a delivery again with the same delivery id."""
    session.client.call(Ops.redeliver(name, delivery))
    say_outcome(f"delivery {delivery} of hook/{name} will be sent again")


@hook.command("test")
@click.argument("name", type=HOOK)
@pass_session
def try_hook(session: Session, name: str) -> None:
    """Send a test message to an alert or a webhook, and wait for the result."""
    send_test(session, name)


def send_test(session: Session, name: str) -> None:
    """Send a test message. Raises Failure unless every receiver accepts it."""
    ids = session.client.call(Ops.send_hook_test(name))["deliveries"]
    deadline_s = time.monotonic() + (len(ids) + 1) * limits.ALERT_SEND_S
    while time.monotonic() < deadline_s:
        time.sleep(_POLL_S)
        ledger = session.client.call(Ops.list_deliveries(name, limit=500))["items"]
        tried = [each for each in ledger if each["id"] in ids and each["attempts"]]
        if len(tried) < len(ids):
            continue
        if failures := [each["detail"] for each in tried if each["state"] != "delivered"]:
            raise Failure(
                f"the test message was not delivered: {'; '.join(failures)}",
                remedy=f"Fix the cause, and run `jobctl hook test {name}`.",
            )
        say_outcome("the test message was delivered")
        return
    raise Failure(
        "the test message is still waiting", remedy=f"See `jobctl hook deliveries {name}` later."
    )


add_delete(
    hook, "Delete a hook and its deliveries, and the secret that `jobctl alert add` stored for it."
)
add_verbs(hook, "hook")
