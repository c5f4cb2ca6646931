"""Let a forked attempt leave a note for its job's detail, on a line above its output."""

from __future__ import annotations

import os
from contextlib import suppress
from typing import Final

from actors.limits import DETAIL_BYTES

_MARK: Final = "jobd-note "
_READ_BYTES: Final = 16 * DETAIL_BYTES  # the note's secrets are masked before it is shortened


def with_note(output: str, note: str) -> str:
    """Return the text of an output file. Only its last line counts as the output."""
    return f"{_MARK}{note}\n{output}"


def read_note(path: str) -> str:
    """Return the note in an output file, or ""."""
    with suppress(OSError):
        fd = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC)
        try:
            if os.read(fd, len(_MARK)) == _MARK.encode():
                return os.read(fd, _READ_BYTES).partition(b"\n")[0].decode(errors="replace")
        finally:
            os.close(fd)
    return ""
