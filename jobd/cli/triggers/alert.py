"""`jobctl alert`: set up the hooks that report broken work."""

from __future__ import annotations

import json
import re
import sys
from typing import Final

import click

from actors.errors import JobdError
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.output import note
from jobd.cli.base.session import Session, pass_session
from jobd.cli.triggers.hook import send_test
from jobd.client.endpoints import Ops

_WITHOUT_CHAT: Final = re.compile(r"tgram://[^/?]*/*(?!.*[?&]to=[^&])(\?.*)?", re.IGNORECASE)


@click.group()
def alert() -> None:
    """Get a message when work breaks and when it recovers.

    An alert is a hook, so `jobctl hook` lists, tests and deletes it.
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
    _check(url)
    client, to = session.client, {"secret": f"alert-{name}"}
    stored = client.find(Ops.get_hook(name))
    if stored is not None and (stored["spec"].get("alert") or {}).get("to") != to:
        remedy = f"Choose another name, or run `jobctl hook delete {name}` first."
        raise Failure(f"there already is a hook {name}", remedy=remedy, exit_code=USAGE)
    client.call(Ops.put_secret(to["secret"], body=url.encode()))
    if stored is None:
        try:
            client.call(Ops.put_hook(name, body=json.dumps({"alert": {"to": to}}).encode()))
        except JobdError:
            note(f"the URL stays stored; to remove it, run `jobctl secret delete {to['secret']}`")
            raise
    note(f"hook/{name} {'created' if stored is None else 'updated'}")
    send_test(session, name)


def _check(url: str) -> None:
    if "://" not in url:
        remedy = "Give an Apprise URL, such as ntfys://ntfy.example.org/jobs."
        raise Failure("the URL has no scheme", remedy=remedy, exit_code=USAGE)
    if _WITHOUT_CHAT.fullmatch(url):
        raise Failure(
            "the URL names no chat, and Telegram can suggest one only for a day after you have "
            "written to your bot",
            remedy="Use tgram://BOT_TOKEN/CHAT_ID. To find the id, write to your bot, open "
            "https://api.telegram.org/botBOT_TOKEN/getUpdates, and copy the `id` of `chat`.",
            exit_code=USAGE,
        )
