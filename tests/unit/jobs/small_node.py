"""A node with few slots."""

from __future__ import annotations

from actors import addresses
from actors.core.cluster.peers import Peers
from actors.core.placement import NodeCapacity, Offer
from actors.execution.agent import ClaimsAllowed
from tests.unit.jobs.given import NODE
from tests.unit.jobs.gpu_node import GpuNode
from tests.unit.jobs.scheduling import new_scheduler

TYPES = ("command", "container", "js")


class SmallNode(GpuNode):
    """Has one shared slot, and one for JavaScript."""

    def _scheduler(self):
        total = NodeCapacity(NODE, 1, 1, 0, 0, 0, 0, frozenset())
        state, offers = self.given.state, {"js": Offer(1)}
        self.scheduler = new_scheduler(state, Peers(NODE), total=total, slots=3, offers=offers)
        return self.scheduler

    def _allow(self):
        for name in TYPES:
            self.host.tell(addresses.SCHEDULER, ClaimsAllowed(name, self.given.session, "s1"))
        self.settle()
