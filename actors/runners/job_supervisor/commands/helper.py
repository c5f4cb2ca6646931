"""A process that prepares for attempts, as their user, without being an attempt itself."""

from __future__ import annotations

import os
import signal
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from resource import struct_rusage
from typing import Final

from actors.core.supervisor.launch import Command
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.commands.spawn import Plan, spawn
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.process_tree import ATTEMPT_VARIABLE, SPOOL_VARIABLE

_READ_BYTES: Final = 64 * 1024
_KEPT_BYTES: Final = 16 * 1024


def helper_plan(job: Plan, argv: Sequence[str], environment: Mapping[str, str]) -> Plan:
    """Return the plan for a helper that runs as a job's user, without the job's limits."""
    spool = job.environment["JOBD_OUTPUT"].rsplit("/", 2)[0]
    return Plan(
        command=Command(tuple(argv), "/", job.command.user, 0o077, False, None, None, None),
        environment={**environment, ATTEMPT_VARIABLE: "helper", SPOOL_VARIABLE: spool},
        cwd="/",
        stdin=os.devnull,
        user=job.user,
        groups=job.groups,
        sandbox=job.sandbox,
    )


class Helper:
    """A running helper. `ended` gets its exit code, or the negated signal. Raises SpawnError."""

    def __init__(
        self,
        plan: Plan,
        poller: Poller,
        children: Children,
        *,
        ended: Callable[[int], None],
        wrote: Callable[[bytes], None] = lambda _: None,
    ) -> None:
        child = spawn(plan)
        self._pid = child.pid
        self._pipes = [child.stdout, child.stderr]
        self._poller = poller
        self._on_ended = ended
        self._on_wrote = wrote
        self._tail = b""
        children.watch(child.pid, self._ended)
        for fd in self._pipes:
            poller.watch(fd, partial(self._read, fd))

    @property
    def last_output(self) -> str:
        """The end of what it has written."""
        return self._tail.decode(errors="replace").strip()

    def kill(self) -> None:
        """SIGKILL its process group."""
        if self._pid:
            with suppress(OSError):
                os.killpg(self._pid, signal.SIGKILL)

    def _read(self, fd: int) -> None:
        try:
            data = os.read(fd, _READ_BYTES)
        except BlockingIOError:
            return
        if data:
            self._tail = (self._tail + data)[-_KEPT_BYTES:]
            self._on_wrote(data)
        else:
            self._close(fd)

    def _close(self, fd: int) -> None:
        self._pipes.remove(fd)
        self._poller.unwatch(fd)
        os.close(fd)

    def _ended(self, status: int, _: struct_rusage) -> None:
        self.kill()  # the rest of its group
        self._pid = 0
        for fd in list(self._pipes):
            self._read(fd)  # one read empties a pipe
        for fd in list(self._pipes):
            self._close(fd)
        self._on_ended(os.waitstatus_to_exitcode(status))
