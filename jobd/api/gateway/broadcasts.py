"""Start, cancel and wait for broadcasts for the API."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

from actors.core import broadcast
from actors.core.cluster.peers import Peers
from actors.core.placement import NodeRoom
from actors.core.store.txn import Txn, with_checks
from actors.errors import NotFound
from actors.model import keys
from actors.model.broadcast import BROADCAST_TERMINAL, Broadcast, BroadcastSpec
from actors.model.cause import Cause
from actors.runtime.messages.trace import CURRENT
from jobd.api.gateway import RequestKey, Written
from jobd.api.gateway.reads import Reads
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.secrets import SpecCheck


class Broadcasts:
    """Reads and changes broadcasts."""

    def __init__(
        self,
        repeats: Repeats,
        reads: Reads,
        check: SpecCheck,
        peers: Peers,
        rooms: Callable[[], Iterable[NodeRoom]],
    ) -> None:
        self._repeats = repeats
        self._state = repeats.state
        self._check = check
        self._peers = peers
        self._rooms = rooms
        self.wait_until = reads.wait

    def find(self, group_id: str) -> Broadcast:
        """Return the record of a broadcast. Raises NotFound."""
        entry = self._state.get(keys.broadcast(group_id))
        if entry is None:
            raise NotFound(
                f"there is no broadcast {group_id}",
                remedy=(
                    "`jobctl broadcast list` lists the broadcasts; finished ones are kept for up "
                    "to an hour"
                ),
            )
        return entry.record

    def newest(self, before: str = "") -> Iterator[tuple[str, Broadcast]]:
        """Yield broadcasts with ids below `before`, the newest first."""
        for key, entry in self._state.newest(keys.BROADCASTS, before and keys.broadcast(before)):
            yield keys.last(key), entry.record

    async def start(
        self, spec: BroadcastSpec, *, request: RequestKey, cause: Cause | None
    ) -> tuple[Written, str]:
        """Start a broadcast once; return its id too. Raises Busy, Conflict, InvalidSpec."""
        writer, clock = self._repeats.writer, self._repeats.clock
        await writer.catch_up()  # no check can name the set of all nodes
        group_id = self._repeats.new_id()

        def decide() -> Txn:
            now_ms = clock.now_ms()
            txn = broadcast.begin(
                self._state,
                spec,
                group_id,
                broadcast.nodes_of(self._state, self._peers, self._rooms(), now_ms),
                now_ms=now_ms,
                principal=request.owner,
                trace=CURRENT.get() or "",
                cause=cause,
            )
            return with_checks(txn, self._check(spec.job))

        return await self._repeats.write(decide, request, made=group_id)

    async def cancel(self, group_id: str, reason: str) -> None:
        """Cancel a broadcast; one that has ended stays as it is. Raises NotFound."""

        def decide() -> Txn | int:
            self.find(group_id)
            txn = broadcast.cancel(self._state, group_id, reason, self._repeats.clock.now_ms())
            return txn or self._state.revision

        await self._repeats.writer.write(decide, frees=True)

    async def wait(self, group_id: str, timeout_s: float) -> None:
        """Return once a broadcast has ended, or at the timeout. Raises NotFound."""
        if timeout_s:
            await self.wait_until(
                group_id, lambda: self.find(group_id).state in BROADCAST_TERMINAL, timeout_s
            )
