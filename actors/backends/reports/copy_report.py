"""The file in which a job supervisor tells its node about the regular copies from a pool.

It is deleted before the job's folders change. So whatever the node reads between two looks at the
same report is that copy, and never the last state of a job that was killed in the middle of a save.
"""

from __future__ import annotations

import time
from contextlib import suppress
from pathlib import Path

import msgspec

from actors.core.files.work_port import CopyReport
from actors.system.replace_file import replace_file


def _beside(checkpoint: Path) -> Path:
    return checkpoint.with_name(f".copied.{checkpoint.name}")


def read_report(checkpoint: Path) -> CopyReport | None:
    """Return the report on a checkpoint, if there is one."""
    with suppress(OSError, msgspec.DecodeError):
        return msgspec.json.decode(_beside(checkpoint).read_bytes(), type=CopyReport)
    return None


def write_report(checkpoint: Path, attempt: str, problem: str, busy: str = "") -> None:
    """Replace the report. On a full disk, only the age of the node's last copy shows a problem."""
    report = CopyReport(attempt, time.time_ns() // 1_000_000, problem, busy)
    with suppress(OSError):
        replace_file(_beside(checkpoint), msgspec.json.encode(report))


def delete_report(checkpoint: Path) -> None:
    """Withdraw the report. Raises OSError."""
    _beside(checkpoint).unlink(missing_ok=True)
