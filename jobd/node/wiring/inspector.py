"""Report on this node for the API: its status, health and load, and why a job is waiting."""

from __future__ import annotations

import time
from collections.abc import Iterator
from typing import Any

from actors import addresses, limits
from actors.core.cluster.hold import hold_text
from actors.core.cluster.peers import Peers
from actors.core.cluster.pool_lease import attempts_in
from actors.core.consensus.group import GroupStatus
from actors.core.disk.ports import StateStore
from actors.core.recurrence.zone_data import ZONE_DATA
from actors.core.scheduling.listing import QueueListing
from actors.core.scheduling.load import Load, load_of
from actors.core.scheduling.pool_report import PoolReport, report_pools
from actors.core.store.state import State
from actors.execution.agent import NodeAgent
from actors.execution.pool_link import PoolLink
from actors.execution.scheduler import Scheduler
from actors.model.spec import JobSpec
from actors.runtime import Clock
from actors.store.replica import ConsensusReplica
from actors.topics.partitions import Partitions
from jobd import __version__
from jobd.api.gateway.node_view import condition_details, node_view
from jobd.api.views.node_views import NodeStatus, NodeView
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.wiring.actors import PinnedActors
from jobd.node.wiring.gate import Gate


class NodeInspector:
    """Answers from the actors that are present now. `addresses` is by door, filled as they open."""

    def __init__(
        self,
        actors: PinnedActors,
        state: State,
        store: StateStore,
        directory: NodeDirectory,
        *,
        name: str,
        config: Config,
        clock: Clock,
        peers: Peers,
        gate: Gate,
    ) -> None:
        self._actors = actors
        self._state = state
        self._store = store
        self._directory = directory
        self._name = name
        self._engine = config.storage.engine
        self._clock = clock
        self._peers = peers
        self._gate = gate
        self._behind_ms = limits.BEHIND_S * 1000 + config.cluster.heartbeat_interval_ms
        self._began = time.monotonic()
        self.addresses: dict[str, str] = {}
        self.conditions: dict[str, str] = {}

    @property
    def scheduler(self) -> Scheduler:
        """The present scheduler."""
        return self._actors.get(addresses.SCHEDULER, Scheduler)

    @property
    def read_only(self) -> str | None:
        """Why the node can't write, or None."""
        return self._actors.get(addresses.REPLICA, ConsensusReplica).read_only

    @property
    def _waits_for(self) -> str:
        own = self._actors.get(addresses.AGENT, NodeAgent).waits_for
        return own if own == "a majority" else self._gate.waits_for or own

    def status(self) -> NodeStatus:
        """Return what `jobctl status` shows."""
        capacity = self.scheduler.room.capacity
        group = self.group()
        return NodeStatus(
            node=self._directory.node_id,
            name=self._name,
            version=__version__,
            uptime_s=time.monotonic() - self._began,
            revision=self._state.revision,
            slots_total=capacity.slots_total,
            slots_free=capacity.slots_free,
            jobs=self._state.jobs.counts(),
            storage={"engine": self._engine, **self._store.stats()},
            read_only=self.read_only,
            role=group.role,
            epoch=group.epoch.number,
            nodes_alive=len(self._peers.alive()),
            isolated_ms=self._isolated_ms(),
            zone_data=ZONE_DATA,
            zone_data_of_others=self._peers.other_zone_data(),
            damaged_partitions=self._actors.get(addresses.PARTITIONS, Partitions).damaged,
            hold=hold_text(self._state),
        )

    def _isolated_ms(self) -> int:
        return self._peers.isolated_ms(self._monotonic_ms())

    def _monotonic_ms(self) -> int:
        return int(self._clock.monotonic_s() * 1000)

    def node(self) -> NodeView:
        """Return this node as it looks to the cluster."""
        peers, group = self._peers, self.group()
        return node_view(
            self._state,
            self.scheduler.room.capacity,
            incarnation=self._directory.incarnation,
            uptime_s=time.monotonic() - self._began,
            waits_for=self._waits_for,
            read_only=self.read_only,
            addresses=self.addresses,
            role="voter" if peers.node in group.epoch.nodes else "worker",
            executed=group.index,
            conditions=(*peers.conditions(peers.node), *self.scheduler.conditions),
            reported=self._reported(),
        )

    def details(self) -> dict[str, str]:
        """Return the `details` for this node's heartbeats."""
        return condition_details(self._waits_for, self.read_only, self._reported())

    def _reported(self) -> dict[str, str]:
        return {**self.scheduler.room.conditions, **self.conditions}

    def load(self) -> Load:
        """Return how busy the cluster is."""
        return load_of(self.scheduler.rooms, self.scheduler.queue_depth)

    def pools(self) -> list[PoolReport]:
        """Report on the cluster's pools."""
        return report_pools(self._state, self.scheduler.rooms, list(self.scheduler.queued))

    def pool_waits(self, pool: str) -> Iterator[tuple[str, str]]:
        """Yield the attempts that wait in a pool of this node, each with what it waits for."""
        link = self._actors.get(addresses.pool(pool), PoolLink)
        for attempt in attempts_in(self._state, pool):
            if (text := link.waits_for(attempt)) is not None:
                yield attempt, text

    def group(self) -> GroupStatus:
        """Return the status of its consensus."""
        return self._actors.get(addresses.REPLICA, ConsensusReplica).group_status()

    def health(self) -> tuple[bool, str]:
        """Return whether it takes work, and what it waits for if not."""
        if self._waits_for:
            return False, f"waits for {self._waits_for}"
        isolated_ms = self._isolated_ms()
        if isolated_ms:
            return (
                False,
                f"has had no contact with a majority of the voters for {isolated_ms // 1000} s",
            )
        if not self._peers.is_current(self._state.revision, self._monotonic_ms() - self._behind_ms):
            return False, "is catching up with the other nodes"
        return True, ""

    def explain(self, job_id: str) -> dict[str, Any]:
        """Explain a job's state."""
        return self.scheduler.explainer.explain(job_id)

    def list_queue(self, limit: int) -> QueueListing:
        """Return the first unfinished jobs, in starting order."""
        return self.scheduler.explainer.list_queue(limit)

    def forecast(self, spec: JobSpec) -> dict[str, Any]:
        """Return what would happen to a job with this spec."""
        return self.scheduler.explainer.forecast(spec)
