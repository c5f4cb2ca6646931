"""Manage the history process: start it on demand, and replace it if it exits or hangs.

The node talks to the process over a dedicated socket in the data directory. The process exits with
the node. Rules:

- Only the caller waits for the process. A failed request is an error and never stops the node.
- A process that is unresponsive or starts too slowly is killed. Its successor gets more time, since
  restarts add to the load of an overloaded machine. The next request starts the successor, after a
  delay that doubles as long as the processes are short-lived.
- Only the process knows which rows it has stored, so the history actor asks again after an error.
- A process that had no room to open the history gets no successor while the disk is full.
- An idle process is dismissed, which is no failure. That happens soon after a batch, but only
  `HISTORY_IDLE_S` after a lookup, since more lookups tend to follow. It gets no more requests: they
  wait until it has exited, and then start its successor.
- Requests that wait for the process keep their order, so a batch can't undo a later deletion.
"""

from __future__ import annotations

import asyncio
import errno
import logging
import math
import os
import signal
import socket
import sys
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from actors import addresses, limits
from actors.core.disk.usage import DiskUsage
from actors.core.history.history import Batch
from actors.core.history.history_port import HistoryLost, ReadRange, Stored, Where, Write
from actors.errors import ActorUnavailable, JobdError, Unavailable
from actors.history.store import MESSAGES, NODE, READER, SOCKET, WRITER
from actors.runtime import LoopHost
from actors.runtime.codec.vocabulary import Vocabulary
from actors.runtime.link.link import Link
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory

_log: Final = logging.getLogger(__name__)
_MODULE: Final = "jobd.node.wiring.history"
_WRITE_S: Final = 30.0
_START_S: Final = 15.0  # for which a request waits for the process
_SLOW_START_S: Final = 60.0  # a process that is younger may still be starting, so the wait goes on
_LONGEST_START_S: Final = 480.0
_STOP_S: Final = 2.0
_AFTER_BATCH_S: Final = 20.0
_LOOK_S: Final = 0.02
_FIRST_PAUSE_S: Final = 0.2
_LONGEST_PAUSE_S: Final = 30.0
_UNSUPPORTED_PAUSE_S: Final = 300.0  # only another version of DuckDB can help
_STEADY_S: Final = 60.0  # who lived that long does not count as one that ends soon


