"""Lend a host's main thread to its actor, because many libraries work only there."""

from __future__ import annotations

from collections.abc import Callable
from queue import SimpleQueue
from typing import Final, NoReturn

_work: Final[SimpleQueue[Callable[[], object]]] = SimpleQueue()


def on_main_thread(work: Callable[[], object]) -> None:
    """Have the main thread do something, after what it is doing."""
    _work.put(work)


def lend_main_thread() -> NoReturn:
    """Do the work of `on_main_thread`, until a piece of it raises an exception."""
    while True:
        _work.get()()
