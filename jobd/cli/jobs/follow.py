"""Follow a job until it finishes, and stream its output.

The job's stdout and stderr are copied byte for byte to those of jobctl. If the node restarts,
jobctl waits for it and resumes after the last record that it received.
"""

from __future__ import annotations

import math
import sys
import time
from collections.abc import Callable, Container, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, BinaryIO, Final, TypeVar

from jobd.api.base.log_cursor import data_of
from jobd.cli.base import failure
from jobd.cli.base.client import Client
from jobd.cli.base.ending import shown_id
from jobd.cli.base.failure import Failure
from jobd.cli.base.output import warn
from jobd.cli.base.progress import telling_why
from jobd.cli.base.stdio import output_is_lost
from jobd.cli.jobs.log_copy import LogCopy
from jobd.client.endpoints import Ops
from jobd.client.lost_data import expired_log
from jobd.client.operation import Operation
from jobd.client.retry import outlasting
from jobd.client.work_notices import shown_notices

if TYPE_CHECKING:
    from jobd.client.json_views import (
        BroadcastDetailJson,
        JobDetailJson,
        JobJson,
        LogLineJson,
        LogPageJson,
        RunDetailJson,
    )


Work = TypeVar("Work", bound="JobDetailJson | RunDetailJson | BroadcastDetailJson")
WAIT_S: Final = 30  # of one long poll; the node's limit is above
ENDED: Final = frozenset(("succeeded", "failed", "cancelled", "expired"))
_line_is_open: Final[dict[bool, bool]] = {}  # by whether the stream is stdout


def follow_log(
    client: Client,
    copy: LogCopy,
    *,
    attempt: int = 0,
    task: int | None = None,
    since: str | None = None,
    tail: int = 0,
    on_running: Callable[[JobDetailJson], None] | None = None,
    on_notice: Callable[[str], None],
) -> JobJson:
    """Copy a job's log until the job is over; return the job as it ended.

    `attempt` is the first one to tell, 0 the last there is; `tail` how many of the lines that it
    has written, 0 all. Until the first output comes, a terminal is told what the job waits for.
    `on_notice` shows the node's news about the job.
    """
    job_id = copy.job_id
    query = {"attempt": attempt, "task": task, "since": since, "stream": None}
    after = ""
    if tail:
        task = task or 0
        tail_query = {"attempt": attempt or None, "since": since, "tail": tail}
        for page in written_pages(client, job_id, range(task, task + 1), **tail_query):
            copy.page(page, is_tail=True)
        after = f"{task}.{page['attempt']}.{page['next_from']}" if page["attempt"] else ""
    with telling_why(client, job_id, on_running) as line:
        if tail and page["items"]:
            line.close()
        while True:
            for event, place, data in client.stream(Ops.stream_logs(job_id, **query), after):
                if event == "notice":
                    on_notice(data["message"])
                    continue
                line.close()
                if event == "end":
                    ended: JobJson = data
                    return ended
                copy.event(event, data)
                after = place or after
                if not query["stream"] and output_is_lost():
                    query["stream"] = "stderr"  # the other may go on for long, to nobody
                    break


def written_pages(client: Client, job_id: str, tasks: range, **query: Any) -> Iterator[LogPageJson]:
    """Yield the pages of some tasks' logs so far. `query` is that of `read_log`."""
    from jobd.client.log_reader import read_log  # `jobctl run` doesn't need it

    return client.items(read_log(job_id, tasks, lambda page: [page], **query))


def warn_about_job(job: JobJson, shown_codes: Container[str] = ()) -> None:
    """Print a job's notices, except for those that its log has shown."""
    for notice in shown_notices(job):
        if notice.code not in shown_codes:
            warn(notice)


def note_expired(job_id: str) -> None:
    """Explain why an expired log is empty."""
    warn(expired_log(shown_id(job_id), "`jobctl cluster retention --logs AGE`"))


def write_record(record: LogLineJson) -> None:
    """Write a record of the API to where the job wrote it."""
    stdout = record["stream"] == "stdout"
    data = data_of(record)
    _write(sys.stdout.buffer if stdout else sys.stderr.buffer, data)
    if data:
        _line_is_open[stdout] = not data.endswith(b"\n")


def end_open_line() -> None:
    """Start a new line on the terminal, if the job's output has stopped in the middle of a line."""
    if not sys.stderr.isatty():
        return
    is_open = _line_is_open.pop(False, False)
    if sys.stdout.isatty():
        is_open |= _line_is_open.pop(True, False)
    if is_open:
        _write(sys.stderr.buffer, b"\n")


@contextmanager
def whole_lines() -> Iterator[None]:
    """Add a newline to each stream on which the block's log has ended without one."""
    _line_is_open.clear()
    yield
    for stdout, is_open in _line_is_open.items():
        if is_open:
            _write(sys.stdout.buffer if stdout else sys.stderr.buffer, b"\n")


def wait_for(
    client: Client,
    job_id: str,
    *,
    until: str = "terminal",
    deadline: float | None = None,
    on_running: Callable[[JobDetailJson], None] | None = None,
) -> JobDetailJson:
    """Return the job once it has ended, or runs. Raises Failure at the deadline (monotonic).

    Meanwhile a terminal is told how it stands.
    """
    reached = ENDED if until == "terminal" else ENDED | {"running"}
    remedy = f"`jobctl job why {job_id}` shows what it is waiting for."
    with outlasting(deadline_s=deadline or math.inf), telling_why(client, job_id, on_running):
        read = Ops.get_job(job_id, until=until)
        return poll(client, read, reached, deadline, what=f"job {job_id}", remedy=remedy)


def poll(
    client: Client,
    read: Operation[Work],
    states: Container[str],
    deadline: float | None,
    *,
    what: str,
    remedy: str,
) -> Work:
    """Return work once it has one of these states. Raises Failure at the deadline (monotonic)."""
    while True:
        left = WAIT_S if deadline is None else max(0.0, min(WAIT_S, deadline - time.monotonic()))
        body = client.call(read.waiting(left))
        if body["state"] in states:
            return body
        if deadline is not None and time.monotonic() >= deadline:
            cause = f"{what} is still {body['state']}"
            raise Failure(cause, remedy=remedy, exit_code=failure.WAITED_OUT)


def _write(to: BinaryIO, data: bytes) -> None:
    to.write(data)
    to.flush()
