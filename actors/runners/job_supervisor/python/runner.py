"""Run Python jobs: find or install each job's environment, and fork the job from its interpreter.

An attempt's limits apply once it has been forked.
"""

from __future__ import annotations

import json
import os
import sys
import sysconfig
import time
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from actors.core.python.connection import CLUSTER
from actors.core.python.durable import (
    RECORDED_CALLS,
    REPLAY,
    SUSPENSIONS,
    TIMED_OUT,
    TIMEOUT_IS_FINAL,
)
from actors.core.python.failures import REASONS
from actors.core.python.preload import PRELOAD
from actors.core.python.variables import CONVERT, NO_TOKEN, SETUP, WORKER
from actors.core.supervisor.launch import Isolation, Volume
from actors.core.supervisor.supervisor_protocol import ExitReason
from actors.runners.job_supervisor.attempt import NEVER, Attempt
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.commands.installations import (
    Installations,
    isolated_environments,
    needs_of,
)
from actors.runners.job_supervisor.commands.spawn import SpawnError
from actors.runners.job_supervisor.commands.waiting import Waiting
from actors.runners.job_supervisor.forked.runner import Forked, Program
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.python.own_node import CLIENT_KEY, node_variables
from actors.runners.job_supervisor.python.stored_env_file import leave_out_connection
from actors.runners.python.environments.choice import Environment

_SERVER: Final = ("-u", "-P", "-m", "actors.runners.python")
_RETRY_S: Final = 0.05
_PACKAGES: Final = sysconfig.get_path("purelib")


class Pythons(Forked):
    """The Python jobs that run. Implements `Runner`."""

    _reasons = (*REASONS, REPLAY, *SUSPENSIONS)

    def __init__(self, poller: Poller, children: Children) -> None:
        super().__init__(poller, children)
        self._installations = Installations(poller, children, self.refused)
        self._node: dict[str, str] | None = None
        self._early: list[Waiting] = []  # their node hasn't published its address yet
        self._retry_at = NEVER

    def _prepare(self, waiting: Waiting) -> None:
        attempt = waiting.attempt
        python = attempt.launch.python
        assert python is not None, "only Python jobs come here"
        needs = needs_of(waiting, python, inherited=self._environment)
        data = Path(attempt.directory).parents[2]
        self._installations.provide(waiting, needs, data, partial(self._run_in, waiting))

    def _run_in(self, waiting: Waiting, environment: Environment | None) -> None:
        if not self._connect(waiting):
            self._early.append(waiting)
            self._retry_at = time.monotonic() + _RETRY_S
        elif environment is None:
            # A server doesn't outlive a change of the packages that it may have imported.
            self._run(waiting, sys.executable, packages_version())
        else:
            variables = waiting.plan.environment
            variables["PATH"] = environment.with_programs(variables["PATH"])
            self._run(waiting, environment.interpreter)

    def _run(self, waiting: Waiting, interpreter: str, version: int = 0) -> None:
        launch = waiting.attempt.launch
        python = launch.python
        assert python is not None, "only Python jobs come here"
        load = {"module": python.module, "code": python.code, "version": version}
        load["preload"] = waiting.plan.environment.get(PRELOAD, "")
        load["durable"] = RECORDED_CALLS in launch.environment
        load["convert"] = CONVERT in launch.environment
        load["setup"] = SETUP in launch.environment
        load["worker"] = WORKER in waiting.plan.environment
        call = (python.function, python.args, tuple(launch.secrets.by_variable))
        if launch.interactive or launch.isolation is not None:
            self._start_anew(waiting, interpreter, json.dumps([python.module, python.code, call]))
        else:
            self._fork(waiting, Program((interpreter, *_SERVER), load, call))

    def _start_anew(self, waiting: Waiting, interpreter: str, job: str) -> None:
        """Start an attempt in an interpreter of its own. If it is interactive, that runs later."""
        sandbox, user = waiting.plan.sandbox, waiting.plan.user
        folder = sandbox.folder if sandbox else waiting.attempt.directory
        path = Path(sandbox.own if sandbox else folder, "job.json")
        plan = waiting.plan.running((interpreter, *_SERVER, f"{folder}/{path.name}"))
        try:
            if sandbox:
                sandbox.create()
            with path.open("x") as file:  # an installation may have left a link there
                file.write(job)
            if user is not None:
                os.chown(path, user.pw_uid, user.pw_gid)
            child = self._first_process(waiting.attempt, plan)
        except (OSError, SpawnError) as error:
            self.refused(waiting, str(error))
        else:
            self.forked(waiting._replace(plan=plan), child)

    def _connect(self, waiting: Waiting) -> bool:
        """Give a job its node and token, unless it has its own. Return False if it is too early."""
        attempt, environment = waiting.attempt, waiting.plan.environment
        if notice := leave_out_connection(environment):
            attempt.warn(notice)
        if not environment.keys().isdisjoint(CLUSTER):
            return True
        self._node = node_variables(attempt.directory.rsplit("/", 3)[0]) or self._node
        if self._node is None:
            return False
        for name, value in (self._node | {"JOBD_TOKEN": attempt.launch.token or NO_TOKEN}).items():
            environment.setdefault(name, value)
        return True

    def _terminate(self, attempt: Attempt, cause: ExitReason, reason: str, grace_s: float) -> None:
        """Tell a durable function if no replay follows, because every stop has the same signal."""
        is_timeout = cause in ("timeout", "idle_timeout") and not attempt.is_ending
        if is_timeout and TIMEOUT_IS_FINAL in attempt.launch.environment:
            with suppress(OSError):
                Path(attempt.job_directory or attempt.directory, TIMED_OUT).touch(exist_ok=False)
        super()._terminate(attempt, cause, reason, grace_s)

    def _volumes(self, attempt: Attempt, isolation: Isolation) -> tuple[Volume, ...]:
        key = f"{isolation.data}/{CLIENT_KEY}"
        return isolated_environments(isolation), Volume(key, key, read_only=True)

    def _withdraw(self, waiting: Waiting) -> bool:
        if waiting in self._early:
            self._early.remove(waiting)
            return True
        return self._installations.withdraw(waiting) or super()._withdraw(waiting)

    def due(self) -> float:
        """Return when `on_time` has something to do."""
        return min(super().due(), self._retry_at, self._installations.due())

    def on_time(self, now: float) -> None:
        """Do what is due."""
        if now >= self._retry_at:
            early, self._early, self._retry_at = self._early, [], NEVER
            for waiting in early:
                waiting.attempt.guard(self._prepare, waiting)
        self._installations.on_time(now)
        super().on_time(now)


def packages_version() -> int:
    """Return a number that changes with the packages of the node's interpreter."""
    try:
        return os.stat(_PACKAGES).st_mtime_ns  # noqa: PTH116 - hot path
    except OSError:
        return 0
