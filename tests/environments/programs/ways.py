"""The ways to run a program: in a shell or as a job, and with or without an interruption."""

from __future__ import annotations

import os
import re
import shlex
import signal
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path

from jobd.system.process_tree import below
from tests.environments.programs.table import HALFWAY, Program
from tests.integration.node_process import TERMINAL, NodeProcess, until
from tests.support.given_warnings import listed_warnings, printed_warnings
from tests.support.jobctl import Laptop

_PATIENCE_S = 600
_WAIT_HALFWAY = {"TO_BE_INTERRUPTED": "1"}  # see projects/halfway


class Shell:
    """Runs a program without JobD. Each method returns the output."""

    def __init__(self, environment: Mapping[str, str]) -> None:
        self._environment = dict(environment)

    def call(self, command: str, folder: Path) -> str:
        words = ["sh", "-ec", command]
        done = subprocess.run(
            words, cwd=folder, env=self._environment, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def run(self, program: Program, folder: Path) -> str:
        return self.call(f"{program.start} 2>&1", folder)

    def run_interrupted(self, program: Program, folder: Path) -> str:
        """Stop the program as `kill %1` does, and start it again."""
        log = folder.with_suffix(".log")
        with log.open("w") as output:
            process = subprocess.Popen(
                shlex.split(program.start),
                cwd=folder,
                env=self._environment | _WAIT_HALFWAY,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )

        def is_due() -> bool:
            text = log.read_text(errors="replace")
            assert process.poll() is None, text
            return bool(re.search(program.interrupt_at, text))

        with process:
            try:
                until(is_due, _PATIENCE_S)
            finally:
                _terminate(process)
        return log.read_text() + self.call(f"{program.resume or program.start} 2>&1", folder)


def _terminate(process: subprocess.Popen[bytes]) -> None:
    """Signal a process group, wait for it to end, and kill the processes that have left it."""
    descendants = below(process.pid)
    members = ["pgrep", "--pgroup", str(process.pid), "--runstates", "R,S,D"]
    try:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGTERM)
        until(lambda: not subprocess.run(members, capture_output=True, check=False).stdout)
    finally:
        process.kill()
        for pid in descendants:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)


class Jobs:
    """Runs a program with `jobctl run`, which sends its folder and gets all of it back."""

    def __init__(self, node: NodeProcess, sending: str, *flags: str) -> None:
        self.warnings: list[str] = []  # of all jobs and commands so far
        self._node = node
        self._flags = (sending, ".", "--get", ".", *flags)

    def run(self, program: Program, folder: Path) -> str:
        with self._job(folder, program.start, *self._flags) as job:
            return self._finish(job, folder)

    def run_interrupted(self, program: Program, folder: Path) -> str:
        """Hold and release the job. If it needs another command, cancel and resume it instead."""
        flags = ("--resumable", *self._flags, *env_flags(_WAIT_HALFWAY))
        with self._job(folder, program.start, *flags) as job:
            until(lambda: self._has_printed(job, program.interrupt_at), _PATIENCE_S)
            # jobctl could take longer to start than the program takes to finish.
            self._node.call("POST", f"/jobs/{job}/{'cancel' if program.resume else 'hold'}")
            until(lambda: self._state(job) in ("pending", *TERMINAL), _PATIENCE_S)
            before = self._log(job)
            (attempt,) = self._node.call("GET", f"/jobs/{job}/attempts")["items"]
            assert attempt["signal"] != signal.SIGKILL, f"it didn't stop by itself:\n{before}"
            if not program.resume:
                self._jobctl(folder, "job", "release", job)
                until(lambda: self._node.job(job)["attempt"] == 2)
                return before + self._continue(job, folder)
        with self._job(folder, program.resume, "--resume", job) as resumed:
            return before + self._continue(resumed, folder)

    @contextmanager
    def _job(self, folder: Path, command: str, *flags: str) -> Iterator[str]:
        words = ("run", "--detach", *flags, "--", *shlex.split(command))
        job = self._jobctl(folder, *words).strip()
        try:
            yield job
        finally:
            if self._state(job) not in TERMINAL:
                self._node.call("POST", f"/jobs/{job}/cancel")

    def _continue(self, job: str, folder: Path) -> str:
        until(lambda: self._state(job) in TERMINAL or HALFWAY in self._log(job), _PATIENCE_S)
        assert HALFWAY not in self._log(job), "the files of the first attempt are gone"
        return self._finish(job, folder)

    def _finish(self, job: str, folder: Path) -> str:
        until(lambda: self._state(job) in TERMINAL, _PATIENCE_S)
        assert self._state(job) == "succeeded", f"{self._node.job(job)['detail']}\n{self._log(job)}"
        self._jobctl(folder, "job", "download", "--force", job)
        self.warnings += listed_warnings(self._node, job)
        return self._log(job)

    def _jobctl(self, folder: Path, *words: str) -> str:
        ran = Laptop(self._node, folder)(*words, code=0)
        self.warnings += printed_warnings(ran.err)
        return ran.text

    def _has_printed(self, job: str, pattern: str) -> bool:
        assert self._state(job) not in TERMINAL, self._log(job)
        return bool(re.search(pattern, self._log(job)))

    def _state(self, job: str) -> str:
        return self._node.job(job)["state"]

    def _log(self, job: str) -> str:
        has_started = self._node.job(job)["attempt"]
        return "".join(record["text"] for record in self._node.logs(job)) if has_started else ""


def env_flags(environment: Mapping[str, str]) -> list[str]:
    return [f"--env={name}={value}" for name, value in environment.items()]
