"""A simulated cluster that runs a chain of steps."""

from __future__ import annotations

from collections import Counter
from typing import Any

from actors.core.ownership.homes import ranks
from actors.model import keys
from actors.model.run import RUN_TERMINAL
from tests.sim.cluster.scenarios import _Cluster

STEP_JOB = {"type": "command", "cmd": "400:0", "node_lost": "requeue"}
_STEPS = ("a", "b", "c", "d", "e", "f")
PIPELINE = {
    "name": "p",
    "jobs": {
        name: {**STEP_JOB, **({"needs": [_STEPS[i - 1]]} if i else {})}
        for i, name in enumerate(_STEPS)
    },
    "finally": {"z": STEP_JOB},
}


class ChainRun(_Cluster):
    """A cluster on which a chain of six steps runs."""

    def __init__(self, pipeline: dict[str, Any] = PIPELINE) -> None:
        super().__init__()
        begun: list[str] = []
        self.clients.put_pipeline(pipeline)
        self.wait(lambda: not self.clients.waiting, 10)
        self.clients.trigger("p", begun.append)
        self.wait(lambda: bool(begun), 10)
        self.run_id = begun[0]
        self.wait(lambda: self.state_of("b") == "running", 30)
        self.home = ranks(self.monitor.truth, tuple(self.machines), keys.run(self.run_id))[0]

    def state_of(self, name: str) -> str:
        entry = self.monitor.truth.get(keys.step(self.run_id, name))
        return entry.record.state if entry is not None else ""

    @property
    def run(self) -> Any:
        entry = self.monitor.truth.get(keys.run(self.run_id))
        return entry.record if entry is not None else None

    def require_end(self) -> None:
        self.wait(lambda: self.run.state in RUN_TERMINAL, 90)
        assert self.run.state == "succeeded", self.run.detail
        jobs = Counter(e.record.step for _, e in self.monitor.truth.scan("job/"))
        assert jobs == Counter([*_STEPS, "z"])
        self.monitor.derived()
