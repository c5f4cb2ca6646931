"""Find out whether a commit has passed records that retention removed before they were read.

Only a partition's owner knows where the partition starts, and a Kafka client's commit must not wait
for owners. So they are asked afterwards, with one round of questions at a time for each group.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection, Mapping
from typing import Final

from actors.core.store.txn import Txn
from actors.core.topic.cursors import tell_expired
from actors.core.topic.groups import group_at
from actors.core.topic.requests import Fetched
from actors.errors import JobdError
from actors.model import keys
from actors.model.topic import Topic
from actors.runtime import Clock
from jobd.api.base.catch_up import CatchUp
from jobd.api.gateway.repeats import Repeats

_log: Final = logging.getLogger(__name__)
_AGAIN_S: Final = 1.0

Bounds = Callable[[Topic, Collection[int]], Awaitable[Mapping[int, Fetched]]]


class PassedRecords:
    """It holds at most one offset for each cursor."""

    def __init__(self, repeats: Repeats, clock: Clock, bounds: Bounds) -> None:
        self._view = repeats.state
        self._writer = repeats.writer
        self._clock = clock
        self._bounds = bounds
        self._left: dict[str, dict[int, int]] = {}  # by the group's key and the partition
        self._tasks: dict[str, asyncio.Task[None]] = {}

    def check(self, topic: Topic, name: str, left: Mapping[int, int]) -> None:
        """Start to check the offsets that a group's cursors have just left."""
        key = keys.group(topic.id, name)
        self._left[key] = {**left, **self._left.get(key, {})}
        if key not in self._tasks:
            self._tasks[key] = asyncio.create_task(self._check_all(topic, key))

    async def _check_all(self, topic: Topic, key: str) -> None:
        try:
            while (left := self._left.pop(key, None)) and self._view.get(key):
                try:
                    await self._report(topic, key, left)
                except JobdError as error:
                    _log.debug("the commits of %s can't be checked yet: %s", key, error.message)
                    self._left[key] = self._left.get(key, {}) | left
                    await asyncio.sleep(_AGAIN_S)
        finally:
            del self._tasks[key]

    async def _report(self, topic: Topic, key: str, left: Mapping[int, int]) -> None:
        starts = {n: answer.start for n, answer in (await self._bounds(topic, left)).items()}

        def decide() -> Txn | None:
            found = group_at(self._view, key)
            return found and tell_expired(self._view, found, starts, self._clock.now_ms(), left)

        with CatchUp():  # the request is over, and its token may have ended
            await self._writer.write(decide, frees=True)
