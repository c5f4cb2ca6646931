"""Pass a stream through this process, with the credit of its reader."""

from __future__ import annotations

from typing import Any

from actors import limits
from actors.runtime.engine.outlet import Outlet
from actors.runtime.engine.stream import Stream
from actors.runtime.hosts.host import LoopHost
from actors.runtime.messages.effects import ReplyTo


def feeding(host: LoopHost, outlet: Outlet, end: ReplyTo) -> Outlet:
    """Return the reply of a further request. Its items go to `outlet`, and its end to `end`."""
    source: Stream[Any] = Stream(host, limits.STREAM_ITEMS, limits.STREAM_BYTES)

    async def copy() -> None:
        try:
            async for item in source:
                outlet.item(item)
                if not await outlet.room():
                    source.stop_reading()
        except Exception as error:
            end.fail(error)
        else:
            end.set(source.value)

    host.beside(copy())
    return source.outlet
