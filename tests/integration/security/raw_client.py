"""An HTTP client for thousands of requests. It sends a target as it is, which no library does."""

from __future__ import annotations

import re
import socket


class RawClient:
    """Keeps its connection after a refusal, because a new connection costs more than a request."""

    def __init__(self, port: int) -> None:
        self._port = port
        self._link: socket.socket | None = None

    def status(
        self,
        method: str,
        target: str,
        token: str | None = None,
        headers: dict[str, str] | None = None,
    ) -> int:
        """Send a request without a body, and return the status of the response."""
        sent = {"Host": f"127.0.0.1:{self._port}"} | (headers or {})
        if token:
            sent["Authorization"] = f"Bearer {token}"
        lines = [f"{method} {target} HTTP/1.1", *(f"{name}: {text}" for name, text in sent.items())]
        self._link = self._link or socket.create_connection(("127.0.0.1", self._port), timeout=15)
        self._link.sendall("\r\n".join([*lines, "", ""]).encode())
        with self._link.makefile("rb") as response:
            head = b""
            while (line := response.readline()).strip():
                head += line
            length = re.search(rb"\nContent-Length: (\d+)", head)
            if length and method != "HEAD":
                response.read(int(length[1]))
        if not (length and re.match(rb"HTTP/1.1 40[1345]", head)) or b"Connection: close" in head:
            self.close()
        return int(head.split()[1])

    def close(self) -> None:
        if self._link:
            self._link.close()
        self._link = None
