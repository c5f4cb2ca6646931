"""Break the requests to a local listener as soon as the network path to it goes dead.

Silence alone proves nothing, because the node may be waiting for its disk. Its kernel accepts TCP
connections even then, so the watch keeps opening some while requests are under way. These probes
overlap, so that neither a lost packet nor a long queue in an access point looks like a dead path.
"""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Final
from urllib.parse import urlsplit

from actors import limits

_PROBES: Final = 4  # per `LOCAL_CONNECT_S`
_OPEN_PROBES: Final = 4 * _PROBES


class PathWatch:
    """Watches the path to an IPv4 address, with a thread that runs only during requests."""

    def __init__(self, url: str) -> None:
        self._address = urlsplit(url).hostname, urlsplit(url).port
        self._lock = threading.Lock()
        self._interrupts: list[Callable[[], None]] = []
        self._is_running = False

    @contextmanager
    def guarding(self, interrupt: Callable[[], None]) -> Iterator[None]:
        """Call `interrupt` if no probe succeeds for `LOCAL_CONNECT_S` during the block."""
        with self._lock:
            if not self._is_running:
                threading.Thread(target=self._watch, daemon=True).start()
                self._is_running = True
            self._interrupts.append(interrupt)
        try:
            yield
        finally:
            with self._lock:
                self._interrupts.remove(interrupt)

    def _watch(self) -> None:
        probes: list[socket.socket] = []
        unanswered = 0  # a count, because a clock would also run while this process is suspended
        while True:
            time.sleep(limits.LOCAL_CONNECT_S / _PROBES)
            if answered := list(filter(_is_connected, probes)):
                unanswered = 0
            for probe in {*answered, *probes[:-_OPEN_PROBES]}:
                probes.remove(probe)
                probe.close()
            with self._lock:
                if not self._interrupts:
                    self._is_running = False
                    break
                if unanswered >= _PROBES:
                    for interrupt in self._interrupts:
                        interrupt()
            with suppress(OSError):  # the connection is under way, or there is no route
                probes.append(probe := socket.socket())
                unanswered += 1
                probe.setblocking(False)
                probe.connect(self._address)
        for probe in probes:
            probe.close()


def _is_connected(probe: socket.socket) -> bool:
    try:
        probe.send(b"")  # on Windows, even a socket that is still connecting has a peer's name
    except OSError:
        return False
    return True
