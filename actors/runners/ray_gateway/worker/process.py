"""A process that a keeper has started, together with everything that this process starts.

The keeper is a subreaper and runs one process at a time, so all of its children belong to it.
"""

from __future__ import annotations

import asyncio
import os
import resource
import signal
import subprocess
import time
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import IO, Final

from actors.core.supervisor.stop_plan import StopRequest
from actors.limits import LEFT_RUNNING_S
from actors.runners.job_supervisor.commands.at_work import is_at_work, names_of, without_helpers
from actors.runners.job_supervisor.commands.saving import Saving, plan_for
from actors.runners.job_supervisor.process_tree import family_of, living
from actors.runners.ray_gateway.wire import PIECE_BYTES, Launch, cancel

_KILL_AGAIN_S: Final = 0.05
STREAMS: Final = (1, 2)

Wrote = Callable[[int, bytes], Awaitable[None]]


async def pipe_reader(pipe: IO[bytes]) -> asyncio.StreamReader:
    """Return a reader for a pipe."""
    reader = asyncio.StreamReader()
    protocol = partial(asyncio.StreamReaderProtocol, reader)
    await asyncio.get_running_loop().connect_read_pipe(protocol, pipe)
    return reader


def _prepare(launch: Launch) -> None:
    """Runs between fork and exec."""
    os.setpgid(0, 0)
    os.umask(launch["umask"])
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM):
        signal.signal(number, signal.SIG_DFL)
    for name, value in launch["rlimits"].items():
        resource.setrlimit(getattr(resource, f"RLIMIT_{name}"), (value, value))


class Process:
    """Starts at once. Raises OSError, ValueError or SubprocessError if it can't."""

    def __init__(
        self,
        argv: Sequence[str],
        environment: Mapping[str, str],
        cwd: str,
        stdin: str,
        launch: Launch,
    ) -> None:
        self.code: int | None = None  # negative for a signal
        self.cpu_ms = 0
        self.max_rss_bytes = 0
        self.unfinished = ""  # names the work that was stopped after the first process's exit
        self._launch = launch
        self._exited_at = 0.0
        self._kill_at: float | None = None
        self._saving: Saving | None = None
        self._changed = asyncio.Event()
        asyncio.get_running_loop().add_signal_handler(signal.SIGCHLD, self._changed.set)
        with open(stdin, "rb") as source:  # noqa: PTH123
            self._leader = subprocess.Popen(  # noqa: S603
                argv,
                env=environment,
                cwd=cwd,
                stdin=source,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                preexec_fn=partial(_prepare, launch),  # safe, because other threads are idle
            )

    @property
    def has_exited(self) -> bool:
        """Whether its first process has ended."""
        self._reap()
        return self.code is not None

    def stop(self, grace_s: float, *, is_ctrl_c: bool = False) -> None:
        """Send the job's kill signal to all its processes, and SIGKILL after the grace period."""
        kill_at = time.monotonic() + grace_s
        if self._kill_at is None and grace_s > 0:
            request = StopRequest(
                self._launch["kill_signal"], grace_s, self._leader.pid, is_ctrl_c=is_ctrl_c
            )
            may_save = is_ctrl_c or self._launch["state"]
            if may_save and self.code is None and (plan := plan_for(request)):
                self._saving = Saving(request, plan, time.monotonic())
            # SIGCONT follows, because a stopped process couldn't act on the signal.
            for number in (request.number, signal.SIGCONT):
                signal_family(os.getsid(0), number, self._saving.waiting if self._saving else ())
        self._kill_at = min(kill_at, self._kill_at or kill_at)
        self._changed.set()

    async def wait(self, wrote: Wrote) -> None:
        """Pass on its output until none of its processes is left. They don't outlive an error."""
        pipes = zip(STREAMS, (self._leader.stdout, self._leader.stderr), strict=True)
        copies = [asyncio.create_task(_copy(*pipe, wrote)) for pipe in pipes]
        try:
            await self._wait_for_all()
            await asyncio.gather(*copies)
        finally:
            self.stop(0)
            await self._wait_for_all()
            await cancel(*copies)

    async def _wait_for_all(self) -> None:
        while self._reap():
            if self.code is not None and self._kill_at is None:
                working = self._at_work()
                if working and time.monotonic() < self._exited_at + LEFT_RUNNING_S:
                    await asyncio.sleep(_KILL_AGAIN_S)
                    continue
                self.unfinished = names_of(without_helpers(working))
                self.stop(self._launch["kill_grace_s"])
            wait_s = None if self._kill_at is None else self._kill_at - time.monotonic()
            if wait_s is not None and wait_s <= 0:
                signal_family(os.getsid(0), signal.SIGKILL)
                wait_s = _KILL_AGAIN_S
            elif wait_s is not None and self._saving is not None:
                wait_s = min(wait_s, self._take_turns(self._saving))
            self._changed.clear()
            with suppress(asyncio.TimeoutError):
                await asyncio.wait_for(self._changed.wait(), wait_s)

    def _at_work(self) -> list[int]:
        session, streams = os.getsid(0), (self._leader.stdout, self._leader.stderr)
        pipes = [pipe.fileno() for pipe in streams if pipe is not None and not pipe.closed]
        return [pid for pid in _kept_in(session) if is_at_work(pid, session, pipes)]

    def _take_turns(self, saving: Saving) -> float:
        """Signal the processes whose turn has come, and return the time until the next look."""
        for pid in saving.take_due(now := time.monotonic()):
            with suppress(OSError):
                os.kill(pid, saving.signal_for(pid))
                os.kill(pid, signal.SIGCONT)
        return saving.due - now

    def _reap(self) -> bool:
        """Collect the processes that have ended, and return whether any is left."""
        while True:
            try:
                pid, status, usage = os.wait4(-1, os.WNOHANG)
            except ChildProcessError:
                return False
            if not pid:
                return True
            self.cpu_ms += round((usage.ru_utime + usage.ru_stime) * 1000)
            if pid == self._leader.pid:
                self._exited_at = time.monotonic()
                self.code = self._leader.returncode = os.waitstatus_to_exitcode(status)
                # A child's peak starts at the size of the process that has forked it.
                if usage.ru_maxrss > resource.getrusage(resource.RUSAGE_SELF).ru_maxrss:
                    self.max_rss_bytes = usage.ru_maxrss * 1024


def _kept_in(session: int) -> list[int]:
    """Return a session's processes and their descendants, but not its leader or this process."""
    family = family_of(living(), lambda row: row.session == session)
    return [row.pid for row in family if row.pid not in (os.getpid(), session)]


def signal_family(session: int, number: int, spared: Collection[int] = ()) -> bool:
    """Signal the processes that a keeper has started. Return whether there were any.

    Parents come first, or a shell could outlive its child and go on to its next command.
    """
    is_any = False
    for pid in (pid for pid in _kept_in(session) if pid not in spared):
        with suppress(OSError):
            os.kill(pid, number)
            is_any = True
    return is_any


async def _copy(stream: int, pipe: IO[bytes] | None, wrote: Wrote) -> None:
    assert pipe is not None, "both streams are pipes"
    reader = await pipe_reader(pipe)
    while data := await reader.read(PIECE_BYTES):
        await wrote(stream, data)
