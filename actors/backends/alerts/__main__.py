"""Send the message on standard input with Apprise. If that fails, print the reason."""

from __future__ import annotations

import logging
import re
import signal
import sys
from logging.handlers import BufferingHandler
from typing import Any, Final
from urllib.parse import unquote

import apprise
import msgspec
from apprise.attachment.file import AttachFile

from actors import limits
from actors.backends.alerts.guard import LOCAL, Guard
from actors.backends.alerts.process import AppriseOrder
from actors.backends.alerts.silence import Silence
from actors.core.alert.body import write_alert
from actors.core.security.url_policy import parse_networks
from actors.model.hook import UNANSWERED

_LOCAL_SCHEMES: Final = re.compile(
    r"(blink1|cupss?|dbus|gio|glib|gnome|kde|macosx|qt|syslog|vapid|windows):", re.IGNORECASE
)
# Other services, such as Discord and Mattermost, may render Markdown even in plain text.
_PLAIN_SCHEMES: Final = re.compile(r"(form|gotify|json|mailto|ntfy|pover|xml)s?:", re.IGNORECASE)
_URL_PART: Final = re.compile(r"[^/:@?&=#,]{4,}")
_NOT_A_URL: Final = "the secret is not a valid Apprise URL, such as ntfys://ntfy.example.org/jobs"


def send(order: AppriseOrder) -> str:
    """Return why the message was not sent, or ""."""
    if _LOCAL_SCHEMES.match(order.url):
        return LOCAL
    guard, log = Guard(parse_networks(order.allowed_networks)), BufferingHandler(1000)
    sys.addaudithook(guard.audit)
    files: Any = AttachFile  # a URL can name templates and keys
    files.download = lambda *_, **__: guard.refuse(LOCAL)
    log.setLevel(logging.WARNING)
    logging.getLogger("apprise").addHandler(log)
    try:
        failure = _notify(order)
    except Exception as error:  # of any plugin; its text may quote the URL
        failure = f"Apprise failed with {type(error).__name__}"
    if failure in ("", UNANSWERED):
        return failure
    said = _masked(log.buffer[0].getMessage(), order.url) if log.buffer else ""
    return guard.refusal or (f"{failure} ({said})" if said else failure)


def _notify(order: AppriseOrder) -> str:
    apprise.URLBase.socket_read_timeout = limits.ALERT_ANSWER_S
    asset = apprise.AppriseAsset(app_id="JobD", app_desc="JobD", async_mode=False)
    service: Any = apprise.Apprise.instantiate(order.url, asset=asset)
    if service is None:
        return _NOT_A_URL
    if order.url.lower().startswith("mailto"):  # which has one timeout for everything
        service.socket_connect_timeout = service.socket_read_timeout
    text = apprise.NotifyFormat.TEXT  # Apprise escapes it for a service that needs another format
    body = write_alert(
        order.lines,
        order.log,
        order.link,
        most_bytes=service.body_maxlen - len(order.title),
        is_fenced=service.resolve_format(text) == text and not _PLAIN_SCHEMES.match(order.url),
    )
    silence = Silence(order.title)
    sys.addaudithook(silence.audit)
    if apprise.Apprise(service, asset=asset).notify(body, order.title, order.tone, text):
        return ""
    is_silent = silence.has_lasted(service.socket_read_timeout)
    return UNANSWERED if is_silent else "the service did not accept the message"


def _masked(text: str, url: str) -> str:
    """Mask every part of a URL, because each service has its credentials in another place."""
    parts = _URL_PART.findall(url.split("://", 1)[-1])
    for part in sorted({*parts, *map(unquote, parts)}, key=len, reverse=True):
        text = text.replace(part, "***")
    return text


if __name__ == "__main__":
    signal.alarm(2 * limits.ALERT_SEND_S)  # in case the node has died
    failed = send(msgspec.json.decode(sys.stdin.buffer.read(), type=AppriseOrder))
    sys.stdout.buffer.write(failed.encode(errors="replace"))
