"""Track this process's children: those that it spawned, and orphans that it inherited."""

from __future__ import annotations

import os
from collections.abc import Callable
from resource import struct_rusage
from typing import Final

from actors.backends.machine.proc import mark_of_process


class Children:
    """Waits for every child of this process: a pid is used only before that."""

    def __init__(self) -> None:
        self._handlers: Final[dict[int, Callable[[int, struct_rusage], None]]] = {}
        # Called with the pid, the usage and the attempt's mark.
        self.on_orphan: Callable[[int, struct_rusage, int | None], None] = lambda *_: None

    def __contains__(self, pid: object) -> bool:
        """Whether this process spawned it."""
        return pid in self._handlers

    def watch(self, pid: int, handler: Callable[[int, struct_rusage], None]) -> None:
        """Call the handler with the child's status and usage when it has ended."""
        self._handlers[pid] = handler

    def reap(self) -> None:
        """Wait for all that have ended."""
        while True:
            try:
                child = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
            except ChildProcessError:
                return
            if child is None:
                return
            mark = None if child.si_pid in self else mark_of_process(child.si_pid)
            try:
                pid, status, usage = os.wait4(child.si_pid, 0)
            except ChildProcessError:  # a thread has waited for its own subprocess
                continue
            self.ended(pid, status, usage, mark)

    def ended(self, pid: int, status: int, usage: struct_rusage, mark: int | None = None) -> None:
        """Report the end of a process that was waited for, here or by its fork server."""
        handler = self._handlers.pop(pid, None)
        if handler is not None:
            handler(status, usage)
        else:
            self.on_orphan(pid, usage, mark)
