"""Start one fork server, send it attempts, and follow its children.

`actors/runners/fork_server/server.py` describes the packets.

Invariants
1. Each attempt that was added and not withdrawn is reported once, as `started` or as `refused`,
   unless it crashes.
2. An attempt is sent again only if no child has announced it, so its job can't run twice.
3. A child doesn't depend on its server. If the server dies, this process inherits the child.
"""

from __future__ import annotations

import os
import resource
import signal
import socket
import time
from collections import deque
from contextlib import ExitStack
from resource import struct_rusage
from typing import Any, Final, NamedTuple, Protocol

import msgspec

from actors.core.supervisor.attempt_mark import mark_of
from actors.limits import FORK_SERVER_IDLE_S, FORK_SERVER_SILENT_S
from actors.runners.fork_server.server import PACKET_BYTES
from actors.runners.job_supervisor.attempt import NEVER
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.commands.helper import Helper
from actors.runners.job_supervisor.commands.spawn import (
    Child,
    Plan,
    SpawnError,
    explain,
    limits_of,
)
from actors.runners.job_supervisor.commands.waiting import Waiting
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.process_tree import read_stat

_NO_USAGE: Final = struct_rusage((0,) * 16)


class Request(NamedTuple):
    """An attempt, the variables that only this attempt has, and what its child is to do."""

    waiting: Waiting
    environment: dict[str, str]
    call: Any


class Listener(Protocol):
    """Is told what becomes of requests. Exits are reported through `Children`."""

    def forked(self, waiting: Waiting, child: Child) -> None:
        """Note that it runs."""

    def refused(self, waiting: Waiting, why: str) -> None:
        """Note that it doesn't run."""


class _Sent(NamedTuple):
    request: Request
    stdout: int
    stderr: int


