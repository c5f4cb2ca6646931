"""Tell a service that never responded to a message from a service that didn't get it.

Apprise reports both as a failure, but in the first case the message may have arrived.
"""

from __future__ import annotations

from http.client import HTTPConnection
from smtplib import SMTP, SMTPServerDisconnected
from typing import Any, Final

UNANSWERED: Final = "the service didn't respond, so the message may not have arrived"


class Silence:
    """Watches all HTTP requests and mails of this process."""

    def __init__(self) -> None:
        self.has_occurred = False
        self._watch(HTTPConnection, "getresponse", OSError)
        self._watch(SMTP, "data", SMTPServerDisconnected)

    def _watch(self, client: type, method: str, no_response: type[OSError]) -> None:
        original = getattr(client, method)

        def watched(*args: Any) -> Any:
            try:
                return original(*args)
            except no_response:
                self.has_occurred = True
                raise

        setattr(client, method, watched)
