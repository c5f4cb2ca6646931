"""A `GpuNode` with few slots, whose Python jobs wait when a test says so."""

from __future__ import annotations

from typing import Any

from actors import addresses
from actors.core.cluster.peers import Peers
from actors.core.job.work import put
from actors.core.python.function_name import function_of
from actors.core.scheduling.stalls import Stalls, why_unplaceable
from actors.core.store.txn import Txn
from actors.execution.agent import ClaimsAllowed
from actors.execution.scheduler import Scheduler, StallFound, WaitsChanged
from actors.model import keys
from actors.model.node import NodeProfile, NodeRecord
from actors.model.wait import Wait
from tests.unit.jobs.given import NODE
from tests.unit.jobs.gpu_node import TOTAL, GpuNode, card
from tests.unit.jobs.scheduling import new_scheduler


class CallingNode(GpuNode):
    def __init__(self, slots: int = 1) -> None:
        self._total = TOTAL._replace(slots_total=slots, slots_free=slots)
        self._waits: dict[str, Wait] = {}  # by job
        super().__init__(card(0, 24))
        self.record_node(NODE)

    def record_node(self, node: str, *, has_card: bool = True, **fields: Any) -> None:
        """Record a node of this size. Any other node than this one is asleep."""
        profile = NodeProfile(
            slots=self._total.slots_total,
            resources=TOTAL.total,
            job_types=("command", "python"),
            cards=(card(0, 24),) if has_card else (),
        )
        record = NodeRecord(name=node, profile=profile, **fields)
        self.given.commit(Txn((), (put(keys.node(node), record),)))

    def _scheduler(self) -> Scheduler:
        self.scheduler = new_scheduler(
            self.given.state, Peers(NODE), total=self._total, cards=self.cards.values
        )
        return self.scheduler

    def _allow(self) -> None:
        self._waits = {}  # the processes repeat their requests after a restart
        self.host.tell(addresses.SCHEDULER, ClaimsAllowed("python", self.given.session, "s2"))
        super()._allow()

    def call(self, function: str, **spec: Any) -> str:
        return self.submit(name=function, type="python", backend={"function": function}, **spec)

    def wait(self, job_id: str, *children: str, has_timeout: bool = False) -> None:
        """Let a running job wait. Without children, it continues."""
        self._waits.pop(job_id, None)
        if children:
            attempt, function = keys.attempt(job_id, 0, 1), function_of(self.spec(job_id))
            self._waits[job_id] = Wait(attempt, function, children, () if has_timeout else children)
        self.host.tell(addresses.SCHEDULER, WaitsChanged(tuple(self._waits.values())))
        self.settle()

    def awaited_by(self, job_id: str) -> tuple[str, ...]:
        return self._waits[job_id].jobs if job_id in self._waits else ()

    def why_endless(self, job_id: str) -> str:
        """Return why the wait for a job fails, and tell the scheduler as the API does."""
        state, now_ms = self.given.state, self.given.now
        (wait,) = (each for each in self._waits.values() if job_id in each.jobs)
        endless = Stalls(state, self.scheduler.rooms, now_ms).endless(wait.attempt, job_id)
        if endless and endless.functions:
            self.host.tell(addresses.SCHEDULER, StallFound(endless.functions))
            self.settle()
        return endless.why if endless else why_unplaceable(state, job_id, now_ms)
