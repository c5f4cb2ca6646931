"""Remember the warnings that a job's log has shown, so that a command doesn't repeat them."""

from __future__ import annotations

import re
from typing import Any, Final

from actors.model.notice import Notice
from jobd.cli.jobs.follow import write_record

_LINE: Final = r"\[jobd\] warning: (.*) \[([a-z0-9_]+)\]\n"


class LogWarnings:
    """The `codes` of the warnings among the records that one command has printed."""

    def __init__(self) -> None:
        self.codes: set[str] = set()

    def copy(self, record: dict[str, Any]) -> None:
        """Print a record as it is."""
        self.take(record)
        write_record(record)

    def take(self, record: dict[str, Any]) -> Notice | None:
        """Note a record that is about to be printed, and return its warning if it is one."""
        if record["stream"] != "jobd" or not (found := re.fullmatch(_LINE, record.get("text", ""))):
            return None
        message, code = found.groups()
        self.codes.add(code)
        return Notice(code, message)
