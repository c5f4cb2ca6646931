"""Check that CUDA can start. It may fail while the driver still measures its GPUs.

Each check is a short process: a process remembers a failed `cuInit`, and after a success it keeps
`nvidia_uvm` from being reloaded. The call also loads that module, which jobs aren't allowed to do.
"""

from __future__ import annotations

import os
import subprocess
import sys
import threading
from contextlib import suppress
from time import monotonic, time
from typing import Final

from actors.backends.gpu import cuda_init
from actors.backends.machine.wsl import is_wsl
from actors.core.gpu.measurement import CUDA_STARTING, SLEEP_S, CudaProblem

RESTART: Final = "restart the machine"
VERSIONS_DIFFER: Final = "NVIDIA's libraries don't match its kernel module, as after an update"
_FIRST_S: Final = 10.0  # how long the first measurement waits for a check
_LATER_S: Final = 3.0
_SLOW_S: Final = 10.0  # a check for a job cordons the GPUs after this time
_HUNG_S: Final = 120.0
_AGAIN_S: Final = 10.0  # after a failure
_STUB_LIBRARY: Final = 34  # the node has found the toolkit's library for linking
_SYSTEM_NOT_READY: Final = 802
# Newer libraries first try forward compatibility, and report 804 on a GPU that doesn't support it.
_MISMATCHES: Final = (803, 804)
_UNKNOWN: Final = 999
_REMEDIES: Final = {
    _SYSTEM_NOT_READY: "start the service nvidia-fabricmanager",
    _UNKNOWN: (
        "close the programs that use CUDA and run "
        f"`sudo modprobe -r nvidia_uvm && sudo modprobe nvidia_uvm`, or {RESTART}"
    ),
}


class CudaCheck:
    """Checks at first, after each sleep of the machine, on request, and while CUDA fails."""

    def __init__(self) -> None:
        self._one_at_a_time = threading.Lock()
        self._problem: CudaProblem | None = None
        self._started_s: float | None = None
        self._clock_offset_s = 0.0

    def problem(self) -> CudaProblem | None:
        """Return why CUDA can't be used, as far as is known. Start a check if one is due."""
        if self._is_due():
            wait_s = _FIRST_S if self._started_s is None else _LATER_S
            self._problem, self._started_s = self._problem or CUDA_STARTING, monotonic()
            self._clock_offset_s = time() - self._started_s
            check = threading.Thread(target=self._check, daemon=True)
            check.start()
            check.join(wait_s)
        return self._problem

    def works_now(self) -> bool:
        """Return whether CUDA works. Unless it is known to fail, wait for a new check."""
        if self._problem is None:
            self._check()
        return self._problem is None

    def _is_due(self) -> bool:
        if self._started_s is None or abs(time() - monotonic() - self._clock_offset_s) > SLEEP_S:
            return True
        is_failing = bool(self._problem) and not self._one_at_a_time.locked()
        return is_failing and monotonic() - self._started_s >= _AGAIN_S

    def _check(self) -> None:
        with self._one_at_a_time:
            self._started_s = monotonic()
            try:
                process = _start()
            except OSError as error:
                self._problem = CudaProblem(f"CUDA can't be checked ({error})", RESTART)
                return
            with process:
                self._problem = _problem_in(self._output_of(process))
                process.kill()

    def _output_of(self, process: subprocess.Popen[bytes]) -> bytes:
        """Return what a check has printed, or nothing if it hangs."""
        for timeout_s in (_SLOW_S, _HUNG_S):
            with suppress(subprocess.TimeoutExpired):
                return process.communicate(timeout=timeout_s)[0]
            self._problem = self._problem or CUDA_STARTING
        return b""


def _start() -> subprocess.Popen[bytes]:
    """Each job gets its own `CUDA_VISIBLE_DEVICES`, so the node's value doesn't count."""
    return subprocess.Popen(  # noqa: S603
        [sys.executable, "-I", "-S", cuda_init.__file__, str(os.getpid())],
        stdout=subprocess.PIPE,
        env={name: value for name, value in os.environ.items() if name != "CUDA_VISIBLE_DEVICES"},
    )


def _problem_in(output: bytes) -> CudaProblem | None:
    code = next((int(line) for line in output.splitlines() if line.isdigit()), None)
    if code is None:
        return CudaProblem("CUDA can't start (cuInit crashed or hung)", RESTART)
    if code in (0, _STUB_LIBRARY):
        return None
    remedy = "run `wsl --shutdown` in Windows" if is_wsl() else _REMEDIES.get(code, RESTART)
    cause = f", because {VERSIONS_DIFFER}" if code in _MISMATCHES else ""
    return CudaProblem(f"CUDA can't start (cuInit returned {code}){cause}", remedy)
