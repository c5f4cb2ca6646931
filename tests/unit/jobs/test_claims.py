"""What a scheduler reserves for a claim is free again, whenever it hears what became of it."""

from __future__ import annotations

import pytest

from actors import addresses
from actors.core.cluster.peers import Peers
from actors.core.placement import NodeCapacity
from actors.core.store.txn import Committed, Txn
from actors.execution.agent import ClaimsAllowed
from actors.model import keys
from actors.runtime import Context, Effects, LoopActor, ReplyTo, SimHost, handles
from actors.store.replica import Nudge, SubmitTxn, Subscribe
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.scheduling import new_scheduler


class Replica(LoopActor):
    """Keeps what it is to order, and who waits for it."""

    def __init__(self) -> None:
        super().__init__()
        self.asked: list[tuple[Txn, ReplyTo]] = []

    @handles(Subscribe)
    def subscribe(self, message: Subscribe, context: Context) -> Effects:
        return None

    @handles(SubmitTxn)
    def submit(self, message: SubmitTxn, context: Context) -> Effects:
        assert context.reply is not None
        self.asked.append((message.txn, context.reply))
        return None


@pytest.mark.parametrize("first", ["answer", "feed"])
def test_a_claim_whose_attempt_was_over_before_it_was_seen_keeps_no_slot(first: str) -> None:
    """A node that was cut off hears of its claim and of the loss of its attempt at once."""
    given, host, replica = Given(), SimHost(1), Replica()
    job_id = given.accept(argv=("true",))
    total = NodeCapacity(NODE, 1, 1, 0, 0, 0, 0, frozenset({"command"}))
    scheduler = new_scheduler(given.state, Peers(NODE), total=total, slots=1)
    host.spawn(lambda: replica, addresses.REPLICA)
    host.spawn(lambda: scheduler, addresses.SCHEDULER)
    host.tell(addresses.SCHEDULER, ClaimsAllowed("command", given.session, "s1"))
    host.run_for(0.1)
    ((txn, reply),) = replica.asked
    given.commit(txn)
    claimed = Committed(given.state.revision)
    given.finish(keys.attempt(job_id, 0, 1))
    if first == "answer":
        reply.set(claimed)
        host.run_for(0.1)
    host.tell(addresses.SCHEDULER, Nudge())
    host.run_for(0.1)
    if first == "feed":
        reply.set(claimed)
        host.run_for(0.1)
    assert scheduler.room.capacity.slots_free == 1


def test_a_type_of_jobs_waits_for_its_own_job_supervisor() -> None:
    given, host, replica = Given(), SimHost(1), Replica()
    ids = {job_type: given.accept(type=job_type) for job_type in ("js", "command")}
    total = NodeCapacity(NODE, 2, 2, 0, 0, 0, 0, frozenset(ids))
    scheduler = new_scheduler(given.state, Peers(NODE), total=total, slots=2)
    host.spawn(lambda: replica, addresses.REPLICA)
    host.spawn(lambda: scheduler, addresses.SCHEDULER)
    for job_type, instance in (("command", "s1"), ("js", "s2")):
        host.tell(addresses.SCHEDULER, ClaimsAllowed(job_type, given.session, instance))
        host.run_for(0.1)
        txn, reply = replica.asked.pop()
        assert not replica.asked
        given.commit(txn)
        reply.set(Committed(given.state.revision))
        entry = given.state.get(keys.attempt(ids[job_type], 0, 1))
        assert entry is not None and entry.record.supervisor == instance
