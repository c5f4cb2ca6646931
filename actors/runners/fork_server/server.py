"""Serve a job supervisor's requests to fork, on the packet socket that is standard input.

Each packet is JSON:

    supervisor  [what to load, whether to preload]                once
    server      ["ready"]
    supervisor  [environment, cwd, umask, limits, call]           with stdin, stdout, stderr and the
                                                                  cgroups to join as descriptors
    child       ["started", n, pid] or ["refused", n, step, errno, message]
    server      ["exited", n, wait status, resource usage]

Both sides number the requests from 0. A child runs nothing of its job before it has sent `started`.
The server exits when the socket closes, and its children continue.

Most of a short job's time goes into copying the pages of the server that its process writes to, and
Python writes to every object that it uses. So the child's path uses as few objects as it can.
"""

from __future__ import annotations

import _signal  # type: ignore[import-not-found]
import gc
import json
import os
import resource
import select
import signal
import socket
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final, NoReturn

PACKET_BYTES: Final = 200 * 1024  # fits into the default buffer of a socket
_DESCRIPTORS: Final = 8

Run = Callable[[Any], NoReturn]  # gets an attempt's call, in the child
Load = Callable[[Any, bool], Run]


def serve(load: Load) -> None:
    """Call `load(what, preload)` once, and its result in a new child for each attempt.

    With `preload`, `load` may prepare whatever makes attempts start faster. If that fails, or
    leaves threads or open files that a fork would break, the server is replaced by a server
    without `preload`.
    """
    os.environ.pop("JOBD_SPOOL", None)  # it is meant only for readers of /proc
    channel = socket.socket(fileno=os.dup(0))
    null = os.open(os.devnull, os.O_RDONLY)
    os.dup2(null, 0)
    os.close(null)
    what, preload = json.loads(channel.recv(PACKET_BYTES))
    descriptors = _count("fd")
    run = load(what, preload)
    if preload and not _can_fork(descriptors):
        os._exit(1)
    gc.freeze()  # so that a collection in a child doesn't copy every page
    try:
        call = _Server(channel).until_forked()
    except ConnectionError:
        os._exit(0)
    run(call)


def _count(kind: str) -> int:
    return len(os.listdir(f"/proc/self/{kind}"))  # noqa: PTH208 - pathlib is slow to import


def _can_fork(descriptors: int) -> bool:
    """Return whether no thread or file is left after a fork; OpenBLAS stops its threads for one."""
    if (pid := os.fork()) == 0:
        os._exit(0)
    os.waitpid(pid, 0)
    return _count("task") == 1 and _count("fd") == descriptors


class _Server:
    """The loop of a fork server."""

    def __init__(self, channel: socket.socket) -> None:
        self._channel = channel
        self._requests = 0
        self._children: dict[int, int] = {}  # the number of each pid's request
        self._wakeup, self._wakeup_write = os.pipe2(os.O_CLOEXEC | os.O_NONBLOCK)
        signal.set_wakeup_fd(self._wakeup_write, warn_on_full_buffer=False)
        signal.signal(signal.SIGCHLD, lambda *_: None)

    def until_forked(self) -> Any:
        """Serve. Only children return, with their call. Raises ConnectionError at the end."""
        poller = select.poll()
        poller.register(self._wakeup, select.POLLIN)
        poller.register(self._channel, select.POLLIN)
        self._send("ready")
        while True:
            for ready, _ in poller.poll():
                if ready == self._wakeup:
                    self._reap()
                    continue
                request, fds, _, _ = socket.recv_fds(self._channel, PACKET_BYTES, _DESCRIPTORS)
                if not request:
                    raise ConnectionResetError
                if self._fork():
                    return self._become(request, fds)
                self._requests += 1
                for fd in fds:
                    os.close(fd)

    def _send(self, *message: object) -> None:
        self._channel.send(json.dumps(message).encode())

    def _fork(self) -> bool:
        """Return True in the child."""
        try:
            pid = os.fork()
        except OSError as error:
            self._send("refused", self._requests, "exec", error.errno, error.strerror)
            return False
        self._children[pid] = self._requests
        return pid == 0

    def _reap(self) -> None:
        os.read(self._wakeup, 4096)
        with suppress(ChildProcessError):
            while (ended := os.wait4(-1, os.WNOHANG))[0]:
                pid, status, usage = ended
                if pid in self._children:
                    self._send("exited", self._children.pop(pid), status, tuple(usage))

    def _become(self, request: bytes, fds: list[int]) -> Any:
        """Turn this child into the attempt's first process, and return its call."""
        environment, cwd, umask, limits, call = json.loads(request)
        step = "cgroup"
        try:
            for fd in fds[3:]:
                os.write(fd, b"0")
            for step, kind, soft, hard in limits:  # noqa: B007 - the handler reads `step`
                resource.setrlimit(kind, (soft, hard))
            step = "cwd"
            os.chdir(cwd)
        except (OSError, ValueError) as error:
            cause = getattr(error, "strerror", None) or str(error)
            self._send("refused", self._requests, step, getattr(error, "errno", 0), cause)
            os._exit(127)
        os.setsid()
        self._channel.send(b'["started",%d,%d]' % (self._requests, os.getpid()))
        os.close(self._channel.detach())
        signal.set_wakeup_fd(-1)
        _signal.signal(signal.SIGCHLD, _signal.SIG_DFL)  # `signal.signal` would touch 45 pages
        for number in range(3):
            os.dup2(fds[number], number)
        for fd in (*fds, self._wakeup, self._wakeup_write):
            os.close(fd)
        os.umask(umask)
        for name, value in environment.items():
            os.environ[name] = value
        return call
