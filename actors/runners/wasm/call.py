"""The request to run one guest, and the error that explains its failure."""

from __future__ import annotations

import time
from collections.abc import Sequence
from pathlib import Path
from typing import Final, Literal, NamedTuple

Reason = Literal["module", "import", "trap", "oom", "spawn"]

_CANNOT_RUN: Final = 126  # as in a shell
_ABORTED: Final = 134  # as a native program that aborts
_BEGAN: Final = "began"  # a link in the spool whose target is a time, so it is written atomically


class GuestCall(NamedTuple):
    """The job supervisor's request to a forked child, which starts in the job's directory."""

    module: str  # a relative path
    args: Sequence[str]
    environment: dict[str, str]
    memory_bytes: int
    is_bare: bool
    spool: str  # the attempt's directory, which has its input and takes its output
    cache: str  # the directory of compiled modules


def note_beginning(spool: str) -> None:
    """Tell the job supervisor that the module is compiled and begins to run. Raises OSError."""
    Path(spool, _BEGAN).symlink_to(str(time.monotonic()))


def beginning_in(spool: str) -> float | None:
    """Return the monotonic time at which the guest began to run, or None if it hasn't yet."""
    try:
        return float(Path(spool, _BEGAN).readlink().name)
    except OSError:
        return None


class GuestFailed(Exception):
    """A guest can't start, or has ended without an exit code. The message is for its user."""

    def __init__(self, reason: Reason, message: str) -> None:
        super().__init__(message)
        self.reason = reason
        self.exit_code = _CANNOT_RUN if reason in ("module", "import") else _ABORTED


def cause_of(error: Exception) -> str:
    """Return the innermost cause in an error of Wasmtime, on one line."""
    _, found, causes = str(error).rpartition("Caused by:")
    lines = causes.strip().splitlines()
    if not found:
        return " ".join(causes.split())
    numbered = [line for line in lines if line.strip().partition(": ")[0].isdigit()]
    return (numbered[-1].partition(": ")[2] if numbered else lines[0]).strip()
