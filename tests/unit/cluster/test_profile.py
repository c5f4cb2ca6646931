"""A node that leaves soon after its start is remembered with the job types that it can run."""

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
from tests.unit.cluster.test_level import come
from tests.unit.jobs.test_absence import profile
from tests.unit.pools.holder import Replica


def test_the_profile_is_stored_as_soon_as_the_node_takes_jobs_and_no_sooner():
    state, host = State(), SimHost(1)
    come(state, "other", 1, SCHEMA, worker=True)
    agent = NodeAgent(
        state,
        peers=Peers("pc"),
        describe=lambda: NodeRecord("pc", level=SCHEMA),
        next_incarnation=lambda: 1,
        job_types=("command", "js"),
        profile=lambda types: profile(types=types),
    )
    host.spawn(lambda: Replica(state), addresses.REPLICA)
    host.spawn(lambda: agent, addresses.AGENT)
    host.run_for(0.1)

    def stored_after(message):
        host.tell(addresses.AGENT, message)
        host.run_for(0.1)
        return state.get(keys.node("pc")).noun.profile

    assert stored_after(SupervisorDormant("js")) is None
    assert stored_after(CutOff(is_cut_off=False)) is None  # the failure detector's tick
    assert stored_after(SupervisorDormant("command")).job_types == ("command", "js")
