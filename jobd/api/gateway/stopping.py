"""Cancel jobs and pause GPUs through the cluster or, without a quorum, on this node alone."""

from __future__ import annotations

from actors import addresses
from actors.core.cluster.gpu_pause import paused_until_ms
from actors.core.job.outages.local_stops import own_attempts
from actors.core.job.work import brief
from actors.core.store.view import View
from actors.errors import NoQuorum, OutcomeUnknown, ReadOnly
from actors.execution.local_stop_keeper import StopLocally
from actors.model import keys
from actors.runtime import LoopHost
from jobd.api.gateway.cluster import Cluster
from jobd.api.gateway.jobs import Jobs
from jobd.api.gateway.own_node import OwnNode


class Stopping:
    """Each change returns its revision, or None if only this node knows of it so far."""

    def __init__(
        self, host: LoopHost, view: View, node: str, own: OwnNode, jobs: Jobs, cluster: Cluster
    ) -> None:
        self._host = host
        self._view = view
        self._node = node
        self._own = own
        self._jobs = jobs
        self._cluster = cluster

    async def cancel(self, job_id: str, reason: str) -> int | None:
        """Cancel a job. Raises NotFound, or NoQuorum for a job that isn't running here."""
        try:
            return await self._jobs.cancel(job_id, reason, None)
        except (NoQuorum, OutcomeUnknown):
            attempts = own_attempts(self._view, self._node, job_id)
            if not (attempts and self._cluster.stale_ms):
                raise
        await self._stop(StopLocally(cancels=dict.fromkeys(attempts, brief(reason))))
        return None

    async def pause_gpus(
        self, node: str, until_ms: int, now_ms: int, *, lets_finish: bool = False
    ) -> int | None:
        """Pause a node's GPUs, or resume them with 0.

        It needs a quorum to end a recorded pause, or to let the running jobs finish.
        """
        try:
            revision = await self._cluster.pause_gpus(node, until_ms, lets_finish=lets_finish)
        except (NoQuorum, OutcomeUnknown):
            ends_recorded = not until_ms and paused_until_ms(self._view, node, now_ms)
            if node != self._node or ends_recorded or lets_finish or not self._cluster.stale_ms:
                raise
            await self._stop(StopLocally(paused_until_ms=until_ms))
            return None
        if node == self._node and self._own.local_stops().paused_until_ms:
            await self._stop(StopLocally(paused_until_ms=0))
        return revision

    async def _stop(self, request: StopLocally) -> None:
        obstacle: str = await self._host.ask(addresses.LOCAL_STOPS, request)
        if obstacle:
            raise ReadOnly(
                f"the request is in effect, but a restart of the node would lose it: {obstacle}",
                remedy="free up space on the node's disk; the node keeps trying to save it",
            )

    def pause_end_ms(self, node: str, now_ms: int) -> int:
        """Return when the pause of a node's GPUs ends as far as this node knows, or 0."""
        if node == self._node:
            return self._own.local_stops().pause_end_ms(self._view, node, now_ms)
        return paused_until_ms(self._view, node, now_ms)

    def is_cancelled_locally(self, job_id: str) -> bool:
        """Return whether this node has an unrecorded cancel of a job."""
        cancels = self._own.local_stops().cancels
        return any(keys.attempt_parts(attempt)[0] == job_id for attempt in cancels)

    def has_ended_locally(self, job_id: str) -> bool:
        """Return whether all open attempts of a job have ended here, without a record so far."""
        attempts = [key for key, _ in self._view.scan(keys.attempts_of(job_id))]
        return bool(attempts) and all(map(self._own.has_ended_unrecorded, attempts))

    def gpu_holders(self, node: str) -> int:
        """Count the attempts that are still running on a node's GPUs."""
        return sum(
            node != self._node or not self._own.has_ended_unrecorded(key)
            for key, entry in self._view.scan(keys.ATTEMPTS)
            if entry.record.node == node and entry.record.gpus
        )
