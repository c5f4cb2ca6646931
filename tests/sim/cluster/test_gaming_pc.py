"""A day on a gaming PC: a training job finishes, and only the evening's game interrupts it.

The cluster is simulated, and the PC's readings come from the stand-in for the driver. An hour lasts
a minute here, while all thresholds keep their defaults.
"""

import msgspec
import pytest

from actors import addresses
from actors.core.gpu.cards import Cards
from actors.core.job.outages.local_stops import LocalStops
from actors.core.supervisor.attempt_mark import mark_of
from actors.execution.gpus import Gpus
from actors.model.gpu import GpuRequest
from actors.model.spec import Checkpoint
from tests.sim.cluster.home import PC, Home
from tests.sim.cluster.host import at
from tests.support.nvml.machine import GIB
from tests.support.nvml.pc import Pc, loaded
from tests.support.nvml.profiles import (
    BROWSER,
    GAME,
    LEAK,
    LOADING_GAME,
    PROFILES,
    UNKNOWN_ERROR,
    Program,
)

HOUR_S = 60
TRAINING_S = 13 * HOUR_S
SLEEP_S = 8 * HOUR_S


class Training:
    """The program of the job. It saves its progress when it gets the stop signal."""

    def __init__(self, home):
        self._clock, self._supervisor = home.host.clock, home.pc.supervisor
        self._spawn, self._terminate = self._supervisor._spawn, self._supervisor._terminate
        self._supervisor._spawn, self._supervisor._terminate = self.spawn, self.terminate
        self.saved_s = {}  # by checkpoint directory
        self._checkpoint, self._started_s = "", 0.0

    def spawn(self, attempt, launch):
        self._checkpoint, self._started_s = launch.checkpoint, self._clock.elapsed_s
        left_s = TRAINING_S - self.saved_s.get(launch.checkpoint, 0)
        self._spawn(attempt, msgspec.structs.replace(launch, argv=(f"{int(left_s * 1000)}:0",)))

    def terminate(self, effect):
        self.saved_s[self._checkpoint] = self._clock.elapsed_s - self._started_s
        self._terminate(effect)

    @property
    def programs(self):
        running = self._supervisor._processes
        return [Program(4001, "python", 16 * GIB, 98, mark_of(attempt)) for attempt in running]


class Day(Home):
    """A home cluster whose PC has `foreign: evict` and measures its GPU once a second."""

    def __init__(self, pc):
        super().__init__()
        self._driver, self._programs, self._error = pc, (), 0
        self.training = Training(self)
        process, cards = self.pc.process, Cards(headroom_bytes=GIB // 4, foreign="evict")
        process._spawn(
            addresses.GPUS,
            lambda: Gpus(process.state, PC, self, cards, local_stops=LocalStops, workers=dict),
        )
        self.run_for(5)

    def open(self):
        """Measure, as the node's probe."""
        programs = *self.training.programs, *self._programs
        self.host.tell(at(PC, addresses.GPUS), self._driver.measure(*programs, error=self._error))
        self.host.call_on(PC, 1.0, self.open)

    def spend(self, seconds, *programs, error=0):
        self._programs, self._error = programs, error
        self.run_for(seconds)


@pytest.mark.slow
def test_a_training_job_survives_browsing_a_driver_error_a_game_and_a_night(tmp_path):
    with loaded(tmp_path) as nvml:
        day = Day(Pc(nvml, PROFILES["desktop"]))
        job_id = day.running(gpu=GpuRequest(), checkpoint=Checkpoint(wait_ms=12 * 3_600_000))
        day.spend(3 * HOUR_S, BROWSER)  # from 09:00
        day.spend(5, BROWSER, error=UNKNOWN_ERROR)
        day.spend(3 * HOUR_S)
        day.spend(3 * HOUR_S, BROWSER, LEAK)
        day.spend(20, LOADING_GAME)  # 18:00
        assert (day.job(job_id).state, day.job(job_id).n) == ("running", 1)
        day.spend(25, GAME)
        assert day.job(job_id).state == "pending"
        day.spend(3 * HOUR_S, GAME)
        assert day.job(job_id).state == "pending"
        day.spend(2 * HOUR_S, BROWSER)  # 21:00
        assert (day.job(job_id).state, day.job(job_id).n) == ("running", 2)
        day.leave("sleeps", SLEEP_S)  # 23:00
        day.spend(SLEEP_S, BROWSER)
        assert day.job(job_id).state == "running"
        ended = day.until_ended(job_id, 4 * HOUR_S)  # too short to begin again from nothing

    assert (ended.state, ended.fails, ended.requeues) == ("succeeded", 0, 0)
    assert [(each.outcome, each.detail) for each in ended.last] == [
        ("preempted", "GPU 0 is yielding: GameThread (process 2001) is using it"),
        ("succeeded", ""),
    ]
    told = [len(day.told(f"jobd:gpu:{what}")) for what in ("cordoned", "yielding", "lost")]
    assert told == [1, 1, 0]
