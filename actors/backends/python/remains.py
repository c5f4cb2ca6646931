"""Keep the threads, processes and files that a call leaves in a worker away from later calls.

Whatever the setup and the imports have created belongs to the worker. Of the rest:

- A thread that waits for work stays, and so does any native thread. That is how pools behave.
- Any other daemon thread stays too, but its output is dropped.
- Any other thread, and any process, ends the worker with its call, as without reuse.
- New entries of the working directory go to the call's own folder, unless they are hidden.
"""

from __future__ import annotations

import os
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from types import FrameType
from typing import Any, Final

from actors.backends.proc import read_proc
from actors.system.prctl import SET_CHILD_SUBREAPER, prctl

# The innermost functions, apart from those of `threading`, of a thread that waits for work.
_WAITS: Final = (
    ("queue", "get"),
    ("concurrent.futures.thread", "_worker"),
    ("multiprocessing.pool", "worker"),
    ("logging.handlers", "dequeue"),
)
_PAUSES_S: Final = (0.0005, 0.002, 0.01, 0.04)  # for a pool's thread to get back to its queue


class Remains:
    """Watches this process. `directory` is its working directory, unless the job has a `cwd`."""

    def __init__(self, directory: str) -> None:
        self._directory = directory
        self._own_threads: set[threading.Thread] = set()
        self._own_children: set[int] = set()
        self._own_entries = self._entries()
        self._muted: set[threading.Thread] = set()
        prctl(SET_CHILD_SUBREAPER, 1)  # so that a call's daemons are children too
        for stream in (sys.stdout, sys.stderr):
            self._filter(stream.buffer)

    def _filter(self, file: Any) -> None:
        write = file.write

        def write_unless_muted(data: bytes) -> Any:
            is_muted = self._muted and threading.current_thread() in self._muted
            return len(data) if is_muted else write(data)

        file.write = write_unless_muted

    @contextmanager
    def importing(self) -> Iterator[None]:
        """Let the worker keep whatever the block creates."""
        yield
        self._own_threads |= self._settled_threads() - self._muted
        self._own_children, self._own_entries = children(), self._entries()

    def move_files(self, folder: str) -> bool:
        """Move a call's files to a folder, and return whether none is left."""
        try:
            for name in self._entries() - self._own_entries:
                if name[0] not in "._":
                    os.rename(f"{self._directory}/{name}", f"{folder}/{name}")  # noqa: PTH104
        except OSError:
            return False
        return True

    def are_harmless(self) -> bool:
        """Return whether another call may run, and if so, mute the threads that are still busy."""
        busy = self._settled_threads()
        if not all(thread.daemon for thread in busy) or children() - self._own_children:
            return False
        if names := ", ".join(
            sorted(each.name for each in busy - self._muted if _is_foreign(each))
        ):
            note = f"further output of these threads, which are still running, is dropped: {names}"
            with suppress(OSError):
                os.write(2, f"JobD: {note}\n".encode(errors="replace"))
        self._muted = busy
        return True

    def _settled_threads(self) -> set[threading.Thread]:
        for pause_s in _PAUSES_S:
            if (busy := _busy_threads() - self._own_threads) <= self._muted:
                return busy
            time.sleep(pause_s)
        return _busy_threads() - self._own_threads

    def _entries(self) -> set[str]:
        return set(os.listdir(self._directory)) if self._directory else set()  # noqa: PTH208


def children() -> set[int]:
    """Return the child processes of all threads."""
    with suppress(ChildProcessError):
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)  # much faster than /proc
        threads = os.listdir("/proc/self/task")  # noqa: PTH208
        lists = (read_proc(f"/proc/self/task/{thread}/children") for thread in threads)
        return {int(pid) for each in lists for pid in each.split()}
    return set()


def _busy_threads() -> set[threading.Thread]:
    others = set(threading.enumerate()) - {threading.main_thread()}
    frames = sys._current_frames() if others else {}
    frames.pop(threading.get_ident(), None)  # this frame would refer to itself
    return {each for each in others if each.ident in frames and not _waits(frames[each.ident])}


def _is_foreign(thread: threading.Thread) -> bool:
    return not thread.name.startswith("jobd")


def _waits(frame: FrameType) -> bool:
    while frame.f_globals is vars(threading) and frame.f_back is not None:
        frame = frame.f_back
    return (frame.f_globals.get("__name__"), frame.f_code.co_name) in _WAITS
