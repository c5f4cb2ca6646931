"""Remember the warnings that a job's log has shown, so that a command doesn't repeat them."""

from __future__ import annotations

import re
from typing import Any, Final

from actors.model.notice import Notice
from jobd.cli.base.progress import lines_of
from jobd.cli.jobs.follow import write_record

_LINE: Final = r"warning: (.*) \[([a-z0-9_]+)\]"


class LogWarnings:
    """The `codes` of the warnings among the records that one command has printed."""

    def __init__(self) -> None:
        self.codes: set[str] = set()

    def copy(self, record: dict[str, Any]) -> None:
        """Print a record as it is."""
        self.take(record)
        write_record(record)

    def take(self, record: dict[str, Any]) -> None:
        """Note a record that is about to be printed. It may have several lines."""
        if record["stream"] == "jobd":
            self.codes |= {each.code for each in map(warning_in, lines_of(record)) if each}


def warning_in(line: str) -> Notice | None:
    """Return the warning that one of JobD's own lines is, if any."""
    found = re.fullmatch(_LINE, line)
    return Notice(found[2], found[1]) if found else None
