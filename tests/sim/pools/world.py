"""The world of `tests/sim/jobs`, in which every job runs in one pool.

Beside its faults, requests to the pool are delayed and repeated, the pool loses tasks, gateways
restart, and nodes restart with the pool removed from their configuration, or at another place.
"""

from __future__ import annotations

import random
from itertools import count

from actors.core.cluster import pool_lease
from actors.core.store.view import Entry
from actors.model import keys
from tests.sim.jobs.bugs import NONE, Bug
from tests.sim.jobs.node import SLOTS
from tests.sim.jobs.store import Msg
from tests.sim.jobs.world import NODES, World
from tests.sim.pools.engines import Connection, Engine, Gateway, Pods, Task
from tests.sim.pools.host import PoolHost
from tests.sim.pools.node import POOL, PoolNode
from tests.sim.violation import need

LETTERS = {
    "P-a": "an attempt runs in the pool at most once",
    "P-b": "only the holder starts or finishes attempts, and never more than the pool's slots",
    "P-c": "when the faults end, nothing is left in the pool",
    "P-d": "no lease is taken from a holder whose session is up",
    "P-e": "an attempt is given up only while its pool has no holder that is up",
    "P-f": "a holder ends an attempt as lost or cancelled only if it isn't running in the pool",
    "P-g": "the pool keeps an attempt for as long as the store has it",
    "P-h": "the node that finishes an attempt archives its log",
    "P-i": "an attempt that was given up in an earlier epoch doesn't run beside its successor",
    "P-j": "an attempt doesn't start once a holder has found it missing, unless a gateway restarts",
}
_LEASE = keys.pool(POOL)
_PLACES = ("a", "a", "b", None, None)


