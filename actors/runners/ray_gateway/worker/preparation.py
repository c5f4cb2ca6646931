"""Prepare the environment of a command or a Python job, on a Ray worker or in a Pod."""

from __future__ import annotations

import asyncio
import importlib.util
import json
import os
import signal
import sys
import tempfile
import time
from collections.abc import Awaitable, Callable
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Final, NamedTuple

from actors.backends.reports.notice_lines import marked_line
from actors.core.python.variables import CONVERT
from actors.core.supervisor.machine_variables import machine_variables
from actors.folders.uv_program import find_uv
from actors.limits import PYTHON_INSTALL_S
from actors.model.notice import Notice
from actors.runners.python.environments.choice import (
    THIN,
    Environment,
    Needs,
    Step,
    enter,
    environment_of,
    installer_variables,
)
from actors.runners.python.environments.interpreters import is_own_version
from actors.runners.ray_gateway import PACKAGES, ROOT
from actors.runners.ray_gateway.wire import Broken, Packages, Program, Python
from actors.runners.ray_gateway.worker import cache_folder, python_command

_PYTHON_JOB: Final = "actors.runners.ray_gateway.worker.python_job"
_NO_UV: Final = (
    "the pool's machine needs uv to install a job's dependencies; run `pip install uv` there, "
    "or install the packages there and leave `dependencies` out"
)
_MSGSPEC: Final = "msgspec>=0.23"
_NO_MSGSPEC: Final = "the function's annotations need msgspec; install it on the pool's machines"
_NO_INDEX: Final = (
    "the pool can't reach the job's packages; set UV_DEFAULT_INDEX to an index that it can reach"
)


class CannotStart(Exception):
    """Its arguments are a sentence with cause and remedy, and the reason that users see."""


class Preparation(NamedTuple):
    """`variables` are the job's own, and gain those of its environment. `home` is its attempt's.

    `run` runs an installer, and returns its exit code and the end of its output. `say` adds a line
    to the job's log.
    """

    program: Program
    variables: dict[str, str]
    home: Path
    cwd: Path
    in_use: ExitStack
    run: Callable[[list[str], dict[str, str]], Awaitable[tuple[int | None, bytes]]]
    say: Callable[[bytes], Awaitable[None]]

    async def command(self) -> list[str]:
        """Return the job's command, once its environment is installed. Raises CannotStart."""
        try:
            if python := self.program["python"]:
                return await self._python(python)
            if packages := self.program["packages"]:
                environment, thin = await self._environment_for(packages), self.home / THIN
                assert environment is not None, "a command never uses the machine's packages"
                self.in_use.callback(os.close, environment.hold())
                await self._take(environment.thin(thin))
                self.variables.update(environment.activated(thin, self.variables))
        except Broken:
            raise
        except (OSError, ValueError) as error:
            why = f"the job's environment can't be created in the pool: {error}"
            raise CannotStart(why, "install") from None
        return self.program["argv"]

    async def _python(self, wanted: Python) -> list[str]:
        # The uploaded packages fit only the holder's kind of Python.
        own = ROOT / PACKAGES if (ROOT / PACKAGES / "msgspec").exists() else cache_folder(PACKAGES)
        job = [wanted, self.program["secrets"], str(own)]
        (self.home / "job.json").write_text(json.dumps(job))
        if environment := await self._environment_for(wanted):
            self.variables["PATH"] = environment.with_programs(self.variables["PATH"])
        is_listed = any(each.startswith("msgspec") for each in wanted["dependencies"])
        is_needed = CONVERT in self.variables and is_own_version(wanted["versions"])
        if is_needed and not (is_listed or own.exists() or importlib.util.find_spec("msgspec")):
            await self._install_msgspec(own)
        self.variables["JOBD_IN_POOL"] = "1"
        interpreter = environment.interpreter if environment else sys.executable
        return [*python_command(interpreter, _PYTHON_JOB), str(self.home / "job.json")]

    async def _install_msgspec(self, target: Path) -> None:
        uv, pip = find_uv(), [sys.executable, "-m", "pip", "install"]
        installer = [uv, "pip", "install", "--python", sys.executable] if uv else pip
        variables = os.environ | installer_variables(self.variables)
        target.parent.mkdir(0o700, parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=target.parent) as draft:
            try:
                await self._install([*installer, "--target", f"{draft}/new", _MSGSPEC], variables)
            except CannotStart as error:
                raise CannotStart(f"{_NO_MSGSPEC}. {error.args[0]}", "install") from None
            with suppress(OSError):  # another job has been faster
                Path(draft, "new").rename(target)

    async def _environment_for(self, wanted: Packages) -> Environment | None:
        """Return the job's environment once it is installed, or None if this Python will do."""
        needs = Needs(
            wanted["dependencies"],
            wanted["versions"],
            {**os.environ, **self.variables},
            str(self.cwd),
            is_command=not self.program["python"],
            inherited=machine_variables(os.environ),
            secrets=self.program["secrets"],
        )
        installed, folder = None, cache_folder("environments")
        while (environment := environment_of(needs, folder)) and environment.path != installed:
            if environment.use():
                break
            if not find_uv():
                raise CannotStart(_NO_UV, "install")
            folder.mkdir(0o700, parents=True, exist_ok=True)
            await self._take(environment.installation())
            installed = environment.path
        for note in enter(needs, environment):
            line = marked_line(note) if isinstance(note, Notice) else f"jobd: {note}\n".encode()
            await self.say(line)
        return environment

    async def _take(self, step: Step) -> None:
        command = [*python_command(sys.executable, step.module), str(step.path), *step.arguments]
        began = time.monotonic()
        if await self._install(command, step.variables):  # a silent step has installed nothing
            await self.say(f"jobd: {step.outcome()} in {time.monotonic() - began:.1f}s\n".encode())

    async def _install(self, installer: list[str], variables: dict[str, str]) -> bytes:
        try:
            code, output = await asyncio.wait_for(self.run(installer, variables), PYTHON_INSTALL_S)
        except asyncio.TimeoutError:  # noqa: UP041 - another class in Python 3.10
            code, output = -signal.SIGKILL, b""
        if code == -signal.SIGKILL:
            why = f"the installation was killed, or took more than {PYTHON_INSTALL_S} s"
            raise CannotStart(why, "install")
        if code:
            why = output.decode(errors="replace").strip().rpartition("\n")[2]
            raise CannotStart(f"{_NO_INDEX}. {why}" if "(Connect)" in why else why, "install")
        return output