class ForkServer:
    """A fork server, which is started on demand. `plan` spawns it, and it loads `what`."""

    def __init__(
        self, plan: Plan, what: bytes, poller: Poller, children: Children, listener: Listener
    ) -> None:
        self._plan = plan
        self._what = msgspec.Raw(what)
        self._poller = poller
        self._children = children
        self._listener = listener
        self._preloads = True
        self._process: tuple[Helper, socket.socket] | None = None
        self._is_ready = False
        self._has_forked = False
        self._queue: deque[Request] = deque()
        self._requests = 0
        self._sent: dict[int, _Sent] = {}  # by the number of the request
        self._running: dict[int, int] = {}  # pids, likewise
        self._heard_at = time.monotonic()

    @property
    def is_idle(self) -> bool:
        """Whether no attempt waits for it or runs under it."""
        return not (self._queue or self._sent or self._running)

    def add(self, request: Request) -> None:
        """Have an attempt forked."""
        if not self._queue and not self._sent:
            self._heard_at = time.monotonic()
        self._queue.append(request)
        self._advance()

    def withdraw(self, waiting: Waiting) -> bool:
        """Forget an attempt that hasn't been sent yet, and return whether it was found."""
        found = [request for request in self._queue if request.waiting is waiting]
        if found:
            self._queue.remove(found[0])
        return bool(found)

    def is_forking(self, waiting: Waiting) -> bool:
        """Return whether an attempt has been sent, and hasn't been reported yet."""
        return any(sent.request.waiting is waiting for sent in self._sent.values())

    def due(self) -> float:
        """Return when it should be killed, for being silent or idle."""
        if self._queue or self._sent:
            return self._heard_at + FORK_SERVER_SILENT_S
        return NEVER if self._running else self._heard_at + FORK_SERVER_IDLE_S

    def kill(self) -> None:
        """Kill the server. Another is started if attempts are waiting."""
        self._heard_at = time.monotonic()
        if self._process is not None:
            self._process[0].kill()

    # -- sending

    def _advance(self) -> None:
        """Start the server, or send it as many requests as its socket takes."""
        while self._process is None and self._queue:
            try:
                self._process = self._spawn()
            except (OSError, SpawnError) as error:
                self._refuse_all(f"the job's interpreter can't be started: {error}")
            except Exception as error:
                self._queue.popleft().waiting.attempt.crashed(error)
        while self._process is not None and self._is_ready and self._queue:
            request = self._queue.popleft()
            try:
                self._sent[self._requests] = _send(self._process[1], request)
                self._requests += 1
            except (BlockingIOError, ConnectionError):  # its next packet or its end calls again
                self._queue.appendleft(request)
                return
            except OSError as error:
                self._refuse(request.waiting, f"the job can't be forked: {error}")
            except Exception as error:
                request.waiting.attempt.crashed(error)

    def _spawn(self) -> tuple[Helper, socket.socket]:
        ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        with theirs, ExitStack() as undo:
            undo.callback(ours.close)
            ours.setblocking(False)
            ours.send(msgspec.json.encode((self._what, self._preloads)))
            plan = self._plan._replace(stdin=theirs.fileno())
            helper = Helper(plan, self._poller, self._children, ended=self._ended)
            undo.pop_all()
        self._requests, self._heard_at = 0, time.monotonic()
        self._poller.watch(ours.fileno(), self.read)
        return helper, ours

    def _refuse(self, waiting: Waiting, why: str) -> None:
        waiting.attempt.guard(self._listener.refused, waiting, why)

    def _refuse_all(self, why: str) -> None:
        while self._queue:
            self._refuse(self._queue.popleft().waiting, why)

    # -- receiving

    def read(self) -> None:
        """Handle everything that the server and its children have reported."""
        self._receive()
        self._advance()

    def _receive(self) -> None:
        while self._process is not None:
            try:
                packet = self._process[1].recv(PACKET_BYTES)
            except BlockingIOError:
                return
            except ConnectionResetError:  # it left requests unread; its own packets follow
                continue
            try:
                self._handle(msgspec.json.decode(packet))
            except msgspec.DecodeError:  # it has closed the socket, or a library wrote to it
                self.kill()
                return

    def _handle(self, message: object) -> None:
        self._heard_at = time.monotonic()
        match message:
            case ["ready"]:
                self._is_ready = True
            case ["started", int(number), int(pid)] if number in self._sent:
                request, stdout, stderr = self._sent.pop(number)
                self._running[number], self._has_forked = pid, True
                child = Child(pid, stdout, stderr)
                request.waiting.attempt.guard(self._listener.forked, request.waiting, child)
            case ["exited", int(number), int(status), list(usage)] if number in self._running:
                self._children.ended(self._running.pop(number), status, struct_rusage(usage))
            case ["exited", int(number), *_] if number in self._sent:
                why = "the job's process died as it was forked; it may need more `resources.memory`"
                self._refuse(self._take_back(number).waiting, why)
            case ["refused", int(number), str(step), int(code), str(cause)] if number in self._sent:
                waiting = self._take_back(number).waiting
                self._refuse(waiting, explain(step, OSError(code, cause), waiting.plan))

    def _take_back(self, number: int) -> Request:
        request, stdout, stderr = self._sent.pop(number)
        os.close(stdout)
        os.close(stderr)
        return request

    def _ended(self, code: int) -> None:
        """Carry on without the server, whose children are now children of this process."""
        assert self._process is not None, "it was running"
        helper, channel = self._process
        channel.shutdown(socket.SHUT_RD)  # no further child can announce itself
        self._receive()
        self._poller.unwatch(channel.fileno())
        channel.close()
        for pid in self._running.values():
            if read_stat(pid) is None:  # the server took its status along
                self._children.ended(pid, signal.SIGKILL, _NO_USAGE)
        self._queue.extendleft([self._take_back(n) for n in sorted(self._sent, reverse=True)])
        was_useless = not self._has_forked
        self._process, self._running = None, {}
        self._is_ready = self._has_forked = False
        if was_useless and not self._preloads:
            said = helper.last_output.rpartition("\n")[2]
            self._refuse_all(f"the job's interpreter exited at startup with code {code}: {said}")
        self._preloads = self._preloads and not was_useless
        self._advance()


def _send(channel: socket.socket, request: Request) -> _Sent:
    """Send a request with its files. Raises OSError, with nothing left open."""
    plan = request.waiting.plan
    limits = [(name, kind, value, value) for name, kind, value in limits_of(plan.command)]
    if resource.getrlimit(resource.RLIMIT_RTTIME)[1] == resource.RLIM_INFINITY:
        mark = mark_of(request.waiting.attempt.key)
        limits.append(("mark", resource.RLIMIT_RTTIME, mark, resource.RLIM_INFINITY))
    packet = (request.environment, plan.cwd, plan.command.umask, limits, request.call)
    ours: list[int] = []
    theirs: list[int] = []
    try:
        theirs.append(plan.open_stdin())
        for _ in ("stdout", "stderr"):
            read_end, write_end = os.pipe2(os.O_CLOEXEC)
            ours.append(read_end)
            theirs.append(write_end)
            os.set_blocking(read_end, False)
        theirs.extend(os.open(path, os.O_WRONLY | os.O_CLOEXEC) for path in plan.join_files)
        socket.send_fds(channel, [msgspec.json.encode(packet)], theirs)
    except Exception:
        theirs += ours
        raise
    finally:
        for fd in theirs:
            os.close(fd)
    return _Sent(request, *ours)
