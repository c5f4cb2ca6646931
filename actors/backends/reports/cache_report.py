"""The note in which a job supervisor tells its node about the caches of an exited container."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import msgspec

from actors.backends.disks.disk import sync_path
from actors.core.files.kept import CacheReport

_FILE: Final = "caches"  # in the attempt's directory


def write_cache_report(directory: Path, report: CacheReport) -> None:
    """Write a report durably, unless it is empty. Raises OSError."""
    if report != CacheReport():
        (directory / _FILE).write_bytes(msgspec.msgpack.encode(report))
        sync_path(directory / _FILE)


def read_cache_report(directory: Path) -> CacheReport:
    """Return an attempt's report, which is empty if there is none."""
    try:
        return msgspec.msgpack.decode((directory / _FILE).read_bytes(), type=CacheReport)
    except (OSError, msgspec.DecodeError):
        return CacheReport()
