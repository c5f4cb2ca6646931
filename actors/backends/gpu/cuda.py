"""Check that CUDA can start. After a sleep, it may fail while the driver still measures its GPUs.

Each check is a short process: a process remembers a failed `cuInit`, and after a success it keeps
`nvidia_uvm` from being reloaded. The call also loads that module, which jobs aren't allowed to do.
"""

from __future__ import annotations

import ctypes
import os
import subprocess
import sys
from time import monotonic, time
from typing import Final

from actors.backends.machine.ending import end_with
from actors.backends.machine.wsl import is_wsl
from actors.core.gpu.measurement import CUDA_STARTING, SLEEP_S, CudaProblem

_FIRST_S: Final = 10.0  # how long the first measurement waits for a check
_LATER_S: Final = 3.0
_HUNG_S: Final = 120.0
_AGAIN_S: Final = 10.0  # after a failure
_STUB_LIBRARY: Final = 34  # the node has found the toolkit's library for linking
_SYSTEM_NOT_READY: Final = 802
_UNKNOWN: Final = 999
_RESTART: Final = "restart the machine"
_REMEDIES: Final = {
    _SYSTEM_NOT_READY: "start the service nvidia-fabricmanager",
    _UNKNOWN: (
        "close the programs that use CUDA and run "
        f"`sudo modprobe -r nvidia_uvm && sudo modprobe nvidia_uvm`, or {_RESTART}"
    ),
}


class CudaCheck:
    """Checks at first, after each sleep of the machine, and for as long as CUDA fails."""

    def __init__(self) -> None:
        self._process: subprocess.Popen[bytes] | None = None
        self._problem: CudaProblem | None = None
        self._started_s: float | None = None
        self._clock_offset_s = 0.0

    def problem(self) -> CudaProblem | None:
        """Return why CUDA can't be used now, or None if it can."""
        wait_s = 0.0
        if self._process is None and self._is_due():
            wait_s = _FIRST_S if self._started_s is None else _LATER_S
            self._process, self._started_s = _start(), monotonic()
            self._clock_offset_s = time() - self._started_s
        if self._process is None or self._started_s is None:
            return self._problem
        try:
            self._process.wait(wait_s)
        except subprocess.TimeoutExpired:
            if monotonic() - self._started_s > _HUNG_S:
                self._process.kill()
            return self._problem or CUDA_STARTING
        output, _ = self._process.communicate()
        self._process, self._problem = None, _problem_in(output)
        return self._problem

    def _is_due(self) -> bool:
        if self._started_s is None or abs(time() - monotonic() - self._clock_offset_s) > SLEEP_S:
            return True
        return bool(self._problem) and monotonic() - self._started_s >= _AGAIN_S


def _start() -> subprocess.Popen[bytes]:
    """Each job gets its own `CUDA_VISIBLE_DEVICES`, so the node's value doesn't count."""
    return subprocess.Popen(  # noqa: S603
        [sys.executable, "-I", "-m", __name__, str(os.getpid())],
        stdout=subprocess.PIPE,
        env={name: value for name, value in os.environ.items() if name != "CUDA_VISIBLE_DEVICES"},
    )


def _problem_in(output: bytes) -> CudaProblem | None:
    code = next((int(line) for line in output.splitlines() if line.isdigit()), None)
    if code is None:
        return CudaProblem("CUDA can't start (cuInit crashed or hung)", _RESTART)
    if code in (0, _STUB_LIBRARY):
        return None
    remedy = "run `wsl --shutdown` in Windows" if is_wsl() else _REMEDIES.get(code, _RESTART)
    return CudaProblem(f"CUDA can't start (cuInit returned {code})", remedy)


def _initialize() -> int:
    try:
        library = ctypes.CDLL("libcuda.so.1")
    except OSError:
        return 0  # a node in a container may lack the library that its jobs' containers get
    return int(library.cuInit(0))


if __name__ == "__main__":
    end_with(int(sys.argv[1]))
    sys.stdout.write(f"\n{_initialize()}\n")
