"""Find the records that a definition would leave unprocessed. Ask before you store it."""

from __future__ import annotations

from collections.abc import Container
from contextlib import suppress
from typing import Final

from actors.core.consumer.consumer import trigger_of
from actors.core.consumer.definition import check_group, stream_warnings
from actors.core.spec.ignored_codes import refuse_certain
from actors.core.spec.trigger_document import TriggerSpec
from actors.core.text.amounts import count
from actors.core.text.left_records import (
    START_ADVICE,
    left_text,
    skipped_text,
    takeover_advice,
)
from actors.errors import JobdError
from actors.model import keys
from actors.model.notice import Notice, Refusal
from actors.model.spec_warning import SpecWarning
from actors.model.trigger import StreamSource
from jobd.api.gateway.gateway import Gateway

_SKIPPED: Final = "skipped_records"


async def consumer_warnings(
    gateway: Gateway, name: str, source: StreamSource | None
) -> list[SpecWarning]:
    """Return the warnings for a name that will read `source`, or no topic at all."""
    found = stream_warnings(gateway.view, name, source)
    with suppress(JobdError):  # the records may be on a node that doesn't answer
        if notice := await _left_by_former_group(gateway, name, source):
            found.append(SpecWarning("$.trigger", notice))
    return found


async def check_trigger_start(gateway: Gateway, spec: TriggerSpec) -> None:
    """Refuse a new group that would skip records unasked. Raises InvalidSpec, Unavailable."""
    if spec.stream is not None and "start_from" in spec.implied:
        await check_start(gateway, spec.stream, spec.ignore, "$.trigger.stream")


async def check_start(
    gateway: Gateway, source: StreamSource, ignore: Container[str], path: str
) -> None:
    """Like `check_trigger_start`, for a source without `start_from`."""
    if _SKIPPED not in ignore and (refusal := await _skipped_by_new_group(gateway, source)):
        refuse_certain([SpecWarning(path, refusal)])


async def _skipped_by_new_group(gateway: Gateway, source: StreamSource) -> Refusal | None:
    topic, group = source.topic, source.group
    entry = gateway.view.get(keys.topic(topic))
    if entry is None or check_group(gateway.view, topic, group):
        return None
    if not (skipped := await gateway.groups.count_records(entry.record)):
        return None
    text, remedy = skipped_text(topic, group, skipped), START_ADVICE
    for key, each in list(gateway.view.scan(keys.group(entry.record.id, ""))):
        other = keys.last(key)
        is_unused = each.record.kind == "jobs" and not trigger_of(gateway.view, topic, other)
        if is_unused and (lag := await _lag(gateway, StreamSource(topic, other))):
            text += f", and the unused group {other} has {count(lag, 'record')} left"
            remedy = f"to continue where that group has stopped, set `group: {other}`"
            break
    return Refusal(_SKIPPED, text, remedy)


async def _left_by_former_group(
    gateway: Gateway, name: str, source: StreamSource | None
) -> Notice | None:
    trigger = gateway.view.get(keys.trigger(name))
    former = trigger.record.stream if trigger is not None else None
    if former is None or (source and (source.topic, source.group) == (former.topic, former.group)):
        return None
    lag, letters = await _lag(gateway, former), await gateway.consumers.dead_letters(former)
    if not lag and not letters:
        return None
    text = left_text(name, former.topic, former.group, lag, letters)
    return Notice("left_records", text, takeover_advice(former.topic, former.group, letters))


async def _lag(gateway: Gateway, source: StreamSource) -> int:
    topic = gateway.view.get(keys.topic(source.topic))
    standings = await gateway.groups.standings(topic.record, [source.group]) if topic else ()
    return sum(each.lag.records for its in standings for each in its.values() if each.lag)
