"""Keep the threads, processes and files that a call leaves in a worker away from later calls.

Whatever the setup and the imports have created belongs to the worker. Of the rest:

- A thread that waits for work stays, and so does any native thread. That is how pools behave.
- A daemon thread that runs only libraries stays too, but its output is dropped. So is the output
  of the threads that it starts. The call's own code would act with a later call's log and token.
- A helper process of Python or of a library stays.
- Any other thread or process ends the worker with its call, as without reuse.
- New entries of the working directory go to the call's own folder, unless they are hidden.

Threads share their descriptors, and a pipe doesn't name its writer, so the writes of native code
can't be filtered. The job supervisor dismisses a worker that makes such writes between two calls.
"""

from __future__ import annotations

import os
import sys
import threading
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from types import CodeType, FrameType
from typing import Any, Final
from weakref import WeakSet

from actors.backends.machine.proc import PACKAGE_FOLDERS, name_of
from actors.runners.python.helper_processes import (
    children,
    is_helper,
    stop_children,
    stop_idle_fork_server,
)
from actors.system.prctl import SET_CHILD_SUBREAPER, prctl
from actors.system.thread_stacks import frames_of

# The innermost functions, apart from those of `threading`, of a thread that waits for work.
_WAITS: Final = (
    ("queue", "get"),
    ("concurrent.futures.thread", "_worker"),
    ("multiprocessing.pool", "worker"),
    ("logging.handlers", "dequeue"),
)
_LIBRARIES: Final = (*PACKAGE_FOLDERS, "/jobd/client/", "/jobd/transport/")
_STANDARD: Final = (threading.__file__.removesuffix("threading.py"), "<frozen ", __file__)
_NAMED_FILES: Final = 5
_TO_KEEP_FILES: Final = (
    "to keep files between calls, begin their names with `_` or `.`, or create them in `setup`"
)
_WRITE: Final = os.write
_PAUSES_S: Final = (0.0005, 0.002, 0.01, 0.04)  # for a pool's thread to get back to its queue


class Remains:
    """Watches this process. `directory` is its working directory, unless the job has a `cwd`."""

    def __init__(self, directory: str) -> None:
        self._directory = directory
        self._own_threads: set[threading.Thread] = set()
        self._own_children: set[int] = set()
        self._own_entries = self._entries()
        self._first_moved = ""  # names the first files that it has moved
        self._muted: set[threading.Thread] = set()
        self._offspring: WeakSet[threading.Thread] = WeakSet()  # of muted threads
        prctl(SET_CHILD_SUBREAPER, 1)  # so that a call's daemons are children too
        for stream in (sys.stdout, sys.stderr):
            self._filter(stream.buffer)
        self._pass_on_muting(threading.Thread)

    def _pass_on_muting(self, cls: Any) -> None:
        start = cls.start

        def start_like_parent(thread: threading.Thread) -> None:
            if self._is_muted():
                self._offspring.add(thread)
            start(thread)

        cls.start = start_like_parent

    def _is_muted(self) -> bool:
        thread = threading.current_thread()
        return thread in self._muted or thread in self._offspring

    def _filter(self, file: Any) -> None:
        write = file.write

        def write_unless_muted(data: bytes) -> Any:
            return len(data) if self._is_muted() else write(data)

        file.write = write_unless_muted

    def _filter_descriptors(self, module: Any) -> None:
        def write_unless_muted(fd: int, data: bytes, /) -> int:
            return len(data) if fd in (1, 2) and self._is_muted() else _WRITE(fd, data)

        if module.write is _WRITE:
            module.write = write_unless_muted

    @property
    def has_own_writers(self) -> bool:
        """Whether the setup or an import has left threads or processes, which may always write."""
        return bool(self._own_threads or self._own_children)

    @contextmanager
    def importing(self) -> Iterator[None]:
        """Let the worker keep whatever the block creates."""
        yield
        self._own_threads |= self._settled_threads() - self._muted
        self._own_children, self._own_entries = children(), self._entries()

    def stop_own_processes(self) -> None:
        """Stop the servers of the setup and the imports, which are no call's unfinished work."""
        stop_children(self._own_children)

    def move_files(self, folder: str) -> bool:
        """Move a call's files to a folder, and return whether none is left."""
        try:
            names = [name for name in self._entries() - self._own_entries if not self._stays(name)]
            for name in names:
                os.rename(f"{self._directory}/{name}", f"{folder}/{name}")  # noqa: PTH104
        except OSError:
            return False
        if names and not self._first_moved:  # a cached loader writes its files early, and once
            self._first_moved = ", ".join(sorted(names)[:_NAMED_FILES])
            note(f"later calls in this worker won't find {self._first_moved}; {_TO_KEEP_FILES}")
        return True

    def _stays(self, name: str) -> bool:
        """An open connection to one of the worker's databases needs SQLite's files beside it."""
        database, _, suffix = name.rpartition("-")
        return name[0] in "._" or (suffix in ("shm", "wal") and database in self._own_entries)

    def recall_moved_files(self) -> None:
        """Tell a failed call about files on which the worker's globals may rely."""
        if self._first_moved:
            note(f"the worker removed {self._first_moved} after an earlier call; {_TO_KEEP_FILES}")

    def obstacle(self) -> str:
        """Name the processes or threads that rule out another call, or mute the busy threads."""
        if processes := self._left_processes():
            return _left_running("processes", map(name_of, processes))
        if threading.active_count() == 1:
            return ""
        busy = self._settled_threads()
        if blocking := [thread.name for thread in busy if _must_end(thread)]:
            return _left_running("threads", blocking)
        self._mute(busy)
        return ""

    def _left_processes(self) -> list[int]:
        new = children() - self._own_children
        if not new:
            return []
        stop_idle_fork_server(new)
        return [pid for pid in new & children() if not is_helper(pid)]

    def _mute(self, busy: set[threading.Thread]) -> None:
        foreign = set(filter(_is_foreign, busy))
        if new := [each.name for each in foreign - self._muted if each not in self._offspring]:
            names = ", ".join(sorted(new))
            note(f"further output of these threads, which are still running, is dropped: {names}")
            self._filter_descriptors(os)
        self._muted = busy
        if self._offspring:  # a pool's thread may work for the next call, whoever has started it
            self._offspring -= {each for each, stack in _stacks().items() if _waits(stack)}

    def _settled_threads(self) -> set[threading.Thread]:
        for pause_s in _PAUSES_S:
            if (busy := _busy_threads() - self._own_threads) <= self._muted:
                return busy
            time.sleep(pause_s)
        return _busy_threads() - self._own_threads

    def _entries(self) -> set[str]:
        return set(os.listdir(self._directory)) if self._directory else set()  # noqa: PTH208


