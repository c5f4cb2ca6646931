"""Run attempts that may have to wait for their first process, as for an installation."""

from __future__ import annotations

from typing import NamedTuple

from actors.core.supervisor.supervisor_protocol import ExitReason
from actors.runners.job_supervisor.attempt import Attempt
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.commands.cgroup import Group
from actors.runners.job_supervisor.commands.runner import Commands
from actors.runners.job_supervisor.commands.spawn import Child, Plan
from actors.runners.job_supervisor.poller import Poller


class Waiting(NamedTuple):
    """An attempt that has its files and its cgroup, but no process yet."""

    attempt: Attempt
    plan: Plan
    group: Group | None


class Stop(NamedTuple):
    """The arguments of a `terminate`."""

    cause: ExitReason
    reason: str
    grace_s: float


class Delaying(Commands):
    """Implements `Runner`. A subclass supplies `_prepare` and `_withdraw`."""

    def __init__(self, poller: Poller, children: Children) -> None:
        super().__init__(poller, children)
        self._waiting: dict[str, Waiting] = {}
        self._stops: dict[str, Stop] = {}  # for attempts that it was too late to withdraw

    def _must_prepare(self, attempt: Attempt) -> bool:
        """Return False for an attempt that can start at once, as a plain command."""
        return True

    def _prepare(self, waiting: Waiting) -> None:
        """Call `forked` or `refused` for an attempt, now or later."""
        raise NotImplementedError

    def _withdraw(self, waiting: Waiting) -> bool:
        """Stop preparing an attempt. Return False if it is too late for that."""
        raise NotImplementedError

    def _spawn(self, attempt: Attempt, plan: Plan, group: Group | None) -> None:
        if not self._must_prepare(attempt):
            super()._spawn(attempt, plan, group)
            return
        waiting = self._waiting[attempt.key] = Waiting(attempt, plan, group)
        self._prepare(waiting)

    def forked(self, waiting: Waiting, child: Child) -> None:
        """Treat a new child as a command."""
        attempt = waiting.attempt
        del self._waiting[attempt.key]
        self._adopt(attempt, waiting.plan, child, waiting.group)
        if (stop := self._stops.pop(attempt.key, None)) is not None:
            self._terminate(attempt, *stop)

    def refused(self, waiting: Waiting, why: str, reason: str = "") -> None:
        """End an attempt that never had a process. Its reason is `spawn` unless you give one."""
        attempt = waiting.attempt
        del self._waiting[attempt.key]
        if waiting.group is not None:
            waiting.group.remove()
        if (stop := self._stops.pop(attempt.key, None)) is not None:
            attempt.blame(stop.cause, stop.reason)
        attempt.ended("spawn", why, obstacle=reason)

    def terminate(self, attempt: Attempt, cause: ExitReason, reason: str, grace_s: float) -> None:
        """End an attempt, whether it has a process or not."""
        self._children.reap()
        if attempt.key in self._running:
            self._terminate(attempt, cause, reason, grace_s)
        elif (waiting := self._waiting.get(attempt.key)) is not None:
            self._stops.setdefault(attempt.key, Stop(cause, reason, grace_s))
            if self._withdraw(waiting):
                self.refused(waiting, "")

    def discard(self, attempt: Attempt) -> bool:
        """Kill an attempt, or stop preparing it."""
        if (waiting := self._waiting.pop(attempt.key, None)) is not None:
            self._withdraw(waiting)
            self._discard_group(attempt, waiting.group)
        self._stops.pop(attempt.key, None)
        return super().discard(attempt)
