"""Send a message only to those recipients of a URL that lack it.

Apprise's plugins call `is_delivered` before each recipient and `mark_delivered` after it, but
Apprise remembers that only for one call. It also counts a mail with its copies as one recipient, so
mail is tracked by the addresses that the server accepts.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from smtplib import SMTP
from typing import Any

from apprise.plugins.email import NotifyEmail


class Recipients:
    """Recipients are part of a secret, so `reached`, `to` and `report` have their digests."""

    def __init__(
        self, service: Any, reached: frozenset[str], report: Callable[[str], None]
    ) -> None:
        self.to: tuple[str, ...] = ()  # of the current message
        self.seen: set[str] = set()
        self._service = service
        self._reached = reached
        self._report = report
        if isinstance(service, NotifyEmail):
            self._track_mail(SMTP)
        else:
            self._track_plugin(service)

    def _digest(self, key: object) -> str:
        service = self._service
        batches = getattr(service, "targets", None) if isinstance(key, int) else None
        identity = (type(service).__name__, service.host, batches, key)
        return hashlib.blake2b(repr(identity).encode(), digest_size=6).hexdigest()

    def _is_skipped(self, key: object) -> bool:
        self.seen.add(digest := self._digest(key))
        return digest not in self.to if self.to else digest in self._reached

    def _track_plugin(self, service: Any) -> None:
        ask, mark = service.is_delivered, service.mark_delivered

        def is_delivered(key: object, per_message: bool = False) -> bool:
            return (_is_recipient(key) and self._is_skipped(key)) or bool(ask(key, per_message))

        def mark_delivered(key: object, per_message: bool = False) -> None:
            mark(key, per_message)
            if _is_recipient(key):
                self._report(self._digest(key))

        service.is_delivered, service.mark_delivered = is_delivered, mark_delivered

    def _track_mail(self, client: Any) -> None:
        send, accepted = client.sendmail, set[str]()

        def sendmail(smtp: SMTP, sender: str, addresses: list[str], mail: str) -> Any:
            to = [each for each in addresses if not self._is_skipped(each) and each not in accepted]
            refused = send(smtp, sender, to, mail) if to else {}
            for address in set(to).difference(refused):
                accepted.add(address)
                self._report(self._digest(address))
            return refused

        client.sendmail = sendmail


def _is_recipient(key: object) -> bool:
    """Apprise uses a bare object as the key of the whole message."""
    return type(key) is not object
