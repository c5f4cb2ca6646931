"""The order in which the pages of a job's logs are read, by a client or by its node on its behalf.

The tasks follow one another. A task's pages go forwards through one attempt, as far as it is
written. For the last lines, they go backwards instead.
"""

from __future__ import annotations

import base64
from collections.abc import Mapping
from typing import Any, NamedTuple

from actors.limits import LOG_TAIL_LINES


class LogCursor(NamedTuple):
    """The next page to read. At the start of a task, all other fields are 0."""

    task: int
    attempt: int = 0
    seq: int = 0
    tail_lines: int = 0  # that have been read

    def __str__(self) -> str:
        return ".".join(map(str, self))

    def query(self, attempt: int | None, tail: int | None) -> dict[str, Any]:
        """Return the page's query, given the attempt and the number of last lines to read."""
        query = {"task": self.task, "attempt": self.attempt or attempt}
        if not tail:
            return query | {"from": self.seq}
        lines = min(tail - self.tail_lines, LOG_TAIL_LINES)
        return query | {"tail": lines, "before": self.seq or None}

    def after(self, page: Mapping[str, Any], tail: int | None) -> LogCursor:
        """Return the cursor that follows this one's page."""
        if tail:
            counts = (data_of(record).count(b"\n") or 1 for record in page["items"])
            lines = self.tail_lines + sum(counts)
            if lines < tail and page["next_before"]:
                return LogCursor(self.task, page["attempt"], page["next_before"], lines)
        elif not page["end"] and page["next_from"] > self.seq:
            return LogCursor(self.task, page["attempt"], page["next_from"])
        return LogCursor(self.task + 1)


def data_of(record: Mapping[str, Any]) -> bytes:
    """Return what the job wrote, from the JSON of a record."""
    return base64.b64decode(record["base64"]) if "base64" in record else record["text"].encode()
