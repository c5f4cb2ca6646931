"""A node with GPUs: the product's scheduler on a store, jobs that run until a test ends them."""

from __future__ import annotations

from typing import Any

import msgspec

from actors import addresses
from actors.core.cluster.peers import Peers
from actors.core.placement import NodeCapacity
from actors.execution.agent import ClaimsAllowed
from actors.execution.scheduler import CardsChanged, Scheduler
from actors.execution.slot import SlotFree
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.gpu import Card, GpuGrant
from actors.model.job import Outcome
from actors.model.spec import JobSpec
from actors.runtime import Context, Effects, LoopActor, Reply, SimHost, handles
from actors.store.replica import Nudge, SubmitTxn, Subscribe
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.scheduling import new_scheduler

GIB = 2**30
SLOTS = 8
TOTAL = NodeCapacity(NODE, SLOTS, SLOTS, 8000, 8000, 8 * GIB, 8 * GIB, frozenset())


def card(index: int, gib: int, **more: Any) -> Card:
    return Card(f"GPU-{index}", index, f"NVIDIA GeForce RTX 40{index}0", gib * GIB, **more)


class CommittingReplica(LoopActor):
    """Commits at once what it is given."""

    def __init__(self, given: Given) -> None:
        super().__init__()
        self._given = given

    @handles(Subscribe)
    def subscribe(self, message: Subscribe, context: Context) -> Effects:
        return None

    @handles(SubmitTxn)
    def submit(self, message: SubmitTxn, context: Context) -> Effects:
        assert context.reply is not None
        return [Reply(context.reply, self._given.state.apply(message.txn))]


class GpuNode:
    """`cards` are its cards by UUID; a test changes them with `measure`."""

    def __init__(self, *cards: Card) -> None:
        self.given, self.host = Given(), SimHost(1)
        self.given.set_level(SCHEMA)
        self.cards = {card.uuid: card for card in cards}
        self.host.spawn(lambda: CommittingReplica(self.given), addresses.REPLICA)
        self._start()
        self._allow()

    def _start(self) -> None:
        self.host.spawn(self._scheduler, addresses.SCHEDULER)

    def _scheduler(self) -> Scheduler:
        self.scheduler = new_scheduler(
            self.given.state, Peers(NODE), total=TOTAL, slots=2 * SLOTS, cards=self.cards.values
        )
        return self.scheduler

    def _allow(self) -> None:
        allowed = ClaimsAllowed("command", self.given.session, "s1")
        self.host.tell(addresses.SCHEDULER, allowed)
        self.settle()

    def restart(self) -> None:
        """Put a new scheduler in the place of this one."""
        self.host.crash(addresses.SCHEDULER)
        self._start()
        self._allow()

    def settle(self, seconds: float = 0.01) -> None:
        """Let time pass, with all that is decided in it."""
        self.host.tell(addresses.SCHEDULER, Nudge())
        self.host.run_for(seconds)
        self.host.tell(addresses.SCHEDULER, Nudge())
        self.host.run_for(0.001)
        self.given.now = self.host.clock.now_ms()

    def submit(self, **spec: Any) -> str:
        job_id = self.given.accept(argv=("true",), **spec)
        self.settle()
        return job_id

    def end(self, job_id: str, outcome: Outcome = "succeeded", **ending: Any) -> None:
        """End the attempt of a job, or of its first task."""
        attempt = keys.attempt(job_id, 0, self.given.record(job_id).n)
        entry = self.given.state.get(attempt)
        assert entry is not None
        self.given.finish(attempt, outcome, **ending)
        self.host.tell(addresses.SCHEDULER, SlotFree(entry.record.slot, attempt))
        self.settle()

    def steer(self, job_id: str, change: Any, **values: Any) -> list[str]:
        """Commit a change from `actors.core.job.steering`; return the types of its events."""
        events = self.given.commit(self.given.try_steer(job_id, change, **values))
        self.settle()
        return events

    def measure(self, uuid: str, **changes: Any) -> None:
        """Measure a card anew."""
        self.cards[uuid] = msgspec.structs.replace(self.cards[uuid], **changes)
        self.host.tell(addresses.SCHEDULER, CardsChanged())
        self.settle()

    def why(self, job_id: str) -> dict[str, str]:
        """Return the messages of a job's reasons, by their codes."""
        return {
            each["code"]: each["message"]
            for each in self.scheduler.explainer.explain(job_id)["reasons"]
        }

    def spec(self, job_id: str) -> JobSpec:
        entry = self.given.state.get(keys.spec(job_id))
        assert entry is not None
        spec: JobSpec = entry.record
        return spec

    def pending(self) -> set[str]:
        """Return the jobs that wait."""
        jobs = self.given.state.scan("job/")
        return {keys.last(key) for key, entry in jobs if entry.record.state == "pending"}

    def running(self) -> dict[str, tuple[GpuGrant, ...]]:
        """Return the jobs that run, with what they hold, by the store."""
        attempts = self.given.state.scan("attempt/")
        return {keys.attempt_parts(key)[0]: entry.record.gpus for key, entry in attempts}
