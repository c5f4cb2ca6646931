"""Compute the initial capacity for a node's scheduler."""

from __future__ import annotations

from actors.backends.engines.engine_address import is_cri
from actors.backends.machine import machine_size
from actors.core.placement import NodeCapacity
from actors.core.supervisor.container_rules import IMAGE_BUILDS
from actors.core.supervisor.isolation import first_executors
from jobd.node.config import Config
from jobd.node.doctor.isolation import isolation_obstacle


def own_capacity(node: str, name: str, config: Config) -> NodeCapacity:
    """Return this machine's capacity, all of it free. By default, each core is a slot."""
    memory, cpu_milli = machine_size.memory_bytes(), machine_size.cpu_milli()
    slots = config.node.slots or machine_size.cores()
    executors = first_executors(
        can_isolate=isolation_obstacle(config) is None, is_forced=config.execution.isolate
    )
    if config.execution.allows_builds and not is_cri(config.execution.container.address):
        executors |= {IMAGE_BUILDS}
    return NodeCapacity(
        node=node,
        slots_total=slots,
        slots_free=slots,
        cpu_milli_total=cpu_milli,
        cpu_milli_free=cpu_milli,
        memory_total=memory,
        memory_free=memory,
        executors=executors,
        labels=dict(config.node.labels),
        name=name,
    )
