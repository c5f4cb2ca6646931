"""Show a temporary status line on stderr while a command waits, if stderr is a terminal.

If no node can run the job, waiting won't help, so that message stays visible. On a terminal, the
warning of the submission is enough.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any, Final

import click

from actors.errors import Forbidden, JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.job_text import display_name
from jobd.cli.base.output import because, note, warned_codes
from jobd.cli.base.status_line import StatusLine
from jobd.client.endpoints import Ops
from jobd.client.retry import without_waiting

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson, JobJson, LogLineJson


FIRST_S: Final = 0.7  # what is over by then needs no line
AGAIN_S: Final = 1.0
SELDOM_S: Final = 60.0  # where nobody watches, the pauses grow up to this
# These reasons need a person.
_NO_NODE: Final = frozenset(
    (
        "cluster_hold",
        "disk_full",
        "executor",
        "no_node",
        "node_away",
        "pool_problem",
        "pool_unfit",
        "pool_unknown",
        "usual_node",
        "volume",
        "workspace",
    )
)
_NOT_STARTED: Final = ("scheduled", "waiting", "pending")


@contextmanager
def telling_why(
    client: Client, job_id: str, on_running: Callable[[JobDetailJson], None] | None = None
) -> Iterator[StatusLine]:
    """Say from time to time how a job stands, and why it does not run, until the line is closed.

    A thread asks, since the waiting one is in a read. While the job runs, `on_running` gets it.
    """
    line, may_explain = StatusLine(), True
    was_warned = line.on and "no_fitting_node" in warned_codes()

    def explain(job: JobDetailJson) -> dict[str, Any]:
        nonlocal may_explain
        try:
            if may_explain and _waits(job):
                return dict(client.call(Ops.explain_job(job_id)))
        except Forbidden:
            may_explain = False  # a narrow token may not
        return {"reasons": []}

    def tell() -> None:
        began, pause, is_told = time.monotonic(), FIRST_S, was_warned
        while not line.closed.wait(pause):
            pause = AGAIN_S if line.on else min(2 * pause, SELDOM_S)
            with suppress(JobdError), without_waiting():
                job = client.call(Ops.get_job(job_id))
                if on_running and job["state"] == "running":
                    on_running(job)
                why = explain(job)
                if not is_told and any(map(_needs_person, why["reasons"])):
                    is_told = True
                    first, *reasons = why_lines(why)
                    note(f"jobctl: {first}", *reasons)
                standing = _preparation(client, job) or _standing(job, why) if line.on else ""
                line.show(f"{standing} ({time.monotonic() - began:.0f}s)")

    threading.Thread(target=tell, daemon=True).start()
    try:
        yield line
    finally:
        line.close()


def _needs_person(reason: dict[str, Any]) -> bool:
    if reason["code"] != "pool_wait":
        return reason["code"] in _NO_NODE
    from actors.core.supervisor.pools.waits import may_need_person

    return may_need_person(reason["message"])


def why_lines(why: dict[str, Any]) -> list[str]:
    """Return how a job stands, what it waits for until when, and what each node lacks for it."""
    first = str(why["sentence"])
    subject = ", ".join(filter(None, (why.get("display_name"), f"job/{why['job']}")))
    lines = [f"{first} ({subject})"]
    lines += [f"  {line}" for line in map(because, why["reasons"]) if line != first]
    return [*lines, *(f"  node {line}" for line in node_lines(why))]


def node_lines(why: dict[str, Any]) -> Iterator[str]:
    """Yield what each node lacks for a job, unless the job's own reasons have said that."""
    said = {reason["code"] for reason in why.get("reasons", ())} & {"executor", "disk_full"}
    for node in why.get("nodes", ()):
        for reason in () if node.get("irrelevant") else node["reasons"]:
            if reason["code"] not in said:
                yield f"{node['name']}: {because(reason)}"


def _waits(job: JobDetailJson) -> bool:
    if job.get("pool"):
        return True  # it may wait there, or the pool may have a problem
    return job["state"] in _NOT_STARTED or "pending" in (job["task_states"] or ())


def lines_of(record: LogLineJson) -> list[str]:
    """Return the lines of JobD's own note or progress, without their prefix and colors."""
    lines = click.unstyle(record.get("text") or "").splitlines()
    return list(filter(None, (line.removeprefix("[jobd] ").strip() for line in lines)))


def _preparation(client: Client, job: JobJson) -> str:
    """Return how far a job's installation, build or pull is, or "" if none is under way."""
    if job["state"] != "running":
        return ""
    with suppress(JobdError):  # the job's node may be away
        for record in client.call(Ops.read_logs(job["id"], **{"from": -1}))["items"][-1:]:
            if record.get("progress") and (lines := lines_of(record)):
                return lines[-1]
    return ""


def _standing(job: JobDetailJson, why: dict[str, Any]) -> str:
    subject, text = f"job {display_name(job)} is", str(job["sentence"])
    if job["task_states"]:
        counts = ", ".join(f"{count} {state}" for state, count in job["task_states"].items())
        return f"{subject} {job['state']}: {counts} of {job['tasks']} tasks"
    reason = why["reasons"][0]["message"] if why["reasons"] else text
    return f"{subject} {reason}" if reason.startswith(text) else f"{subject} {text}: {reason}"
