"""Run attempts as children of fork servers. Once forked, an attempt is a command like any other.

Attempts share a server if they have the same program, user and environment variables, apart from
the variables that JobD sets for each attempt. So a library that reads a variable when it is loaded
sees the job's value.
"""

from __future__ import annotations

from collections.abc import Hashable
from contextlib import suppress
from pathlib import Path
from typing import Any, ClassVar, Final, NamedTuple

import msgspec

from actors.backends.spool.spool import PASSABLE
from actors.core.supervisor.supervisor_protocol import ExitReason
from actors.limits import FORK_SERVERS
from actors.runners.fork_server.failure import Failure, take_failure
from actors.runners.fork_server.note import read_note
from actors.runners.job_supervisor.attempt import NEVER, Attempt
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.commands.cgroup import Group
from actors.runners.job_supervisor.commands.helper import helper_plan
from actors.runners.job_supervisor.commands.process import Process
from actors.runners.job_supervisor.commands.spawn import Plan
from actors.runners.job_supervisor.commands.waiting import Delaying, Waiting
from actors.runners.job_supervisor.forked.server import ForkServer, Request
from actors.runners.job_supervisor.poller import Poller

PER_ATTEMPT: Final = ("JOBD_", "CLOUD_RUN_", "TRACEPARENT")


class Program(NamedTuple):
    """The command line of a fork server, what the server loads, and what one attempt is to do.

    `load` and `call` travel as JSON, in packets of at most `PACKET_BYTES`.
    """

    argv: tuple[str, ...]
    load: Any
    call: Any


class Forked(Delaying):
    """Implements `Runner`. A subclass supplies its `_reasons`, and a `_prepare` that forks."""

    _reasons: ClassVar[tuple[str, ...]]

    def __init__(self, poller: Poller, children: Children) -> None:
        super().__init__(poller, children)
        self._servers: dict[Hashable, ForkServer] = {}  # the least recently used first

    def _withdraw(self, waiting: Waiting) -> bool:
        """Stop preparing an attempt. Return False if it is too late for that."""
        return any(server.withdraw(waiting) for server in self._servers.values())

    def _spawn(self, attempt: Attempt, plan: Plan, group: Group | None) -> None:
        if plan.user is not None:
            with suppress(OSError):  # then the child reports that it can't enter its directory
                Path(attempt.directory).parents[1].chmod(PASSABLE)
        super()._spawn(attempt, plan, group)

    def _fork(self, waiting: Waiting, program: Program) -> None:
        """Have the program's server fork an attempt."""
        shared: dict[str, str] = {}
        own: dict[str, str] = {}
        for name, value in waiting.plan.environment.items():
            (own if name.startswith(PER_ATTEMPT) else shared)[name] = value
        what = msgspec.json.encode(program.load)
        key = (program.argv, what, waiting.plan.command.user, *shared.items())
        server = self._servers.pop(key, None)
        if server is None:
            idle = [old for old, each in self._servers.items() if each.is_idle]
            for old in idle[: max(0, len(idle) + 1 - FORK_SERVERS)]:
                self._servers.pop(old).kill()
            plan = helper_plan(waiting.plan, program.argv, shared)
            server = ForkServer(plan, what, self._poller, self._children, self)
        self._servers[key] = server
        server.add(Request(waiting, own, program.call))

    def terminate(self, attempt: Attempt, cause: ExitReason, reason: str, grace_s: float) -> None:
        """End an attempt, whether it has been forked or not."""
        for server in list(self._servers.values()):
            server.read()  # it may have started or exited just now
        super().terminate(attempt, cause, reason, grace_s)

    def discard(self, attempt: Attempt) -> bool:
        """Kill an attempt. If it is being forked, wait for its process first."""
        waiting = self._waiting.get(attempt.key)
        if waiting and any(server.is_forking(waiting) for server in self._servers.values()):
            return False
        return super().discard(attempt)

    def _take_results(self, process: Process) -> None:
        super()._take_results(process)
        attempt = process.attempt
        if not attempt.sent_output and (note := read_note(f"{attempt.directory}/output")):
            attempt.add_detail(note)

    def _failure_of(self, attempt: Attempt) -> Failure:
        return take_failure(f"{attempt.directory}/output", self._reasons)

    # -- time

    def due(self) -> float:
        """Return when `on_time` has something to do."""
        servers = min((server.due() for server in self._servers.values()), default=NEVER)
        return min(super().due(), servers)

    def on_time(self, now: float) -> None:
        """Do what is due."""
        for key, server in list(self._servers.items()):
            if now >= server.due():
                server.kill()
                if server.is_idle:
                    del self._servers[key]
        super().on_time(now)
