"""A scheduler without the node's other actors."""

from __future__ import annotations

from typing import Any

from actors.core.cluster.peers import Peers
from actors.core.job.outages.local_stops import LocalStops
from actors.core.placement import NodeCapacity
from actors.core.store.state import State
from actors.execution.scheduler import Scheduler


def new_scheduler(state: State, peers: Peers, *, total: NodeCapacity, **more: Any) -> Scheduler:
    """Return a scheduler whose node has no GPUs, servers or offers, unless `more` names some."""
    nothing = {
        "offers": {},
        "add_slot": lambda index: None,
        "cards": lambda: (),
        "free_port": lambda: 0,
        "server_uses": dict,
        "local_stops": LocalStops,
    }
    return Scheduler(state, peers, total=total, **nothing | more)
