"""The control sequences in a program's output."""

from __future__ import annotations

import re
from bisect import bisect_right
from functools import cached_property
from typing import Final

ESCAPE: Final = b"\x1b"
CURSOR_UP: Final = b"\x1b[A"
# Colours and other control sequences, then hyperlinks and titles, then the short sequences.
_ESCAPES: Final = re.compile(
    rb"\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b\n]*(?:\x07|\x1b\\)?|[ -/]*[0-~])"
)
_UNFINISHED: Final = re.compile(rb"\x1b(?:\[[0-?]*)?[ -/]*")
_COLOURS: Final = re.compile(rb"\x1b\[[0-9;:]*m")


class VisibleText:
    """The `text` between the escape sequences of some output, which may end within a sequence."""

    def __init__(self, output: bytes) -> None:
        unfinished = _UNFINISHED.fullmatch(output, max(output.rfind(ESCAPE), 0))
        self._output = output[: unfinished.start()] if unfinished else output
        self.text = without_escapes(self._output)

    def output_offset(self, offset: int) -> int:
        """Return where a byte of the text is in the output."""
        starts, shifts = self._pieces
        return offset + shifts[bisect_right(starts, offset) - 1]

    @cached_property
    def _pieces(self) -> tuple[list[int], list[int]]:
        starts, shifts = [0], [0]
        for sequence in _ESCAPES.finditer(self._output):
            starts.append(sequence.start() - shifts[-1])
            shifts.append(sequence.end() - starts[-1])
        return starts, shifts


def colour_codes(output: bytes) -> bytes:
    """Return only the sequences that set colours."""
    return b"".join(_COLOURS.findall(output))


def without_escapes(output: bytes) -> bytes:
    """Remove the escape sequences."""
    return _ESCAPES.sub(b"", output) if ESCAPE in output else output


def moves_up(output: bytes) -> bool:
    """Return whether output moves the cursor up. One byte is found much faster than three."""
    return ESCAPE in output and CURSOR_UP in output


def redraw_start(line: bytes) -> int:
    """Return the offset of the last text that follows a carriage return, or 0 if there is none."""
    end = len(line)
    while (start := line.rfind(b"\r", 0, end)) >= 0:
        if without_escapes(line[start:end]).strip(b"\r\n"):
            break
        end = start
    return start + 1
