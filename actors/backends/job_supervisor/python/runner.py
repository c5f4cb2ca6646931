"""Run Python jobs: find or install each job's environment, and fork the job from its interpreter.

Attempts that need the same environment wait for one installation, whose output goes to all their
logs. An attempt's limits apply once it has been forked.
"""

from __future__ import annotations

import json
import os
import sys
import sysconfig
import time
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final

from actors.backends.job_supervisor.attempt import NEVER, Attempt
from actors.backends.job_supervisor.children import Children
from actors.backends.job_supervisor.commands.spawn import SpawnError
from actors.backends.job_supervisor.forked.helper import Helper, helper_plan
from actors.backends.job_supervisor.forked.runner import Forked, Program
from actors.backends.job_supervisor.forked.server import Waiting
from actors.backends.job_supervisor.poller import Poller
from actors.backends.job_supervisor.python.environments import (
    Environment,
    environment_of,
    isolated_environments,
)
from actors.backends.job_supervisor.python.own_node import CLIENT_KEY, node_variables
from actors.backends.python import REASONS
from actors.core.python.durable import (
    RECORDED_CALLS,
    REPLAY,
    SUSPENSIONS,
    TIMED_OUT,
    TIMEOUT_IS_FINAL,
)
from actors.core.python.preload import PRELOAD
from actors.core.python.variables import CONVERT, SETUP, WORKER
from actors.core.supervisor.launch import Isolation, Volume
from actors.core.supervisor.log_record import STDERR
from actors.core.supervisor.supervisor_protocol import ExitReason
from actors.limits import PYTHON_INSTALL_S

_SERVER: Final = ("-u", "-P", "-m", "actors.backends.python")
_INSTALLER: Final = (sys.executable, "-I", "-u", "-m", "actors.backends.python.install")
_CHOSEN_NODE: Final = ("JOBD_URL", "JOBD_ADDRESS", "JOBD_DATA", "JOBD_CONTEXT")
_NO_TOKEN: Final = "none"  # noqa: S105 - without any, a client would look for the admin token
_RETRY_S: Final = 0.05
_PACKAGES: Final = sysconfig.get_path("purelib")


@dataclass
class _Installation:
    helper: Helper
    first: Waiting  # the installer reads the hashes from its files
    waiting: list[Waiting]
    deadline: float
    why_killed: str = ""


