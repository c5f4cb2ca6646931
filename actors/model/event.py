"""Events and their ids, which give each event its position in the total order."""

from __future__ import annotations

from datetime import UTC, datetime
from fnmatch import fnmatchcase
from typing import Any, Final

import msgspec

from actors.model.cause import Cause, read_cause
from actors.model.json_path import follow

Place = tuple[int, int]  # (revision, k)
LAST_K: Final = 1 << 30  # above every k of a revision
# (path in the data, what is there: one value, or a tuple of which it is any)
Where = tuple[tuple[str, Any], ...]


class EventDraft(msgspec.Struct, frozen=True, array_like=True):
    """An event that a transaction emits. It gets its revision and time from the commit."""

    type: str
    subject: str
    data: dict[str, Any] = {}
    trace: str = ""
    cause: Cause | None = None  # unless its data names it


class Event(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A committed event: the k-th of its revision. `time_ms` is the transaction's stamp."""

    revision: int
    k: int
    time_ms: int
    type: str
    subject: str
    data: dict[str, Any] = {}
    trace: str = ""
    cause: Cause | None = None

    @property
    def place(self) -> Place:
        """The event's position in the total order."""
        return self.revision, self.k

    @property
    def id(self) -> str:
        """The event's id, also its SSE id."""
        return event_id(self.revision, self.k)


def event_id(revision: int, k: int) -> str:
    """Return `<revision>-<k>`."""
    return f"{revision}-{k}"


def parse_event_id(text: str) -> tuple[int, int]:
    """Return (revision, k). Raises ValueError."""
    revision, _, k = text.partition("-")
    return int(revision), int(k or 0)


def shown_event(event: Event) -> dict[str, Any]:
    """Return an event in the form that users and jobs see."""
    when = datetime.fromtimestamp(event.time_ms / 1000, UTC)
    return {
        "id": event.id,
        "type": event.type,
        "time": when.isoformat(timespec="milliseconds").replace("+00:00", "Z"),
        "subject": event.subject,
        "data": event.data,
    }


def matches(event: Event, types: tuple[str, ...], subject: str | None) -> bool:
    """Return whether an event has this subject and matches one of the globs, if there are any."""
    if subject is not None and event.subject != subject:
        return False
    return not types or any(fnmatchcase(event.type, pattern) for pattern in types)


def is_where(data: Any, where: Where) -> bool:
    """Return whether an event's data matches a filter.

    A path consists of names and list indexes, separated by dots. A boolean never equals a number.
    """
    return all(_is_one_of(value_at(data, path), wanted) for path, wanted in where)


def cause_of(event: Event) -> Cause | None:
    """Return an event's cause: its own, or that of the job or run that it is about."""
    if event.cause is None and event.type.startswith("jobd:"):
        return read_cause(event.data.get("cause"))
    return event.cause


def value_at(data: Any, path: str) -> Any:
    """Return the value at a filter's path, or MISSING."""
    return follow(data, path.removeprefix("$.").split("."))


def _is_one_of(value: Any, wanted: Any) -> bool:
    if isinstance(wanted, tuple | list):
        return any(_is_one_of(value, one) for one in wanted)
    return isinstance(value, bool) == isinstance(wanted, bool) and bool(value == wanted)
