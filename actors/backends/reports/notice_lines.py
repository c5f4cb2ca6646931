"""Carry a notice from one of a job's processes to its job supervisor, as a line of standard error.

Standard error reaches the supervisor at once from every sandbox and pool, even if the job then
fails. The line's marks are invisible, so it is still readable in a terminal, and in the log of an
older supervisor. A single write of up to 4 KiB never arrives in pieces.
"""

from __future__ import annotations

import os
import re
from contextlib import suppress
from typing import Final

from actors.model.notice import Notice

MARK: Final = b"\x1e"
# `javascript/host/log.js` writes this form too.
_LINE: Final = rb"\x1ewarning: ([^\x1e\x1f]*);\x1f ([^\x1e\x1f]*) \[([a-z0-9_]{1,64})\]\x1e\n"


def marked_line(notice: Notice) -> bytes:
    """Return the line that stands for a notice."""
    line = f"\x1ewarning: {notice.text};\x1f {notice.remedy} [{notice.code}]\x1e\n"
    return line.encode(errors="replace")


def report(notice: Notice) -> None:
    """Report a notice about the attempt to which this process belongs."""
    with suppress(OSError):  # the job has closed its standard error
        os.write(2, marked_line(notice))


def split_notices(data: bytes) -> list[bytes | Notice]:
    """Return the notices in a piece of standard error, and the output around them, in order."""
    parts: list[bytes | Notice] = []
    start = 0
    for found in re.finditer(_LINE, data):
        text, remedy, code = (group.decode(errors="replace") for group in found.groups())
        parts += [data[start : found.start()], Notice(code, text, remedy)]
        start = found.end()
    return list(filter(None, [*parts, data[start:]]))
