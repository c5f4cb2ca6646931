"""No work runs anywhere but where JobD has said, and a long wait for that node has an alert.

python -m tests.sim.cluster.usual_nodes --seeds 100 --seed 0        # exit code 1 on a violation

Nodes join, fill up, are cordoned, drain, pause, fail, return and are removed, and the definitions
are saved again. The oracle reads only the line that each saving printed, claims and the alerts.
"""

from __future__ import annotations

import argparse
import logging
import random
import sys
from functools import partial
from multiprocessing import get_context
from unittest import mock

from actors import addresses, limits
from actors.core.attention.runs_on import runs_on
from actors.core.define.define import define
from actors.core.define.request import DefineRequest
from actors.core.deploy.contents import contents_of
from actors.core.deploy.requests import put_app
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.places.saver import saver_on
from actors.core.python.app_name import APP
from actors.core.spec.job import job_from_mapping
from actors.core.store.extension import ViewAfter
from actors.core.store.txn import Txn
from actors.errors import NodeNeeded
from actors.model import keys
from actors.model.app import AppCode
from actors.model.codec import SCHEMA, encode
from actors.model.hook import Alert, HookRecord
from actors.model.level import Level
from actors.model.saved_place import Saver
from actors.model.spec import JobSpec, Placement
from actors.model.trigger import EventSource
from actors.store.replica_messages import SubmitTxn
from tests.sim.cluster.host import at
from tests.sim.cluster.machine import SLOTS
from tests.sim.cluster.monitor import Monitor
from tests.sim.cluster.simulation import LOSSY, Simulation
from tests.sim.cluster.workload import Clients
from tests.sim.node.receiver import SimReceiver
from tests.sim.outcome import Outcome, broken_by, report
from tests.sim.violation import need

_COMMAND = {"type": "command", "cmd": "300:0", "node_lost": "requeue"}
_SIGN = {"cwd": "/srv/backups"}
_PLAIN = {"dump": _COMMAND, "logs": _COMMAND, "upload": _COMMAND | {"needs": ["dump", "logs"]}}
# These name no path, and were saved while a was the only node.
_LONE = ("schedule/certbot", "schedule/shards", "pipeline/dumps", "app/blog")
_SUBJECTS = ("schedule/www", "pipeline/db", *_LONE)
# The simulated nodes run only commands, so the calls of the app are commands with its label.
_CALL = JobSpec(
    name="thumbnail",
    type="command",
    argv=("300:0",),
    labels={APP: "blog"},
    backend={"function": "f"},
)
_WAIT_S = 6


class PlaceMonitor(Monitor):
    """Also checks each claim of the definitions."""

    def __init__(self, order, machines):
        super().__init__(order, machines)
        self.usual = {}  # the node that each definition's saving has named
        self.broken = set()  # the definitions that have had an alert

    def takes_jobs(self, node):
        record = self.truth.get(keys.node(node))
        return bool(record) and self._session_of(node) > 0 and not record.record.cordoned

    def _commit(self, node, txn):
        revision = self.truth.revision
        super()._commit(node, txn)
        for key, _ in txn.ops:
            entry = self.truth.get(key)
            if entry is not None and entry.revision > revision:
                self._written(key, entry.record)

    def _written(self, key, record):
        kind = keys.kind(key)
        if kind == "attempt":
            self._check_claim(keys.attempt_parts(key)[0], record.node)
        elif kind == "delivery":
            notices = record.event.data["notices"]
            self.broken |= {notice["subject"] for notice in notices if notice["news"] == "broken"}

    def _check_claim(self, job_id, node):
        job = self.truth.get(keys.job(job_id)).record
        if job.name == "filler":
            return
        subject = keys.app("blog") if job.name == _CALL.name else keys.schedule(job.name)
        if job.run:
            subject = keys.pipeline(self.truth.get(keys.run(job.run)).record.pipeline)
        said = self.usual.get(subject, node)
        need(node == said, "stays", f"{subject} ran on {node}, but its saving said {said}")
        self.coverage["claimed"] += 1