class HistoryProcess:
    """Implements HistoryPort for the node of a data directory."""

    def __init__(
        self,
        host: LoopHost,
        directory: NodeDirectory,
        config: Config,
        disk: Callable[[Path], DiskUsage],
    ) -> None:
        self._disk = disk
        self._host = host
        self._loop = asyncio.get_running_loop()
        self._directory = directory
        self._config = config
        self._link: Link | None = None
        self._run = -1
        self._pid: int | None = None
        # Its standard input is the other end, which nobody else holds: closed when it has ended.
        # Unlike a pidfd, every kernel and every build of Python has that.
        self._life: socket.socket | None = None
        self._began_s = 0.0
        self._pause_s = 0.0
        self._starts = 0
        self.restarts = 0  # how often a process had to be replaced
        self._is_replacing = False
        self._requests = 0  # under way
        self._dismissal: asyncio.TimerHandle | None = None
        self._idle_at_s = 0.0
        self._is_dismissed = False
        self._is_waking = False
        self._turns = asyncio.Lock()
        self._status = 0  # with which the last process exited
        self._start_at_s = 0.0
        self._patience_s = _START_S
        self._kill_at_s: float | None = None  # while the process has no link
        self._tasks: set[asyncio.Task[None]] = set()

    @property
    def exists(self) -> bool:
        """Whether there is a history: without one there is nothing to look for in it."""
        return self._pid is not None or (self._directory.path / "history" / "jobd.duckdb").exists()

    @property
    def is_waking(self) -> bool:
        """Whether a process is starting after a rest, rather than after a failure."""
        is_young = self._loop.time() < self._began_s + _START_S
        return self._is_waking and is_young

    # -- asking

    def send(self, message: Where | Write) -> None:
        """Send, starting the process when there is none; `Stored` or `HistoryLost` follows."""
        self._begin(self._carry(message))

    async def _carry(self, message: Where | Write) -> None:
        try:
            position = await self.ask(WRITER, message, timeout_s=_WRITE_S)
        except JobdError as error:
            self._host.tell(addresses.HISTORY, HistoryLost(str(error)))
        else:
            self._host.tell(addresses.HISTORY, Stored(position))

    def read(
        self,
        message: ReadRange,
        answer: Callable[[Batch], None],
        failed: Callable[[BaseException], None],
    ) -> None:
        """Have one of these called, later, with what is stored or why it can't be told."""
        self.call(READER, message, answer, failed)

    def call(
        self,
        address: str,
        message: Any,
        answer: Callable[[Any], None],
        failed: Callable[[BaseException], None],
    ) -> None:
        """Ask one of its actors without waiting; one of the callbacks is called later."""

        async def ask() -> None:
            try:
                value = await self.ask(address, message, timeout_s=_WRITE_S)
            except JobdError as error:
                failed(error)
            else:
                answer(value)

        self._begin(ask())

    def _begin(self, work: Coroutine[Any, Any, None]) -> None:
        task = self._host.beside(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def ask(self, address: str, message: Any, *, timeout_s: float) -> Any:
        """Return the answer of one of its actors. Raises what that says, Unavailable."""
        is_batch = isinstance(message, Where | Write)
        with self._in_use(min(_AFTER_BATCH_S if is_batch else math.inf, limits.HISTORY_IDLE_S)):
            deadline = self._loop.time() + _START_S
            async with self._turns:
                await self._up(deadline)
            try:
                return await self._host.ask(address, message, timeout_s=timeout_s)
            except ActorUnavailable as error:
                self._kill_at_s = self._loop.time() + self._patience_s - _START_S
                raise Unavailable(f"the history process has stopped: {error}") from error
            finally:
                self._is_waking = False

    @contextmanager
    def _in_use(self, idle_s: float) -> Iterator[None]:
        """Keep the process during a request, and for some time after it."""
        self._requests += 1
        if self._dismissal is not None:
            self._dismissal.cancel()
        try:
            yield
        finally:
            self._requests -= 1
            self._idle_at_s = max(self._idle_at_s, self._loop.time() + idle_s)
            if not self._requests and self._pid is not None:
                self._dismissal = self._loop.call_at(self._idle_at_s, self._dismiss)

    # -- starting

    async def _up(self, deadline: float) -> None:
        """Return when there is a process and a link to it. Raises Unavailable."""
        while self._is_dismissed or NODE not in self._host.routes:
            now_s = self._loop.time()
            if self._pid is not None:
                self._kill_if_overdue(now_s)
            elif now_s >= self._start_at_s:
                try:
                    self._start()
                except Exception as error:  # a missing process or socket must not stop the node
                    raise Unavailable(f"the history process can't start: {error}") from error
            elif self._status == -signal.SIGILL:
                raise Unavailable(
                    "the history is down, because DuckDB doesn't run on this node's processor",
                    remedy="Run `jobctl node doctor NODE` to see how to fix that.",
                )
            is_starting = self._pid is not None and now_s < self._began_s + _SLOW_START_S
            if now_s > deadline and not is_starting:
                raise Unavailable("the history process did not start in time")
            await asyncio.sleep(_LOOK_S)
        self._kill_at_s = None

    def _kill_if_overdue(self, now_s: float) -> None:
        if self._kill_at_s is None:
            self._kill_at_s = now_s + self._patience_s
        elif now_s >= self._kill_at_s:
            self._kill()
            self._kill_at_s = None
            self._patience_s = min(2 * self._patience_s, _LONGEST_START_S)

    def _start(self) -> None:
        if self._status == errno.ENOSPC and self._disk(self._directory.path).is_full:
            raise OSError("the disk is full")
        if self._link is None:
            self._link = self._bind()
        self._starts += 1
        self.restarts += self._is_replacing
        self._is_waking = not self._is_replacing
        self._is_replacing = True  # unless this process is dismissed
        self._began_s = self._loop.time()
        self._kill_at_s = self._began_s + _SLOW_START_S + self._patience_s - _START_S
        self._life, theirs = socket.socketpair()
        with theirs:
            self._pid = os.posix_spawn(
                sys.executable,
                (sys.executable, "-I", "-m", _MODULE, *self._options()),
                os.environ,
                file_actions=[(os.POSIX_SPAWN_DUP2, theirs.fileno(), 0)],
                setpgroup=0,  # a Ctrl-C is for the node
                setsigmask=(),
                setsigdef=(signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGPIPE),
            )
        self._loop.add_reader(self._life, self._ended)

    def _options(self) -> list[str]:
        kept, log = self._config.storage.history, self._config.log
        options = ["--data", str(self._directory.path), "--run", str(self._directory.run)]
        options += ["--node", str(os.getpid()), "--number", str(self._starts)]
        options += ["--keep-days", str(kept.keep_days)]
        options += ["--log-level", log.level, "--log-format", log.format]
        return options if kept.parquet else [*options, "--no-parquet"]

    def _bind(self) -> Link:
        # A socket's path has at most 107 bytes; through the descriptor any directory is short.
        self._run = os.open(self._directory.run, os.O_PATH | os.O_DIRECTORY)
        return Link(
            self._host,
            f"ipc:///proc/self/fd/{self._run}/{SOCKET}",
            node=self._directory.node_id,
            incarnation=self._directory.incarnation,
            vocabulary=Vocabulary(MESSAGES),
        )

    # -- the end

    def _dismiss(self) -> None:
        if self._pid is not None:
            self._is_dismissed, self._is_replacing = True, False
            os.kill(self._pid, signal.SIGTERM)

    def _ended(self) -> None:
        """Fail all that wait for the process: it is gone."""
        assert self._pid is not None and self._link is not None, "it was started"
        self._let_go()
        status = os.waitstatus_to_exitcode(os.waitpid(self._pid, 0)[1])
        self._pid = None
        self._status, self._is_waking = status, False
        self._link.lose(NODE, "its process ended")
        if self._is_dismissed:
            self._is_dismissed, self._pause_s = False, 0.0
            self._unbind()
        else:
            self._note_failure(status)

    def _note_failure(self, status: int) -> None:
        soon = self._loop.time() - self._began_s < _STEADY_S
        longer_s = min(max(2 * self._pause_s, _FIRST_PAUSE_S), _LONGEST_PAUSE_S)
        self._pause_s = longer_s if soon else _FIRST_PAUSE_S
        if status == -signal.SIGILL:
            self._pause_s = _UNSUPPORTED_PAUSE_S
        self._start_at_s = self._loop.time() + self._pause_s
        _log.warning(
            "the history process exited with status %d; it restarts when it is needed", status
        )

    def _let_go(self) -> None:
        assert self._life is not None, "it was started"
        self._loop.remove_reader(self._life)
        self._life.close()

    def _kill(self) -> None:
        if self._pid is not None:
            os.kill(self._pid, signal.SIGKILL)

    async def close(self) -> None:
        """End the process, and the link to it."""
        for task in self._tasks:
            task.cancel()
        if self._pid is not None:
            self._let_go()
            os.kill(self._pid, signal.SIGTERM)
            deadline = self._loop.time() + _STOP_S
            while os.waitpid(self._pid, os.WNOHANG) == (0, 0):
                if self._loop.time() > deadline:
                    self._kill()
                await asyncio.sleep(_LOOK_S)
            self._pid = None
        if self._dismissal is not None:  # a cancelled request may have set it just now
            self._dismissal.cancel()
        self._unbind()

    def _unbind(self) -> None:
        if self._link is not None:
            self._link.close()
            self._link = None
            os.close(self._run)
