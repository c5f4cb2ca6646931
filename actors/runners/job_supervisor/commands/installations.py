"""Install the environments that a node's attempts wait for, in `<data>/python/environments`.

Each user has a folder there, so that no job can change the packages of another user's jobs.
Isolated jobs have the folder of their scope, `isolated` or `confined`. Attempts that need the same
environment wait for one installation, whose output goes to all their logs.
"""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Final

from actors.backends.spool.spool import PASSABLE
from actors.core.python.variables import BUILD_VARIANT
from actors.core.supervisor.launch import Isolation, Packages, Python, Volume
from actors.core.supervisor.log_record import PROGRESS, STDERR
from actors.core.supervisor.supervisor_protocol import SUPERVISOR_SCHEMA
from actors.limits import PYTHON_INSTALL_S
from actors.model.notice import Notice
from actors.runners.job_supervisor.attempt import NEVER
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.commands.helper import Helper, helper_plan
from actors.runners.job_supervisor.commands.spawn import SpawnError
from actors.runners.job_supervisor.commands.waiting import Waiting
from actors.runners.job_supervisor.poller import Poller
from actors.runners.python.environments.choice import (
    Environment,
    Needs,
    Step,
    enter,
    environment_of,
)

_FOLDER: Final = "python/environments"
_Then = Callable[[], None]


@dataclass
class _Installation:
    helper: Helper
    first: str  # the attempt whose files the installer reads
    waiting: dict[str, tuple[Waiting, _Then, Step]]  # each step names its own attempt's files
    deadline: float
    variant: str  # identifies the variables that its builds get
    why_killed: str = ""
    began: float = field(default_factory=time.monotonic)


def isolated_environments(isolation: Isolation) -> Volume:
    """Return the folder with the environments that an isolated job may use."""
    return Volume(folder := f"{isolation.data}/{_FOLDER}/{isolation.scope}", folder)


def needs_of(waiting: Waiting, declared: Packages | Python, *, inherited: Collection[str]) -> Needs:
    """Return an attempt's needs. `inherited` names the variables that it has from its node."""
    return Needs(
        declared.dependencies,
        declared.versions,
        waiting.plan.environment,
        waiting.plan.cwd,
        is_command=isinstance(declared, Packages),
        inherited=inherited,
        secrets=waiting.attempt.launch.secrets.by_variable,
    )


