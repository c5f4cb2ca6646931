"""Where a group starts: how that is written, and how it becomes an offset in each partition.

A start is resolved once. The caller asks `/topic_router` what `questions` returns, and writes what
`offsets_of` makes of the answers as cursors, so no record that comes later is passed over.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from actors import limits
from actors.core.spec.kinds import MOMENT, Kind, integer
from actors.core.spec.problems import Path, Problems, shown
from actors.core.spec.quantity import moment_ms
from actors.core.topic.requests import Describe, Described, Located, OffsetAt
from actors.errors import InvalidInput
from actors.model.topic import Start, Topic

__all__ = ["START", "check_partition", "check_start", "offsets_of", "questions"]

_OFFSET: Final = integer(0, 2**53)
_PARTITIONS: Final = {str(number): number for number in range(limits.TOPIC_PARTITIONS)}
_WANTED: Final = "earliest, latest, a moment such as 2026-12-01T09:00:00Z, or {partition: offset}"


def _read(value: Any, path: Path, problems: Problems) -> Start | None:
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
            {"type": "object", "additionalProperties": _OFFSET.schema, "minProperties": 1},
        ]
    },
    _read,
)


def check_partition(topic: Topic, number: int) -> None:
    """Raise InvalidInput unless the topic has this partition."""
    if not 0 <= number < topic.partitions:
        raise InvalidInput(
            f"the topic has no partition {number}: its last is {topic.partitions - 1}"
        )


def check_start(topic: Topic, start: Start) -> None:
    """Raise InvalidInput for a start that names a partition which the topic lacks."""
    for number, _ in start.offsets:
        check_partition(topic, number)


def questions(topic: Topic, start: Start) -> dict[int, Describe | OffsetAt]:
    """Return what to ask about each partition, by its number."""
    partitions = {number: topic.partition_id(number) for number in range(topic.partitions)}
    if start.at == "time":
        return {number: OffsetAt(each, start.time_ms) for number, each in partitions.items()}
    return {number: Describe(each) for number, each in partitions.items()}


def offsets_of(start: Start, answers: Mapping[int, Described | Located]) -> dict[int, int]:
    """Return the offset in each partition; one outside a partition becomes its nearer end."""
    named = dict(start.offsets)
    offsets = {}
    for number, answer in answers.items():
        if isinstance(answer, Located):
            offsets[number] = answer.offset
        elif start.at == "earliest":
            offsets[number] = answer.start
        else:
            offsets[number] = min(max(named.get(number, answer.end), answer.start), answer.end)
    return offsets
