"""Turn SIGTERM into an exception, so that a function's `finally` blocks run.

The process then still dies of that signal, even if the function has caught the exception. So the
attempt ends as it would have without a handler.
"""

from __future__ import annotations

import _signal  # type: ignore[import-not-found]  # `signal` would slow down each forked attempt
import os
import sys
from contextlib import suppress
from types import FrameType

from actors.core.python.stop import Stopped, stop
from actors.runners.python.tracebacks import describe

_CHILD = {"run": "process", "call": "p"}  # the variable that holds it in each function


class Unwinding:
    """A context manager for a call. A module that handles SIGTERM itself keeps its handler."""

    def __enter__(self) -> None:
        if _signal.getsignal(_signal.SIGTERM) == _signal.SIG_DFL:
            stop.handler = _raise_stopped
            _signal.signal(_signal.SIGTERM, _raise_stopped)

    def __exit__(self, _kind: object, error: BaseException | None, _frames: object) -> None:
        _remove_handler()
        if stop.is_requested and isinstance(error, Exception):
            sys.stderr.write(describe(error)[1])


def die_if_stopped() -> None:
    """End the process if its function has been unwound."""
    if stop.is_requested:
        flush_output()
        _signal.signal(_signal.SIGTERM, _signal.SIG_DFL)
        _signal.raise_signal(_signal.SIGTERM)


def flush_output() -> None:
    """Flush the standard streams, which the function may have closed or replaced."""
    for stream in (sys.stdout, sys.stderr):
        with suppress(Exception):
            stream.flush()


def _raise_stopped(number: int, frame: FrameType | None) -> None:
    # Lightning and others call the handler that they replace, and then stop in their own time.
    if _signal.getsignal(number) is _raise_stopped:
        die_if_stopped()
        stop.is_requested = True
        if stop.before_unwinding is not None:
            stop.before_unwinding()
        _wait_for_subprocess(frame)
        raise Stopped(128 + number)


def _wait_for_subprocess(frame: FrameType | None) -> None:
    """Let the child of `subprocess.run` or `call` save, because they kill it on any exception."""
    while frame is not None:
        if frame.f_globals.get("__name__") == "subprocess" and frame.f_code.co_name in _CHILD:
            with suppress(KeyError, OSError):
                pid = frame.f_locals[_CHILD[frame.f_code.co_name]].pid
                if os.getpgid(pid) == os.getpgrp():  # so it gets the signal too
                    os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)
        frame = frame.f_back


def _remove_handler() -> None:
    stop.handler = None
    if _signal.getsignal(_signal.SIGTERM) is _raise_stopped:
        _signal.signal(_signal.SIGTERM, _signal.SIG_DFL)


os.register_at_fork(after_in_child=_remove_handler)
