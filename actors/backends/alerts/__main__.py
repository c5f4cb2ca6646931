"""Send the messages on standard input with Apprise, and print the results."""

from __future__ import annotations

import logging
import os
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
from actors.backends.alerts.process import AppriseMessage, AppriseOrder, AppriseReport
from actors.backends.alerts.recipients import Recipients
from actors.backends.alerts.silence import UNANSWERED, Silence
from actors.core.alert.body import write_alert
from actors.core.security.url_policy import parse_networks

_LOCAL_SCHEMES: Final = re.compile(
    r"(blink1|cupss?|dbus|gio|glib|gnome|kde|macosx|qt|syslog|vapid|windows):", re.IGNORECASE
)
# Other services, such as Discord and Mattermost, may render Markdown even in plain text.
_PLAIN_SCHEMES: Final = re.compile(r"(form|gotify|json|mailto|ntfy|pover|xml)s?:", re.IGNORECASE)
_URL_PART: Final = re.compile(r"[^/:@?&=#,]{4,}")
_NOT_A_URL: Final = "the URL is not a valid Apprise URL, such as ntfys://ntfy.example.org/jobs"
_NO_CHAT: Final = (
    "the URL names no chat, and Telegram can suggest one only for a day after you have written to "
    "your bot. Use tgram://BOT_TOKEN/CHAT_ID. To find the id, write to your bot, open "
    "https://api.telegram.org/botBOT_TOKEN/getUpdates, and copy the `id` of `chat`"
)


def send(order: AppriseOrder) -> str:
    """Return why the message was not sent, or ""."""
    if _LOCAL_SCHEMES.match(order.url):
        return LOCAL
    guard = Guard(parse_networks(order.allowed_networks), order.until_s)
    log, silence = BufferingHandler(1000), Silence()
    sys.addaudithook(guard.audit)
    files: Any = AttachFile  # a URL can name templates and keys
    files.download = lambda *_, **__: guard.refuse(LOCAL)
    log.setLevel(logging.WARNING)
    logging.getLogger("apprise").addHandler(log)
    try:
        failure = _notify(order)
    except Exception as error:  # of any plugin; its text may quote the URL
        failure = f"Apprise failed with {type(error).__name__}"
    if not failure:
        return ""
    if silence.has_occurred:
        return UNANSWERED
    said = _masked(log.buffer[0].getMessage(), order.url) if log.buffer else ""
    return guard.refusal or (f"{failure} ({said})" if said else failure)


def _notify(order: AppriseOrder) -> str:
    apprise.URLBase.socket_read_timeout = limits.ALERT_ANSWER_S
    asset = apprise.AppriseAsset(app_id="JobD", app_desc="JobD", async_mode=False)
    service: Any = apprise.Apprise.instantiate(order.url, asset=asset)
    if service is None:
        return _NOT_A_URL
    if not order.messages:
        return _NO_CHAT if getattr(service, "detect_owner", False) else ""
    if order.url.lower().startswith("mailto"):  # which has one timeout for everything
        service.socket_connect_timeout = service.socket_read_timeout
    recipients = Recipients(service, order.reached, lambda each: _report(AppriseReport(each)))
    failure = ""
    for message in order.messages:
        if message.to and recipients.seen.isdisjoint(message.to):  # the URL may have changed
            continue
        recipients.to = message.to
        if not _is_accepted(service, message, order.url):
            failure = "the service did not accept the message"
    return failure


def _is_accepted(service: Any, message: AppriseMessage, url: str) -> bool:
    text = apprise.NotifyFormat.TEXT  # Apprise escapes it for a service that needs another format
    body = write_alert(
        message.lines,
        message.logs,
        message.link,
        most_bytes=service.body_maxlen - len(message.title),
        is_fenced=service.resolve_format(text) == text and not _PLAIN_SCHEMES.match(url),
    )
    sender = apprise.Apprise(service, asset=service.asset)
    return bool(sender.notify(body, message.title, message.tone, text))


def _report(report: AppriseReport) -> None:
    """Print a line at once, because the process may be killed."""
    os.write(sys.stdout.fileno(), msgspec.json.encode(report) + b"\n")


def _masked(text: str, url: str) -> str:
    """Mask every part of a URL, because each service has its credentials in another place."""
    parts = _URL_PART.findall(url.split("://", 1)[-1])
    for part in sorted({*parts, *map(unquote, parts)}, key=len, reverse=True):
        text = text.replace(part, "***")
    return text


if __name__ == "__main__":
    signal.alarm(2 * limits.ALERT_SEND_S)  # in case the node has died
    failed = send(msgspec.json.decode(sys.stdin.buffer.read(), type=AppriseOrder))
    failed = failed.encode(errors="replace").decode()
    _report(AppriseReport(failure=failed, is_unconfirmed=failed == UNANSWERED))
