"""Print a job's log in the program that waits for its result."""

from __future__ import annotations

import re
import sys
import threading
from typing import Final

import msgspec

from actors.errors import JobdError
from actors.model.notice import Notice
from jobd.client import Client, LogLine
from jobd.client.endpoints import Ops
from jobd.client.follow import Follow
from jobd.notices import report

_SILENCE_S: Final = 10  # after which a finished job's result no longer waits for its log


class _News(msgspec.Struct, frozen=True):
    message: str


class LogEcho:
    """Prints a log for the duration of a `with` block. A missing log never costs the result."""

    def __init__(self, client: Client, job_id: str) -> None:
        self._client, self._job_id = client, job_id
        self._thread = threading.Thread(target=self.print_log, name="jobd-logs", daemon=True)
        self._records = 0
        self._warning = ""
        self._is_stopped = False

    def __enter__(self) -> LogEcho:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._is_stopped = True

    def finish(self) -> None:
        """Wait for the rest of a finished job's log."""
        before = -1
        while before < self._records:
            before = self._records
            self._thread.join(_SILENCE_S)
        if self._thread.is_alive():
            self._warn(f"the end of the log of job {self._job_id} didn't arrive")

    def print_log(self) -> None:
        """Print the log in this thread, until the job or the `with` block ends."""
        asked = Ops.stream_logs(self._job_id, attempt=1)
        stream = Follow(asked, {"log": LogLine, "notice": _News}, ends_with="end")
        try:
            for record in self._client.follow(stream):
                if self._is_stopped:
                    return
                if isinstance(record, _News):
                    self._tell(record.message)
                    continue
                self._records += 1
                if not isinstance(record, LogLine):
                    if stream.has_loss:  # otherwise the lines follow once their node is back
                        self._warn(f"some lines of the log of job {self._job_id} are missing")
                    continue
                file = sys.stdout if record.stream == "stdout" else sys.stderr
                file.write(record.text or (record.base64 or b"").decode(errors="replace"))
                file.flush()
        except JobdError as error:
            if not self._is_stopped:
                self._warn(f"the log of job {self._job_id} can't be shown: {error.message}")

    def _tell(self, news: str) -> None:
        """Show the only warning that can't wait for a result. Each new connection repeats it."""
        found = re.fullmatch(r"warning: (.*) \[(idle_actor)\]", news)
        if found and news != self._warning:
            self._warning = news
            report(Notice(found[2], found[1]))

    def _warn(self, text: str) -> None:
        report(Notice("incomplete_log", text, f"try `jobctl logs {self._job_id}`"))
