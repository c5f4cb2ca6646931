"""Parse the options that a JavaScript job passes to `jobd.register`."""

from __future__ import annotations

from contextlib import suppress
from typing import Any, Final, NamedTuple

from actors.core.spec.document import read_document
from actors.core.spec.form import COMMON
from actors.core.spec.job_types.js import JS
from actors.core.spec.kinds import JSON, Field, durations, record, text
from actors.core.spec.problems import Problems, TooManyProblemsError
from actors.core.spec.schedule import SCHEDULE
from actors.core.spec.sources import EVENT
from actors.core.spec.stream import REGISTERED_STREAM, lacks_start, with_name
from actors.model.ids import ID_RE
from actors.model.recurrence import Overlap
from actors.model.spec import Placement, Retry
from actors.model.trigger import EventSource, StreamSource


class RegistrationSpec(NamedTuple):
    """A function of a job's module, and when to call it. 0: no limit, no time to live."""

    job: str
    function: str
    cron: tuple[str, ...] = ()
    events: EventSource | None = None
    limit: int = 0
    ttl_ms: int = 0
    context: Any = None
    stream: StreamSource | None = None
    overlap: Overlap | None = None
    idempotent: bool = False
    retry: Retry | None = None  # None: that of the registering job
    timezone: str = ""
    placement: Placement | None = None  # None: the labels of the registering job
    lacks_start: bool = False  # its stream has no `startFrom`


_FUNCTION: Final = JS.form["function"].kind
_FIELDS: Final = {
    "job": Field(
        "job", text(ID_RE.pattern, "a job's id"), "the job whose module contains the function"
    ),
    "function": Field("function", _FUNCTION, "the function to call"),
    "entrypoint": Field("function", _FUNCTION, "an alias of `function`"),
    "cron": SCHEDULE["cron"],
    "timezone": SCHEDULE["timezone"],
    "events": Field("events", EVENT, "a glob, a list of globs, or {type, filter}"),
    "stream": Field(
        "stream", REGISTERED_STREAM, "the topic whose records the function is called for"
    ),
    "limit": Field("limit", SCHEDULE["max_fires"].kind, "stop after this many runs"),
    **durations("ttl", "ttl_ms", "delete the registration after this time"),
    "context": Field("context", JSON, "the value that the function receives as `ctx.context`"),
    "overlap": SCHEDULE["overlap"],
    "idempotent": COMMON["idempotent"],
    "retry": COMMON["retry"],
    "placement": COMMON["placement"],
}
_MAPPING: Final = record(_FIELDS, dict, ("job",))


def registration_schema() -> dict[str, Any]:
    """Return the JSON Schema of a registration."""
    return {"title": "JobD registration", **_MAPPING.schema}


def parse_registration(source: bytes, name: str) -> RegistrationSpec:
    """Read a registration from JSON. Raises InvalidSpec with all problems, and TooLarge."""
    value, reading = read_document(source, ".json", frozenset())
    found: dict[str, Any] = {}
    with suppress(TooManyProblemsError):
        if type(value) is dict:
            _check_choices(value, reading.problems)
        found = _MAPPING.read(value, (), reading.problems)
        if found and "stream" in found:
            found["stream"] = with_name(found["stream"], name, ("stream",), reading.problems)
            found["lacks_start"] = lacks_start(value["stream"])
    reading.problems.raise_if_any(reading.place, "registration")
    cron = found.pop("cron", ())
    return RegistrationSpec(**found, cron=(cron,) if type(cron) is str else tuple(cron))


def _check_choices(value: dict[str, Any], problems: Problems) -> None:
    given = {key for key, item in value.items() if item is not None}
    if len(given & {"cron", "events", "stream"}) != 1:
        problems.add((), "give one of cron, events and stream")
    if given >= {"stream", "limit"}:
        problems.add(
            ("limit",), "limit can only be used with cron or events; for a stream, use ttl"
        )
    for key in ("overlap", "timezone"):
        if key in given and "cron" not in given:
            problems.add((key,), f"{key} can only be used with cron")
    if "stream" in given and value.get("idempotent") is False:
        problems.add(
            ("idempotent",),
            "a stream may deliver a batch twice, so its function must be idempotent",
        )
    if isinstance(placement := value.get("placement"), dict) and placement.get("pool"):
        problems.add(("placement", "pool"), "a JavaScript function can't run in a pool")
    if not given & {"function", "entrypoint"}:
        problems.add(("function",), "function is missing")
