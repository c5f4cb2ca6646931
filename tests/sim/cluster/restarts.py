"""No job starts twice, unless it has allowed that or its user has asked for it.

Nodes are cordoned, drained, paused, rebooted, cut off and removed, and games take their GPUs. The
oracle reads only the kind in a job's name, the operator's own requests, and the spawns.
"""

from __future__ import annotations

import random
from collections import defaultdict
from functools import partial

from msgspec.structs import replace

from actors import addresses
from actors.core.cluster.gpu_pause import UNTIL_RESUMED
from actors.core.gpu.measurement import Unmeasured
from actors.core.spec.job import job_from_mapping
from actors.core.store.level import level_of
from actors.execution.gpus import Gpus
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.gpu import Card
from tests.sim.cluster.host import at
from tests.sim.cluster.monitor import Monitor
from tests.sim.cluster.simulation import LOSSY, Simulation
from tests.sim.cluster.workload import Clients
from tests.sim.outcome import Outcome, broken_by
from tests.sim.violation import need

_ONCE = {
    "plain": {},
    "fan-out": {"tasks": 2},
    "impatient": {"node_lost": {"wait": "1s", "then": "fail"}},
    "urgent": {"priority": 90, "preempt": True},
}
_AGAIN = {
    "checkpoint": {"checkpoint": {"wait": "5s"}},
    "idempotent": {"idempotent": True},
    "retry": {"retry": {"max_attempts": 3, "delay": "100ms"}},
    "requeue": {"node_lost": "requeue"},
}
_ON_GPU = {"resources": {"gpu": {"memory": "1GiB"}}}
_JOBS_PER_TROUBLE = 6


class StartMonitor(Monitor):
    """Also checks each spawn against the earlier spawn of its task."""

    def __init__(self, order, machines):
        super().__init__(order, machines)
        self.requeuing = set()  # the nodes that the operator is draining in mode `requeue`
        self._asked = set()  # the attempts that such a drain has met
        self._starts = defaultdict(list)

    def look(self):
        super().look()
        for key, entry in self.truth.scan(keys.ATTEMPTS) if self.requeuing else ():
            if entry.record.node in self.requeuing:
                self._asked.add(key)

    def _spawned(self, node, attempt):
        super()._spawned(node, attempt)
        job_id, task, _ = keys.attempt_parts(attempt)
        kind, earlier = self.truth.get(keys.job(job_id)).record.name, self._starts[job_id, task]
        if earlier and kind in _AGAIN:
            self.coverage[f"again: {kind}"] += 1
        elif earlier:
            need(earlier[-1] in self._asked, "twice", f"{attempt} repeats a job that is {kind}")
            self.coverage["again: asked"] += 1
        earlier.append(attempt)

    def _record(self, key, gone):
        super()._record(key, gone)
        record = None if gone else self.truth.get(key).record
        if record is None or record.state != "failed" or record.reason == "tasks":
            return
        job_id, last = key.split("/")[1], record.last[-1]
        if self.truth.get(keys.job(job_id)).record.name in _AGAIN:
            need(last.outcome == "lost", "returns", f"{key} has ended: {record.detail}")
        else:
            need(f"`jobctl retry {job_id}`" in record.detail, "says", f"{key}: {record.detail}")
            self.coverage[f"ended: {last.cause}"] += 1


class Probe:
    """Stands in for the measurements of a machine's GPU."""

    def __init__(self, host, machine):
        self._host, self._machine = host, machine
        machine.cards = self.present = (Card(f"GPU-{machine.name}", 0, "a card", 2**33),)

    def start(self):
        process, name = self._machine.process, self._machine.name
        gpus = partial(Gpus, process.state, name, self, self, process.local_stops, workers=dict)
        process._spawn(addresses.GPUS, gpus)

    def open(self):
        self._host.tell(at(self._machine.name, addresses.GPUS), Unmeasured(""))

    def unmeasured(self, reason, now_ms):
        """A game sets `present`."""


