"""An SMTP server on loopback, which keeps the messages that it gets."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from email import message_from_bytes, policy
from typing import Any

from aiosmtpd.controller import Controller


class Mailbox:
    """`url` is its Apprise URL, and `messages` has each subject and body."""

    def __init__(self, port: int) -> None:
        self.url = f"mailto://127.0.0.1:{port}?from=jobd@example.org&to=me@example.org"
        self.messages: list[tuple[str, str]] = []
        self.subjects: dict[str, list[str]] = {}  # by recipient
        self.full: set[str] = set()  # recipients that it refuses
        self.delay_s = 0.0

    async def handle_RCPT(  # noqa: N802
        self, server: Any, session: Any, envelope: Any, address: str, options: Any
    ) -> str:
        if address in self.full:
            return "452 Mailbox full"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server: Any, session: Any, envelope: Any) -> str:  # noqa: N802
        mail: Any = message_from_bytes(envelope.content, policy=policy.default)
        self.messages.append((str(mail["Subject"]), mail.get_body().get_content()))
        for address in envelope.rcpt_tos:
            self.subjects.setdefault(address, []).append(str(mail["Subject"]))
        await asyncio.sleep(self.delay_s)
        return "250 OK"


@contextmanager
def receiving_mail() -> Iterator[Mailbox]:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    mailbox = Mailbox(port)
    server = Controller(mailbox, "127.0.0.1", port, server_hostname="mail", ready_timeout=30)
    server.start()
    try:
        yield mailbox
    finally:
        server.stop()