class Installations:
    """`refused` ends an attempt, and takes the cause and the attempt's reason."""

    def __init__(
        self, poller: Poller, children: Children, refused: Callable[[Waiting, str, str], None]
    ) -> None:
        self._poller = poller
        self._children = children
        self._refused = refused
        self._running: dict[Path, _Installation] = {}

    def provide(
        self, waiting: Waiting, needs: Needs, data: Path, then: Callable[[Environment | None], None]
    ) -> None:
        """Call `then` with an attempt's environment once that is installed, or refuse it."""
        user, isolation = waiting.plan.user, waiting.attempt.launch.isolation
        folder = data / _FOLDER / str(user.pw_uid if user is not None else os.geteuid())
        if isolation is not None:
            folder = Path(isolated_environments(isolation).source)

        def start() -> None:
            for note in enter(needs, environment):
                if isinstance(note, Notice):
                    waiting.attempt.warn(note)
                else:
                    waiting.attempt.log_note(note)
            then(environment)

        def installed(path: Path) -> None:
            if (chosen := choose()) is not None and chosen.path != path:
                self.provide(waiting, needs, data, then)
            else:
                start()

        choose = partial(environment_of, needs, folder, f"{__file__} {SUPERVISOR_SCHEMA}")
        try:
            environment = choose()
            if environment is not None and not environment.use():
                folder.mkdir(mode=0o700, parents=True, exist_ok=True)
                if user is not None:
                    os.chown(folder, user.pw_uid, user.pw_gid)
                    for parent in folder.parents[:2]:
                        parent.chmod(PASSABLE)
                self.run(waiting, environment.installation(), partial(installed, environment.path))
                return
        except (OSError, ValueError) as error:
            self.refuse(waiting, error)
        else:
            self._proceed(waiting, start)

    def run(self, waiting: Waiting, step: Step, then: _Then) -> None:
        """Call `then` once a step has succeeded, or refuse the attempt."""
        key = waiting.attempt.key
        if (installation := self._running.get(step.path)) is not None:
            waiting.attempt.log_note("another attempt is installing the same dependencies")
            installation.waiting[key] = waiting, then, step
            return
        argv = (sys.executable, "-I", "-u", "-m", step.module, str(step.path), *step.arguments)
        try:
            helper = Helper(
                helper_plan(waiting.plan, argv, step.variables),
                self._poller,
                self._children,
                ended=partial(self._ended, step.path),
                wrote=partial(self._progress, step.path),
            )
        except (OSError, SpawnError) as error:
            self.refuse(waiting, error)
        else:
            deadline = time.monotonic() + PYTHON_INSTALL_S
            waiters = {key: (waiting, then, step)}
            variant = step.variables.get(BUILD_VARIANT, "")
            self._running[step.path] = _Installation(helper, key, waiters, deadline, variant)

    def refuse(self, waiting: Waiting, error: Exception) -> None:
        """End an attempt whose environment can't be prepared."""
        self._refused(waiting, f"the job's environment can't be created: {error}", "install")

    def _proceed(self, waiting: Waiting, then: _Then) -> None:
        try:
            then()
        except (OSError, SpawnError) as error:
            self.refuse(waiting, error)

    def _progress(self, path: Path, data: bytes) -> None:
        for waiting, *_ in self._running[path].waiting.values():
            waiting.attempt.guard(waiting.attempt.wrote, STDERR, data, PROGRESS)

    def _ended(self, path: Path, code: int) -> None:
        installation = self._running.pop(path)
        is_abandoned = installation.first not in installation.waiting

        def proceed(waiting: Waiting, then: _Then, own: Step) -> None:
            has_other_variables = own.variables.get(BUILD_VARIANT, "") != installation.variant
            if code == 0:
                _log_outcome(installation, waiting, own)
                self._proceed(waiting, then)
            elif (is_abandoned or has_other_variables) and not installation.why_killed:
                self.run(waiting, own, then)  # the first attempt may have caused the failure
            else:
                last_line = installation.helper.last_output.rpartition("\n")[2]
                why = last_line if code > 0 else f"the installation was killed by signal {-code}"
                self._refused(waiting, installation.why_killed or why, "install")

        for waiter in list(installation.waiting.values()):
            waiter[0].attempt.guard(proceed, *waiter)

    def withdraw(self, waiting: Waiting) -> bool:
        """Stop installing for an attempt. Return False if it doesn't wait for an installation."""
        for installation in self._running.values():
            if installation.waiting.pop(waiting.attempt.key, None):
                if not installation.waiting:
                    _abort(installation, "")
                return True
        return False

    def due(self) -> float:
        """Return when `on_time` has something to do."""
        return min([each.deadline for each in self._running.values()], default=NEVER)

    def on_time(self, now: float) -> None:
        """End the installations that take too long."""
        for installation in self._running.values():
            if now >= installation.deadline:
                limit = f"{PYTHON_INSTALL_S} s (PYTHON_INSTALL_S)"
                remedy = "check that the node can reach the package index, and prefer wheels"
                _abort(
                    installation, f"installing the dependencies took more than {limit}; {remedy}"
                )


def _abort(installation: _Installation, why: str) -> None:
    installation.deadline, installation.why_killed = NEVER, why
    installation.helper.kill()


def _log_outcome(installation: _Installation, waiting: Waiting, step: Step) -> None:
    if not installation.helper.last_output:
        return  # a silent step has installed nothing
    took_s = time.monotonic() - installation.began
    with suppress(OSError):
        waiting.attempt.log_note(f"{step.outcome()} in {took_s:.1f}s")
