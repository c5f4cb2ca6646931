"""A ZeroMQ context that can safely be garbage collected.

Terminating a context blocks until all of its sockets are closed. In a reference cycle, the garbage
collector may finalize the context before its sockets, and pyzmq's own context would then block the
collecting thread forever. This context terminates in a separate thread instead. The interpreter
crashes if it exits while such a thread is starting, so an exit handler waits for these threads.
"""

from __future__ import annotations

import _thread
import atexit
import os
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import Final

import zmq

_AT_EXIT_S: Final = 1.0  # for each; it takes as long as its sockets linger
_ending: Final[set[_thread.LockType]] = set()  # each is held until a context has ended


class ZmqContext(zmq.Context[zmq.Socket[bytes]]):
    """Sockets for one owner. `term` it, or forget it: then it ends by itself, behind them."""

    def __del__(self, is_finalizing: Callable[[], bool] = sys.is_finalizing) -> None:
        if is_finalizing() or self.closed:  # by then, this module's globals may be None
            return
        # Without a thread for it, it stays: that costs a few descriptors, and holds nobody up.
        with suppress(RuntimeError):
            _thread.start_new_thread(self._end, (_held(),))

    def _end(self, ending: _thread.LockType) -> None:
        try:
            self.term()
        finally:
            _ending.discard(ending)
            ending.release()


def _held() -> _thread.LockType:
    lock = _thread.allocate_lock()
    lock.acquire()
    _ending.add(lock)
    return lock


@atexit.register
def _wait_for_all() -> None:
    for ending in tuple(_ending):
        ending.acquire(timeout=_AT_EXIT_S)


if sys.platform != "win32":
    os.register_at_fork(after_in_child=_ending.clear)  # a fork has none of these threads
