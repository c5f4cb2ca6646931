"""A simulated cluster in which the ends of steps are handed over, and what it takes to watch it."""

from __future__ import annotations

from typing import Any

from actors.core.ownership.homes import ranks
from actors.model import keys
from actors.model.run import RUN_TERMINAL
from actors.runtime.engine.letter import Letter
from actors.store.replica_messages import HandOver
from tests.sim.cluster.host import ClusterHost, at
from tests.sim.cluster.scenarios import _Cluster
from tests.sim.cluster.shared_order import SharedOrder
from tests.sim.cluster.tempo_order import TempoOrder

STEP = {"type": "command", "cmd": "100:0", "node_lost": "requeue"}


def chain(*steps: dict[str, Any]) -> dict[str, Any]:
    """Return the steps s0, s1, … in sequence, each with its own keys beside those of `STEP`."""
    return {
        f"s{i}": STEP | step | ({"needs": [f"s{i - 1}"]} if i else {})
        for i, step in enumerate(steps)
    }


def on(node: str) -> dict[str, Any]:
    """Return the keys that pin a step to a node."""
    return {"placement": {"node": node}}


class Steps(_Cluster):
    """Nodes a, b and c."""

    def __init__(self, order: type[SharedOrder] = TempoOrder) -> None:
        super().__init__(order)
        self.run_id = ""

    def begin(self, jobs: dict[str, Any], owner: str = "a") -> None:
        """Start a run that `owner` owns. A gate holds each run back until its owner is known."""
        gated = {name: {"needs": ["go"]} | step for name, step in jobs.items()}
        self.clients.put_pipeline({"name": "p", "jobs": {"go": {"gate": {}}, **gated}})
        self.wait(lambda: not self.clients.waiting, 10)
        begun: list[str] = []
        while not begun or ranks(self.monitor.truth, self.names, keys.run(begun[-1]))[0] != owner:
            self.clients.trigger("p", begun.append)
            self.wait(lambda: not self.clients.waiting, 10)
        self.run_id = run_id = begun[-1]
        self.wait(lambda: self.state_of("go") == "waiting", 10)
        self.run_for(0.2)
        self._began = len(self.order.entries)
        self.clients.ask(
            lambda gateway: gateway.pipelines.answer(
                run_id, "go", approve=True, comment="", principal="me"
            )
        )

    def hold(self, prefix: str) -> list[Letter]:
        """Keep back the hand-overs to addresses with this prefix. The list gets their letters."""
        held, deliver = list[Letter](), self.host.deliver

        def unless_held(address: str, letter: Letter) -> None:
            if isinstance(letter.message, HandOver) and address.startswith(prefix):
                held.append(letter)
            else:
                deliver(address, letter)

        self.host.deliver = unless_held
        return held

    def release(self, letter: Letter, node: str, address: str) -> None:
        """Deliver a letter that was held. As on a real link, its deadline counts from now."""
        late = Letter(letter.message, letter.reply, letter.sender)
        ClusterHost.deliver(self.host, at(node, address), late)

    def hand_overs_from(self, address: str = "") -> int:
        """Count the hand-overs that were sent by actors whose address contains this text."""
        return sum(address in source for source in self.monitor.ends.senders)

    def state_of(self, step: str) -> str:
        entry = self.monitor.truth.get(keys.step(self.run_id, step))
        return entry.record.state if entry is not None else ""

    def job_of(self, step: str) -> str:
        entry = self.monitor.truth.get(keys.step(self.run_id, step))
        return entry.record.job if entry is not None else ""

    def until_spawned(self, step: str, limit_s: float = 10) -> None:
        self.wait(lambda: self.is_spawned(self.job_of(step)), limit_s)

    def node_of(self, step: str) -> str:
        """The node on which a step has ended."""
        return str(self.job(self.job_of(step)).last[-1].node)

    def until_succeeded(self, limit_s: float = 20) -> None:
        truth, key = self.monitor.truth, keys.run(self.run_id)
        self.wait(lambda: truth.get(key).record.state in RUN_TERMINAL, limit_s)
        assert truth.get(key).record.state == "succeeded"
        self.monitor.derived()

    @property
    def commands(self) -> int:
        """The transactions about jobs and steps that were ordered since `begin`, with conflicts."""
        ordered = (txn for *_, txn in self.order.entries[self._began :])
        return sum(any(key.startswith(("job/", "step/")) for key, _ in txn.ops) for txn in ordered)
