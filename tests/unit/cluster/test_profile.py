"""A node that leaves soon after its start is remembered with the job types that it can run."""

import pytest

from actors import addresses
from actors.core.cluster.peers import Peers
from actors.core.store.state import State
from actors.execution.agent import NodeAgent
from actors.execution.slot import CutOff
from actors.execution.supervisor_link import SupervisorDormant
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.node import NodeRecord
from actors.runtime import SimHost
from tests.unit.cluster.joining import come
from tests.unit.jobs.home import CARD, profile
from tests.unit.pools.holder import Replica


@pytest.fixture
def state():
    state = State()
    come(state, "other", 1, SCHEMA, worker=True)
    return state


def start(state, incarnation=1, cards=()):
    host = SimHost(1)
    agent = NodeAgent(
        state,
        peers=Peers("pc"),
        describe=lambda: NodeRecord("pc", level=SCHEMA),
        next_incarnation=lambda: incarnation,
        job_types=("command", "container", "js"),
        profile=lambda types: profile(types=types, cards=cards),
    )
    host.spawn(lambda: Replica(state), addresses.REPLICA)
    host.spawn(lambda: agent, addresses.AGENT)
    host.run_for(0.1)

    def stored_after(message, delay_s=0):
        host.run_for(delay_s)
        host.tell(addresses.AGENT, message)
        host.run_for(0.1)
        return state.get(keys.node("pc")).record.profile

    return stored_after


def test_the_profile_is_stored_as_soon_as_the_node_takes_jobs_and_no_sooner(state):
    stored_after = start(state)
    assert stored_after(SupervisorDormant("js")) is None
    assert stored_after(CutOff(is_cut_off=False)) is None  # the failure detector's tick
    assert stored_after(SupervisorDormant("command")).job_types == ("command", "js")


def test_a_restart_keeps_the_engine_and_the_gpus_until_they_are_overdue(state):
    stored_after = start(state, cards=[CARD])
    stored_after(SupervisorDormant("container"))
    before = stored_after(SupervisorDormant("command"))
    stored_after = start(state, incarnation=2)
    assert stored_after(SupervisorDormant("command")) == before
    assert stored_after(CutOff(is_cut_off=False), delay_s=600) == profile()
