"""Connect the API to the parts of its node."""

from __future__ import annotations

import secrets
from functools import partial

from actors.backends.alerts.process import check_alert_url
from actors.backends.fetch.identity_provider import identity_providers
from actors.backends.machine.attempt_usage import usage_of
from actors.backends.module_check import check_module
from actors.core.records import buckets
from actors.core.retention.recoverability import recoverability
from jobd.api.gateway.gateway import Gateway
from jobd.api.gateway.own_node import OwnNode
from jobd.node.wiring.backup import backups_of
from jobd.node.wiring.diagnostics import NodeDiagnostics
from jobd.node.wiring.local_stops import has_ended_unrecorded, local_stops
from jobd.node.wiring.parts import NodeParts
from jobd.node.wiring.port_keys import join_keys
from jobd.node.wiring.tunnels import open_tunnels, running_image
from jobd.node.wiring.working_directories import ref_resolver
from jobd.release.installed import own_release
from jobd.tunnel.tunnels import Tunnels


def open_gateway(parts: NodeParts) -> Gateway:
    """Return the gateway through which every transport reaches the API."""
    tunnels = open_tunnels(
        parts.actors,
        parts.host,
        parts.state,
        parts.peers,
        parts.addresses,
        lambda: gateway,
        parts.served,
        parts.directory.path,
    )
    gateway: Gateway = Gateway(
        parts.host,
        parts.state,
        clock=parts.host.clock,
        new_id=partial(_new_id, parts),
        outputs=parts.outputs,
        peers=parts.peers,
        failure_timeout_ms=parts.config.cluster.failure_timeout_ms,
        vault=parts.vault,
        audit=parts.audit,
        history=parts.history,
        own=_own_node(parts, tunnels),
    )
    return gateway


def _own_node(parts: NodeParts, tunnels: Tunnels) -> OwnNode:
    engine, store, inspector = parts.config.storage.engine, parts.disk.store, parts.inspector
    sources = (parts.host, parts.state, parts.directory, parts.history)
    backups = backups_of(*sources, engine, store, parts.topic_log, parts.chunks)
    return OwnNode(
        status=inspector.status,
        health=inspector.health,
        explain=inspector.explain,
        list_queue=inspector.list_queue,
        forecast=inspector.forecast,
        view=inspector.node,
        event_tail=parts.tails.open,
        backups=backups,
        group=inspector.group,
        rooms=lambda: inspector.scheduler.rooms,
        load=inspector.load,
        pools=inspector.pools,
        pool_waits=inspector.pool_waits,
        image_of=partial(running_image, parts.actors),
        usage_of=usage_of,
        gpu_meter=lambda: parts.gpus.meter,
        local_stops=partial(local_stops, parts.actors),
        has_ended_unrecorded=partial(has_ended_unrecorded, parts.actors, parts.state),
        join_keys=partial(join_keys, parts.keys),
        new_authority=parts.tls.new_authority,
        check_module=check_module,
        check_alert_url=check_alert_url,
        files=parts.files,
        overdue=parts.space.overdue,
        tunnels=tunnels,
        machine=parts.machine,
        identity_providers=identity_providers(),
        release=own_release(),
        resolve_refs=ref_resolver(parts.config.execution),
        diagnostics=_diagnostics(parts),
        gate=parts.gate,
    )


def _diagnostics(parts: NodeParts) -> NodeDiagnostics:
    return NodeDiagnostics(
        parts.config,
        parts.directory.run,
        parts.actors,
        parts.inspector.pools,
        parts.space,
        lambda: recoverability(parts.state, parts.inspector.group().epoch.nodes),
        parts.machine.status().commands,
    )


def _new_id(parts: NodeParts) -> str:
    return buckets.mint(parts.state, parts.host.clock.now_ms(), secrets.randbits(80))
