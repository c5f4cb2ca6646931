"""Check that DuckDB, which stores the history, runs on this machine's processor."""

from __future__ import annotations

import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from actors.backends.machine.proc import read_proc
from jobd.api.views.diagnosis_views import Finding
from jobd.node.doctor.subject import Subject, warning

_CPU_INFO: Final = "/proc/cpuinfo"
_IMPORT_S: Final = 10.0


def history(subject: Subject) -> Iterator[Finding]:
    """Try DuckDB on a processor without AVX2, which is the default of some hypervisors."""
    if b"avx2" not in read_proc(_CPU_INFO) and _has_illegal_instruction():
        yield warning(
            "history",
            "DuckDB needs instructions that this processor lacks, so the node records no history",
            "In a virtual machine, set the CPU type to `host`. Otherwise, run "
            f"`uv pip install --python {sys.executable} 'duckdb<2'`, also after each upgrade.",
        )


def _has_illegal_instruction() -> bool:
    with suppress(subprocess.TimeoutExpired):
        done = subprocess.run(
            [sys.executable, "-I", "-c", "import duckdb"],
            capture_output=True,
            timeout=_IMPORT_S,
            check=False,
        )
        return done.returncode == -signal.SIGILL
    return False
