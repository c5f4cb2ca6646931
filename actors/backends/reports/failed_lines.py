"""Read the line that a script's shell writes to standard error when a command fails.

`actors/core/spec/strict_shell.py` sets the trap that writes it. Its marks are those of a notice.
"""

from __future__ import annotations

import re
from typing import Final

from actors.model.failed_line import FailedLine

_LINE: Final = rb"\x1estatus (\d{1,3}) in line (\d{1,9}) of ([^\x1e\n]{0,4096})\x1e\n"


def take_failed_line(data: bytes) -> tuple[bytes, FailedLine | None]:
    """Return a piece of standard error without such lines, and the last of them."""
    found = re.findall(_LINE, data)
    if not found:
        return data, None
    status, number, file = found[-1]
    line = FailedLine(int(status), int(number), file.decode(errors="replace"))
    return re.sub(_LINE, b"", data), line
