"""Compute the initial capacity for a node's scheduler."""

from __future__ import annotations

from collections.abc import Mapping

from actors.backends import machine_size
from actors.core.placement import NodeCapacity


def own_capacity(
    node: str, name: str, slots: int | None, labels: Mapping[str, str]
) -> NodeCapacity:
    """Return this machine's capacity, all of it free. By default, each core is a slot."""
    memory, cpu_milli = machine_size.memory_bytes(), machine_size.cpu_milli()
    slots = slots or machine_size.cores()
    return NodeCapacity(
        node=node,
        slots_total=slots,
        slots_free=slots,
        cpu_milli_total=cpu_milli,
        cpu_milli_free=cpu_milli,
        memory_total=memory,
        memory_free=memory,
        executors=frozenset({"command"}),
        labels=dict(labels),
        name=name,
    )
