"""A job that holds a GPU without using it gets a warning, but only if that is certain."""

from types import SimpleNamespace

import pytest

from actors import addresses, limits
from actors.core.gpu.cards import Cards
from actors.core.gpu.measurement import CudaProblem, Measured, Process, Reading, Unmeasured
from actors.core.job.outages.local_stops import LocalStops
from actors.core.supervisor.attempt_mark import mark_of
from actors.execution.agent import ClaimsAllowed
from actors.execution.gpus import Gpus
from actors.model import keys
from actors.model.gpu import GpuGrant, GpuRequest, GpuWorker
from actors.model.labels import ACTOR
from jobd.api.jobs.log_notices import notices_during
from jobd.api.view_builders.jobs import job_view
from tests.unit.jobs.given import NODE
from tests.unit.jobs.gpu_node import GIB, GpuNode, card

SHORT, LONG = 3, 6


class Pc:
    def __init__(self, processes=(), **spec):
        self.workers, self.idle_s = {}, 0
        self.node, self.has_started = GpuNode(card(0, 8)), True
        self.state = self.node.given.state
        self.node.host.tell(
            addresses.SCHEDULER, ClaimsAllowed("python", self.node.given.session, "s1")
        )
        self.node.host.spawn(self._gpus, addresses.GPUS)
        self.measure(1, processes)
        self.job = self.node.submit(gpu=GpuRequest(), **spec)
        self.own = (Process(7, "python", GIB, mark_of(keys.attempt(self.job, 0, 1))),)

    def _gpus(self):
        probe, cards = SimpleNamespace(open=bool), Cards(headroom_bytes=0, foreign="evict")
        return Gpus(
            self.state,
            NODE,
            probe,
            cards,
            has_started=lambda _: self.has_started,
            workers=lambda: self.workers,
            local_stops=LocalStops,
            idle_s=lambda _: self.idle_s,
        )

    def measure(self, times, processes=(), used_bytes=GIB, **more):
        card = Reading(
            uuid="GPU-0",
            index=0,
            name="x",
            memory_bytes=8 * GIB,
            processes=processes,
            used_bytes=used_bytes,
        )
        for _ in range(times):
            self.tell(Measured("580", (card,), **more))

    def tell(self, message):
        self.node.host.tell(addresses.GPUS, message)
        self.node.host.run_for(0.01)

    def restart(self):
        self.node.host.crash(addresses.GPUS)
        self.node.host.spawn(self._gpus, addresses.GPUS)

    def warning(self):
        return job_view(self.state, self.job, self.state.get(keys.job(self.job))).warning

    def last_warning(self):
        self.node.end(self.job)
        return self.warning()


@pytest.fixture(autouse=True)
def _short_limits(monkeypatch):
    monkeypatch.setattr(limits, "GPU_UNUSED_S", SHORT)
    monkeypatch.setattr(limits, "GPU_UNUSED_RUNNING_S", LONG)


@pytest.mark.parametrize("seconds", [SHORT - 1, SHORT])
def test_a_job_gets_the_warning_when_it_ends(seconds):
    pc = Pc()
    pc.measure(seconds, (Process(9, "Xorg", 1000),))
    assert pc.warning() is None
    assert ("held a GPU, but never used it" in str(pc.last_warning())) == (seconds == SHORT)


@pytest.mark.parametrize("idle_s", [0, 1])
def test_only_the_busy_time_of_an_actor_counts(idle_s):
    pc = Pc(type="python", labels={ACTOR: "-"})
    pc.idle_s = idle_s
    pc.measure(LONG)
    assert bool(pc.warning()) != bool(idle_s)


def test_a_running_job_has_the_warning_until_it_uses_its_gpu():
    pc = Pc()
    pc.measure(LONG)
    assert "hasn't used it yet" in pc.warning()
    assert list(notices_during(pc.state, pc.job, 0, 1)) == [f"warning: {pc.warning()} [unused_gpu]"]
    pc.restart()
    pc.measure(1, pc.own)
    pc.measure(LONG)
    assert pc.last_warning() is None


@pytest.mark.parametrize(
    "doubt",
    [
        lambda pc: pc.measure(1, None),  # without a level from before the job
        lambda pc: pc.tell(Unmeasured("the driver is not responding")),
        lambda pc: pc.measure(LONG, cuda_problem=CudaProblem("CUDA can't start", "restart")),
        lambda pc: setattr(pc, "has_started", False),
        lambda pc: pc.measure(1, pc.own),
        Pc.restart,
    ],
)
def test_there_is_no_warning_in_doubt(doubt):
    pc = Pc()
    pc.measure(1)
    doubt(pc)
    pc.measure(LONG)
    assert pc.last_warning() is None


@pytest.mark.parametrize("peak_gib", [1, 2])
def test_under_wsl_a_job_gets_the_warning_unless_the_memory_in_use_has_risen(peak_gib):
    pc = Pc(processes=None)
    pc.measure(1, None, peak_gib * GIB)
    pc.measure(LONG, None)
    assert bool(pc.last_warning()) == (peak_gib == 1)


@pytest.mark.parametrize("uses_gpu", [True, False])
@pytest.mark.parametrize("is_wsl", [True, False])
def test_the_last_call_of_a_worker_gets_the_workers_warning(is_wsl, uses_gpu):
    pc = Pc(processes=None if is_wsl else ())
    grants = (GpuGrant("GPU-0", 8 * GIB, True),)
    pc.workers = {GpuWorker("worker/1", 7, "kind", grants, keys.attempt(pc.job, 0, 1)): ""}
    pc.node.end(pc.job)
    own = (Process(7, "python", GIB, mark_of("an earlier call"), lineage=(7,)),) if uses_gpu else ()
    pc.measure(SHORT, None if is_wsl else own, 2 * GIB if uses_gpu else GIB)
    assert ("never used it" in str(pc.warning())) != uses_gpu
