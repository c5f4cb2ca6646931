"""Events of a cluster of which nodes die, stall or are cut off: what they start, and what is sent.

Requests come in at any node, each under an id, and each again at every node.

E-a  a request becomes one event, whichever nodes it is sent to, and is answered with that one
E-b  an event starts one job of each trigger, and is passed over by none
E-c  it is delivered at least once, always under the same id and with the same body
E-d  the reconcile pass finds nothing that was missed
"""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable
from functools import cache
from typing import Any

import msgspec

from actors import addresses
from actors.core.define.request import DefineRequest
from actors.core.ownership.homes import ranks
from actors.core.spec.hook import parse_hook
from actors.core.spec.trigger_document import TriggerSpec
from actors.core.trigger.deliveries import webhook_id
from actors.errors import JobdError
from actors.model import keys
from actors.model.spec import JobSpec, NodeLost
from actors.model.target import Target
from actors.model.trigger import EventSource, WebhookSource
from jobd.api.gateway import Taken
from tests.sim.cluster.simulation import Simulation
from tests.sim.cluster.tempo_order import TempoOrder
from tests.sim.node.receiver import SimReceiver
from tests.sim.outcome import Outcome, broken_by
from tests.sim.violation import need

_TRIGGERS = ("t0", "t1")
_SPEC = JobSpec(name="t", type="command", argv=("5:0",), node_lost=NodeLost(0, "requeue"))
_AGAIN_S = 0.3
_REQUESTS = 8


class FaultyCluster(Simulation):
    """Three running nodes over the real consensus, and a receiver for their hooks."""

    def __init__(self, seed: int, *, watches_health: bool = False) -> None:
        super().__init__(seed, order=TempoOrder)
        self.receiver = SimReceiver(self.host, random.Random(f"{seed}/receiver"))
        for machine in self.machines.values():
            machine.receiver, machine.watches_health = self.receiver, watches_health
        self.boot()
        assert self.run_until(lambda: self.is_ready, 10)

    def home(self, key: str) -> str:
        return ranks(self.monitor.truth, self.names, key)[0]

    def outcome(self, seed: int, letter: str, text: str, jobs: int) -> Outcome:
        trace, coverage = self.host.trace_hash, dict(self.monitor.coverage)
        return Outcome(seed, letter, text, trace, self.steps, self.crashes, jobs, coverage)


