"""The connections to a warm class: single HTTP requests, and streams of `call_lines.py`.

The server listens on loopback, where it rejects web pages, and users other than its own and root.
"""

from __future__ import annotations

import os
import socket
import socketserver
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler
from queue import SimpleQueue
from typing import Any, Final, NamedTuple
from urllib.parse import unquote

import msgspec

from actors import limits
from actors.backends.machine.connection_user import user_at
from actors.backends.machine.socket_groups import user_of_socket
from actors.core.python.call_lines import (
    FAREWELL,
    NARROW_HEADER,
    OK,
    PROTOCOL,
    UPGRADED,
    CallProblem,
    Greeting,
)

_PIECE_BYTES: Final = 64 * 1024
_PAUSE_S: Final = 0.01
_NO_PEER: Final = ("0.0.0.0", 0)  # noqa: S104 - as the kernel lists a listener
_NAMED: Final = msgspec.json.Decoder(dict[str, msgspec.Raw])


class Caller:
    """One connection's calls. Its `outbox` has numbers, statuses and bodies, and ends with None."""

    def __init__(self, *, is_narrow: bool) -> None:
        self._is_narrow = is_narrow
        self.outbox: SimpleQueue[tuple[int, int, bytes] | None] = SimpleQueue()
        self.is_dismissed = False
        self._running: set[int] = set()
        self._lock = threading.Lock()

    def begin(self, number: int) -> bool:
        """Return whether a call may run. If so, it must get a response."""
        with self._lock:
            if not self.is_dismissed:
                self._running.add(number)
            return not self.is_dismissed

    def respond(self, number: int, outcome: bytes | CallProblem) -> None:
        """Queue a response, so that a slow reader delays nobody else."""
        if self._is_narrow and isinstance(outcome, CallProblem):
            outcome = msgspec.structs.replace(outcome, traceback="")
        with self._lock:
            self.outbox.put((number, *_encoded(outcome)))
            self._running.discard(number)
            self._end_if_done()

    def dismiss(self) -> None:
        """Promise to begin no further call, and end the connection after the running calls."""
        with self._lock:
            if not self.is_dismissed:
                self.is_dismissed = True
                self.outbox.put((FAREWELL, OK, msgspec.json.encode(self._running)))
                self._end_if_done()

    def _end_if_done(self) -> None:
        if self.is_dismissed and not self._running:
            self.outbox.put(None)


def _encoded(outcome: bytes | CallProblem) -> tuple[int, bytes]:
    if isinstance(outcome, bytes):
        return OK, outcome
    return outcome.status, msgspec.json.encode(outcome)


class MethodCall(NamedTuple):
    """A call whose `arguments` are still JSON."""

    caller: Caller
    number: int
    method: str
    arguments: bytes


class Listener(socketserver.ThreadingTCPServer):
    """Puts the calls that arrive at a port of loopback into `waiting`."""

    allow_reuse_address = daemon_threads = True
    request_queue_size = limits.TUNNELS

    def __init__(self, port: int, greeting: Greeting) -> None:
        super().__init__(("127.0.0.1", port), _Handler)
        self.greeting = greeting
        self.waiting: SimpleQueue[MethodCall] = SimpleQueue()
        self._callers: set[Caller] = set()
        self.is_draining = False
        self._address = own = self.socket.getsockname()
        has_sock_diag = user_of_socket(own, _NO_PEER) is not None
        self._user_of = user_of_socket if has_sock_diag else user_at  # which is slower
        if self._user_of(own, _NO_PEER) is None:
            self.server_close()
            raise OSError(
                "the server can't keep out this machine's other users, because neither sock_diag "
                "nor /proc/net/tcp shows who owns a socket; run it on another node"
            )

    def verify_request(self, request: Any, client_address: Any) -> bool:
        """Keep out the machine's other users. A node runs as the job's user, or as root."""
        return self._user_of(client_address, self._address) in (0, os.geteuid())

    def admit(self, call: MethodCall) -> None:
        """Let a call wait for its turn, or reject it."""
        if self.waiting.qsize() < (most := limits.METHOD_CALLS_WAITING):
            self.waiting.put(call)
            return
        detail = f"{most} calls are already waiting for the server (METHOD_CALLS_WAITING)"
        remedy = "Try again later, or raise `threads`."
        call.caller.respond(call.number, CallProblem.of(429, "busy", detail, remedy=remedy))

    @contextmanager
    def caller(self, *, is_narrow: bool) -> Iterator[Caller]:
        """Give a new caller, for whom `drain` waits until the block has ended."""
        self._callers.add(caller := Caller(is_narrow=is_narrow))
        if self.is_draining:
            caller.dismiss()
        try:
            yield caller
        finally:
            caller.dismiss()
            self._callers.remove(caller)

    def dismiss_all(self) -> None:
        """Begin no further call."""
        self.is_draining = True
        for caller in self._callers.copy():
            caller.dismiss()

    def drain(self, at_most_s: float) -> None:
        """Wait until the dismissed callers have their responses."""
        deadline = time.monotonic() + at_most_s
        while self._callers and time.monotonic() < deadline:
            time.sleep(_PAUSE_S)


