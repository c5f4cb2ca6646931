"""Make a child process of the node exit when the node does."""

from __future__ import annotations

import os
import signal

from actors.system.prctl import SET_PDEATHSIG, prctl


def end_with(node: int) -> None:
    """Have the kernel end this process with its parent, which is 1 in a container."""
    prctl(SET_PDEATHSIG, signal.SIGKILL)
    if os.getppid() != node:
        raise SystemExit("the node process has exited")  # before the kernel knew of the wish
