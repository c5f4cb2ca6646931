"""Compute the initial capacity for a node's scheduler."""

from __future__ import annotations

import os
from collections.abc import Mapping

from actors.core.placement import NodeCapacity


def own_capacity(node: str, name: str, slots: int, labels: Mapping[str, str]) -> NodeCapacity:
    """Return this machine's capacity, with nothing taken of it."""
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
    cpu_milli = len(os.sched_getaffinity(0)) * 1000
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