class _Handler(BaseHTTPRequestHandler):
    server: Listener
    disable_nagle_algorithm = True

    def handle(self) -> None:
        with suppress(OSError):  # the client is gone
            super().handle()

    def log_message(self, *_: object, **__: object) -> None:
        """Leave the job's log to the class."""

    def do_GET(self) -> None:
        greeting = msgspec.json.encode(self.server.greeting)
        if self.path != "/":
            self._send(*_encoded(CallProblem.of(405, "method_not_allowed", "a call needs POST")))
        elif self.headers["Upgrade"] != PROTOCOL:
            self._send(OK, greeting)
        elif self.server.is_draining:
            self.rfile.read(1)  # until the process ends, or the client would come back at once
        else:
            with self.server.caller(is_narrow=NARROW_HEADER in self.headers) as caller:
                self.wfile.write(UPGRADED + greeting + b"\n")
                writer = threading.Thread(target=self._write_lines, args=(caller,), daemon=True)
                writer.start()
                with suppress(OSError, ValueError):
                    self._read_lines(caller)
                caller.dismiss()
                writer.join()

    def _read_lines(self, caller: Caller) -> None:
        most = limits.METHOD_VALUE_BYTES + _PIECE_BYTES
        while (line := self.rfile.readline(most)).endswith(b"\n"):
            while caller.outbox.qsize() > limits.METHOD_CALLS_WAITING and not caller.is_dismissed:
                time.sleep(_PAUSE_S)
            if line != b"\n" and not caller.is_dismissed:
                number, method, arguments = line.split(b" ", 2)
                self.server.admit(MethodCall(caller, int(number), method.decode(), arguments))

    def _write_lines(self, caller: Caller) -> None:
        lines = bytearray()
        with suppress(OSError):
            while response := caller.outbox.get():
                lines += b"%d %d %b\n" % response
                if caller.outbox.empty() or len(lines) >= _PIECE_BYTES:
                    self.connection.sendall(lines)
                    lines.clear()
            self.connection.sendall(lines)
            self.connection.shutdown(socket.SHUT_WR)
        caller.dismiss()

    def do_POST(self) -> None:
        if isinstance(arguments := self._arguments(), CallProblem):
            self._send(*_encoded(arguments))
            return
        with self.server.caller(is_narrow=NARROW_HEADER in self.headers) as caller:
            self.server.admit(MethodCall(caller, 1, unquote(self.path[1:]), arguments))
            for number, status, body in iter(caller.outbox.get, None):
                if number != FAREWELL:
                    self._send(status, body)
                    return
            detail = "the server is stopping, and has not run the call"
            self._send(*_encoded(CallProblem.of(503, "unavailable", detail, remedy="Try again.")))

    def _arguments(self) -> bytes | CallProblem:
        body, most = bytearray(), limits.METHOD_VALUE_BYTES
        try:
            for piece in self._body():  # an unread rest would reset the connection
                body += piece if len(body) <= most else b""
            if len(body) > most:
                return CallProblem.too_large("the request", most)
            _NAMED.decode(body or b"{}")
        except (ValueError, RecursionError) as error:
            detail = f"the body must be a JSON object with the arguments by name: {error}"
            return CallProblem.of(400, "invalid_input", detail)
        if "Origin" in self.headers:  # a node removes it, so a browser has found the port
            return CallProblem.of(403, "forbidden", "web pages can't call a server at its own port")
        return b"[[],%b]" % bytes(body or b"{}")

    def _body(self) -> Iterator[bytes]:
        if "Transfer-Encoding" not in self.headers:
            yield from self._pieces(int(self.headers.get("Content-Length", 0)))
            return
        size = 1
        while size:
            size = int(self.rfile.readline(_PIECE_BYTES).partition(b";")[0], 16)
            yield from self._pieces(size)
            self.rfile.readline(_PIECE_BYTES)

    def _pieces(self, size: int) -> Iterator[bytes]:
        while size > 0:
            if not (piece := self.rfile.read(min(size, _PIECE_BYTES))):
                raise ConnectionResetError
            size -= len(piece)
            yield piece

    def _send(self, status: int, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Type", f"application/{'' if status == OK else 'problem+'}json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
