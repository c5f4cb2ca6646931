"""A failure with one stored record stops neither the other records nor the node.

The record would be there again after a restart, on every node.
"""

from __future__ import annotations

from actors import addresses
from actors.controllers import consumers
from actors.controllers.home import Home
from actors.core.cluster.peers import Peers
from actors.core.store.txn import Txn
from actors.core.supervisor.supervisor_protocol import Start
from actors.execution.slot import Begin
from actors.execution.supervisor_link import Follow, HeldNow
from actors.model import keys
from actors.model.codec import encode
from actors.runtime import LoopActor, SimHost, handles
from actors.store.replica import Nudge
from tests.sim.consumers.world import World
from tests.support.slots import new_slot
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.gpu_node import CommittingReplica

BAD, GOOD = keys.kv("numbers", "a"), keys.kv("numbers", "b")


class Numbers(Home):
    """Deletes the values that are numbers, and fails on any other."""

    kinds = ("kv/",)

    def due_at(self, key):
        return 0 if self.view.get(key) is not None else None

    def due(self, key, now_ms):
        int(self.view.get(key).record)
        return Txn((), ((key, None),))


def test_a_home_continues_with_other_records_and_retries_the_failed_one(caplog):
    given, fatal = Given(), []
    host = SimHost(1, on_fatal=lambda reason, error: fatal.append(error))
    host.spawn(lambda: CommittingReplica(given), addresses.REPLICA)
    host.spawn(lambda: Numbers(given.state, Peers(NODE)), "/numbers")
    given.commit(Txn((), ((BAD, encode(b"one")), (GOOD, encode(b"2")))))
    host.tell("/numbers", Nudge())
    host.run_for(1)
    row = host.cells["/numbers"].row()
    assert (fatal, row.restarts) == ([], 0)
    assert BAD in row.last_error
    assert given.state.get(GOOD) is None
    host.run_for(40)
    assert caplog.text.count("Traceback") == 2


def test_consumers_retry_a_partition_whose_decision_raises(monkeypatch, caplog):
    monkeypatch.setattr(consumers, "advance", lambda *_, **__: 1 / 0)
    host, state = SimHost(1), World(0).state
    host.spawn(lambda: consumers.Consumers(state, Peers("n")), addresses.CONSUMERS)
    host.run_for(40)
    assert host.cells[addresses.CONSUMERS].row().restarts == 0
    assert caplog.text.count("Traceback") == 2


class Link(LoopActor):
    def __init__(self, started):
        self._started = started

    @handles(Follow)
    def follow(self, message, context):
        return None

    @handles(Start)
    def start_attempt(self, message, context):
        self._started.append(message.launch)


def test_an_attempt_whose_launch_cannot_be_built_is_refused():
    given, host, started = Given(), SimHost(1), []
    attempt = given.claim(given.accept(type="container", backend={"image": 1}))
    host.spawn(lambda: Link(started), addresses.supervisor("container"))
    slot = new_slot(given.state, NODE)
    host.spawn(lambda: slot, "/slot")
    host.tell("/slot", Begin(attempt, given.state.revision))
    host.tell("/slot", HeldNow(attempt, None, "s1", 1))
    host.run_for(1)
    (launch,) = started
    assert "the node's log" in launch.refusal
    assert host.cells["/slot"].row().restarts == 0
