"""An alert's message arrives once, unless its sender dies during the delivery."""

from __future__ import annotations

import pytest

from actors import addresses, limits
from actors.controllers.health import HealthWatch
from actors.core.ownership.homes import ranked
from actors.core.security.fetch_port import Received
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.hook import Alert, HookRecord
from actors.model.trigger import EventSource
from actors.store.replica_messages import SubmitTxn
from tests.sim.cluster.host import at
from tests.sim.cluster.simulation import Simulation
from tests.sim.node.receiver import SimReceiver

pytestmark = pytest.mark.slow


class Alerting(Simulation):
    """Three voters, of which the alert's owner is down. `sender` has just begun to report that."""

    def __init__(self) -> None:
        super().__init__(1)
        self.receiver = SimReceiver(self.host, self.rng)
        for machine in self.machines.values():
            machine.receiver, machine.watches_health = self.receiver, True
        self.boot()
        assert self.run_until(lambda: self.is_ready, 20)
        key = keys.hook("phone")
        self.owner, self.sender, _ = ranked(tuple(self.names), key)
        hook = HookRecord(
            principal="me",
            created_ms=0,
            updated_ms=0,
            events=EventSource(()),
            alert=Alert(to=("url",)),
        )
        put = SubmitTxn(Txn((), ((key, encode(hook)),)))
        self.host.ask(at(self.sender, addresses.REPLICA), put)
        self.machines[self.owner].crash(power=False)
        assert self.run_until(lambda: bool(self.receiver.titles), 120)

    def ledger(self) -> list[str]:
        return [entry.record.state for _, entry in self.monitor.truth.scan(keys.DELIVERIES)]


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Alerting:
    monkeypatch.setattr(limits, "HEALTH_VOTER_AWAY_S", 1)
    return Alerting()


def test_an_owner_that_returns_waits_for_the_message_in_flight(cluster: Alerting) -> None:
    cluster.boot()
    assert cluster.run_until(lambda: cluster.ledger() == ["delivered"] * 2, 90)
    assert cluster.receiver.titles == [
        f"Node {cluster.owner} is unhealthy (lost)",
        f"Node {cluster.owner} has recovered (lost)",
    ]


def test_a_message_is_sent_again_after_its_sender_has_crashed(cluster: Alerting) -> None:
    cluster.crash(cluster.sender, back_s=1)
    assert cluster.run_until(lambda: cluster.ledger()[0] == "delivered", 200)
    assert len(cluster.receiver.titles) == 2


def test_a_message_without_a_response_gets_a_follow_up(cluster: Alerting) -> None:
    cluster.receiver.alert_answer = Received(0, "no response", is_unconfirmed=True)
    assert cluster.run_until(lambda: len(cluster.receiver.titles) == 2, 30)
    assert cluster.receiver.titles[1] == f"Follow-up: {cluster.receiver.titles[0]}"


def test_a_sender_that_is_cut_off_repeats_nothing_when_it_returns(cluster: Alerting) -> None:
    cluster.isolate(cluster.sender)
    cluster.run_for(130)
    cluster.host.heal()
    assert cluster.run_until(lambda: cluster.ledger()[0] == "delivered", 15)
    assert len(cluster.receiver.titles) == 1


def test_the_successor_of_a_sender_that_is_cut_off_sends_a_follow_up(
    cluster: Alerting, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(HealthWatch, "_should_own", lambda _: False)  # no further news
    cluster.isolate(cluster.sender)
    cluster.boot()
    assert cluster.run_until(lambda: len(cluster.receiver.titles) == 2, 200)
    assert cluster.receiver.titles[1] == f"Follow-up: {cluster.receiver.titles[0]}"