class Backups(Simulation):
    """Two nodes with an alert and the definitions. The third node joins later."""

    def __init__(self, seed):
        super().__init__(seed, faults=random.Random(seed).choice((None, LOSSY)))
        self.monitor = PlaceMonitor(self.order, self.machines)
        self.clients = Clients(self.host, self.machines, self.monitor, self.rng)
        receiver = SimReceiver(self.host, self.rng)
        for machine in self.machines.values():
            machine.receiver, machine.watches_health, machine.schedules = receiver, True, True
            machine.wait_when_away_ms = 12_000
        self.machines["b"].is_worker = self.rng.random() < 0.5
        self._signed_step = self.rng.choice(list(_PLAIN))

    def run(self):
        self._set_up()
        troubles = [self._fill, self._cordon, self._drain, self._pause, self._fail, self._cut_off]
        for trouble in self.rng.sample([*troubles, self._save], 7):
            trouble(self.rng.choice([*self.monitor.usual.values(), self.rng.choice(self.names)]))
            for _ in range(3):
                self.clients.submit(_CALL)
            self._await(lambda: self.is_ready and all(map(self.monitor.takes_jobs, self.names)))
            self.run_for(6)
        unfinished = set(self.monitor.truth.jobs.unfinished())
        self._await(lambda: unfinished.isdisjoint(self.monitor.truth.jobs.unfinished()))
        self._remove("a")

    def _set_up(self):
        self.boot("a", "b")
        self._await(lambda: all(map(self.monitor.takes_jobs, "ab")))
        alert = HookRecord(
            principal="me",
            created_ms=0,
            updated_ms=0,
            events=EventSource(()),
            alert=Alert(to=("url",)),
        )
        # The level would wait for the third voter, which a real cluster doesn't know yet.
        for key, record in ((keys.LEVEL, Level(SCHEMA)), (keys.hook("phone"), alert)):
            put = SubmitTxn(Txn((), ((key, encode(record)),)))
            self.host.ask(at("a", addresses.REPLICA), put)
            self.run_for(1)
        self._await(
            lambda: all(self.monitor.truth.get(keys.node(n)).record.profile.machine for n in "ab")
        )
        self._save_alone()
        self._save(self.rng.choice(("a", "b", "laptop")))
        self.run_for(self.rng.uniform(0, 6))
        self.boot()
        self._await(lambda: self.is_ready)

    def _schedule(self, name, **more):
        job = _COMMAND | {"name": name, "trigger": {"every": "3s"}} | more
        return DefineRequest.of_job(job_from_mapping(job, now_ms=self.host.true_ms), "me")

    def _save_alone(self):
        """No node commits by itself here, so this decides from a view that lacks the second."""
        truth, now_ms = self.monitor.truth, self.host.true_ms
        alone = ViewAfter(truth, Txn((), ((keys.node("b"), None),)))
        steps = {"dump": _COMMAND | {"map": {"over": [1, 2]}}}
        dumps = {"name": "dumps", "schedule": {"every": "7s"}, "jobs": steps}
        requests = (
            self._schedule("certbot"),
            self._schedule("shards", tasks=2, trigger={"every": "7s"}),
            DefineRequest("dumps", pipeline_from_mapping(dumps, now_ms=0), "me"),
        )
        blog = contents_of(AppCode([], {}))
        txns = [define(alone, request, now_ms).txn for request in requests]
        txns.append(put_app(alone, "blog", blog, principal="me", is_checked=True, now_ms=now_ms))
        self.monitor.usual |= dict.fromkeys(_LONE, "a")
        for txn in txns:
            self.host.ask(at("a", addresses.REPLICA), SubmitTxn(txn))
        self._await(lambda: all(map(truth.get, _LONE)))
        for request in requests:
            line = runs_on(truth, request.key).text
            need(line == f"{request.name} runs only on node a", "says", line)

    def _save(self, machine):
        """Save a new version of the other definitions from a machine, through any node."""
        edit = {"environment": {"VERSION": str(self.steps)}}
        steps = _PLAIN | {self._signed_step: _PLAIN[self._signed_step] | _SIGN | edit}
        pipeline = {"name": "db", "schedule": {"every": "4s"}, "jobs": steps}
        read = pipeline_from_mapping(pipeline, now_ms=0)
        for request in (self._schedule("www", **_SIGN, **edit), DefineRequest("db", read, "me")):
            self.clients.ask(partial(self._put, request, machine))
        self._await(lambda: not self.clients.waiting)

    async def _put(self, request, machine, gateway):
        saver = saver_on(gateway.view, machine, gateway.node_id)
        try:
            await gateway.definitions.put(request._replace(saver=saver))
        except NodeNeeded as question:
            need(machine == "laptop", "says", f"{question.message}, on {machine}")
            machine = self.rng.choice(question.nodes)
            await gateway.definitions.put(request._replace(saver=Saver(machine, True, True)))
        line = runs_on(gateway.view, request.key).text
        node = line.removeprefix(f"{request.name} runs only on node ")
        is_first = request.key not in self.monitor.usual
        expected = self.monitor.usual.setdefault(request.key, node)
        need(node == (machine if is_first else expected), "says", line)

    def _await(self, condition):
        need(self.run_until(condition, 60), "progress", "the cluster doesn't recover")

    def _fill(self, node):
        pin = Placement(node=node)
        filler = JobSpec(name="filler", type="command", argv=("6000:0",), placement=pin)
        for _ in range(SLOTS):
            self.clients.submit(filler)
        self.run_for(4)

    def _drain(self, node):
        self.clients.drain(node, self.rng.choice(("finish", "requeue")))
        self._await(lambda: not self.clients.waiting)
        self.run_for(self.rng.uniform(1, 10))
        self.clients.uncordon(node)

    def _cordon(self, node):
        """The node's work has to wait, and so it must alert."""
        self.clients.ask(lambda gateway: gateway.cluster.cordon(node))
        self._await(lambda: not self.monitor.takes_jobs(node))
        self._await_alerts(node)
        self.clients.uncordon(node)

    def _await_alerts(self, node):
        self.clients.submit(_CALL)
        waiting = {subject for subject, home in self.monitor.usual.items() if home == node}
        is_told = self.run_until(lambda: waiting <= self.monitor.broken, 60)
        need(is_told, "alerts", f"none for {waiting - self.monitor.broken}")
        self.monitor.coverage["waited"] += len(waiting)

    def _pause(self, node):
        self.host.pause(node, duration_s := self.rng.uniform(1, 20))
        self.run_for(duration_s)

    def _remove(self, node):
        """No node commits by itself here, so this deletes the records that a removal deletes."""
        self.crash(node, back_s=3600, power=True)
        self._await(lambda: not self.monitor.takes_jobs(node))
        gone = Txn((), ((keys.node(node), None), (keys.session(node), None)))
        self.host.ask(at("c", addresses.REPLICA), SubmitTxn(gone))
        self._await(lambda: self.monitor.truth.get(keys.node(node)) is None)
        self._await_alerts(node)
        self.run_for(20)

    def _fail(self, node):
        self.crash(node, back_s=self.rng.uniform(1, 20), power=self.rng.random() < 0.5)

    def _cut_off(self, node):
        self.isolate(node)
        self.run_for(self.rng.uniform(1, 20))
        self.host.heal()


def live(seed: int) -> Outcome:
    """Run a seed to its end or its first violation."""
    sim = Backups(seed)
    with mock.patch.multiple(limits, USUAL_NODE_WAIT_S=_WAIT_S, HEALTH_UNPLACED_S=_WAIT_S):
        letter, text = broken_by(sim.run)
    jobs, coverage = sim.monitor.truth.count("job"), dict(sim.monitor.coverage)
    return Outcome(seed, letter, text, sim.host.trace_hash, sim.steps, sim.crashes, jobs, coverage)


def main() -> int:
    parser = argparse.ArgumentParser(description="Simulate definitions that have a node.")
    parser.add_argument("--seeds", type=int, default=100, help="how many runs")
    parser.add_argument("--seed", type=int, default=0, help="the first seed")
    options = parser.parse_args()
    logging.disable(logging.CRITICAL)
    with get_context("fork").Pool() as pool:
        outcomes = pool.imap(live, range(options.seed, options.seed + options.seeds))
        return report(f"{options.seeds} seeds from {options.seed}", outcomes)


if __name__ == "__main__":
    sys.exit(main())