class EventCluster(FaultyCluster):
    """Three nodes with a webhook that emits, two triggers and a hook on what it emits."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.taken: dict[str, str] = {}  # a request's id → the event that it became
        source, webhook = EventSource(("order:*",)), WebhookSource("in", "none")
        self._put("in", TriggerSpec(None, webhook, None, "order:made", None, {}))
        for name in _TRIGGERS:
            spec = msgspec.structs.replace(_SPEC, name=name)
            wanted = TriggerSpec(source, None, Target("job", name), "", spec, {})
            self._put(name, wanted)
        text = b"{on: 'order:*', webhook: {url: https://e.com}}"
        self._put("h", parse_hook(text, now_ms=0, name="h"))
        self.run_for(0.5)  # every node has them

    def _put(self, name: str, spec: Any) -> None:
        answers: list[Any] = []
        process = self.machines["a"].process
        assert process is not None
        process.door.loop.start(
            process.door.gateway.definitions.put(DefineRequest(name, spec, "me")), answers.append
        )
        assert self.run_until(lambda: bool(answers), 10)
        assert isinstance(answers[0], int), answers

    # -- those who send

    def request(self, id_: str, node: str = "") -> None:
        """Send a request to a node, or to any, until one takes it."""
        machine = self.machines[node or self.rng.choice(self.names)]
        process = machine.process
        if process is None or not process.is_ready:
            self.host.call_later(_AGAIN_S, self.request, id_, node)
            return

        def answered(answer: Any) -> None:
            if isinstance(answer, Taken):
                event = self.taken.setdefault(id_, answer.made)
                need(event == answer.made, "E-a", f"{id_} became {event} and {answer.made}")
            elif machine.process is process:
                need(isinstance(answer, JobdError), "E-a", f"{id_} failed: {answer!r}")
                self.host.call_later(_AGAIN_S, self.request, id_, node)

        headers = {"webhook-id": id_, "content-type": "application/json"}
        received = process.door.gateway.webhooks.receive("in", headers, b'{"n": 1}')
        process.door.loop.start(received, answered)
        self.host.call_later(10.0, self._ask_again, id_)

    def _ask_again(self, id_: str) -> None:
        """Its node may have died with the answer."""
        if id_ not in self.taken:
            self.request(id_)

    # -- what must hold

    def check(self, wanted: int) -> None:
        """Heal, replay all requests at every node, and require each event's jobs and delivery."""
        self.host.heal()
        self.boot()
        need(self.run_until(lambda: len(self.taken) == wanted, 60), "E-a", "a request is not taken")
        self.run_until(lambda: self.is_ready, 30)
        for id_ in list(self.taken):
            for name in self.names:
                self.request(id_, name)
        self.run_for(2)
        events = set(self.taken.values())
        truth = self.monitor.truth
        need(len(events) == wanted, "E-a", f"{wanted} requests became {events}")
        need(self.monitor.coverage["order:made"] == wanted, "E-a", "a replay became an event")

        @cache
        def is_stored(_revision: int) -> bool:
            sent = {
                entry.record.event.id for _, entry in truth.scan("delivery/") if _is_sent(entry)
            }
            return sent >= events and not self._missing(events)

        done = self.run_until(lambda: is_stored(truth.revision) and not self.monitor.leftover(), 90)
        need(done, "E-b", f"missing: {self._missing(events)}, {self.monitor.leftover()}")
        for key, _ in truth.scan("delivery/"):
            id_ = webhook_id(key)
            need(self.receiver.came[id_] > 0, "E-c", f"{id_} is recorded, and never came")
            need(len(self.receiver.bodies[id_]) == 1, "E-c", f"{id_} had two bodies")
        need(set(self.receiver.came) == {f"msg_h_{id_}" for id_ in events}, "E-c", "another id")
        need(not self.monitor.coverage["jobd:trigger:gap"], "E-b", "an event was passed over")
        need(not self.monitor.coverage["jobd:hook:gap"], "E-c", "an event was passed over")
        for name, machine in self.machines.items():
            for address in (addresses.TRIGGERS, addresses.HOOKS):
                assert machine.process is not None
                repairs = machine.process.actor(address).repairs
                need(repairs == 0, "E-d", f"{address} of {name} repaired {repairs}")

    def _missing(self, events: set[str]) -> set[tuple[str, str]]:
        """What was not started for an event; what was started twice is a violation."""
        started = Counter(
            (entry.record.name, entry.record.cause.id)
            for _, entry in self.monitor.truth.scan("job/")
        )
        twice = [each for each, count in started.items() if count > 1]
        need(not twice, "E-b", f"started twice: {twice}")
        return {(name, event) for name in _TRIGGERS for event in events} - set(started)


def _is_sent(entry: Any) -> bool:
    return bool(entry.record.state == "delivered")


# -- faults, at a node or at all


def _kill(cluster: FaultyCluster, name: str) -> None:
    cluster.crash(name, back_s=cluster.rng.choice((0.5, 8.0)))


def _lose_power(cluster: FaultyCluster, name: str) -> None:
    cluster.crash(name, back_s=8.0, power=True)


def _freeze(cluster: FaultyCluster, name: str) -> None:
    cluster.host.pause(name, 7.0)


def _cut_off(cluster: FaultyCluster, name: str) -> None:
    cluster.isolate(name)
    cluster.host.call_later(8.0, cluster.host.heal)


def _unheard(cluster: FaultyCluster, name: str) -> None:
    cluster.isolate(name, one_way=True)
    cluster.host.call_later(8.0, cluster.host.heal)


def _restart_all(cluster: FaultyCluster, name: str) -> None:
    """All die; two come back without the events of the past, and later the one that has them."""
    last = next(each for each in cluster.names if each != name)
    for each in cluster.names:
        cluster.machines[each].drops_events = each != last
        cluster.crash(each, back_s=6.0 if each == last else 1.0)


FAULTS: dict[str, Callable[[FaultyCluster, str], None]] = {
    "kill": _kill,
    "lose power": _lose_power,
    "freeze": _freeze,
    "cut off": _cut_off,
    "unheard": _unheard,
    "restart all": _restart_all,
}


def run_events(seed: int, fault: str = "") -> Outcome:
    """Send requests, with a fault at the home of a trigger or of the hook within them.

    Without one that is named there are two, any.
    """
    cluster = EventCluster(seed)

    def run() -> None:
        for number in range(_REQUESTS):
            cluster.host.call_later(number * 0.05, cluster.request, f"r{number}")
        for each in [fault] if fault else cluster.rng.sample(list(FAULTS), 2):
            cluster.run_for(cluster.rng.uniform(0, 0.5))
            key = cluster.rng.choice((keys.trigger("t0"), keys.hook("h")))
            FAULTS[each](cluster, cluster.home(key))
        cluster.run_for(10)
        cluster.check(_REQUESTS)

    return cluster.outcome(seed, *broken_by(run), _REQUESTS)
