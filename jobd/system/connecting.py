"""Open a TCP connection within a time limit, which `socket.create_connection` doesn't give DNS."""

from __future__ import annotations

import socket
import threading
from contextlib import suppress
from typing import Any


def connect(address: tuple[str, int], timeout_s: float, _source: object = None) -> socket.socket:
    """Return a connection. The lookup and each address get `timeout_s`. Raises OSError."""
    *others, last = _addresses(*address, timeout_s)
    for host in others:
        with suppress(OSError):
            return _connect_to(host, address[1], timeout_s)
    return _connect_to(last, address[1], timeout_s)


def _connect_to(host: str, port: int, timeout_s: float) -> socket.socket:
    # For a `str`, Python loads the IDNA codec, which costs 1% of a short command's time.
    encoded: Any = host.encode() if host.isascii() else host
    return socket.create_connection((encoded, port), timeout_s)


def _addresses(host: str, port: int, timeout_s: float) -> list[str]:
    if ":" in host or host.replace(".", "").isdigit():
        return [host]
    outcome: list[Any] = []

    def look_up() -> None:
        try:
            outcome.append(socket.getaddrinfo(host, port, type=socket.SOCK_STREAM))
        except (OSError, UnicodeError) as error:
            outcome.append(error)

    try:
        (thread := threading.Thread(target=look_up, name="jobd-dns", daemon=True)).start()
    except RuntimeError:  # the interpreter is exiting
        return [host]
    thread.join(timeout_s)
    if not outcome:
        raise socket.gaierror(socket.EAI_AGAIN, f"the lookup of {host} timed out")
    if isinstance(outcome[0], Exception):
        raise outcome[0]
    return [found[4][0] for found in outcome[0]]
