"""A proxy on loopback that fails like a laptop's network, at a request that the test chooses."""

from __future__ import annotations

import select
import socket
import socketserver
import struct
import threading
import time
from contextlib import suppress
from urllib.parse import urlsplit

_REPLIES = {
    "torn": b"HTTP/1.1 200 OK\r\nContent-Ty",
    "gateway": b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n",
}
FAULTS = ("reset", "silence", *_REPLIES)


class BadNetwork(socketserver.ThreadingTCPServer):
    """Goes down when the node responds to a request that contains the next of `marks`.

    So that request takes effect, but its response is lost. The outage lasts for `outage_s`, or
    until `heal`.
    """

    daemon_threads = True

    def __init__(self, url: str, fault: str, marks: list[bytes], outage_s: float = 3600) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        self.marks = marks
        self._port, self._fault, self._outage_s = urlsplit(url).port, fault, outage_s
        self._lock = threading.Lock()
        self.heal()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def is_down(self) -> bool:
        return time.monotonic() < self._back_s

    def heal(self) -> None:
        self._back_s = 0.0

    def finish_request(self, laptop, _address) -> None:
        with suppress(OSError), laptop, socket.create_connection(("127.0.0.1", self._port)) as node:
            sent = b""
            while data := (source := select.select([laptop, node], [], [])[0][0]).recv(65536):
                with self._lock:
                    if source is node and self.marks and self.marks[0] in sent:
                        self._back_s = time.monotonic() + self._outage_s
                        del self.marks[0]
                if self.is_down():
                    self._fail(laptop)
                    return
                sent = sent + data if source is laptop else b""
                (node if source is laptop else laptop).sendall(data)

    def _fail(self, laptop: socket.socket) -> None:
        if self._fault == "reset":
            laptop.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            return
        if self._fault in _REPLIES:
            laptop.sendall(_REPLIES[self._fault])
            laptop.shutdown(socket.SHUT_WR)
        while laptop.recv(65536):
            pass
