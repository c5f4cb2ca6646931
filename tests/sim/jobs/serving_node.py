"""A `GpuNode` with the wiring of production, whose servers are ready at their first probe."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from actors import addresses
from actors.core.cluster.peers import Peers
from actors.core.gpu.load import GpuLoad
from actors.core.job.outages.local_stops import LocalStops
from actors.core.job.work import put
from actors.core.server.starting import next_step
from actors.core.server.status import server_named
from actors.core.server.stopping import Served
from actors.core.store.txn import Committed, Result, Txn
from actors.execution.assembly import assemble
from actors.execution.servers import Probed
from actors.execution.slot import Begin, Look
from actors.model import keys
from actors.model.ids import make_id
from actors.model.spec import JobSpec
from actors.model.target import Target
from actors.model.trigger import ServeSource, TriggerRecord
from actors.runtime import Context, LoopActor, handles
from actors.store.replica import Nudge
from tests.support.gpu_readings import Readings
from tests.unit.jobs.given import NODE
from tests.unit.jobs.gpu_node import TOTAL, GpuNode, card


class _Slot(LoopActor):
    """Does nothing, because the test ends the attempts."""

    @handles(Begin)
    def begin(self, message: Begin, context: Context) -> None:
        pass

    @handles(Look)
    def look(self, message: Look, context: Context) -> None:
        pass


class ServingNode(GpuNode):
    """`committed` is called with the jobs that each transaction has changed."""

    def __init__(self) -> None:
        self.served: dict[str, Served] = {}
        self.probe_problem = ""
        self.gpu_load: GpuLoad = "none"
        self.committed: Callable[[list[str]], None] = lambda _: None
        super().__init__(card(0, 24))
        self.given.state.apply = partial(self._apply, self.given.state.apply)

    def _apply(self, apply: Callable[[Txn], Result], txn: Txn) -> Result:
        if isinstance(result := apply(txn), Committed):
            self.committed([keys.last(key) for key, _ in txn.ops if keys.kind(key) == "job"])
            for address in (addresses.SCHEDULER, addresses.SERVERS):
                self.host.tell(address, Nudge())
        return result

    def _start(self) -> None:
        for prefix in (addresses.SERVERS, "/slot"):
            self.host.crash(prefix)
        self.scheduler = assemble(
            lambda address, factory, _: self.host.spawn(factory, address),
            self.given.state,
            Peers(NODE),
            total=TOTAL,
            offers={},
            gpus=lambda: Readings(self.cards.values(), self.gpu_load),
            local_stops=LocalStops,
            new_slot=lambda **_: _Slot(),
            served=self.served,
            probe=lambda served: self.host.tell(
                addresses.SERVERS, Probed(served.attempt, self.probe_problem)
            ),
            free_port=int,
        ).scheduler()

    @property
    def monotonic_ms(self) -> int:
        return int(self.host.clock.monotonic_s() * 1000)

    def request(self, job_id: str, takes_s: float = 0) -> None:
        """Send a request to a running server. Raises Unavailable."""
        served = self.served[keys.attempt(job_id, 0, 1)]
        connection = served.admit(lambda: None, self.monotonic_ms, is_request=True)
        self.host.call_later(takes_s, lambda: connection.closed(self.monotonic_ms))

    def obey(self, job_id: str) -> None:
        """End an attempt that was asked to exit."""
        if self.given.job(job_id).cancel_ms:
            self.end(job_id, "cancelled")
        else:
            self.end(job_id, "preempted", reason="evicted")

    def define(self, name: str, source: ServeSource, **fields: Any) -> None:
        record = TriggerRecord(
            principal="me", created_ms=0, updated_ms=0, target=Target("job", name), serve=source
        )
        template = JobSpec(name=name, type="command", argv=("true",), **fields)
        ops = put(keys.trigger(name), record), put(keys.template(name), template)
        self.given.commit(Txn((), ops, now_ms=self.given.now))

    def start(self, name: str, caller: str = "") -> str:
        """Submit or mark the job of a server, as a request does. Return the job's id."""
        state, now_ms = self.given.state, self.given.now
        job_id, server = make_id(now_ms, 0), server_named(state, name)
        step = next_step(
            state, server, awaited="", new_id=lambda: job_id, now_ms=now_ms, caller=caller
        )
        assert isinstance(step, Txn), step
        self.given.commit(step)
        self.settle()
        return server_named(state, name).record.last
