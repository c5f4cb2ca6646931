"""Read and change the cluster's retention policy for the API, and keep single jobs beyond it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from actors import addresses
from actors.core.attention.item import Item
from actors.core.attention.lost_results import bulky_results
from actors.core.cluster.peers import Peers
from actors.core.records.retention_policy import same_policy
from actors.core.retention.keep import end_keep, keep_job
from actors.core.retention.new_ages import changed_policy
from actors.core.retention.usage import GetUsage, Usage
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.keeping import FOREVER_MS
from actors.runtime import LoopHost
from jobd.api.gateway.repeats import Repeats


class Retention:
    """Writes `cluster/retention` and `keep/`, and asks the evictor about the budget."""

    def __init__(
        self, repeats: Repeats, host: LoopHost, peers: Peers, overdue: Callable[[], str]
    ) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._host = host
        self._peers = peers
        self._overdue = overdue

    def bulky(self) -> Iterator[Item]:
        """Yield the nodes on which overdue results take much of the disk."""
        return bulky_results(self._state, self._peers, self._overdue())

    async def used_bytes(self) -> int:
        """Return how much of the budget the kept jobs and runs use."""
        usage: Usage = await self._host.ask(addresses.EVICTOR, GetUsage())
        return usage.used_bytes

    async def change(self, fields: Mapping[str, int]) -> int:
        """Change some fields of the policy, even on a full disk. Return the revision."""

        def decide() -> Txn:
            now_ms = self._clock.now_ms()
            put = (keys.RETENTION, encode(changed_policy(self._state, fields, now_ms)))
            return Txn((same_policy(self._state),), (put,), now_ms=now_ms)

        return await self._writer.write(decide, frees=True)

    async def keep(self, job_id: str, duration_ms: int | None) -> int:
        """Keep a job for some time from now, or else without an end. Raises Conflict."""

        def decide() -> Txn:
            now_ms = self._clock.now_ms()
            until_ms = FOREVER_MS if duration_ms is None else now_ms + duration_ms
            return keep_job(self._state, job_id, until_ms, now_ms)

        return await self._writer.write(decide, frees=True)

    async def end_keep(self, job_id: str) -> int:
        """Stop keeping a job, if it is kept. Return the revision."""

        def decide() -> Txn | int:
            if self._state.get(keys.keep(job_id)) is None:
                return self._state.revision
            return end_keep(self._state, job_id, self._clock.now_ms())

        return await self._writer.write(decide, frees=True)