def is_library(code: CodeType) -> bool:
    """Return whether code belongs to an installed package."""
    return any(folder in code.co_filename for folder in _LIBRARIES)


def _runs_own_code(thread: threading.Thread) -> bool:
    codes = [frame.f_code for frame in _stacks().get(thread, ())]
    if isinstance(thread, threading.Timer) and hasattr(thread.function, "__code__"):
        codes.append(thread.function.__code__)
    return not all(is_library(code) or code.co_filename.startswith(_STANDARD) for code in codes)


def _must_end(thread: threading.Thread) -> bool:
    if not thread.daemon:
        return True  # the call isn't over until this thread is
    return _is_foreign(thread) and _runs_own_code(thread)


def _left_running(kind: str, names: Iterable[str]) -> str:
    listed = ", ".join(sorted(set(names)))
    return f"left {kind} running ({listed}); to keep the worker, end them or start them in `setup`"


def note(text: str) -> None:
    """Write a line to the call's log."""
    with suppress(OSError):
        os.write(2, f"JobD: {text}\n".encode(errors="replace"))


def _busy_threads() -> set[threading.Thread]:
    return {each for each, stack in _stacks().items() if not _waits(stack)}


def _stacks() -> dict[threading.Thread, list[FrameType]]:
    """Return the frames of the other threads. This thread's frames would refer to themselves."""
    others = set(threading.enumerate()) - {threading.main_thread(), threading.current_thread()}
    by_ident = {each.ident: each for each in others if each.ident is not None}
    return {by_ident[ident]: frames for ident, frames in frames_of(by_ident).items()}


def _is_foreign(thread: threading.Thread) -> bool:
    """Leave out the threads that print nothing, because a note would end most logs."""
    return not thread.name.startswith(("jobd", "sentry-sdk.", "tqdm_monitor"))


def _waits(stack: list[FrameType]) -> bool:
    frame = next((each for each in stack if each.f_globals is not vars(threading)), stack[-1])
    return (frame.f_globals.get("__name__"), frame.f_code.co_name) in _WAITS
