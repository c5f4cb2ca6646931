"""Jobs that consume topics, at a door: where their groups start, pauses, commits and redrives."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from typing import Any

from actors import addresses
from actors.core.consumer.commit import commit
from actors.core.consumer.dead_letters import redrive, redriven_source
from actors.core.consumer.definition import Starts, check_group, set_paused
from actors.core.store.txn import Txn
from actors.core.topic.requests import Describe, Request
from actors.core.topic.start import check_start, offsets_of, questions
from actors.core.view import View
from actors.model import keys
from actors.model.topic import Topic
from actors.model.trigger import StreamSource
from actors.runtime import Clock, LoopHost
from jobd.api.gateway.writer import Writer

__all__ = ["Consumers"]


class Consumers:
    """The groups of stream triggers."""

    def __init__(self, host: LoopHost, view: View, writer: Writer, *, clock: Clock) -> None:
        self._host = host
        self._view = view
        self._writer = writer
        self._clock = clock

    async def starts(self, source: StreamSource | None) -> Starts | None:
        """Return where a source's group starts; None if it is there already, or its topic is not.

        Raises Conflict for a group of clients, InvalidInput, Unavailable.
        """
        if source is None or check_group(self._view, source.topic, source.group):
            return None
        entry = self._view.get(keys.topic(source.topic))
        if entry is None:
            return None
        check_start(entry.noun, source.start_from)
        answers = await self._ask(questions(entry.noun, source.start_from))
        return Starts(entry.noun, offsets_of(source.start_from, answers))

    async def set_paused(self, name: str, *, paused: bool) -> int:
        """Pause or resume a stream trigger. Raises NotFound, Conflict."""

        def decide() -> Txn | int:
            txn = set_paused(self._view, name, self._clock.now_ms(), paused=paused)
            return txn or self._view.revision

        return await self._writer.write(decide, frees=True)

    async def commit(self, job_id: str, attempt: int, offset: int | None) -> int:
        """Commit records of a running job. Raises NotFound, Conflict, InvalidInput."""

        def decide() -> Txn | int:
            txn = commit(self._view, job_id, attempt, offset, self._clock.now_ms())
            return txn or self._view.revision

        return await self._writer.write(decide, frees=True)

    async def redrive(self, topic_name: str, group: str) -> tuple[str, int]:
        """Have a group read its dead letters; return their topic and how many are still to be read.

        Raises NotFound, Conflict, Unavailable.
        """
        await self._writer.catch_up()
        source = redriven_source(self._view, topic_name, group)
        entry = self._view.get(keys.topic(source.dead_letters))
        if entry is None:
            return source.dead_letters, 0
        topic: Topic = entry.noun
        asked = {}
        for number in range(topic.partitions):
            cursor = self._view.get(keys.cursor(topic.partition_id(number), group))
            offset = cursor.noun.offset if cursor is not None else 0
            asked[number] = Describe(topic.partition_id(number), (offset,))
        bounds = await self._ask(asked)

        def decide() -> Txn | None:
            return redrive(self._view, source, topic, bounds, self._clock.now_ms())

        await self._writer.write(decide)
        return source.dead_letters, sum([each.lags[0].records for each in bounds.values()])

    async def _ask(self, requests: Mapping[int, Request]) -> dict[int, Any]:
        asked = [self._host.ask(addresses.TOPIC_ROUTER, each) for each in requests.values()]
        return dict(zip(requests, await asyncio.gather(*asked), strict=True))
