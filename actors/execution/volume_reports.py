"""Tell the cluster which named volumes this node has."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from contextlib import suppress
from typing import Final

from actors.core.cluster.node_state import is_alone
from actors.core.disk.disk_users import RunningJobs
from actors.core.job.volumes.records import named_volumes, recorded_on, report, scopes_to_list
from actors.core.store.level import has_new_defaults
from actors.errors import JobdError
from actors.execution.folder_service.kept import Membership
from actors.model.keys import Key
from actors.model.volume import VolumeNodes

# Returns the names in each of some scopes, but leaves out a scope that can't be read.
ListVolumes = Callable[[Collection[str]], Awaitable[Mapping[str, Iterable[str]]]]

_LIST_EVERY_S: Final = 5.0
_NEEDED_YET_S: Final = 1.0


async def report_volumes(
    member: Membership, list_volumes: ListVolumes, running: RunningJobs, now_ms: Callable[[], int]
) -> None:
    """Keep the records true. A lone node lists nothing, since its jobs have no choice."""
    view, node = member.view, member.node

    def unused() -> set[Key[VolumeNodes]]:
        used = (volume for spec in running().values() for volume in named_volumes(spec))
        recorded = recorded_on(view, node)
        return recorded and recorded.difference(used)

    while True:
        if is_alone(view) or not (has_new_defaults(view) and member.has_session()):
            await asyncio.sleep(_NEEDED_YET_S)
            continue
        before = unused()
        listed = await list_volumes(scopes_to_list(view))
        if txn := report(view, node, listed, before & unused(), now_ms()):
            with suppress(JobdError):  # the next round tries again, as it does after a conflict
                await member.submit(txn)
        await asyncio.sleep(_LIST_EVERY_S)
