"""Pass a job's log on, and notice the lines that it lacks."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from jobd.cli.base.ending import shown_id
from jobd.cli.base.output import note, warn, warned_codes
from jobd.client.lost_data import incomplete_log

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson, LogLineJson, LogPageJson


class LogCopy:
    """Gives each record of a log to `write`, and warns at the first loss."""

    def __init__(self, job_id: str, write: Callable[[LogLineJson], None]) -> None:
        self.job_id = job_id
        self._write = write
        self._lost: dict[int, int] = {}  # by task, the last attempt that lacks lines
        self._newest: dict[int, int] = {}  # by task, the last attempt that has written

    def page(self, page: LogPageJson, *, is_tail: bool = False) -> None:
        """Copy a page. Between its last lines, a gap without a marker lacks only redraws."""
        for record in page["items"]:
            self._record(record)
        if page["gaps"] and not (is_tail and page["items"]):
            self._lose(page["task"], page["attempt"])

    def event(self, name: str, data: Any) -> None:
        """Copy an event of the log's stream."""
        if name == "log":
            self._record(data)
        elif name == "unreachable":
            note(f"jobctl: attempt {data['attempt']}: {data['message']}")
        if name == "gap" or data.get("skipped"):
            self._lose(data["task"], data["attempt"])

    def lacks_result(self, ended: JobJson) -> bool:
        """Return whether lines of a task's last attempt are missing."""
        newest = {0: ended["attempt"]} if ended.get("tasks") == 1 else self._newest
        return any(attempt >= newest.get(task, 0) for task, attempt in self._lost.items())

    def _record(self, record: LogLineJson) -> None:
        self._write(record)
        self._newest[record["task"]] = record["attempt"]
        if record.get("truncated"):
            self._lose(record["task"], record["attempt"])

    def _lose(self, task: int, attempt: int) -> None:
        if not self._lost and "log_expired" not in warned_codes():
            warn(incomplete_log(shown_id(self.job_id)))
        self._lost[task] = attempt
