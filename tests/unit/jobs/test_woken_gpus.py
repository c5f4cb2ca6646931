"""A measurement from before a sleep lets no job start."""

from types import SimpleNamespace

from actors import addresses
from actors.core.gpu.cards import Cards
from actors.core.gpu.measurement import Measured, Reading
from actors.core.job.outages.local_stops import LocalStops
from actors.execution.gpus import Gpus
from actors.model.gpu import GpuRequest
from tests.unit.jobs.given import NODE
from tests.unit.jobs.gpu_node import GIB, GpuNode

MEASURED = Measured("580", (Reading(uuid="GPU-0", index=0, name="a card", memory_bytes=8 * GIB),))


def test_an_overdue_job_waits_for_the_first_measurement_after_a_sleep():
    node, cards = GpuNode(), Cards(headroom_bytes=0, foreign="evict")
    gpus = Gpus(
        node.given.state,
        NODE,
        SimpleNamespace(open=bool),
        cards,
        local_stops=LocalStops,
        workers=dict,
    )
    node.host.spawn(lambda: gpus, addresses.GPUS)
    node.cards = SimpleNamespace(values=lambda: gpus.cards)
    node.host.tell(addresses.GPUS, MEASURED)
    node.restart()
    node.host.clock.step_ms += 3_600_000
    job_id = node.submit(gpu=GpuRequest())
    assert not node.running()
    node.host.tell(addresses.GPUS, MEASURED)
    node.host.run_for(0.01)
    assert job_id in node.running()
