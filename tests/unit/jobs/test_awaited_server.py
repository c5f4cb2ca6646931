"""A server for which a running job waits takes no slot, but needs everything else."""

from actors.model.gpu import GpuRequest
from actors.model.trigger import ServerJob, ServeSource
from tests.sim.jobs.serving_node import ServingNode
from tests.unit.jobs.gpu_node import SLOTS, GpuNode, card


def _awaited_server(node):
    job_id = node.submit(server=ServerJob(ServeSource(port=80), 1), gpu=GpuRequest())
    assert job_id in node.pending()
    node.given.put_job(job_id, is_awaited=True)
    node.settle()
    return job_id


def test_it_starts_on_a_full_node_and_leaves_all_slots_to_its_callers():
    node = GpuNode(card(0, 24))
    first, *_, next_, last = [node.submit() for _ in range(SLOTS + 2)]
    _awaited_server(node)
    node.restart()
    assert node.pending() == {next_, last}
    node.end(first)
    assert node.pending() == {last}


def test_it_waits_for_its_gpu_and_an_idle_server_makes_room():
    node = ServingNode()
    for name in "ab":
        node.define(name, ServeSource(port=80), gpu=GpuRequest())
    for _ in range(SLOTS):
        caller = node.submit()
    idle, second = (node.start(name) and node.start(name, caller) for name in "ab")
    assert node.pending() == {second}
    node.settle(12)
    assert "made room" in node.given.job(idle).cancel_reason
    node.obey(idle)
    assert not node.pending()