class Pythons(Forked):
    """The Python jobs that run. Implements `Runner`."""

    _reasons = (*REASONS, REPLAY, *SUSPENSIONS)

    def __init__(self, poller: Poller, children: Children) -> None:
        super().__init__(poller, children)
        self._installations: dict[Path, _Installation] = {}
        self._node: dict[str, str] | None = None
        self._early: list[Waiting] = []  # their node hasn't published its address yet
        self._retry_at = NEVER

    def _prepare(self, waiting: Waiting) -> None:
        try:
            environment = environment_of(waiting.attempt, waiting.plan)
            if environment is None:
                # A server doesn't outlive a change of the packages that it may have imported.
                self._run(waiting, sys.executable, packages_version())
            elif environment.use():
                self._run(waiting, environment.interpreter)
            else:
                self._install(waiting, environment)
        except (OSError, SpawnError) as error:
            self.refused(waiting, f"the job's environment can't be created: {error}", "install")

    def _run(self, waiting: Waiting, interpreter: str, version: int = 0) -> None:
        launch = waiting.attempt.launch
        if not self._connect(waiting):
            self._early.append(waiting)
            self._retry_at = time.monotonic() + _RETRY_S
            return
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
        if not environment.keys().isdisjoint(_CHOSEN_NODE):
            return True
        self._node = node_variables(attempt.directory.rsplit("/", 3)[0]) or self._node
        if self._node is None:
            return False
        for name, value in (self._node | {"JOBD_TOKEN": attempt.launch.token or _NO_TOKEN}).items():
            environment.setdefault(name, value)
        return True

    def _terminate(self, attempt: Attempt, cause: ExitReason, reason: str, grace_s: float) -> None:
        """Tell a durable function if no replay follows, because every stop has the same signal."""
        is_timeout = cause in ("timeout", "idle_timeout") and not attempt.is_ending
        if is_timeout and TIMEOUT_IS_FINAL in attempt.launch.environment:
            with suppress(OSError):
                Path(attempt.job_directory or attempt.directory, TIMED_OUT).touch(exist_ok=False)
        super()._terminate(attempt, cause, reason, grace_s)

    def _shared_by_jobs(self, isolation: Isolation) -> tuple[Volume, ...]:
        folder, key = isolated_environments(isolation), f"{isolation.data}/{CLIENT_KEY}"
        return Volume(folder, folder), Volume(key, key, read_only=True)

    # -- installations

    def _install(self, waiting: Waiting, environment: Environment) -> None:
        installation = self._installations.get(environment.path)
        if installation is not None:
            waiting.attempt.log_note("another attempt is installing the same dependencies")
            installation.waiting.append(waiting)
        else:
            environment.make_folder(waiting.plan.user)
            argv = (*_INSTALLER, str(environment.path), environment.python, *environment.packages)
            helper = Helper(
                helper_plan(waiting.plan, argv, environment.variables),
                self._poller,
                self._children,
                ended=partial(self._installed, environment),
                wrote=partial(self._progress, environment.path),
            )
            deadline = time.monotonic() + PYTHON_INSTALL_S
            self._installations[environment.path] = _Installation(
                helper, waiting, [waiting], deadline
            )

    def _progress(self, path: Path, data: bytes) -> None:
        for waiting in self._installations[path].waiting:
            waiting.attempt.guard(waiting.attempt.wrote, STDERR, data)

    def _installed(self, environment: Environment, code: int) -> None:
        installation = self._installations.pop(environment.path)
        is_abandoned = installation.first not in installation.waiting

        def proceed(waiting: Waiting) -> None:
            if code == 0:
                self._run(waiting, environment.interpreter)
            elif is_abandoned and not installation.why_killed:
                self._prepare(waiting)  # the cancellation may have caused the failure
            else:
                last_line = installation.helper.last_output.rpartition("\n")[2]
                why = last_line if code > 0 else f"the installation was killed by signal {-code}"
                self.refused(waiting, installation.why_killed or why, "install")

        for waiting in installation.waiting:
            waiting.attempt.guard(proceed, waiting)

    def _withdraw(self, waiting: Waiting) -> bool:
        if waiting in self._early:
            self._early.remove(waiting)
            return True
        for installation in self._installations.values():
            if waiting in installation.waiting:
                installation.waiting.remove(waiting)
                if not installation.waiting:
                    _abort(installation, "")
                return True
        return super()._withdraw(waiting)

    def due(self) -> float:
        """Return when `on_time` has something to do."""
        deadlines = [each.deadline for each in self._installations.values()]
        return min(super().due(), self._retry_at, *deadlines)

    def on_time(self, now: float) -> None:
        """Do what is due."""
        if now >= self._retry_at:
            early, self._early, self._retry_at = self._early, [], NEVER
            for waiting in early:
                waiting.attempt.guard(self._prepare, waiting)
        for installation in self._installations.values():
            if now >= installation.deadline:
                limit = f"{PYTHON_INSTALL_S} s (PYTHON_INSTALL_S)"
                remedy = "check that the node can reach the package index, and prefer wheels"
                _abort(
                    installation, f"installing the dependencies took more than {limit}; {remedy}"
                )
        super().on_time(now)


def packages_version() -> int:
    """Return a number that changes with the packages of the node's interpreter."""
    try:
        return os.stat(_PACKAGES).st_mtime_ns  # noqa: PTH116 - hot path
    except OSError:
        return 0


def _abort(installation: _Installation, why: str) -> None:
    installation.deadline, installation.why_killed = NEVER, why
    installation.helper.kill()
