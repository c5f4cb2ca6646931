"""What a node's gate holds back, says and lets through."""

import asyncio

import pytest

from actors import addresses
from actors.core.store.level import raise_level
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.errors import DataDirectory, Unavailable
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import FLOOR, Level
from actors.runtime import LoopActor
from actors.runtime.hosts.sim_host import SimHost
from jobd.node.wiring.gate import Gate
from tests.unit.cluster.joining import NOW, come, commit


class Gated:
    """The node `cloud` of this release, and its worker `pc`."""

    def __init__(self, pc_level):
        self.host, self.state, self.failures, self.started = SimHost(1), State(), [], []
        come(self.state, "cloud", 1, SCHEMA)
        come(self.state, "pc", 1, pc_level, worker=True)
        self.gate = Gate(self.host, self.state, "cloud", self.failures.append)

    def spawn(self, address):
        started = self.started

        class Noting(LoopActor):
            def on_start(self):
                started.append(address)

        self.host.spawn(Noting, address)
        self.host.run_for(1)

    def raise_level(self):
        commit(self.state, raise_level(self.state, ("cloud",), NOW))
        self.gate.follow_level()
        self.host.run_for(1)


def test_the_scheduler_starts_only_once_the_worker_is_upgraded():
    node = Gated(FLOOR - 1)
    of_a_restore = [addresses.REPLICA, addresses.CERTIFICATES, addresses.CARRYOVER]
    for address in (addresses.SCHEDULER, *of_a_restore):
        node.spawn(address)
    node.raise_level()
    assert (node.started, node.gate.waits_for) == (of_a_restore, "the upgrade of pc")

    come(node.state, "pc", 2, FLOOR, worker=True)
    node.raise_level()
    assert (node.started[-1], node.gate.waits_for) == (addresses.SCHEDULER, "")
    asyncio.run(node.gate.let_through())


def test_the_log_names_each_set_of_older_members_once(caplog):
    node = Gated(FLOOR - 1)
    node.gate.follow_level()
    come(node.state, "nas", 1, FLOOR - 1)
    node.gate.follow_level()
    come(node.state, "nas", 2, FLOOR)
    come(node.state, "pc", 2, FLOOR)
    node.gate.follow_level()
    waited_for = [line.partition(":")[0].rpartition(" of ")[2] for line in caplog.messages]
    assert waited_for == ["pc", "nas, pc"]


def test_a_request_is_refused_at_once_while_a_member_is_older():
    with pytest.raises(Unavailable, match="waits for the upgrade of pc") as refused:
        Gated(FLOOR - 1).gate.let_through().send(None)
    assert "`jobctl cluster remove pc`" in refused.value.remedy


def test_a_request_waits_for_a_gate_that_is_about_to_open():
    async def request():
        node = Gated(FLOOR)
        asyncio.get_running_loop().call_soon(node.raise_level)
        await node.gate.let_through()

    asyncio.run(request())


@pytest.mark.limits(LEVEL_WAIT_S=0.001)
def test_a_request_is_refused_if_the_level_does_not_rise_in_time():
    with pytest.raises(Unavailable, match="schema version to rise") as refused:
        asyncio.run(Gated(FLOOR).gate.let_through())
    assert "`jobctl node list`" in refused.value.remedy


def test_a_level_that_the_node_cannot_read_ends_it_behind_its_gate():
    node = Gated(FLOOR)
    commit(node.state, Txn((), ((keys.LEVEL, encode(Level(SCHEMA + 1))),)))
    node.gate.follow_level()
    assert [type(error) for error in node.failures] == [DataDirectory]
    assert not node.gate.opened.is_set()
