"""Warn about the records that a definition would leave unprocessed. Ask before you store it."""

from __future__ import annotations

from contextlib import aclosing, suppress
from typing import Final

import msgspec

from actors.core.consumer.consumer import trigger_of
from actors.core.consumer.definition import stream_warnings
from actors.core.text.amounts import count
from actors.core.text.left_records import (
    left_text,
    rewind_advice,
    skipped_text,
    takeover_advice,
)
from actors.core.topic.requests import Describe, Described
from actors.errors import JobdError
from actors.model import keys
from actors.model.notice import Notice
from actors.model.spec import JobSpec
from actors.model.spec_warning import SpecWarning
from actors.model.trigger import StreamSource
from jobd.api.gateway.gateway import Gateway

_INPUT: Final = b"JOBD_INPUT"
_SEARCHED_BYTES: Final = 8 * 1024 * 1024  # of a job's sent files
_SEARCHED_FILES: Final = 1_000
_UNREAD: Final = Notice(
    "unread_batch",
    "the command doesn't seem to read its records, but they count as processed if it succeeds",
    "add `stdin: input` to get them on standard input, or read the file $JOBD_INPUT",
)


async def consumer_warnings(
    gateway: Gateway, name: str, source: StreamSource | None, job: JobSpec | None = None
) -> list[SpecWarning]:
    """Return the warnings for a name that will read `source`, or no topic at all."""
    found = stream_warnings(gateway.view, name, source)
    with suppress(JobdError):  # if the records can't be counted, no group can be created either
        if source is not None and (notice := await _skipped_by_new_group(gateway, source)):
            found.append(SpecWarning("$.trigger.stream", notice))
    with suppress(JobdError):
        if notice := await _left_by_former_group(gateway, name, source):
            found.append(SpecWarning("$.trigger", notice))
    with suppress(JobdError):  # the files of a preview may be missing
        if source is not None and job is not None and not await _may_read_batch(gateway, job):
            found.append(SpecWarning("$.trigger.stream", _UNREAD))
    return found


async def _skipped_by_new_group(gateway: Gateway, source: StreamSource) -> Notice | None:
    if (starts := await gateway.consumers.starts(source)) is None:
        return None
    skipped = 0
    for number, offset in starts.offsets.items():
        asked = Describe(starts.topic.partition_id(number), (offset,))
        answer: Described = await gateway.topics.ask(asked)
        skipped += answer.records - answer.lags[0].records
    if not skipped:
        return None
    topic, group = source.topic, source.group
    text, remedy = skipped_text(topic, group, skipped), rewind_advice(topic, group)
    for key, entry in list(gateway.view.scan(keys.group(starts.topic.id, ""))):
        other = keys.last(key)
        is_unused = entry.record.kind == "jobs" and not trigger_of(gateway.view, topic, other)
        if is_unused and (lag := await _lag(gateway, StreamSource(topic, other))):
            text += f", and the unused group {other} has {count(lag, 'record')} left"
            remedy = f"to continue where that group has stopped, set `group: {other}`"
            break
    return Notice("skipped_records", text, remedy)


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
    return Notice("skipped_records", text, takeover_advice(former.topic, former.group, letters))


async def _lag(gateway: Gateway, source: StreamSource) -> int:
    topic = gateway.view.get(keys.topic(source.topic))
    standings = await gateway.groups.standings(topic.record, [source.group]) if topic else ()
    return sum(each.lag.records for its in standings for each in its.values() if each.lag)


async def _may_read_batch(gateway: Gateway, job: JobSpec) -> bool:
    """This is a guess. A function gets its records anyway, and an image's own code is unknown."""
    is_command = job.type == "command" or (
        job.type == "container" and not {"command", "build"}.isdisjoint(job.backend)
    )
    if not is_command or job.stdin == "input":
        return True
    written = msgspec.json.encode([job.argv, job.backend, job.environment])
    if _INPUT in written:
        return True
    for digest in [each.set for each in job.start_files if each.set and not each.dataset]:
        entries = await gateway.files.entries(digest)
        entries.sort(key=lambda each: (each.path.encode() not in written, each.size_bytes))
        chunks = [chunk for entry in entries[:_SEARCHED_FILES] for chunk in entry.chunks]
        searched = 0
        async with aclosing(gateway.files.read(digest, chunks)) as pieces:
            async for data in pieces:
                if _INPUT in data:
                    return True
                if (searched := searched + len(data)) > _SEARCHED_BYTES:
                    break
    return False
