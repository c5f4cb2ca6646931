"""Stories of a PC that is cut off. They check the rules in `core/job/outages/local_stops.py`."""

from msgspec.structs import replace

from actors import addresses
from actors.core.cluster.gpu_pause import UNTIL_RESUMED
from actors.core.gpu.measurement import Unmeasured
from actors.execution.gpus import Gpus
from actors.execution.scheduler import CardsChanged
from actors.model import keys
from actors.model.gpu import GpuRequest
from actors.model.spec import Checkpoint, NodeLost
from tests.sim.cluster.home import CARD, PC, Home
from tests.sim.cluster.host import at
from tests.sim.violation import need

GAME = replace(CARD, state="yielding", reason="a game is using it", evicts=True)
_RESUMABLE = {"checkpoint": Checkpoint()}
REQUEUE = NodeLost(wait_ms=1000, then="requeue")


class Outage(Home):
    """A training runs on the PC, which has lost its connection. This is also the PC's GPU probe."""

    def __init__(self, *, restarts, wait_ms=86_400_000, **spec):
        super().__init__(wait_ms)
        self.present, self._restarts = (CARD,), restarts
        self._measure()
        self.id = self.running(argv=("9000000:0",), gpu=GpuRequest(), **(spec or _RESUMABLE))
        self.run_for(2)
        self.isolate(PC)
        self.run_for(10)
        self.restart()
        need(self.is_training, "X1", "the outage alone has stopped the job")

    def _measure(self):
        process = self.pc.process
        process._spawn(
            addresses.GPUS,
            lambda: Gpus(process.state, PC, self, self, process.local_stops, workers=dict),
        )

    def open(self):
        self.host.tell(at(PC, addresses.GPUS), Unmeasured(""))

    def unmeasured(self, reason, now_ms):
        """The story sets `present`."""

    @property
    def is_training(self):
        return bool(self.pc.supervisor._processes)

    def restart(self, *, power=False):
        if self._restarts:
            self.pc.crash(power=power)
            self.boot(PC)
            self._measure()
            self.run_for(10)

    def request(self, operation, subject, body=b"{}", node=PC):
        door = self.machines[node].process.door
        task = door.loop.create_task(door.answer(operation, {"id": subject}, body, {}))
        self.wait(task.done, 10)
        return task.result().value

    def require_stop(self):
        need(self.run_until(lambda: not self.is_training, 20), "X1", "the job is still running")

    def reconnect(self, rule, state, attempts):
        self.host.heal()
        self.run_for(12)
        job = self.job(self.id)
        need((job.state, job.n) == (state, attempts), rule, f"{job.state} in attempt {job.n}")
        self.monitor.derived()
        return job

    @property
    def paused_until_ms(self):
        return self.monitor.truth.get(keys.node(PC)).record.gpus_paused_until_ms


def game(restarts):
    outage = Outage(restarts=restarts)
    outage.present = (GAME,)
    outage.require_stop()
    outage.present = (CARD,)
    outage.restart()
    need(not outage.is_training, "X1", "the job has restarted without the cluster")
    job = outage.reconnect("X1", "running", 2)
    need((job.fails, job.last[0].reason) == (0, "evicted"), "X1", str(job.last))


def pause(restarts):
    outage = Outage(restarts=restarts)
    need(not outage.request("pause_gpus", PC).recorded, "X2", "the response hides the outage")
    outage.require_stop()
    outage.restart()
    outage.reconnect("X2", "pending", 1)
    need(outage.paused_until_ms == UNTIL_RESUMED, "X2", "the pause isn't recorded")
    outage.request("resume_gpus", PC, b"", node="a")
    outage.reconnect("X2", "running", 2)


def withdrawn_pause(restarts):
    outage = Outage(restarts=restarts)
    outage.request("pause_gpus", PC)
    outage.require_stop()
    outage.request("resume_gpus", PC, b"")
    outage.restart()
    outage.reconnect("X5", "running", 2)


def two_pauses(restarts):
    outage = Outage(restarts=restarts)
    outage.request("pause_gpus", PC, node="a")
    outage.request("pause_gpus", PC, b'{"duration": "1h"}')
    outage.require_stop()
    outage.reconnect("X5", "pending", 1)
    need(outage.paused_until_ms == UNTIL_RESUMED, "X5", "the recorded pause was shortened")


def cancel(restarts):
    outage = Outage(restarts=restarts)
    outage.request("cancel_job", outage.id, b'{"reason": "evicted: wrong data"}')
    outage.require_stop()
    outage.restart(power=True)
    job = outage.reconnect("X4", "cancelled", 1)
    need((job.fails, job.detail) == (0, "evicted: wrong data"), "X4", str(job))
    outage.train(1)


def cancel_after_game(restarts):
    outage = Outage(restarts=restarts)
    outage.present = (GAME,)
    outage.require_stop()
    outage.present = (CARD,)
    outage.run_for(3)
    outage.request("cancel_job", outage.id)
    outage.reconnect("X4", "cancelled", 1)


def cancel_after_requeue(restarts):
    outage = Outage(restarts=restarts, wait_ms=0, node_lost=REQUEUE)
    outage.wait(lambda: outage.job(outage.id).state == "pending", 20)
    outage.request("cancel_job", outage.id)
    outage.require_stop()
    outage.reconnect("X4", "cancelled", 1)


def cancel_after_result(restarts):
    outage = Outage(restarts=restarts, wait_ms=0, node_lost=replace(REQUEUE, then="fail"))
    outage.request("cancel_job", outage.id)
    outage.require_stop()
    outage.reconnect("X3", "failed", 1)
    outage.train(1)


def cancel_after_next_attempt(restarts):
    outage = Outage(restarts=restarts, wait_ms=0, node_lost=REQUEUE)
    outage.machines["a"].cards = (replace(CARD, uuid="GPU-2"),)
    outage.host.tell(at("a", addresses.SCHEDULER), CardsChanged())
    outage.wait(lambda: outage.job(outage.id).n == 2, 20)
    outage.request("cancel_job", outage.id)
    outage.require_stop()
    outage.reconnect("X3", "running", 2)


STORIES = (
    game,
    pause,
    withdrawn_pause,
    two_pauses,
    cancel,
    cancel_after_game,
    cancel_after_requeue,
    cancel_after_result,
    cancel_after_next_attempt,
)
