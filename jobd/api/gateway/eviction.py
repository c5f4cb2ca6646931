"""Evict a finished job or run at a user's request."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

from actors.core.store.txn import Txn
from actors.errors import Conflict
from actors.model.ids import id_time_ms
from jobd.api.gateway.repeats import Repeats

_AHEAD_S: Final = 30  # more is not drift between the clocks of nodes
_BUCKET_PAUSE_S: Final = 0.5


async def evict_now(repeats: Repeats, key: str, decide: Callable[[], Txn | None]) -> None:
    """Submit the transactions of `decide` until a key is gone. Raises Conflict.

    The bucket of the record's id must be closed first, which takes up to ten seconds.
    """
    kind, _, id_ = key.partition("/")
    ahead_s = (id_time_ms(id_) - repeats.clock.now_ms()) // 1000
    if ahead_s > _AHEAD_S:
        raise Conflict(
            f"{kind} {id_} was submitted {ahead_s} s ahead of this node's clock",
            remedy=f"the clock was set back: delete the {kind} once the clock has caught up",
        )
    while repeats.state.get(key) is not None:
        if await repeats.writer.write(decide, frees=True) is None:
            await asyncio.sleep(_BUCKET_PAUSE_S)
