"""Tell the helper processes of Python and of libraries from the processes of a call's own code."""

from __future__ import annotations

import os
import signal
import sys
import time
from contextlib import suppress
from typing import Any, Final

from actors.backends.machine.proc import is_library_helper, read_proc

_EXEC_S: Final = 1.0


def children() -> set[int]:
    """Return the child processes of all threads."""
    with suppress(ChildProcessError):
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)  # much faster than /proc
        return _children_of("self")
    return set()


def stop_children(among: set[int]) -> None:
    """Ask those of these processes to stop that are still children of this one."""
    for pid in among and among & children():
        with suppress(OSError):
            os.kill(pid, signal.SIGTERM)


def is_helper(pid: int) -> bool:
    """Return whether a process serves Python or a library, and so may stay for later calls."""
    command = _command_of(pid)
    if command == read_proc("/proc/self/cmdline"):
        return False  # a fork runs the call's own code
    return is_library_helper(command)


def _command_of(pid: int) -> bytes:
    """A process has no command line in the middle of its `exec`, nor once it has exited."""
    until_s = time.monotonic() + _EXEC_S
    while not (command := read_proc(f"/proc/{pid}/cmdline")) and time.monotonic() < until_s:
        if read_proc(f"/proc/{pid}/stat").rpartition(b")")[2][:2] in (b"", b" Z"):
            break
        time.sleep(0.001)
    return command


def stop_idle_fork_server(among: set[int]) -> None:
    """Stop the fork server of multiprocessing, if it is one of these processes and has no child.

    Its later children would get this call's variables and token. The next pool starts a new server.
    """
    server: Any = getattr(sys.modules.get("multiprocessing.forkserver"), "_forkserver", None)
    pid = getattr(server, "_forkserver_pid", 0)
    if pid not in among or _children_of(pid):
        return
    os.kill(pid, signal.SIGKILL)  # an orderly stop would wait for every fork that has its pipe
    with suppress(AttributeError, OSError):  # then it remains a child, and the worker exits
        server._stop()


def _children_of(pid: int | str) -> set[int]:
    threads = os.listdir(f"/proc/{pid}/task")  # noqa: PTH208
    lists = (read_proc(f"/proc/{pid}/task/{thread}/children") for thread in threads)
    return {int(child) for listed in lists for child in listed.split()}
