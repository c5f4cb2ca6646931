"""Run WebAssembly jobs, each in a child of one fork server that has imported Wasmtime.

A job's variables go to its guest only. In the environment of the process, a variable such as
`LD_PRELOAD` would reach outside the sandbox.
"""

from __future__ import annotations

import sys
import time
from pathlib import Path
from typing import Final, get_args

from actors.core.supervisor.supervisor_protocol import ExitReason
from actors.limits import WASM_COMPILE_S, WASM_COMPILER_BYTES
from actors.runners.job_supervisor.attempt import Attempt
from actors.runners.job_supervisor.commands.cgroup import Group
from actors.runners.job_supervisor.commands.process import Process
from actors.runners.job_supervisor.commands.spawn import Plan
from actors.runners.job_supervisor.commands.waiting import Waiting
from actors.runners.job_supervisor.forked.runner import Forked, Program
from actors.runners.job_supervisor.process_tree import ATTEMPT_VARIABLE
from actors.runners.wasm.call import GuestCall, Reason, beginning_in

_SERVER: Final = (sys.executable, "-P", "-m", "actors.runners.wasm")
_OWN_VARIABLES: Final = ("JOBD_INPUT", "JOBD_OUTPUT", ATTEMPT_VARIABLE)
_ONE_IO_THREAD: Final = {"TOKIO_WORKER_THREADS": "1"}  # Wasmtime would start one for each core


class Guests(Forked):
    """The WebAssembly jobs that run. Implements `Runner`."""

    _reasons = get_args(Reason)

    def _plan(self, attempt: Attempt, group: Group | None) -> Plan:
        plan = super()._plan(attempt, group)
        own = {name: value for name, value in plan.environment.items() if name in _OWN_VARIABLES}
        return plan._replace(environment=self._environment | _ONE_IO_THREAD | own)

    def _prepare(self, waiting: Waiting) -> None:
        launch, directory = waiting.attempt.launch, waiting.attempt.directory
        wasm = launch.wasm
        assert wasm is not None, "only WebAssembly jobs come here"
        call = GuestCall(
            module=wasm.module,
            args=wasm.args,
            environment=launch.secrets.by_variable | launch.environment,
            memory_bytes=wasm.memory_bytes,
            is_bare=wasm.is_bare,
            spool=directory,
            cache=str(Path(directory).parents[1] / "compiled"),
        )
        self._fork(waiting, Program(_SERVER, None, call))

    def _complete(self, process: Process) -> None:
        # Wasmtime aborts its process when an allocation fails.
        if process.has_aborted and beginning_in(process.attempt.directory) is None:
            limit = f"{WASM_COMPILER_BYTES} bytes of memory (WASM_COMPILER_BYTES)"
            process.attempt.note(
                f"compiling the module probably needs more than {limit}; build a smaller module"
            )
        super()._complete(process)

    def terminate(self, attempt: Attempt, cause: ExitReason, reason: str, grace_s: float) -> None:
        """End an attempt, unless it has reached a timeout only because of its compilation."""
        if cause not in ("timeout", "idle_timeout") or not restart_timeouts(attempt):
            super().terminate(attempt, cause, reason, grace_s)


def restart_timeouts(attempt: Attempt) -> bool:
    """Count an attempt's timeouts from the end of its compilation. Return whether they moved."""
    began, now = beginning_in(attempt.directory), time.monotonic()
    if began is None and now - attempt.started_at >= WASM_COMPILE_S:
        limit = f"{WASM_COMPILE_S} s (WASM_COMPILE_S)"
        attempt.note(f"compiling the module took more than {limit}; build a smaller module")
        return False
    return attempt.count_from(now if began is None else began)
