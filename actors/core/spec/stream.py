"""Parse the `stream` key of a trigger: the topic to read, and where its consumer group starts."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from msgspec.structs import replace

from actors import limits
from actors.core.spec.kinds import (
    MOMENT,
    NAME,
    Field,
    Kind,
    choice,
    durations,
    integer,
    record,
    text,
)
from actors.core.spec.problems import Path, Problems, shown
from actors.core.spec.quantity import moment_ms
from actors.model.ids import TOPIC_RE
from actors.model.spec import Retry
from actors.model.topic import Start
from actors.model.trigger import StreamSource

BATCH_RETRY: Final = Retry(max_attempts=3, delay_ms=1_000)  # of a job that names none
_OFFSET: Final = integer(0, 2**53)
OFFSETS_SCHEMA: Final = {
    "type": "object",
    "additionalProperties": _OFFSET.schema,
    "minProperties": 1,
}
_PARTITIONS: Final = {str(number): number for number in range(limits.TOPIC_PARTITIONS)}
_WANTED: Final = (
    "earliest, latest, a timestamp such as 2026-12-01T09:00:00Z, or {partition: offset}"
)


def _read_start(value: Any, path: Path, problems: Problems) -> Start | None:
    if value in ("earliest", "latest"):
        return Start(value)
    if type(value) is str and (time_ms := moment_ms(value)) is not None:
        return Start("time", time_ms=max(time_ms, 0))
    if type(value) is not dict or not value:
        problems.add(path, f"expected {_WANTED}, got {shown(value)}")
        return None
    offsets = {}
    for key, item in value.items():
        here = (*path, str(key))
        if str(key) not in _PARTITIONS:
            problems.add(here, f"expected the number of a partition, got {shown(key)}")
        elif (offset := _OFFSET.read(item, here, problems)) is not None:
            offsets[int(key)] = offset
    return Start("offsets", offsets=tuple(sorted(offsets.items())))


START: Final = Kind(
    {
        "anyOf": [
            {"enum": ["earliest", "latest"]},
            MOMENT.schema,
            OFFSETS_SCHEMA,
        ]
    },
    _read_start,
)

_FIELDS: Final = {
    "topic": Field("topic", text(TOPIC_RE.pattern, "the name of a topic"), "the topic to read"),
    "group": Field(
        "group",
        NAME,
        "the consumer group that stores the offsets; a group belongs to one trigger",
        "the job's name",
    ),
    "start_from": Field(
        "start_from",
        START,
        "where a new group starts, which you must say if its topic has records",
    ),
    "batch_size": Field(
        "batch_size",
        integer(1, limits.CONSUMER_BATCH_RECORDS),
        "maximum number of records per job",
        "10",
    ),
    **durations(
        "batch_timeout",
        "batch_timeout_ms",
        "how long a record waits for its batch to fill",
        least_ms=0,
        default="5s",
    ),
    "concurrency": Field(
        "concurrency",
        integer(1, limits.CONSUMER_CONCURRENCY),
        "maximum number of jobs at once per partition; more than one gives up ordering",
        "1",
    ),
    "on_failure": Field(
        "on_failure",
        choice("dead_letter", "skip", "pause"),
        "what happens to a record that fails in a batch of its own, after all attempts",
        "dead_letter",
    ),
}
_IN_SCRIPTS: Final = {
    "consumerGroup": _FIELDS["group"],
    "startFrom": _FIELDS["start_from"],
    "batchSize": _FIELDS["batch_size"],
    "batchTimeout": _FIELDS["batch_timeout_ms"],
    "onFailure": _FIELDS["on_failure"],
}
STREAM: Final = record(_FIELDS, StreamSource, ("topic",))
REGISTERED_STREAM: Final = record(_FIELDS | _IN_SCRIPTS, StreamSource, ("topic",))


def lacks_start(written: Mapping[str, Any]) -> bool:
    """Return whether a written `stream` leaves open where a new group starts."""
    return written.get("start_from") is None and written.get("startFrom") is None


def can_read_stdin(type_: str, backend: Mapping[str, Any], *, is_in_pool: bool) -> bool:
    """Return whether a job gets its records on standard input by default.

    A function gets them as an argument, and a Pod has no standard input.
    """
    if type_ == "container":
        return not is_in_pool
    return type_ in ("command", "python", "wasm") and not backend.get("function")


def with_name(source: StreamSource, name: str, path: Path, problems: Problems) -> StreamSource:
    """Return the source of a trigger, whose name is its group unless it has another."""
    source = replace(source, group=source.group or name)
    if source.on_failure == "dead_letter" and not TOPIC_RE.fullmatch(source.dead_letters):
        what = "the name of the dead-letter topic, TOPIC.dlq.GROUP, would be too long"
        problems.add((*path, "group"), f"{what}; use a shorter group name")
    return source
