"""Follow a job until it finishes, and stream its output.

The job's stdout and stderr are copied byte for byte to those of jobctl. If the node restarts,
jobctl waits for it and resumes after the last record that it received.
"""

from __future__ import annotations

import base64
import math
import sys
import time
from collections.abc import Callable, Container, Iterator
from contextlib import contextmanager
from typing import Any, BinaryIO, Final

from actors.errors import JobdError
from actors.limits import LOG_TAIL_LINES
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

PAGE_LINES: Final = 500  # the most that a node gives at once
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
    on_running: Callable[[dict[str, Any]], None] | None = None,
    on_notice: Callable[[str], None],
) -> dict[str, Any]:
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
        page = _print_tail(client, copy, tail, task, attempt=attempt or None, since=since)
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
                    ended: dict[str, Any] = data
                    return ended
                copy.event(event, data)
                after = place or after
                if not query["stream"] and output_is_lost():
                    query["stream"] = "stderr"  # the other may go on for long, to nobody
                    break


def print_log(
    client: Client,
    job: dict[str, Any],
    task: int,
    *,
    attempt: int | None,
    since: str | None,
    tail: int,
    copy: LogCopy,
) -> bool:
    """Copy an attempt's log (None: the last) as far as it is written; return whether it expired.

    `tail` is how many of the last lines, 0 all. Of a job that has ended, a stream brings what is
    behind the first page: that is several times as fast.
    """
    if tail:
        page = _print_tail(client, copy, tail, task, attempt=attempt, since=since)
        return bool(page.get("expired"))
    start = 0
    query = {"task": task, "attempt": attempt, "since": since, "limit": PAGE_LINES}
    while True:
        page = client.call(Ops.read_logs(job["id"], **query, **{"from": start}))
        copy.page(page, task)
        if page["end"] or page["next_from"] <= start:
            return bool(page.get("expired"))
        start = page["next_from"]
        if page["items"] and job["state"] in ENDED:
            break
    attempt = page["items"][0]["attempt"]
    rest = client.stream(Ops.stream_logs(job["id"], task=task), f"{task}.{attempt}.{start}")
    for event, _, data in rest:
        if event == "end" or data["attempt"] != attempt:
            break
        if event == "unreachable":
            raise Failure(data["message"])
        copy.event(event, data)
    return False


def has_expired(client: Client, job_id: str, task: int, attempt: int | None) -> bool:
    """Ask whether an attempt's log has expired, which its stream doesn't say."""
    try:
        page = client.call(Ops.read_logs(job_id, task=task, attempt=attempt, limit=1))
    except JobdError:  # the stream reports an unreachable node, and continues with other attempts
        return False
    return bool(page.get("expired"))


def warn_about_job(job: dict[str, Any], shown_codes: Container[str] = ()) -> None:
    """Print a job's notices, except for those that its log has shown."""
    for notice in shown_notices(job):
        if notice.code not in shown_codes:
            warn(notice)


def note_expired(job_id: str) -> None:
    """Explain why an expired log is empty."""
    warn(expired_log(shown_id(job_id), "`jobctl cluster retention --logs AGE`"))


def _print_tail(
    client: Client, copy: LogCopy, count: int, task: int, **query: Any
) -> dict[str, Any]:
    """Print the last lines as a terminal would show them, and return the newest page."""
    pages: list[dict[str, Any]] = []
    while count > 0:
        page = client.call(
            Ops.read_logs(copy.job_id, task=task, **query, tail=min(count, LOG_TAIL_LINES))
        )
        pages.append(page)
        count -= sum(_data_of(record).count(b"\n") or 1 for record in page["items"])
        if not page["next_before"]:
            break
        query |= {"attempt": page["attempt"], "before": page["next_before"]}
    for page in reversed(pages):
        copy.page(page, task, is_tail=True)
    return pages[0]


def _data_of(record: dict[str, Any]) -> bytes:
    return base64.b64decode(record["base64"]) if "base64" in record else record["text"].encode()


def write_record(record: dict[str, Any]) -> None:
    """Write a record of the API to where the job wrote it."""
    stdout = record["stream"] == "stdout"
    data = _data_of(record)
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
    on_running: Callable[[dict[str, Any]], None] | None = None,
) -> dict[str, Any]:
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
    read: Operation[Any],
    states: Container[str],
    deadline: float | None,
    *,
    what: str,
    remedy: str,
) -> dict[str, Any]:
    """Return work once it has one of these states. Raises Failure at the deadline (monotonic)."""
    while True:
        left = WAIT_S if deadline is None else max(0.0, min(WAIT_S, deadline - time.monotonic()))
        body: dict[str, Any] = client.call(read.waiting(left))
        if body["state"] in states:
            return body
        if deadline is not None and time.monotonic() >= deadline:
            cause = f"{what} is still {body['state']}"
            raise Failure(cause, remedy=remedy, exit_code=failure.WAITED_OUT)


def _write(to: BinaryIO, data: bytes) -> None:
    to.write(data)
    to.flush()
