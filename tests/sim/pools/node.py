"""A node that may hold the pool. Leases, claims and slots are the product's own decisions."""

from __future__ import annotations

from typing import TYPE_CHECKING

from actors.core import job as jobs
from actors.core.cluster import node_state, pool_lease
from actors.core.cluster.availability import cordoned
from actors.core.job.stopping.stop_reasons import DRAINED
from actors.core.store.txn import Txn
from actors.core.supervisor.launch import InPool, Launch
from actors.core.supervisor.pools.settings import PoolSettings
from actors.core.supervisor.supervisor_protocol import Ack, Configure, Kill, LetGo, Start
from actors.model import keys
from actors.model.node import NodeProfile, NodeRecord
from actors.model.resources import Resources
from tests.sim.jobs.node import SLOTS, Node

if TYPE_CHECKING:
    from tests.sim.pools.host import PoolHost
    from tests.sim.pools.world import PoolWorld

POOL = "big"
_SETTINGS = PoolSettings()


class PoolNode(Node):
    """`place` is in the configuration that the process has read when it started."""

    world: PoolWorld
    host: PoolHost

    def boot(self) -> None:
        super().boot()
        self.place = self.world.places[self.me]
        self.told: tuple[int, int, int] | None = None  # supervisor, session and epoch

    @property
    def epoch(self) -> int:
        return pool_lease.held_epoch(self.view, POOL, self.name, self.place)

    @property
    def is_linked(self) -> bool:
        """Whether the supervisor knows the epoch, and has listed its attempts since then."""
        host = self.host
        is_told = self.told == (host.number, self.number, self.epoch)
        on_its_way = any(isinstance(frame, Configure | LetGo) for _, frame in host.chan)
        return self.number > 0 and host.alive and is_told and not on_its_way

    def agent(self, z: int) -> None:
        super().agent(z)
        if self.number <= 0:
            return
        pools = {POOL: self.place} if self.place else {}
        said = NodeRecord(self.name, profile=NodeProfile(0, Resources(), (), pools=pools))
        txn = node_state.describe(self.view, self.name, said, now_ms=self.world.now)
        self.submit("describe", self.name, txn, keys.node(self.name))
        self._configure()

    def _configure(self) -> None:
        host, epoch = self.host, self.epoch
        if self.told == (host.number, self.number, epoch):
            return
        self.told = (host.number, self.number, epoch)
        host.greet(self.proc)
        frame = Configure(
            cluster=self.place or "",
            pool=POOL,
            settings=_SETTINGS,
            epoch=epoch,
            attempts=tuple(pool_lease.attempts_in(self.view, POOL)),
        )
        host.send(self.proc, frame if epoch else LetGo())

    def lease(self, has_problem: bool) -> None:
        """Submit the next move at once. The delays only spare conflicts and needless moves."""
        if self.number <= 0:
            return
        place, known = self.place, self.view.get(keys.pool(POOL))
        me = pool_lease.Standing(self.name, place, has_problem)
        move = pool_lease.next_move(self.view, POOL, me, self.world.now)
        if move is None and "any_place" in self.world.flags and place and known is not None:
            move = pool_lease.next_move(_WithoutAttempts(self.view), POOL, me, self.world.now)
        if move is not None:
            self.submit("lease", move.cause, move.txn, keys.pool(POOL))

    # -- slots

    def slot(self, z: int) -> None:
        if not self.is_linked:
            return
        view, host = self.view, self.host
        for key in sorted({*view.of["attempt"], *host.regs}):
            held = host.held(key)
            action = jobs.slot_action(
                view, key, held, host.instance, now_ms=self.world.now, epoch=self.epoch
            )
            self._carry_out(key, self.world.bugs.action(view, key, held, action))

    def _carry_out(self, key: str, action: jobs.SlotAction) -> None:
        match action:
            case jobs.SendStart(adopts):
                launch = Launch(argv=(), pool=InPool(is_adopted=adopts))
                self.host.send(self.proc, Start(key, 0, launch))
            case jobs.SendKill(reason):
                self.host.send(
                    self.proc, Kill(key, "drained" if reason == DRAINED else "killed", 0)
                )
            case jobs.SendAck():
                self.world.unarchived.discard((self.me, key))
                self.host.send(self.proc, Ack(key))
            case jobs.Finish(ending):
                txn = jobs.finish(self.view, key, ending, now_ms=self.world.now, rand=0.0)
                self._submit_end("end", key, ending.outcome, txn)

    def _home_of_attempt(self, key: str) -> None:
        txn = jobs.due(self.view, key, now_ms=self.world.now, rand=0.0, describe_call=str)
        self._submit_end("give-up", key, "lost", txn)

    # -- scheduler

    def schedule(self, y: int) -> None:
        view, host = self.view, self.host
        if not (self.is_linked and self.epoch and host.is_swept) or cordoned(view, self.name):
            return
        claims = [flight for flight in self.flight.values() if flight.msg.kind == "claim"]
        records = {
            **view.of["task"],
            **{k: e for k, e in view.of["job"].items() if e.record.tasks == 1},
        }
        ready = sorted(key for key, entry in records.items() if entry.record.state == "pending")
        if not ready or len(view.of["attempt"]) + len(claims) >= SLOTS:
            return
        key = ready[y % len(ready)]
        _, job_id, *rest = key.split("/")
        index = int(rest[0]) if rest else 0
        txn = jobs.claim(
            view,
            job_id,
            index,
            node=self.name,
            session_revision=self.number,
            slot=0,
            supervisor=host.instance,
            pool=POOL,
            epoch=self.epoch,
            now_ms=self.world.now,
            free_port=lambda: 0,
        )
        if isinstance(txn, Txn):
            attempt = keys.attempt(job_id, index, records[key].record.n + 1)
            self.submit("claim", attempt, txn, f"{job_id}/{index}")

    def submit_job(self, j: int, z: int) -> None:
        super().submit_job(j, 1)  # never with its claim


class _WithoutAttempts:
    """Planted: a view in which a pool seems to have no attempts."""

    def __init__(self, view):
        self.get, self._scan = view.get, view.scan

    def scan(self, prefix):
        return iter(()) if prefix == keys.ATTEMPTS else self._scan(prefix)
