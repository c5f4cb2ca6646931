"""Print a job's log in the program that waits for its result."""

from __future__ import annotations

import sys
import threading
from typing import Final

from actors.errors import JobdError
from actors.model.notice import Notice
from jobd.client import Client, LogLine
from jobd.notices import report

_SILENCE_S: Final = 10  # after which a finished job's result no longer waits for its log


class LogEcho:
    """Prints a log for the duration of a `with` block. A missing log never costs the result."""

    def __init__(self, client: Client, job_id: str) -> None:
        self._client, self._job_id = client, job_id
        self._thread = threading.Thread(target=self.print_log, name="jobd-logs", daemon=True)
        self._records = 0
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
        try:
            for record in self._client.logs(self._job_id, follow=True, attempt=1):
                if self._is_stopped:
                    return
                self._records += 1
                if not isinstance(record, LogLine):
                    self._warn(f"some lines of the log of job {self._job_id} are missing")
                    continue
                stream = sys.stdout if record.stream == "stdout" else sys.stderr
                stream.write(record.text or (record.base64 or b"").decode(errors="replace"))
                stream.flush()
        except JobdError as error:
            if not (self._is_stopped or error.code == "incomplete"):  # the loss has been shown
                self._warn(f"the log of job {self._job_id} can't be shown: {error.message}")

    def _warn(self, text: str) -> None:
        report(Notice("incomplete_log", text, f"try `jobctl logs {self._job_id}`"))
