"""Functions call each other on a node with one GPU, through games and restarts.

Run a campaign with `python -m tests.sim.jobs.calling SEEDS [FIRST]`. It checks these properties:

slots    a job starts only while fewer jobs are busy than the node has slots
gpu      a waiting job keeps its GPU memory
bound    the number of processes doesn't grow with the backlog
mail     a function that never waits still runs while a game stalls the backlog
refusal  a wait fails only if its calls need room, and its chain keeps one that awaited calls need
end      every call ends once the game is over
"""

from __future__ import annotations

import random
import sys
from collections import Counter
from typing import Any, NamedTuple

from actors import limits
from actors.model.gpu import GpuRequest
from actors.model.resources import Resources
from actors.model.spec import Concurrency
from tests.sim.jobs.calling_node import CallingNode
from tests.sim.outcome import broken_by
from tests.sim.violation import need
from tests.unit.jobs.gpu_node import GIB

_DEPTH = 4
_GPU = {"gpu": GpuRequest()}
_NEEDS = (
    _GPU,
    *({"gpu": GpuRequest(memory_bytes=gib * GIB, mode="shared")} for gib in (5, 10)),
    *({"resources": Resources(cpu_milli)} for cpu_milli in (2000, 4000)),
    {"concurrency": (Concurrency("api", 3),)},
)


class _Function(NamedTuple):
    name: str
    needs: dict[str, Any]  # keys of its spec
    width: int  # the number of calls that it awaits at once


class _Call(NamedTuple):
    level: int
    kept: frozenset[str]  # the keys of what it and its ancestors need


class Calling:
    """The function of each level calls that of the next level, which may be the same function."""

    def __init__(self, seed: int) -> None:
        self.rng = rng = random.Random(seed)
        self.slots = rng.randint(1, 2)
        self.node = CallingNode(self.slots)
        self.seen = Counter[str]()
        needs, share = rng.choice(((_GPU,), _NEEDS)), rng.choice((0.15, 0.7))

        def draw(share: float) -> dict[str, Any]:
            return rng.choice(needs) if rng.random() < share else {}

        self._levels = [
            _Function(rng.choice("abc"), draw(share), rng.choice((1, 1, 2)))
            for _ in range(rng.randint(1, _DEPTH))
        ]
        self._levels += [_Function("embed", draw(0.8), 0), _Function("mail", {}, 0)]
        self._calls: dict[str, _Call] = {}  # those that are unfinished
        self._children: dict[str, list[str]] = {}
        self._running: set[str] = set()

    def run(self) -> None:
        self.node.measure("GPU-0", state="yielding")
        for _ in range(20 * self.slots):
            self._submit(self.rng.choice((0, 0, 1)))
        mail = self._submit(len(self._levels) - 1)
        self._run_until_still()
        need(mail not in self._calls, "mail", "it is still queued")
        self.node.measure("GPU-0", state="ok")
        self._run_until_still()
        need(not self._calls, "end", f"{len(self._calls)} calls never end")

    def _submit(self, level: int, kept: frozenset[str] = frozenset()) -> str:
        function = self._levels[level]
        job_id = self.node.call(function.name, **function.needs)
        self._calls[job_id] = _Call(level, kept.union(function.needs))
        self._check()
        return job_id

    def _run_until_still(self) -> None:
        while True:
            self._check()
            if self.rng.random() < 0.02:
                self.node.restart()
            self._check()
            running = self.rng.sample(sorted(self._running), len(self._running))
            if any(map(self._advance, running)):
                continue
            self.node.settle(1.1)
            if self.node.running().keys() == self._running:
                return

    def _advance(self, job_id: str) -> bool:
        """Let a process take its next step, and return whether it had one."""
        call = self._calls[job_id]
        function = self._levels[call.level]
        if job_id not in self._children:
            self._children[job_id] = [
                self._submit(call.level + 1, call.kept) for _ in range(function.width)
            ]
            return True
        children = tuple(child for child in self._children[job_id] if child in self._calls)
        if children != self.node.awaited_by(job_id):
            self.node.wait(job_id, *children)
            return True
        if children and not self.node.why_endless(children[0]):
            return False
        if children:
            self.seen["refused wait"] += 1
            awaited = (key for each in self._levels[1:] for key in each.needs)
            needs_room = any(each.needs for each in self._levels[call.level + 1 :])
            need(needs_room and not call.kept.isdisjoint(awaited), "refusal", job_id)
        del self._calls[job_id]
        self.node.end(job_id)
        return True

    def _check(self) -> None:
        running = self.node.running()
        if running.keys() - self._running:
            busy = [job_id for job_id in running if not self.node.awaited_by(job_id)]
            need(len(busy) <= self.slots, "slots", f"{len(busy)} jobs are busy")
        self._running = set(running)
        granted = sum(grant.memory_bytes for grants in running.values() for grant in grants)
        need(granted <= 24 * GIB, "gpu", "the GPU is overbooked")
        bound = self.slots * limits.WAITING_CALLS
        need(len(running) <= 4 * bound + self.slots, "bound", f"{len(running)} processes")
        self.seen[f"{len(running) // bound} times the bound"] = 1


def main(seeds: int, first: int = 0) -> bool:
    """Print the violations and the coverage of a campaign, and return whether it has failed."""
    seen, broken = Counter[str](), Counter[str]()
    for seed in range(first, first + seeds):
        calling = Calling(seed)
        name, text = broken_by(calling.run)
        seen += calling.seen
        if name:
            broken[name] += 1
            sys.stdout.write(f"seed {seed}: {text}\n")
    sys.stdout.write(f"{seeds} seeds, violations: {dict(broken)}, coverage: {dict(seen)}\n")
    return bool(broken)


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
