"""Start the actors that replicate the state, and those that deal with other nodes."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from actors import addresses
from actors.cluster.carryover_door import CarryoverDoor
from actors.cluster.certificates import Review
from actors.cluster.detector import Detector, NodeReport
from actors.cluster.dialler import Dialler
from actors.cluster.formation import Teller
from actors.cluster.join_door import JoinDoor
from actors.controllers.wanted_nodes import WantedNodes
from actors.core.cluster.peers import Peers
from actors.core.consensus.group import Group
from actors.core.timing.cluster_clock import ClusterClock
from actors.errors import StorageFailed
from actors.execution.scheduler import Scheduler
from actors.model.event import Event
from actors.runtime import LoopHost
from actors.store.event_bus import EventBus
from actors.store.image_backlog import ImageBacklog
from actors.store.image_writer import ImageWriter
from actors.store.incoming import FetchSnapshot, Incoming
from actors.store.log_writer import LogWriter
from actors.store.replica import ConsensusReplica
from actors.store.snapshots import Snapshots
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.wiring.actors import PinnedActors
from jobd.node.wiring.disk import Disk
from jobd.node.wiring.links import NodeLinks
from jobd.node.wiring.snapshots import IncomingFolder, OutgoingFolder


class Callbacks(NamedTuple):
    """Whom the actors of the replicated state tell what the node is to know."""

    fatal: Callable[[StorageFailed], None]
    fsync: Callable[[float], None]
    event: Callable[[Event], None]
    arrived: Callable[[], object]  # a snapshot, to restart on; from any thread


def start_replica(
    actors: PinnedActors,
    host: LoopHost,
    disk: Disk,
    config: Config,
    directory: NodeDirectory,
    group: Group,
    links: NodeLinks,
    callbacks: Callbacks,
) -> None:
    """Spawn the actors of the replicated state, those first that others rest on."""
    recovered = disk.recovered
    actors.spawn_once(
        addresses.LOG,
        lambda: LogWriter(disk.log, fatal=callbacks.fatal, observe_fsync=callbacks.fsync),
    )
    actors.spawn_once(
        addresses.IMAGE,
        lambda: ImageWriter(
            disk.store,
            disk.events,
            applied_index=recovered.image_index,
            fatal=callbacks.fatal,
            checkpoints=config.storage.engine != "memory",
        ),
    )
    actors.spawn_once(
        addresses.EVENT_BUS,
        lambda: EventBus(
            disk.events.last_revision, recovered.unwritten_events, observe=callbacks.event
        ),
    )
    actors.spawn_once(
        addresses.REPLICA,
        lambda: ConsensusReplica(
            group,
            recovered.state,
            node=directory.node_id,
            backlog=ImageBacklog(
                recovered.unwritten_rows,
                recovered.unwritten_events,
                moved=recovered.replayed > 0,
            ),
            is_linked=links.is_linked,
            fetch_snapshot=partial(_fetch, host),
            on_epoch=lambda _: _follow_voters(host, links),
        ),
    )


def _follow_voters(host: LoopHost, links: NodeLinks) -> None:
    links.follow()
    host.tell(addresses.CERTIFICATES, Review())


def _fetch(host: LoopHost, donor: str, index: int) -> None:
    host.tell(addresses.INCOMING, FetchSnapshot(donor, index))


def start_cluster(
    actors: PinnedActors,
    disk: Disk,
    config: Config,
    directory: NodeDirectory,
    group: Group,
    links: NodeLinks,
    callbacks: Callbacks,
    *,
    peers: Peers,
    clock: ClusterClock,
    report: Callable[[], NodeReport],
) -> None:
    """Spawn the actors that deal with other nodes; a node alone has them idle."""
    state, settings = disk.recovered.state, config.cluster
    engine = config.storage.engine
    actors.spawn(
        addresses.DETECTOR,
        lambda: Detector(
            state,
            peers,
            clock,
            voters=lambda: group.epoch.nodes,
            linked=links.linked,
            report=report,
            interval_ms=settings.heartbeat_interval_ms,
            timeout_ms=settings.failure_timeout_ms,
        ),
    )
    actors.spawn(
        addresses.WANTED_NODES,
        lambda: WantedNodes(
            state, peers, lambda: actors.get(addresses.SCHEDULER, Scheduler).samples
        ),
    )
    actors.spawn(addresses.DIALLER, lambda: Dialler(state, links.follow))
    actors.spawn(addresses.FORMATION, lambda: Teller(directory.node_id, lambda: group.epoch))
    actors.spawn(
        addresses.JOIN,
        lambda: JoinDoor(
            state,
            epoch=lambda: group.epoch,
            needs_token=config.auth.enabled,
            now_ms=clock.now_ms,
        ),
    )
    actors.spawn(addresses.CARRYOVER, lambda: CarryoverDoor(state, lambda: group.index))
    actors.spawn(addresses.SNAPSHOTS, lambda: Snapshots(OutgoingFolder(directory.path, engine)))
    actors.spawn(
        addresses.INCOMING,
        lambda: Incoming(
            IncomingFolder(directory.path, engine),
            cluster=group.epoch.cluster,
            donors=links.donors,
            arrived=callbacks.arrived,
            fatal=callbacks.fatal,
        ),
    )
