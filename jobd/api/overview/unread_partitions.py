"""Measure the groups that have members, for `actors/core/attention/unread.py`."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import AsyncIterator

from actors.core.attention.item import Item
from actors.core.attention.unread import Reading, unread_items
from actors.core.store.view import walk
from actors.core.topic.groups import Found, group_at
from actors.model import keys
from jobd.api.base.pacing import paced
from jobd.api.gateway.gateway import Gateway


async def of_groups(gateway: Gateway, now_ms: int) -> AsyncIterator[Item]:
    """Yield the groups whose members leave a partition unread."""
    by_topic: dict[str, list[Found]] = defaultdict(list)
    async for key, entry in paced(walk(gateway.view, keys.GROUPS)):
        if entry.record.members and (found := group_at(gateway.view, key)):
            by_topic[found.topic.id].append(found)
    by_name: dict[str, list[Reading]] = defaultdict(list)
    for readings in await asyncio.gather(*[_read(gateway, each) for each in by_topic.values()]):
        for reading in readings:
            by_name[reading.found.name].append(reading)
    async for readings in paced(by_name.values()):
        for item in unread_items(readings, now_ms):
            yield item


async def _read(gateway: Gateway, groups: list[Found]) -> list[Reading]:
    """Measure the groups of one topic, apart from those that are deleted meanwhile."""
    partitions = await gateway.groups.standings(groups[0].topic, [each.name for each in groups])
    readings = []
    async for found in paced(groups):
        own = [each[found.name] for each in partitions if found.name in each]
        if len(own) == len(partitions):
            readings.append(Reading(found, [e.cursor for e in own], [e.lag for e in own]))
    return readings
