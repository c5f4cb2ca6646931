"""The `concurrency` key of a job spec: limits on simultaneous attempts, and rate limits."""

from __future__ import annotations

from typing import Any, Final

from actors import limits
from actors.core.spec.kinds import Field, Kind, choice, durations, integer, list_of, record, text
from actors.core.spec.problems import Path, Problems

KEY_TEMPLATE: Final = text(r".+", "text that isn't empty", most=512)
_FIELDS: Final = {
    "key": Field("key", KEY_TEMPLATE, "attempts with the same key and `per` share the limit"),
    "max": Field(
        "max",
        integer(1, 10_000),
        "maximum number of attempts at once, or of starts in any window, across the cluster",
    ),
    **durations("per", "per_ms", "makes this a rate limit, with a window of this length"),
    "on_limit": Field(
        "on_limit",
        choice("queue", "cancel_running", "cancel_new", "fail"),
        "what happens to a new job when the limit is reached",
        "queue",
    ),
}
_ENTRY: Final = record(_FIELDS, dict, ("key", "max"), {"limit": "the limit is called `max`"})


def _read_limit(value: Any, path: Path, problems: Problems) -> Any:
    entry = _ENTRY.read(value, path, problems)
    if entry is None or not entry.get("per_ms"):
        return entry
    if entry["max"] > limits.RATE_STARTS:
        problems.add(
            (*path, "max"),
            f"a rate limit allows at most {limits.RATE_STARTS} starts in its window (RATE_STARTS); "
            "lower both max and per",
        )
    if entry.get("on_limit") == "cancel_running":
        problems.add(
            (*path, "on_limit"),
            "cancel_running can't be used with per, because a cancelled job still counts as a "
            "start; use queue, cancel_new or fail",
        )
    return entry


_LIMITS: Final = list_of(Kind(_ENTRY.schema, _read_limit), most=limits.CONCURRENCY_KEYS)


def _read(value: Any, path: Path, problems: Problems) -> Any:
    if type(value) is dict:
        return (_read_limit(value, path, problems),)
    return _LIMITS.read(value, path, problems)


CONCURRENCY: Final = Kind({"anyOf": [_ENTRY.schema, _LIMITS.schema]}, _read)


def check_rates(values: dict[str, Any], problems: Problems) -> None:
    """Reject a rate limit with `schedule_timeout`, which would fail a backlog's jobs by chance.

    A free start admits several jobs, and those that don't get it remain `pending`.
    """
    entries = filter(None, values.get("concurrency", ()))
    if values.get("schedule_timeout_ms") and any(entry.get("per_ms") for entry in entries):
        problems.add(
            ("concurrency",),
            "a rate limit can't be combined with schedule_timeout, which would fail jobs that are "
            "waiting for their turn; use expires or total_timeout",
        )
