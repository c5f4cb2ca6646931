"""An epoll loop with a handler for each file descriptor."""

from __future__ import annotations

import select
from collections.abc import Callable


class Poller:
    """Level-triggered epoll with a handler per file descriptor."""

    def __init__(self) -> None:
        self._epoll = select.epoll()
        self._handlers: dict[int, Callable[[], None]] = {}
        self._writers: set[int] = set()  # whose room to write is waited for
        self._wanted: dict[int, int] = {}  # the events of the descriptors of `want`

    def watch(self, fd: int, handler: Callable[[], None]) -> None:
        """Call the handler whenever there is something to read, instead of any earlier handler."""
        if fd not in self._handlers:
            self._epoll.register(fd, select.EPOLLIN)
        self._handlers[fd] = handler

    def watch_writes(self, fd: int, *, wanted: bool) -> None:
        """Choose whether the handler is also called when the descriptor is writable."""
        if wanted != (fd in self._writers):
            self._epoll.modify(fd, select.EPOLLIN | (select.EPOLLOUT if wanted else 0))
            self._writers ^= {fd}

    def unwatch(self, fd: int) -> None:
        """Drop a descriptor's handler. You must then close it, which removes it from the epoll."""
        self._handlers.pop(fd, None)
        self._writers.discard(fd)

    def want(
        self, fd: int, handler: Callable[[], None], *, reads: bool = True, writes: bool = False
    ) -> None:
        """Set the events for which the handler is called. With none, even a hang-up is ignored.

        Unlike with `watch`, you must call `forget` before you close the descriptor.
        """
        events = (select.EPOLLIN if reads else 0) | (select.EPOLLOUT if writes else 0)
        before = self._wanted.get(fd, 0)
        if not events:
            self.forget(fd)
        elif events != before:
            (self._epoll.modify if before else self._epoll.register)(fd, events)
            self._wanted[fd], self._handlers[fd] = events, handler

    def forget(self, fd: int) -> None:
        """Take a descriptor out of the epoll, even though it or a duplicate stays open."""
        if self._wanted.pop(fd, 0) or fd in self._handlers:
            self._epoll.unregister(fd)
            self.unwatch(fd)

    def poll(self, wait_s: float) -> None:
        """Wait up to `wait_s` (-1 means forever), and call the handlers of ready descriptors."""
        for fd, _ in self._epoll.poll(wait_s):
            handler = self._handlers.get(fd)  # an earlier handler may have closed it
            if handler is not None:
                handler()
