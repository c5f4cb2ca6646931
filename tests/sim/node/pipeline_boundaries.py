# ruff: noqa: T201 -- a program: it prints its findings
"""One run of a pipeline from its trigger to its end, killed at one boundary; and all of them.

python -m tests.sim.node.pipeline_boundaries                      # each, by a kill and power loss
python -m tests.sim.node.pipeline_boundaries power --first 900    # what is left of a cut-off sweep
"""

from __future__ import annotations

import argparse
import logging
import sys
from collections import Counter
from functools import partial
from multiprocessing import get_context
from typing import Any, Final

from actors import addresses
from actors.core.define.request import DefineRequest
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.model import keys
from actors.model.event import Event
from actors.model.run import RUN_TERMINAL, Run
from jobd.api.gateway import RequestKey
from tests.sim.node.simulation import Simulation
from tests.sim.node.workload import _Request
from tests.sim.outcome import broken_by
from tests.sim.violation import need

_JOB: Final = {"type": "command", "cmd": "10:0", "node_lost": "requeue"}
_RETRY: Final = {"max_attempts": 2, "delay": "20ms", "jitter": "none"}
_PIPELINE: Final = {
    "name": "p",
    "jobs": {
        "a": _JOB,
        "b": {**_JOB, "needs": ["a"], "map": {"over": [1, 2, 3], "parallelism": 2}},
        "c": {**_JOB, "needs": ["a"], "cmd": "10:1", "continue_on_failure": True},
        "d": {**_JOB, "needs": ["a"], "cmd": "10:1", "args": ["10:0"], "retry": _RETRY},
        "g": {"gate": {}, "needs": ["b", "c", "d"]},
        "h": {**_JOB, "needs": ["g"]},
    },
    "finally": {"e": _JOB},
}
_JOBS: Final = ("a", "b/0", "b/1", "b/2", "c", "d", "h", "e")
_HOW: Final = ("kill", "power")
_WATCH_S: Final = 0.1
_EVENTS: Final = 1 << 20


class Life:
    """A node, and a client that puts a pipeline, begins a run and answers its gate."""

    def __init__(self, kill_at: int | None, *, power: bool = False) -> None:
        self.sim = sim = Simulation(1)
        sim.kill_at, sim.kill_with_power = kill_at, power
        sim.reboot_s = lambda: 0.05
        self.run_id = ""

    def live(self) -> None:
        """Go through the run to its end, and require that it is as it must be."""
        sim = self.sim
        sim.boot()
        read = pipeline_from_mapping(_PIPELINE, now_ms=0)
        self.ask(lambda gateway: gateway.definitions.put(DefineRequest(read.spec.name, read, "me")))
        request = RequestKey("me", "one", "hash")
        begun = self.ask(
            lambda gateway: gateway.pipelines.trigger("p", {}, principal="me", request=request)
        )
        self.run_id = begun[1]
        self._watch_gate()
        need(sim.run_until(lambda: self.is_over, 120.0), "N-n", f"it is stuck: {self.run}")
        sim.rested_at, sim.kill_at = sim.boundaries, None
        self._check()

    def ask(self, send: Any) -> Any:
        answers: list[Any] = []
        self.sim.clients._send(_Request(send, answers.append, again=True))
        need(self.sim.run_until(lambda: bool(answers), 60.0), "N-n", "no answer")
        return answers[0]

    def _watch_gate(self) -> None:
        """Approve the gate while it waits; whoever got no answer asks again, and is told so."""
        if self.is_over:
            return
        self.sim.machine.host.call_later(_WATCH_S, self._watch_gate)
        node = self.sim.machine.node
        gate = node.state.get(keys.step(self.run_id, "g")) if node is not None else None
        if gate is None or gate.record.state != "waiting" or self.sim.clients.waiting:
            return
        answer = {"approve": True, "comment": "", "principal": "me"}
        send = lambda gateway: gateway.pipelines.answer(self.run_id, "g", **answer)  # noqa: E731
        self.sim.clients._send(_Request(send, lambda _: None, again=True))

    @property
    def run(self) -> Run | None:
        node = self.sim.machine.node
        entry = node.state.get(keys.run(self.run_id)) if node is not None else None
        return entry.record if entry is not None else None

    @property
    def is_over(self) -> bool:
        return self.run is not None and self.run.state in RUN_TERMINAL

    def _check(self) -> None:
        run, state = self.run, self.sim.node.state
        assert run is not None, "it is over"
        need(run.state == "succeeded_with_warnings", "N-n", f"it ended {run.state}: {run.detail}")
        jobs = {
            e.record.step: e.record for _, e in state.scan("job/") if e.record.run == self.run_id
        }
        there = Counter(e.record.step for _, e in state.scan("job/"))
        need(there == Counter(_JOBS), "N-n", f"jobs of steps: {dict(there)}")
        lost = sum(each.outcome == "lost" for each in jobs["d"].last)
        need(jobs["d"].n - lost <= 2, "N-n", f"{jobs['d'].n} attempts, {lost} lost")
        repairs = self.sim.node.actor(addresses.RUNS).repairs
        need(repairs == 0, "N-j", f"reconcile repaired {repairs} runs")
        self._check_events()
        self.sim.monitor.derived()

    def _check_events(self) -> None:
        """Each step begins once and ends once."""
        node, pages = self.sim.node, list[Any]()
        node.loop.start(
            node.gateway.reads.events((0, 0), _EVENTS, ("jobd:step:*",), None), pages.append
        )
        need(self.sim.run_until(lambda: bool(pages), 60.0), "N-n", "no events")
        told = Counter(map(_what, pages[0].events))
        again = [what for what, times in told.items() if times > 1]
        need(not again, "N-e", f"more than once: {again}")
        ends = sum(not what[0].endswith((":started", ":waiting")) for what in told)
        need(ends == len(_JOBS) + 2, "N-e", f"{ends} ends of steps: {sorted(told)}")


def _what(event: Event) -> tuple[str, str, int]:
    return event.type, event.data["step"], event.data.get("index", -1)


def live(kill_at: int | None, *, power: bool = False) -> Simulation:
    """Live through a run; `kill_at` None kills nothing. Raises ViolationError."""
    life = Life(kill_at, power=power)
    life.live()
    return life.sim


def broken_at(boundary: int, *, power: bool) -> str:
    """Return what a death at a boundary breaks, "" for nothing."""
    life = Life(boundary, power=power)
    _, text = broken_by(life.live)
    if not text and life.sim.crashes != 1:
        return f"{life.sim.crashes} deaths"
    return text


def main(argv: list[str] | None = None) -> int:
    """Die at each boundary of a run, and print what that broke."""
    parser = argparse.ArgumentParser(description="Kill a node at each boundary of a pipeline.")
    parser.add_argument("how", nargs="*", default=_HOW, help=f"by what: {', '.join(_HOW)}")
    parser.add_argument("--first", type=int, default=1, help="the first boundary")
    parser.add_argument("--every", type=int, default=1, help="only each so-manieth boundary")
    options = parser.parse_args(argv)
    logging.disable(logging.CRITICAL)
    boundaries, found = range(options.first, live(None).rested_at, options.every), 0
    with get_context("fork").Pool() as pool:
        for how in options.how:
            broken = pool.imap(partial(broken_at, power=how == "power"), boundaries, chunksize=8)
            for boundary, text in zip(boundaries, broken, strict=True):
                if text:
                    found += 1
                    print(f"{how} at {boundary}: {text}", flush=True)
            print(f"{how}: {len(boundaries)} deaths, {found} violations so far", flush=True)
    return int(found > 0)


if __name__ == "__main__":
    sys.exit(main())
