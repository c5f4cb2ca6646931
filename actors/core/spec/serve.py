"""Parse the `serve` key of a trigger, and check the rest of a server's spec against it."""

from __future__ import annotations

from typing import Any, Final

from actors.core.spec.job_types.job_type import JobType, Values
from actors.core.spec.kinds import Field, durations, integer, record, text
from actors.core.spec.problems import Problems
from actors.model.trigger import ServeSource

_FIELDS: Final = {
    "port": Field(
        "port",
        integer(1, 65535),
        "the port on which the job listens; the job finds it in `$JOBD_PORT`",
        "a free port; a container needs a port",
    ),
    "ready": Field(
        "ready",
        text(r"/[!-~]{0,1023}", "a path such as /health, without spaces"),
        "the server is ready once a GET of this path returns a status below 500",
        "/",
    ),
    **durations(
        "idle",
        "idle_ms",
        "stop the job after this long without traffic or load on its GPU",
        least_ms=1000,
        default="10m",
    ),
    **durations(
        "yield_after",
        "yield_after_ms",
        "after this long without work, the server gives way to a waiting job, a game or a new spec",
        least_ms=0,
        default="10s, but 5m for a job that the server has interrupted",
    ),
    **durations(
        "wait",
        "wait_ms",
        "how long a request waits for the server, and its job for a node",
        least_ms=1000,
        default="2m, plus up to 1m while interrupted jobs save",
    ),
    **durations(
        "start_timeout",
        "start_timeout_ms",
        "the job fails if it isn't ready after running this long",
        least_ms=1000,
        default="30m",
    ),
}
_KEEP_MS: Final = 300_000  # longer than the pauses in a chat


def _source(**values: Any) -> ServeSource:
    return ServeSource(**values, keep_ms=0 if "yield_after_ms" in values else _KEEP_MS)


SERVE: Final = record(_FIELDS, _source)

_ON_DEMAND: Final = "the next request starts the server again"
_REFUSED: Final = {
    "tasks": "a server is a single process",
    "idempotency": "each start is a separate job",
    "expires": "a job that can't start expires after `trigger.serve.wait`",
}


def check_server(
    written: Values, values: Values, job_type: JobType[Any, Any], problems: Problems
) -> None:
    """Add a problem for each setting that a job with a `serve` trigger can't have."""
    trigger = values.get("trigger")
    if trigger is None or trigger.serve is None:
        return
    if not job_type.listens:
        problems.add(("trigger", "serve"), f"a job of type {job_type.name} can't listen on a port")

    def refuse(what: str, why: str, *path: str) -> None:
        problems.add(path, f"a server does not support {what}: {why}")

    for key in written:
        name = key.removesuffix("_secs").removesuffix("_ms")
        if name in _REFUSED and written[key] is not None:
            refuse(key, _REFUSED[name], key)
    if (retry := values.get("retry")) is not None and retry.max_attempts > 1:
        refuse("retry.max_attempts", f"{_ON_DEMAND}, after the backoff", "retry", "max_attempts")
    if (node_lost := values.get("node_lost")) is not None and node_lost.then == "requeue":
        refuse("`then: requeue`", _ON_DEMAND, "node_lost", "then")
    elif node_lost is None and values.get("idempotent"):
        refuse("idempotent", _ON_DEMAND, "idempotent")
