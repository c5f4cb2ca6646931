"""Show a new job: a line at its start, the progress of its preparation, and then its own output."""

from __future__ import annotations

import threading
from collections import deque
from contextlib import suppress
from itertools import takewhile
from typing import TYPE_CHECKING, Final

from actors.errors import JobdError
from actors.limits import LIST_ITEMS
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.words import capitalized, joined, short
from jobd.cli.base.job_text import display_name
from jobd.cli.base.output import warn
from jobd.cli.base.progress import lines_of
from jobd.cli.base.remarks import is_watched, remark
from jobd.cli.base.status_line import StatusLine
from jobd.cli.jobs.follow import end_open_line, write_record
from jobd.cli.jobs.log_warnings import LogWarnings, warning_in
from jobd.client.endpoints import Ops
from jobd.client.retry import without_waiting

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson, JobJson, LogLineJson


_HELD_RECORDS: Final = 30
_UV_ERROR: Final = ("error", "\u00d7")
_UV_WARNING: Final = "warning:"


class Narrator:
    """Receives the news of one job. The job's log keeps everything that this class leaves out."""

    def __init__(self, client: Client, job_id: str, purpose: str = "") -> None:
        self.has_shown_start = False
        self.line = StatusLine()
        self.warnings = LogWarnings()
        self._client, self._job_id = client, job_id
        self._purpose = purpose
        self._may_be_preparing = is_watched()
        self._next_record = 0
        self._starting = threading.Lock()  # the status line's thread may notice the start first
        self._is_start_due = is_watched()
        self._held: deque[LogLineJson] = deque(maxlen=_HELD_RECORDS)

    def started(self) -> None:
        """Say once where the job runs."""
        with self._starting:
            if self._is_start_due:
                self._is_start_due = False
                with suppress(JobdError), without_waiting():
                    self._show_start(self._client.call(Ops.get_job(self._job_id)))

    def _show_start(self, job: JobDetailJson) -> None:
        running = joined("Running", title_of(job), place_of(self._client, job), by=" ")
        remark(joined(running, _gpu_of(self._client, job), self._purpose))
        self.has_shown_start = True

    def watch(self, job: JobJson) -> None:
        """Show the news of a running job whose log isn't shown."""
        self.show_preparation()
        self.warnings.watch(job)

    def show_preparation(self) -> None:
        """Show the start, and JobD's notes up to the job's own output, if the log isn't shown."""
        self.started()
        with self._starting, suppress(JobdError), without_waiting():
            while self._may_be_preparing and (records := self._new_records()):
                preparation = list(takewhile(_is_from_jobd, records))
                self._may_be_preparing = len(preparation) == len(records)
                for record in preparation:
                    if not record.get("progress"):
                        self._draw(record)

    def _new_records(self) -> list[LogLineJson]:
        query = {"attempt": 1, "from": self._next_record, "limit": LIST_ITEMS}
        page = self._client.call(Ops.read_logs(self._job_id, **query))
        self._next_record = page["next_from"]
        return page["items"]

    def logged(self, record: LogLineJson) -> None:
        """Show a record of the job's log."""
        self.started()
        if self.line.on:
            self._draw(record)
        else:
            self._copy(record)

    def _draw(self, record: LogLineJson) -> None:
        if record.get("progress"):
            self._draw_progress(record)
            return
        self._held.clear()
        self.warnings.take(record)
        if record["stream"] == "jobd":
            end_open_line()
            for text in lines_of(record):
                if notice := warning_in(text):
                    warn(notice)
                else:
                    remark(capitalized(text))
        else:
            self.line.clear()  # even if the output goes to a pipe
            write_record(record)

    def _draw_progress(self, record: LogLineJson) -> None:
        end_open_line()
        self._held.append(record)
        for text in lines_of(record):
            if text.startswith(_UV_WARNING):
                remark(text)
            else:
                self.line.show(text)

    def _copy(self, record: LogLineJson) -> None:
        """Pass a record on. An installer's error waits, because the ending may repeat it."""
        self.warnings.take(record)
        is_installer = record.get("progress") and record["stream"] == "stderr"
        if not is_installer or len(self._held) == _HELD_RECORDS:
            self._release()
        if is_installer and (self._held or _has_error(record)):
            self._held.append(record)
        else:
            write_record(record)

    def ended(self, job: JobJson) -> None:
        """Show the last progress if the job has failed there, unless its ending has the error."""
        self.line.close()
        if job.get("started_at"):
            self.started()
        if job["state"] == "failed" and job["reason"] != "install":
            self._release()

    def _release(self) -> None:
        while self._held:
            write_record(self._held.popleft())


def _is_from_jobd(record: LogLineJson) -> bool:
    return bool(record["stream"] == "jobd" or record.get("progress"))


def _has_error(record: LogLineJson) -> bool:
    return any(text.startswith(_UV_ERROR) for text in lines_of(record))


def title_of(job: JobJson) -> str:
    """Return a job's name with its short id."""
    return f"{display_name(job)} ({short(job['id'])})"


def place_of(client: Client, job: JobJson) -> str:
    """Return words such as `on pc`, or "" if the place is unknown."""
    if job.get("pool"):
        return f"in the pool {job['pool']}"
    if job["tasks"] > 1:
        return f"as {job['tasks']:,} tasks"
    with suppress(JobdError):  # a narrow token can't see the nodes
        if job["node"]:
            return f"on {client.call(Ops.get_node(job['node']))['name']}"
    return ""


def _gpu_of(client: Client, job: JobDetailJson) -> str:
    if "gpu" not in job["spec"] or job.get("pool") or job["tasks"] > 1:
        return ""
    try:
        gpus = [gpu for gpu in client.call(Ops.list_gpus())["items"] if gpu["node"] == job["node"]]
    except JobdError:
        return ""
    if len(gpus) > 1:  # with one GPU, the answer holds even if the job has already released it
        gpus = [gpu for gpu in gpus if any(holder["job"] == job["id"] for holder in gpu["jobs"])]
    return ", ".join(dict.fromkeys(gpu["name"] for gpu in gpus))
