"""A simulated cluster in which only the PC has a GPU."""

from actors.core.store.level import level_of
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.gpu import Card, GpuRequest
from tests.sim.cluster.scenarios import _Cluster

PC = "c"
CARD = Card("GPU-1", 0, "a card", 2**33)


class Home(_Cluster):
    """Three nodes, of which only the PC has a GPU."""

    def __init__(self, wait_ms=86_400_000):
        super().__init__()
        self.pc = self.machines[PC]
        for machine in self.machines.values():
            machine.watches_health = True
        self.pc.cards, self.pc.wait_when_away_ms = (CARD,), wait_ms
        self.clients.avoided = {PC}
        self.wait(lambda: level_of(self.monitor.truth) == SCHEMA, 10)
        self.run_for(3)

    def train(self, duration_s):
        return self.running(argv=(f"{duration_s * 1000}:0",), gpu=GpuRequest())

    def leave(self, how, away_s):
        if how == "sleeps":
            self.pc.suspend(away_s)
        elif how == "restarts":
            self.crash(PC, back_s=away_s)
        else:
            self.isolate(PC)
            self.host.call_later(away_s, self.host.heal)
        self.wait(lambda: self.monitor.truth.get(keys.session(PC)).record.state == "lost", 10)
