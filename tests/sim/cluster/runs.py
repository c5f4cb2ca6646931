"""Runs of drawn pipelines on a cluster under random faults; then it heals, and all must end.

python -m tests.sim.cluster.runs --seeds 300 --seed 0        # exit code 1 on a violation
"""

from __future__ import annotations

import argparse
import logging
import random
import sys
from functools import partial
from multiprocessing import get_context
from typing import Any, Final

from actors.model import keys
from tests.sim.cluster.hand_overs import chain, on
from tests.sim.cluster.shared_order import SharedOrder
from tests.sim.cluster.simulation import Campaign, run_seed
from tests.sim.cluster.tempo_order import TempoOrder
from tests.sim.outcome import Outcome, report

_PIPELINES: Final = 3
_CHILD: Final = {
    "name": "child",
    "jobs": {"a": {"type": "command", "cmd": "100:0"}, "b": {"type": "command", "cmd": "50:0"}},
}


def draw_pipeline(rng: random.Random, name: str) -> dict[str, Any]:
    """Return a pipeline with steps of any sort."""
    jobs: dict[str, Any] = {}
    for i in range(rng.randint(2, 5)):
        needs = [other for other in jobs if rng.random() < 0.5]
        more = {"continue_on_failure": rng.random() < 0.6}
        jobs[f"s{i}"] = _draw_step(rng) | more | ({"needs": needs} if needs else {})
    made: dict[str, Any] = {"name": name, "jobs": jobs}
    if rng.random() < 0.5:
        made["finally"] = {"f": _draw_job(rng)}
    if rng.random() < 0.3:
        made["timeout"] = rng.choice(("2s", "8s"))
    if rng.random() < 0.3:
        on_limit = rng.choice(("queue", "cancel_running", "cancel_new"))
        made["concurrency"] = {"max": rng.choice((1, 2)), "key": "k", "on_limit": on_limit}
    return made


def _draw_step(rng: random.Random) -> dict[str, Any]:
    match rng.choice(("job", "job", "map", "map", "retry", "fan out", "gate", "child")):
        case "map":
            over = {"over": list(range(rng.randint(1, 5))), "parallelism": rng.randint(0, 2)}
            return {**_draw_job(rng), "map": over}
        case "retry":
            retry = {"max_attempts": 3, "delay": rng.choice(("50ms", "3s")), "jitter": "none"}
            return {**_draw_job(rng), "cmd": "20:1", "args": ["20:1", "20:0"], "retry": retry}
        case "fan out":
            return {**_draw_job(rng), "tasks": rng.randint(2, 4), "parallelism": rng.randint(0, 2)}
        case "gate":
            on_timeout = rng.choice(("approve", "reject"))
            return {"gate": {"timeout": rng.choice(("500ms", "4s")), "on_timeout": on_timeout}}
        case "child":
            return {"pipeline": "child"}
    return _draw_job(rng)


def _draw_job(rng: random.Random) -> dict[str, Any]:
    cmd = f"{rng.choice((5, 50, 300, 2000))}:{int(rng.random() < 0.15)}"
    return {"type": "command", "cmd": cmd, "node_lost": rng.choice(("requeue", "fail"))}


class RunCampaign(Campaign):
    """A seed's pipelines, and clients that begin runs, stop them and answer gates at any node."""

    def _plan_clients(self) -> None:
        self._begun: list[str] = []
        drawn = [self._draw(f"p{i}") for i in range(_PIPELINES)]
        for mapping in (_CHILD, *drawn):
            self.sim.clients.put_pipeline(mapping)
        self._plan(self.rng.choice((2, 6, 14)), self._submit)
        self._plan(self.rng.randint(0, 6), self._stop)
        self._plan(self.rng.randint(0, 10), self._answer)

    def _draw(self, name: str) -> dict[str, Any]:
        return draw_pipeline(self.rng, name)

    def _submit(self) -> None:
        self.sim.clients.trigger(f"p{self.rng.randrange(_PIPELINES)}", self._begun.append)

    def _stop(self) -> None:
        if self._begun:
            run_id = self.rng.choice(self._begun)
            self.sim.clients.ask(lambda gateway: gateway.pipelines.stop(run_id, "please"))

    def _answer(self) -> None:
        """Answer a gate that waits anywhere; two do it at once."""
        truth = self.sim.monitor.truth
        waiting = [key for key, entry in truth.scan("step/") if entry.record.state == "waiting"]
        if not waiting:
            return
        run_id, name, _ = keys.step_parts(self.rng.choice(waiting))
        approve = self.rng.random() < 0.7
        for _ in range(2):
            self.sim.clients.ask(
                lambda gateway: gateway.pipelines.answer(
                    run_id, name, approve=approve, comment="", principal="me"
                )
            )

    def _require_eviction(self) -> None:
        """Jobs stay as long as their run, which is an hour."""


class ChainCampaign(RunCampaign):
    """Chains of steps run too, whose ends are handed over."""

    def __init__(self, seed: int, size: int, order: type[SharedOrder]) -> None:
        super().__init__(seed, size, order)
        rng, sim = random.Random(f"{seed}/chains"), self.sim
        for machine in sim.machines.values():
            machine.watches_health = True
        steps = [self._draw_link(rng) for _ in range(rng.randint(4, 10))]
        sim.clients.put_pipeline({"name": "chain", "jobs": chain(*steps)})
        for _ in range(rng.choice((1, 3, 6))):
            sim.host.call_later(
                rng.uniform(1, 22), sim.clients.trigger, "chain", self._begun.append
            )

    def _draw_link(self, rng: random.Random) -> dict[str, Any]:
        placed = on(rng.choice(self.sim.names)) if rng.random() < 0.2 else {}
        return _draw_job(rng) | placed | {"continue_on_failure": True}


def live(seed: int, size: int = 3, order: type[SharedOrder] = SharedOrder) -> Outcome:
    """Run a seed to its end or its first violation."""
    return run_seed(seed, size, order, RunCampaign)


def main(argv: list[str] | None = None) -> int:
    parser = argparse.ArgumentParser(description="Simulate pipelines on a cluster.")
    parser.add_argument("--seeds", type=int, default=100, help="how many runs")
    parser.add_argument("--seed", type=int, default=0, help="the first seed")
    parser.add_argument("--size", type=int, default=3, help="how many nodes, at most 5")
    parser.add_argument("--tempo", action="store_true", help="over the real consensus")
    options = parser.parse_args(argv)
    logging.disable(logging.CRITICAL)
    seeds = range(options.seed, options.seed + options.seeds)
    with get_context("fork").Pool() as pool:
        order = TempoOrder if options.tempo else SharedOrder
        run = partial(run_seed, size=options.size, order=order, kind=ChainCampaign)
        outcomes = pool.imap(run, seeds)
        return report(f"{options.size} nodes, {options.seeds} seeds from {options.seed}", outcomes)


if __name__ == "__main__":
    sys.exit(main())
