"""Run commands, and first prepare the environment of each command that has a project.

The attempt's limits apply once its command has started.
"""

from __future__ import annotations

import os
from functools import partial
from pathlib import Path

from actors.core.supervisor.launch import Isolation, Volume
from actors.runners.job_supervisor.attempt import Attempt
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.commands.installations import (
    Installations,
    isolated_environments,
    needs_of,
)
from actors.runners.job_supervisor.commands.process import Process
from actors.runners.job_supervisor.commands.spawn import SpawnError
from actors.runners.job_supervisor.commands.waiting import Delaying, Waiting
from actors.runners.job_supervisor.poller import Poller
from actors.runners.python.environments.choice import THIN, Environment


class ProjectCommands(Delaying):
    """The runner of all command jobs."""

    def __init__(self, poller: Poller, children: Children) -> None:
        super().__init__(poller, children)
        self._installations = Installations(poller, children, self.refused)
        self._holds: dict[str, int] = {}  # by attempt: the lock on its cached environment

    def _must_prepare(self, attempt: Attempt) -> bool:
        return attempt.launch.packages is not None

    def _volumes(self, attempt: Attempt, isolation: Isolation) -> tuple[Volume, ...]:
        if attempt.launch.packages is None:
            return ()
        return isolated_environments(isolation), Volume(thin := str(_thin_of(attempt)), thin)

    def _prepare(self, waiting: Waiting) -> None:
        attempt = waiting.attempt
        packages = attempt.launch.packages
        assert packages is not None, "other commands don't wait"
        needs = needs_of(waiting, packages, inherited=self._environment)
        data = Path(attempt.directory).parents[1]
        self._installations.provide(waiting, needs, data, partial(self._add_thin, waiting))

    def _add_thin(self, waiting: Waiting, environment: Environment | None) -> None:
        assert environment is not None, "a command never uses the node's packages"
        self._holds[waiting.attempt.key] = environment.hold()
        thin, user = _thin_of(waiting.attempt), waiting.plan.user
        thin.mkdir(0o700, exist_ok=True)
        if user is not None:
            os.lchown(thin, user.pw_uid, user.pw_gid)
        variables = environment.activated(thin, waiting.plan.environment)
        activated = waiting._replace(plan=waiting.plan._replace(environment=variables))
        self._installations.run(waiting, environment.thin(thin), partial(self._run, activated))

    def _run(self, waiting: Waiting) -> None:
        try:
            child = self._first_process(waiting.attempt, waiting.plan)
        except SpawnError as error:
            self.refused(waiting, str(error))
        else:
            self.forked(waiting, child)

    def _withdraw(self, waiting: Waiting) -> bool:
        return self._installations.withdraw(waiting)

    def refused(self, waiting: Waiting, why: str, reason: str = "") -> None:
        """End an attempt that never had a process."""
        self._release(waiting.attempt)
        super().refused(waiting, why, reason)

    def discard(self, attempt: Attempt) -> bool:
        """Kill an attempt, or stop preparing it."""
        self._release(attempt)
        return super().discard(attempt)

    def _complete(self, process: Process) -> None:
        self._release(process.attempt)
        super()._complete(process)

    def _release(self, attempt: Attempt) -> None:
        if (hold := self._holds.pop(attempt.key, None)) is not None:
            os.close(hold)

    def due(self) -> float:
        """Return when `on_time` has something to do."""
        return min(super().due(), self._installations.due())

    def on_time(self, now: float) -> None:
        """Do what is due."""
        self._installations.on_time(now)
        super().on_time(now)


def _thin_of(attempt: Attempt) -> Path:
    return Path(attempt.directory, THIN)
