"""Tell a service that got a message but never responded from a service that didn't get it.

Apprise reports both as a failure, but a retry of the first would repeat the message.
"""

from __future__ import annotations

import re
import time
from typing import Any, Final

_END_OF_MAIL: Final = b"\r\n.\r\n"


class Silence:
    """The title's first word tells the request with the message from others, such as a login."""

    def __init__(self, title: str) -> None:
        self._word = re.split(rb"\W", title.encode())[0]
        self._sent_s: float | None = None

    def audit(self, event: str, args: tuple[Any, ...]) -> None:
        """Note when the message is sent. This is for `sys.addaudithook`."""
        if event == "socket.connect":
            self._sent_s = None
        elif event in ("http.client.send", "smtplib.send") and isinstance(args[1], bytes):
            mark = _END_OF_MAIL if event == "smtplib.send" else self._word
            self._sent_s = time.monotonic() if mark in args[1] else None

    def has_lasted(self, time_s: float) -> bool:
        """Return whether nothing has followed the message for so long."""
        return self._sent_s is not None and time.monotonic() - self._sent_s >= time_s
