"""Read the file to which the engine writes a container's output, and keep that file small.

Each line of the file is `TIME STREAM TAG TEXT`. The tag is F if the output had a newline after the
text, and P if it hadn't.

Invariants
1. The trail names a position in the file and a record of the spool at which both had the same
   output. A later job supervisor reads from there, and skips whatever the spool has since.
2. Only the memory before the trail's position is freed.
"""

from __future__ import annotations

import fcntl
import mmap
import os
import re
import signal
import time
from contextlib import suppress
from itertools import groupby
from operator import itemgetter
from pathlib import Path
from typing import Final

from actors.core.supervisor.log_record import STDERR, STDOUT
from actors.limits import CRI_UNREAD_BYTES
from actors.runners.job_supervisor.containers.engine import Log
from actors.system.replace_file import replace_file

LOG_NAME: Final = "log"
_LINE: Final = re.compile(rb"^\S+ std(out|err) (?:F\S* (.*\n)|P\S* (.*)\n)", re.MULTILINE)
_STREAMS: Final = {b"out": STDOUT, b"err": STDERR}
_READ_BYTES: Final = 2**20  # also between two updates of the trail
_CLOSE_S: Final = 2.0


def output_in(lines: bytes) -> list[tuple[int, bytes]]:
    """Return the output that these lines of the file hold, as (stream, bytes)."""
    return [
        (_STREAMS[stream], b"".join([full or part for _, full, part in those]))
        for stream, those in groupby(_LINE.findall(lines), itemgetter(0))
    ]


def create_log(directory: Path) -> None:
    """Create the file, so that it belongs to this user and not to the engine. Raises OSError."""
    (directory / LOG_NAME).touch(0o600)


class LogFile:
    """Passes the file in a directory on to an attempt's log."""

    def __init__(self, directory: Path, log: Log, *, is_inherited: bool) -> None:
        self._path = directory / LOG_NAME
        self._trail = directory / "trail"
        self._log = log
        self._position = seq = 0
        if is_inherited:
            with suppress(FileNotFoundError):
                self._position, seq = map(int, self._trail.read_text().split())
            log.expect_repetition(seq)
        self._kept_from = self._position
        self._is_gone = False

    def read(self) -> bool:
        """Log some of the new output, and return whether there was any."""
        try:
            with self._path.open("r+b", buffering=0) as file:
                return self._read(file.fileno())
        except FileNotFoundError:
            if not self._is_gone:
                self._is_gone = True
                self._log.mark_loss(f"{self._path} was deleted outside JobD")
            return False

    def _read(self, file: int) -> bool:
        size = os.fstat(file).st_size
        if size - self._position > CRI_UNREAD_BYTES:
            self._log.mark_loss("it was written faster than it could be logged")
            self._position = size - CRI_UNREAD_BYTES // 2
            self._position += os.pread(file, _READ_BYTES, self._position).find(b"\n") + 1
        lines = self._next_lines(file, size)
        for stream, data in output_in(lines):
            self._log.write(stream, data)
        self._position += len(lines)
        if lines and self._position - self._kept_from >= _READ_BYTES:
            with suppress(OSError):  # the earlier trail stays correct
                self._free(file)
        return bool(lines)

    def _next_lines(self, file: int, size: int) -> bytes:
        """Return whole lines. The engine can be configured to write lines of any length."""
        wanted = min(size - self._position, _READ_BYTES)
        while wanted > 0:
            data = os.pread(file, wanted, self._position)
            if (end := data.rfind(b"\n") + 1) or self._position + wanted >= size:
                return data[:end]
            wanted *= 2
        return b""

    def _free(self, file: int) -> None:
        if (seq := self._log.settle()) is None:
            return
        replace_file(self._trail, f"{self._position} {seq}".encode())
        start, end = (at - at % mmap.PAGESIZE for at in (self._kept_from, self._position))
        self._kept_from = self._position
        with mmap.mmap(file, end - start, offset=start) as memory:
            memory.madvise(mmap.MADV_REMOVE)  # punches a hole into the file

    def read_rest(self) -> None:
        """Log all the rest. The engine may write a last line after it has reported the exit."""
        until = time.monotonic() + _CLOSE_S
        while self._has_writer() and time.monotonic() < until:
            time.sleep(0.005)
        while self.read():
            pass

    def _has_writer(self) -> bool:
        """Linux grants no read lease on a file that is open for writing."""
        try:
            with self._path.open("rb") as file:
                fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # the default would kill us
                fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        except OSError as error:
            return isinstance(error, BlockingIOError)
        return False
