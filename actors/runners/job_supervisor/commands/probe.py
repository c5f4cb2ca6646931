"""Try out isolation with the sandbox, the command line and the system call that start a job.

This runs in the node, which has threads. So unlike `spawn`, it doesn't adopt a job's directory
and limits.
"""

from __future__ import annotations

import os
import select
import signal
import sys
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack
from typing import Final

from actors.core.supervisor.launch import Isolation
from actors.core.supervisor.machine_variables import machine_variables
from actors.runners.job_supervisor.commands.posix_spawn import spawn_session
from actors.runners.job_supervisor.commands.sandbox import Sandbox

PROBE_S: Final = 10


def failure_of_own_python() -> str:
    """Return why this interpreter can't start as an isolated job, or "" if it can."""
    try:
        with tempfile.TemporaryDirectory(prefix="jobd-", ignore_cleanup_errors=True) as data:
            sandbox = Sandbox(Isolation(data=data), f"{data}/attempt", ())
            return failure_of(sandbox, (sys.executable, "-I", "-S", "-c", ""))
    except Exception as error:  # it would fail every isolated job too
        return f"{type(error).__name__}: {error}"


def failure_of(sandbox: Sandbox, argv: Sequence[str]) -> str:
    """Run a quiet program in a sandbox, and return its last line if it fails. Raises OSError."""
    reading, writing = os.pipe()
    with os.fdopen(reading, "rb", buffering=0) as output:
        with ExitStack() as files:
            files.callback(os.close, writing)
            files.callback(os.close, stdin := os.open(os.devnull, os.O_RDONLY))
            line, extra = sandbox.command_line("/", machine_variables(os.environ), files)
            pid = spawn_session(line[0], (*line, *argv), {}, (stdin, writing, writing, *extra))
        hang_up = select.poll()
        hang_up.register(output, select.POLLHUP)
        if not (has_ended := hang_up.poll(PROBE_S * 1000)):
            os.killpg(pid, signal.SIGKILL)
        code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
        if not has_ended:
            return f"it took more than {PROBE_S} s"
        said = output.readall().decode(errors="replace").strip().rpartition("\n")[2]
    return (said or f"exit code {code}") if code else ""