class Interruptions(Simulation):
    """Three nodes with a GPU each, which are always busy."""

    def __init__(self, seed):
        super().__init__(seed, faults=random.Random(seed).choice((None, LOSSY)))
        self.monitor = StartMonitor(self.order, self.machines)
        self.clients = Clients(self.host, self.machines, self.monitor, self.rng)
        self._probes = {name: Probe(self.host, each) for name, each in self.machines.items()}
        for machine in self.machines.values():
            machine.wait_when_away_ms = 15_000

    def boot(self, *names):
        down = [name for name in names or self.names if self.machines[name].process is None]
        super().boot(*names)
        for name in down:
            self._probes[name].start()

    def run(self):
        self.boot()
        self._await(lambda: self.is_ready and level_of(self.monitor.truth) == SCHEMA)
        troubles = [self._cordon, self._drain, self._requeue, self._pause, self._play]
        troubles += [self._reboot, self._cut_off, self._remove]
        for trouble in self.rng.sample(troubles, len(troubles)):
            node = self.rng.choice(self.names)
            for _ in range(_JOBS_PER_TROUBLE):
                self._submit()
            self.run_for(self.rng.uniform(0, 2))  # some attempts have yet to start
            trouble(node)
            self._await(lambda: self.is_ready and self.clients.is_handled)
            self._ask(lambda gateway, node=node: gateway.cluster.uncordon(node))
            self.monitor.requeuing.clear()
        self.rest()

    def _submit(self):
        kind, own = self.rng.choice([*_ONCE.items(), *_AGAIN.items()])
        job = {"name": kind, "type": "command", "cmd": f"{self.rng.randint(5, 25)}000:0", **own}
        self.clients.submit(job_from_mapping(job | self.rng.choice(({}, _ON_GPU)), now_ms=0))

    def _await(self, condition):
        need(self.run_until(condition, 90), "progress", "the cluster doesn't recover")

    def _ask(self, request):
        self.clients.ask(request)
        self._await(lambda: self.clients.is_handled)
        self.run_for(self.rng.uniform(2, 4))

    def _cordon(self, node):
        self._ask(lambda gateway: gateway.cluster.cordon(node))

    def _drain(self, node):
        by_ms = self.host.true_ms + 1000
        self._ask(lambda gateway: gateway.cluster.drain(node, "finish", by_ms))

    def _requeue(self, node):
        self.monitor.requeuing.add(node)
        self._ask(lambda gateway: gateway.cluster.drain(node, "requeue", 0))

    def _pause(self, node):
        self._ask(lambda gateway: gateway.cluster.pause_gpus(node, UNTIL_RESUMED))
        self._ask(lambda gateway: gateway.cluster.pause_gpus(node, 0))

    def _play(self, node):
        probe, (card,) = self._probes[node], self.machines[node].cards
        probe.present = (replace(card, state="yielding", reason="a game", evicts=True),)
        self.run_for(4)
        probe.present = (card,)

    def _reboot(self, node):
        self.crash(node, back_s=self.rng.uniform(1, 20), power=True)

    def _cut_off(self, node):
        self.isolate(node)
        self.run_for(self.rng.uniform(1, 20))
        self.host.heal()

    def _remove(self, node):
        """The shared order can't lose a member, so the node returns before its removal ends."""
        self.crash(node, back_s=self.rng.uniform(10, 20))
        self._await(lambda: not self.monitor._session_of(node))
        self.run_for(1)
        self._ask(lambda gateway: gateway.cluster._stop_waiting_for(node))
        self._await(lambda: self.is_ready)
        self.run_for(3)


def live(seed: int) -> Outcome:
    """Run a seed to its end or its first violation."""
    sim = Interruptions(seed)
    letter, text = broken_by(sim.run)
    jobs, coverage = len(sim.monitor.accepted), dict(sim.monitor.coverage)
    return Outcome(seed, letter, text, sim.host.trace_hash, sim.steps, sim.crashes, jobs, coverage)
