"""Begin remote changes on this node, and tell the cluster how they have ended.

The machine keeps the state of a change on its disk, across restarts. The store only gets the end,
in one transaction with the event and with dropping the reference to the release's file set. A node
that crashes in between records the end when it starts again.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from actors.core.cluster.node_state import end_change
from actors.core.files import references
from actors.core.store.txn import Txn
from actors.core.upgrade import gate
from actors.errors import Conflict, JobdError
from actors.model import keys
from actors.model.node import EndedChange
from actors.runtime import LoopHost
from jobd.api.base.catch_up import CatchUp
from jobd.api.gateway import releases
from jobd.api.gateway.own_node import OwnNode
from jobd.api.gateway.repeats import Repeats
from jobd.api.views.node_views import NodeView
from jobd.upgrade.changes import Change, MachineStatus, Progress

_LOOK_S: Final = 0.25
_UNDER_WAY: Final = ("preparing", "trial")


class NodeChanges:
    """The API's access to this node's `Machine`."""

    def __init__(self, repeats: Repeats, host: LoopHost, node: str, own: OwnNode) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._host = host
        self._node = node
        self._own = own
        self._following: asyncio.Task[None] | None = None

    def status(self) -> MachineStatus:
        """Return the node's release, its remote settings and its last change."""
        return self._own.machine.status()

    async def offer_release(self, target: NodeView) -> tuple[str, str]:
        """Return the digests of a file set with this node's release, and of the archive.

        Raises Conflict.
        """
        gate.check_upgrade(self._state, self._node)
        return await releases.offer(self._own.files, self._own.release, self._node, target)

    async def begin(self, change: Change, file_set: str = "") -> Progress | None:
        """Begin a change. Return None for an upgrade that would change nothing.

        Raises Forbidden, InvalidInput, Conflict, NotFound.
        """
        with suppress(JobdError):  # a node that can't write may need a restart most of all
            await self._record_end()
        now, fetch = self.status(), None
        if change.kind == "upgrade" and not now.refusal:
            is_busy = now.last is not None and now.last.state in _UNDER_WAY
            if not is_busy and change.digest == now.digest and {*change.extras} <= {*now.extras}:
                return None
            if self._state.get(keys.file_set(file_set)) is None:
                raise references.no_such_set(file_set)
            fetch = partial(self._fetch, file_set)
        with CatchUp():  # the work outlives the request and its token
            begun = self._own.machine.begin(change, fetch).last
            self.follow()
        if begun is None or begun.id != change.id:
            raise Conflict(
                "this request repeats a change that has ended, and another change has followed it",
                remedy="To make the change again, use a new idempotency key.",
            )
        return begun

    async def _fetch(self, file_set: str, path: Path) -> None:
        def refer() -> Txn:
            checks, ops = references.gain(self._state, keys.node(self._node), [file_set])
            return Txn(checks, ops, now_ms=self._clock.now_ms())

        await self._writer.write(refer)
        await releases.save(self._own.files, file_set, path)

    # -- the end of a change

    def follow(self) -> None:
        """Record the end of the last change, now or when it comes. Call this at startup too."""
        if self._following is None or self._following.done():
            self._following = self._host.beside(self._follow())

    def close(self) -> None:
        """Stop following. The next start of the node continues."""
        if self._following is not None:
            self._following.cancel()

    async def _follow(self) -> None:
        while self._unrecorded() is not None:
            await asyncio.sleep(_LOOK_S)
            with suppress(JobdError):  # without a session or a majority yet
                await self._record_end()

    def _unrecorded(self) -> Progress | None:
        last, entry = self.status().last, self._state.get(keys.node(self._node))
        recorded = entry.record.last_change if entry is not None else None
        return None if last is None or (recorded and recorded.id == last.id) else last

    async def _record_end(self) -> None:
        def decide() -> Txn | None:
            last, now_ms = self._unrecorded(), self._clock.now_ms()
            if last is None or last.state in _UNDER_WAY:
                return None
            ended = EndedChange(last.id, last.kind, last.state, now_ms)
            txn = end_change(self._state, self._node, ended)
            dropped = references.drop_all(self._state, keys.node(self._node))
            return txn and replace(txn, ops=(*txn.ops, *dropped))

        await self._writer.write(decide, frees=True)