class PoolWorld(World):
    """Even seeds have a gateway, and odd seeds have Pods."""

    host_type, node_type = PoolHost, PoolNode
    lasting = (*World.lasting, "pool")
    hosts: list[PoolHost]
    nodes: list[PoolNode]

    def __init__(self, seed: int, bugs: Bug = NONE, trace: list[str] | None = None) -> None:
        r = random.Random(seed + 1)
        self.next_uid = count(1).__next__
        self.engines: dict[str, Engine] = {p: (Gateway, Pods)[seed % 2](self) for p in "ab"}
        self.is_reconfigured = r.random() < 0.4
        self.places = [r.choice(_PLACES) if n and self.is_reconfigured else "a" for n in NODES]
        self.connections: list[Connection] = []
        self.frozen: set[int] = set()  # hosts whose supervisor stands still
        self.vanished: set[str] = set()  # attempts that the pool has lost
        self.stranded: set[str] = set()  # attempts in a pool that nobody held
        self.unarchived: set[tuple[int, str]] = set()
        super().__init__(seed, bugs, trace)
        self.specs *= 4  # the pool must stay busy for a whole schedule

    # -- steps

    def step(self, kind: str, x: int, y: int, z: int) -> None:
        own = getattr(self, f"_on_{kind}", None)
        if own is None:
            super().step(kind, x, y, z)
        else:
            self.steps += 1
            own(x, y, z)

    def _busy_host(self, x: int, is_busy) -> PoolHost | None:
        able = [h for h in self.hosts if h.alive and h.me not in self.frozen and is_busy(h)]
        return able[x % len(able)] if able else None

    def _on_supmsg(self, x: int, y: int, z: int) -> None:
        if host := self._busy_host(x, lambda host: host.chan):
            host.take_frame()

    def _on_spawn(self, x: int, y: int, z: int) -> None:
        if host := self._busy_host(x, lambda host: host.config):
            host.work(y)

    def _on_lease(self, x: int, y: int, z: int) -> None:
        if self.nodes[x % 3].up:
            self.nodes[x % 3].lease(has_problem=z % 8 == 0)

    def _on_request(self, x: int, y: int, z: int) -> None:
        self.connections = [each for each in self.connections if each.host or each.queue]
        able = [each for each in self.connections if each.queue and not each.is_stalled]
        if not able:
            return
        connection = able[x % len(able)]
        engine, queue = connection.engine, connection.queue
        request = queue.pop(0 if engine.is_ordered else y % len(queue))
        if not engine.is_ordered and z % 16 == 1:  # a copy, whose sender has stopped waiting
            self.connections.append(Connection(engine, connection.epoch, None, [request], True))
        engine.take(connection, request)

    def _on_delay(self, x: int, y: int, z: int) -> None:
        if self.connections:
            connection = self.connections[x % len(self.connections)]
            connection.is_stalled = not connection.is_stalled and (z % 3 == 0)

    def _on_freeze(self, x: int, y: int, z: int) -> None:
        """The holder's machine stands still, and is declared lost; or another one wakes up."""
        node = self.nodes[x % 3]
        if self.frozen and z % 2:
            self._wake(self.nodes[self.frozen.pop()])
        elif node.up and node.epoch and node.view.of["attempt"]:
            self.frozen.add(node.me)
            self.cut_off(node)
            if node.host.connection is not None:
                node.host.connection.is_stalled = True
            if (other := self.nodes[(node.me + 1 + y % 2) % 3]).up:
                other.declare_lost(node.me)

    def _wake(self, node: PoolNode) -> None:
        self.say(f"the supervisor of {node.name} wakes up")
        if node.host.connection is not None:
            node.host.connection.is_stalled = False

    def _on_exit(self, x: int, y: int, z: int) -> None:
        running = self._running()
        if running:
            engine, key = running[y % len(running)]
            how = "ok" if z % 5 < 3 else "fail"
            engine.tasks[key].state = self.natural[key] = how
            self.say(f"{key} exits {how}")

    def _on_pool_fault(self, x: int, y: int, z: int) -> None:
        engine, host = self.engines["a"], self.hosts[x % 3]
        if z % 3 == 0:
            host.disconnect()
        elif z % 3 == 1 and isinstance(engine, Gateway):
            engine.restart()
        elif engine.tasks and isinstance(engine, Pods):
            engine.lose(sorted(engine.tasks)[y % len(engine.tasks)])

    def _on_reconfigure(self, x: int, y: int, z: int) -> None:
        if self.is_reconfigured:
            self.restart_with(self.nodes[x % 3], _PLACES[y % len(_PLACES)])

    def restart_with(self, node: PoolNode, place: str | None) -> None:
        self.places[node.me] = place
        self.say(f"the pool of {node.name} is now at {place}")
        self.crash(node)
        node.boot()

    def _running(self) -> list[tuple[Engine, str]]:
        engines = self.engines.values()
        return [(e, key) for e in engines for key, task in e.tasks.items() if task.state == "run"]

    # -- invariants

    def runs(self, engine: Engine, connection: Connection, key: str) -> None:
        need(key not in self.spawned, "P-a", f"{key} runs twice")
        need(key not in engine.denied, "P-j", f"{key} starts after it was found missing")
        self.spawned[key] = 1
        work, followed = key.rpartition("/")[0], connection.host.exits if connection.host else None
        for other, task in engine.tasks.items():
            if task.state == "run" and other.startswith(work) and task.epoch != connection.epoch:
                is_known = followed is None or other in followed or task.epoch > connection.epoch
                need(is_known, "P-i", f"{key} runs beside {other}")

    def forgets(self, key: str, task: Task) -> None:
        is_open = key in self.store.truth.entries
        need(not is_open or task.state == "gated", "P-g", f"{key} was removed from the pool")

    def judge(self, msg: Msg, before: dict[str, Entry | None]) -> None:
        truth, sender = self.store.truth, f"n{msg.node}"
        lease = before.get(_LEASE) or truth.get(_LEASE)
        holder = lease.record.node if lease is not None else ""
        session = truth.get(keys.session(holder))
        is_held = session is not None and session.record.state == "up"
        if msg.kind in ("claim", "end"):
            need(holder == sender, "P-b", f"{msg.kind} by {sender} while {holder} holds the pool")
            need(len(truth.of["attempt"]) <= SLOTS, "P-b", "more attempts than slots")
        if msg.kind == "end":
            self._ended(msg, before[msg.about[0]])
        elif msg.kind == "give-up":
            need(not is_held, "P-e", f"{msg.about[0]} given up while {holder} holds the pool")
            self.cover("attempt given up")
        elif msg.kind == "lease" and before[_LEASE] is not None:
            need(holder == sender or not is_held, "P-d", f"{sender} took the pool from {holder}")
            self.cover(f"lease moved with attempts: {msg.about}", bool(truth.of["attempt"]))
            if (now := truth.get(_LEASE)) is not None and not now.record.node:
                self.stranded.update(truth.of["attempt"])
        super().judge(msg, before)

    def _ended(self, msg: Msg, attempt: Entry | None) -> None:
        key, _, outcome = msg.about
        assert attempt is not None
        is_adopted = pool_lease.is_adopted(self.store.truth, attempt)
        self.cover(f"adopted attempt {outcome}", is_adopted)
        if self.hosts[msg.node].exits.get(key):
            self.unarchived.add((msg.node, key))
        if outcome not in ("succeeded", "failed") and key not in self.stranded:
            is_running = any(key == each for _, each in self._running())
            need(not is_running, "P-f", f"{key} ended as {outcome} while it runs")
            is_lost = key in self.vanished or key not in self.spawned
            need(outcome != "lost" or is_lost, "P-f", f"{key} was lost, but not by the pool")

    # -- the faults stop

    def settle(self, r: random.Random) -> None:
        self.frozen.clear()
        staying = [node for node in self.nodes if node.me not in self.gone]
        if not any(self.places[node.me] for node in staying):
            self.restart_with(staying[0], "a")
        super().settle(r)

    def _round(self, turn: int, r: random.Random) -> None:
        for connection in self.connections:
            connection.is_stalled = False
        for node, host in zip(self.nodes, self.hosts, strict=True):
            if node.up and node.me not in self.gone:
                node.lease(has_problem=False)
            for y in range(len(host.pooled) + 1 if host.alive else 0):
                host.work(y)
        for _ in range(sum(len(each.queue) for each in self.connections) * 3):
            self._on_request(r.randrange(99), 0, 0)
        self._on_exit(0, 0, r.randrange(5))
        super()._round(turn, r)

    def _quiet(self) -> bool:
        return super()._quiet() and not self._left_in_pool()

    def _left_in_pool(self) -> list[str]:
        """Only a holder removes strays, and only at its own place."""
        staying = (node for node in self.nodes if node.me not in self.gone)
        return [key for node in staying if node.epoch for key in self.engines[node.place].tasks]

    def _nothing_left(self) -> None:
        super()._nothing_left()
        need(not self._left_in_pool(), "P-c", f"left in the pool: {self._left_in_pool()}")
        unarchived = [each for each in self.unarchived if each[0] not in self.gone]
        need(not unarchived, "P-h", f"logs were lost: {unarchived}")
