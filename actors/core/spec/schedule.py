"""Parse the keys that define the schedule of a trigger or a pipeline, such as `cron` and `every`.

A recurrence is a mapping of these keys, a cron expression, or a list of cron expressions.
"""

from __future__ import annotations

from typing import Any, Final

import msgspec

from actors.core.recurrence.cron import CronError, check_cron
from actors.core.recurrence.zone import UnknownZoneError, check_zone
from actors.core.spec.kinds import (
    BOOLEAN,
    MOMENT,
    Field,
    Kind,
    choice,
    durations,
    either,
    integer,
    list_of,
    record,
    text,
)
from actors.core.spec.problems import Path, Problems
from actors.limits import CATCHUP_RUNS, CRON_EXPRESSIONS
from actors.model.recurrence import Catchup, Dst, Recurrence

_OVERLAPS: Final = ("skip", "queue_one", "queue_all", "cancel_previous", "allow")
_ONE_INPUT: Final = (
    "expected a cron expression, because all times of a schedule share their inputs; for other "
    "inputs, schedule a second pipeline whose step has `pipeline: NAME`"
)


def _cron() -> Kind:
    line = text(r".+", "a cron expression", most=256)

    def read(value: Any, path: Path, problems: Problems) -> str | None:
        if isinstance(value, dict) and value.keys() & {"input", "inputs"}:
            problems.add(path, _ONE_INPUT)
            return None
        expression: str | None = line.read(value, path, problems)
        if expression is None:
            return None
        try:
            return check_cron(expression)
        except CronError as error:
            problems.add(path, f"character {error.offset + 1}: {error.message}")
            return None

    return Kind(line.schema, read)


def _zone() -> Kind:
    name = text(r"[A-Za-z][A-Za-z0-9_+/-]*", "the name of a time zone", most=64)

    def read(value: Any, path: Path, problems: Problems) -> str | None:
        zone: str | None = name.read(value, path, problems)
        if zone is None:
            return None
        try:
            check_zone(zone)
        except UnknownZoneError as error:
            problems.add(path, str(error))
            return None
        return zone

    return Kind(name.schema, read)


_EXPRESSION: Final = _cron()
_EXPRESSIONS: Final = list_of(_EXPRESSION, most=CRON_EXPRESSIONS)
_DST: Final = {
    "gap": Field(
        "gap", choice("shift", "skip"), "what to do at a local time that the clock skips", "shift"
    ),
    "overlap": Field(
        "overlap",
        choice("first", "last", "both"),
        "what to do at a local time that occurs twice",
        "first",
    ),
}
_CATCHUP: Final = {
    "mode": Field(
        "mode",
        choice("none", "last", "all"),
        "which overdue runs still start a job",
        "last; all with `max_runs`",
    ),
    **durations(
        "window",
        "window_ms",
        "overdue runs older than this never start a job",
        default="24h, or `starting_deadline`",
    ),
    "max_runs": Field(
        "max_runs",
        integer(1, CATCHUP_RUNS),
        "with `all`, start at most this many of the newest overdue runs",
        "100",
    ),
}
SCHEDULE: Final[dict[str, Field]] = {
    "cron": Field(
        "cron",
        either("a cron expression or a list of them", {str: _EXPRESSION, list: _EXPRESSIONS}),
        "5 fields, or 6 with the seconds first; a list matches any of its expressions",
    ),
    **durations(
        "every", "every_ms", "a fixed interval, instead of cron", least_ms=1_000, default=""
    ),
    "anchor": Field(
        "anchor_ms", MOMENT, "the time from which intervals are counted", "the time of creation"
    ),
    "timezone": Field("timezone", _zone(), "time zone of the cron expressions", "UTC"),
    "dst": Field("dst", record(_DST, Dst), "what happens when clocks change"),
    "overlap": Field(
        "overlap",
        choice(*_OVERLAPS),
        "what happens when the previous scheduled run is still active",
        "skip",
    ),
    "catchup": Field("catchup", record(_CATCHUP, Catchup), "what happens to overdue runs"),
    **durations(
        "jitter",
        "jitter_ms",
        "delays each run by up to this much; a given nominal time always gets the same delay",
    ),
    **durations(
        "starting_deadline",
        "starting_deadline_ms",
        "a run that is overdue by more than this is missed",
    ),
    "not_before": Field("not_before_ms", MOMENT, "no runs before this time", "none"),
    "not_after": Field("not_after_ms", MOMENT, "no runs after this time", "none"),
    "paused": Field(
        "paused",
        BOOLEAN,
        "whether the schedule is paused; a pause that `jobctl apply` has set ends with this key",
        "unchanged",
    ),
    "max_fires": Field(
        "max_fires", integer(1, 10**9), "the schedule ends after this many runs", "no limit"
    ),
}


def read_recurrence(value: Any, path: Path, problems: Problems) -> Recurrence | None:
    """Read a mapping of SCHEDULE's keys, an expression, or a list; None when it has a problem."""
    given = value if type(value) is dict else {"cron": value}
    return recurrence_of(_MAPPING.read(given, path, problems), given, path, problems)


def recurrence_of(
    found: dict[str, Any] | None, given: dict[str, Any], path: Path, problems: Problems
) -> Recurrence | None:
    """Check what was read by itself for what needs more than one key."""
    if found is None:
        return None
    named = [key for key in ("cron", "every", "every_secs", "every_ms") if given.get(key)]
    if "cron" in found and "every_ms" in found:
        problems.add((*path, named[1]), f"{named[0]} and {named[1]} can't be combined")
    elif not named:
        problems.add(path, "`cron` or `every` is missing")
    if "every_ms" in found:
        for key in ("timezone", "dst"):
            if key in found:
                problems.add(
                    (*path, key),
                    f"{key} can only be used with cron; an interval does not depend on local time",
                )
    elif "anchor_ms" in found:
        problems.add((*path, "anchor"), "anchor can only be used with every")
    first, last = found.get("not_before_ms", 0), found.get("not_after_ms", 0)
    if last and last < first:
        problems.add((*path, "not_after"), "this time is earlier than not_before")
    _take_catchup(found, given)
    if not named or (named[0] == "cron" and "cron" not in found):
        return None
    cron = found.get("cron", ())
    return Recurrence(**{**found, "cron": (cron,) if type(cron) is str else tuple(cron)})


def _take_catchup(found: dict[str, Any], given: dict[str, Any]) -> None:
    """Have what was not said of overdue fires give way to what was."""
    catchup: Catchup = found.get("catchup", Catchup())
    said = given["catchup"] if "catchup" in found else {}  # else it is none, or has a problem
    deadline_ms = found.get("starting_deadline_ms", 0)
    if deadline_ms > catchup.window_ms and not any(key.startswith("window") for key in said):
        catchup = msgspec.structs.replace(catchup, window_ms=deadline_ms)
    if "max_runs" in said and "mode" not in said:
        catchup = msgspec.structs.replace(catchup, mode="all")
    if catchup != Catchup():
        found["catchup"] = catchup


_MAPPING: Final = record(SCHEDULE, dict)
