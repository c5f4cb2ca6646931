"""The further reads with which a screen explains its subject. It is drawn without them too."""

from __future__ import annotations

import threading
from contextlib import suppress
from typing import TYPE_CHECKING, Final, TypeVar

import click

from actors.errors import JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.words import dim, short
from jobd.cli.base.job_text import display_name
from jobd.cli.base.remarks import is_watched
from jobd.client.endpoints import Ops
from jobd.client.operation import Operation
from jobd.client.retry import without_waiting

if TYPE_CHECKING:
    from jobd.client.json_views import ItemsJson, JobDetailJson, JobJson, LogLineJson


T = TypeVar("T")
_LOG_LINES: Final = 5
_LOG_WAIT_S: Final = 2.0
_RUNS: Final = 100


def if_available(client: Client, read: Operation[T]) -> T | None:
    """Return a response, or None if the token is too narrow, or the node is away."""
    with suppress(JobdError), without_waiting():
        return client.call(read)
    return None


def available_items(client: Client, read: Operation[ItemsJson[T]]) -> list[T]:
    """Return the items of a list, or no items if the list isn't available."""
    page = if_available(client, read)
    return page["items"] if page else []


def _is_narrow(client: Client) -> bool:
    session = if_available(client, Ops.get_session())
    return bool(session and session.get("only"))


def needing_run_scope(client: Client, lead: str) -> str:
    """Return the words before a suggested command that a narrow token may not use."""
    return f"{lead}, with a token that has the scope run:" if _is_narrow(client) else f"{lead}:"


def accepts_short_ids(client: Client) -> bool:
    """Return whether the token can resolve a short id. A narrow token can't search."""
    session = if_available(client, Ops.get_session())
    return session is not None and not session.get("only")


def usable_id(client: Client, id_: str) -> str:
    """Return the id for a suggested command."""
    return short(id_) if accepts_short_ids(client) else id_


def printed_id(client: Client, id_: str) -> str:
    """Return an id for stdout. A pipe gets the full id."""
    return usable_id(client, id_) if is_screen() else id_


def hinted_id(client: Client, id_: str) -> str:
    """Return the id for a command on stderr. A log file gets the full id."""
    return usable_id(client, id_) if is_watched() else id_


def last_lines(client: Client, job: JobDetailJson) -> list[str]:
    """Return the end of the log of a job or its failed task, without colors and redrawn text."""
    read = Ops.read_logs(job["id"], task=job.get("failed_task") or 0, tail=2 * _LOG_LINES)
    # If the job's node has just gone to sleep, the read takes a quarter of a minute to fail.
    records: list[LogLineJson] = []
    reader = threading.Thread(
        target=lambda: records.extend(available_items(client, read)), daemon=True
    )
    reader.start()
    reader.join(_LOG_WAIT_S)
    if reader.is_alive():
        return [dim("(the node with the log is not responding)")]
    text = click.unstyle("".join(record.get("text") or "" for record in records))
    lines = [line.rstrip().rpartition("\r")[2] for line in text.split("\n")]
    return [line for line in lines if line and not line.startswith("::report ")][-_LOG_LINES:]


class JobTitles:
    """Names the jobs of a list. A step is PIPELINE/STEP, or RUN/STEP if its run is unknown."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._pipelines: dict[str, str] = {}
        self._newest_run = ""

    def of(self, job: JobJson) -> str:
        """Return a job's title. One request serves a whole list, until a newer run appears."""
        run_id = job["run"]
        if not run_id or not job["step"]:
            return display_name(job)
        if run_id > self._newest_run:  # ids sort by time
            runs = available_items(self._client, Ops.list_runs(limit=_RUNS))
            self._pipelines = {run["id"]: run["pipeline"] for run in runs}
            self._newest_run = max([run_id, *self._pipelines])
        return f"{self._pipelines.get(run_id) or short(run_id)}/{job['step']}"
