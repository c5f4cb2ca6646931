"""Keep the end of a program's output, to explain its failure."""

from __future__ import annotations

from actors import limits


class OutputTail:
    """The last lines of a stream, in bounded memory."""

    def __init__(self) -> None:
        self._kept = b""

    def add(self, chunk: bytes) -> None:
        """Append the next part of the stream."""
        self._kept = (self._kept + chunk)[-limits.CHANGE_REASON_CHARACTERS :]

    @property
    def lines(self) -> list[str]:
        """The last lines that aren't blank."""
        lines = self._kept.decode(errors="replace").splitlines()
        return [line.rstrip() for line in lines if line.strip()][-limits.CHANGE_OUTPUT_LINES :]
