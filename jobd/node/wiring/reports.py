"""Connect the reports of a node about itself: its heartbeats, record, samples and metrics."""

from __future__ import annotations

from functools import partial

from actors import addresses
from actors.backends.disks.disk import disk_usage
from actors.cluster.detector import NodeReport
from actors.controllers.evictor import Evictor
from actors.controllers.group_lags import GroupLags
from actors.controllers.hooks import Hooks
from actors.core.placement import Offer
from actors.execution.servers import Servers
from actors.history.recorder import History
from jobd import __version__
from jobd.api.gateway.gateway import Gateway
from jobd.node.telemetry.cluster_metrics import ClusterMetrics
from jobd.node.telemetry.disk_metrics import DiskMetrics
from jobd.node.telemetry.file_metrics import FileMetrics
from jobd.node.telemetry.gpu_metrics import GpuMetrics
from jobd.node.telemetry.group_metrics import GroupMetrics
from jobd.node.telemetry.health_metrics import HealthMetrics
from jobd.node.telemetry.history_metrics import HistoryMetrics
from jobd.node.telemetry.hook_metrics import HookMetrics
from jobd.node.telemetry.pool_metrics import PoolMetrics
from jobd.node.telemetry.sampling import Sampler
from jobd.node.wiring.description import NodeDescription
from jobd.node.wiring.hooks import repairs_of
from jobd.node.wiring.parts import NodeParts


def heartbeat_report(parts: NodeParts) -> NodeReport:
    """Return the node's report for its next heartbeat."""
    room, servers = parts.inspector.scheduler.room, parts.actors.get(addresses.SERVERS, Servers)
    return NodeReport(
        incarnation=parts.directory.incarnation,
        capacity=room.capacity,
        executed=parts.group.index,
        recorded=parts.actors.get(addresses.HISTORY, History).recorded,
        addresses=parts.addresses,
        version=__version__,
        gpus=tuple([each.card for each in room.cards]),
        offers={name: Offer(slots.total) for name, slots in room.own_slots.items()},
        conditions=parts.inspector.scheduler.conditions,
        devices=room.devices,
        pools=dict(room.pools),
        details=parts.inspector.details(),
        busy_servers=servers.busy,
        warm_servers=servers.warm,
        gpu_workers=tuple(parts.inspector.scheduler.gpu_workers),
        waits=room.waits,
        caps=room.caps,
        overdue=parts.space.overdue(),
    )


def description_of(parts: NodeParts) -> NodeDescription:
    """Return the source of the node's record in the store."""
    return NodeDescription(
        node=parts.directory.node_id,
        name=parts.capacity.name,
        key=parts.keys.own.public if parts.keys is not None else b"",
        config=parts.config,
        view=parts.state,
        epoch=lambda: parts.group.epoch,
        addresses=parts.addresses,
        vault=parts.vault,
        machine=parts.machine,
    )


def sampler_of(parts: NodeParts) -> Sampler:
    """Return the source of the node's load samples for the history."""
    node, slots = parts.directory.node_id, parts.capacity.slots_total
    return Sampler(
        parts.state,
        node,
        slots,
        lambda: parts.inspector.scheduler.queue_depth,
        lambda: parts.gpus.meter.readings,
    )


def expose_metrics(parts: NodeParts, gateway: Gateway) -> None:
    """Register the metrics that read from the actors, which must have been spawned."""
    actors, register = parts.actors, parts.metrics.registry.register
    parts.metrics.serve(
        parts.host,
        lambda: parts.inspector.scheduler.queue_depth,
        lambda: repairs_of(actors),
    )
    history = partial(actors.get, addresses.HISTORY, History)
    evictor = partial(actors.get, addresses.EVICTOR, Evictor)
    register(HistoryMetrics(parts.host.clock, parts.history, history, evictor))
    usage = partial(disk_usage, parts.directory.path)
    register(DiskMetrics(usage, lambda: parts.inspector.read_only))
    register(
        GpuMetrics(lambda: parts.inspector.scheduler.room.cards, lambda: parts.gpus.meter.readings)
    )
    hooks = partial(actors.get, addresses.HOOKS, Hooks)
    register(HookMetrics(hooks, gateway.webhooks.outcomes))
    register(HealthMetrics(parts.state))
    register(PoolMetrics(parts.inspector.pools))
    register(FileMetrics(parts.files))
    register(GroupMetrics(lambda: actors.get(addresses.GROUP_LAGS, GroupLags).lags))
    register(ClusterMetrics(gateway.cluster.view))
