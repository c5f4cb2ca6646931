"""A node records what it can run, even if it is alone and gets no ticks, or leaves soon."""

import pytest

from actors import addresses
from actors.core.cluster.peers import Peers
from actors.core.store.state import State
from actors.errors import ReadOnly
from actors.execution.agent import NodeAgent, RecordChanged
from actors.execution.slot import CutOff
from actors.execution.supervisor_link import SupervisorDormant
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.node import NodeRecord
from actors.runtime import SimHost
from tests.unit.cluster.joining import come
from tests.unit.jobs.home import CARD, profile
from tests.unit.pools.holder import Replica


@pytest.fixture(params=["alone", "in a cluster"])
def state(request):
    state = State()
    if request.param != "alone":
        come(state, "other", 1, SCHEMA, worker=True)
    return state


def start(state, incarnation=1, cards=()):
    """Return a function that sends messages at once, waits, and returns the stored profile."""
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

    def stored_after(*messages, wait_s=0.1):
        for message in messages:
            host.tell(addresses.AGENT, message)
        host.run_for(wait_s)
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
    assert stored_after(wait_s=290) == before
    assert stored_after(wait_s=20) == profile()


def test_a_job_type_that_appears_during_a_write_is_stored_next(state):
    stored = start(state)(SupervisorDormant("command"), SupervisorDormant("js"))
    assert stored.job_types == ("command", "js")


def test_a_full_disk_only_delays_the_profile(state, monkeypatch):
    def refuse(*_):
        raise ReadOnly("the disk is full")

    stored_after = start(state)
    with monkeypatch.context() as full:
        full.setattr(State, "apply", refuse)
        assert stored_after(SupervisorDormant("command"), wait_s=5) is None
    assert stored_after(wait_s=2) == profile()


def test_an_unchanged_node_writes_nothing(state):
    stored_after = start(state, cards=[CARD])
    stored_after(SupervisorDormant("command"))
    revision = state.revision
    stored_after(RecordChanged(), SupervisorDormant("command"), wait_s=3600)
    assert state.revision == revision
