"""Remember the warnings that were shown while a job ran, so that a command doesn't repeat them."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from actors.model.notice import Notice
from jobd.cli.base.output import note, warn
from jobd.cli.base.progress import lines_of
from jobd.cli.jobs.follow import end_open_line, write_record
from jobd.client.work_notices import shown_notices

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson, LogLineJson


_LINE: Final = r"warning: (.*) \[([a-z0-9_]+)\]"
_URGENT: Final = "started_over"  # it can't wait for the job's end, and doesn't change until then


class LogWarnings:
    """The `codes` of the warnings that one command has printed."""

    def __init__(self) -> None:
        self.codes: set[str] = set()

    def copy(self, record: LogLineJson) -> None:
        """Print a record as it is."""
        self.take(record)
        write_record(record)

    def take(self, record: LogLineJson) -> None:
        """Note a record that is about to be printed. It may have several lines."""
        if record["stream"] == "jobd":
            self.codes |= {each.code for each in map(warning_in, lines_of(record)) if each}

    def tell(self, news: str) -> None:
        """Print the node's news about a job whose log is followed."""
        notice = warning_in(news)
        if notice and notice.code == _URGENT:
            self._warn_once(notice)
        else:
            note(f"jobctl: {news}")

    def watch(self, job: JobJson) -> None:
        """Print the urgent notice of a running job."""
        for notice in shown_notices(job):
            if notice.code == _URGENT:
                self._warn_once(notice)

    def _warn_once(self, notice: Notice) -> None:
        if notice.code not in self.codes:
            self.codes.add(notice.code)
            end_open_line()
            warn(notice)


def warning_in(line: str) -> Notice | None:
    """Return the warning that one of JobD's own lines is, if any."""
    found = re.fullmatch(_LINE, line)
    return Notice(found[2], found[1]) if found else None
