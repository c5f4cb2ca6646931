"""Build executor slots for tests."""

from __future__ import annotations

from typing import Any

from actors.core.cluster.peers import Peers
from actors.core.job.attempt.abandonment import Awaited
from actors.core.job.outages.local_stops import LocalStops
from actors.core.store.view import View
from actors.execution.attempt.finish_route import FinishRoute
from actors.execution.slot import ExecutorSlot


def new_slot(view: View, node: str, **arguments: Any) -> ExecutorSlot:
    """Return a slot. By default, its node is a voter without GPUs, local stops or a session."""
    defaults: dict[str, Any] = {
        "index": 0,
        "name": node,
        "open_secret": lambda name: name,
        "cards": lambda: (),
        "is_worker": lambda: False,
        "local_stops": LocalStops,
        "route": FinishRoute(view, Peers(node), session=lambda: 0),
        "awaited": lambda attempt, since_s: Awaited(),
    }
    return ExecutorSlot(view, node=node, **defaults | arguments)
