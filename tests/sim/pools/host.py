"""The job supervisor of a pool: the product's own registry, and a model of the runner."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from actors.core.job import HeldAttempt
from actors.core.job.finish import LOST
from actors.core.supervisor import attempt_registry as registry
from actors.core.supervisor.supervisor_protocol import (
    VERSION,
    Configure,
    ExitRecord,
    Held,
    Hello,
    Kill,
    LetGo,
    NodeFrame,
    Start,
)
from tests.sim.jobs.host import ENDINGS, Host
from tests.sim.pools.engines import Connection

if TYPE_CHECKING:
    from tests.sim.pools.world import PoolWorld

_ENDINGS = ENDINGS | {"lost": LOST}


@dataclass
class Pooled:
    """An unfinished attempt. Its `phase` on this connection is `new`, `asked` or `attached`."""

    is_adopted: bool
    phase: str = "new"
    stop: str = ""


class PoolHost(Host):
    """`exits` and `handed` are on disk; everything else ends with the supervisor."""

    world: PoolWorld

    def __init__(self, world: PoolWorld, me: int) -> None:
        self.world, self.me, self.number, self.incarnation, self.hello = world, me, 0, 0, 0
        self.exits: dict[str, ExitRecord | None] = {}  # of all registered attempts
        self.handed: dict[str, int] = {}  # to which instance of the pool
        self.connection: Connection | None = None
        self.restart()

    def restart(self) -> None:
        self.number += 1
        self.alive, self.chan = True, []
        self.registry = registry.AttemptRegistry(
            instance=self.instance, boot_id="", cgroup="none", pid=0
        )
        for key, exit_record in self.exits.items():
            self.registry.adopt(key, 0, exit_record)
        self._let_go()

    def supervisor_dies(self, z: int) -> None:
        self.world.say(f"supervisor {self.instance} dies")
        self.alive, self.chan = False, []
        self._let_go()

    def power_loss(self) -> None:
        """The spool is not synced, so it may be lost."""
        self.supervisor_dies(0)
        self.world.unarchived -= {(self.me, key) for key in self.exits}
        self.exits, self.handed = {}, {}

    @property
    def regs(self) -> dict[str, Held]:
        return {held.attempt: held for held in self.registry.listing().held}

    def held(self, key: str) -> HeldAttempt | None:
        held = self.regs.get(key)
        if held is None:
            return None
        ending = _ENDINGS[held.exit.detail] if held.exit is not None else None
        return HeldAttempt("left" if held.is_left else held.state, ending)

    # -- frames

    def greet(self, proc: int) -> None:
        """A node process connects. The frames of its predecessor are refused from now on."""
        self.registry.receive(proc, Hello(VERSION, "n", proc), 0)

    def take_frame(self, y: int = 0) -> None:
        proc, frame = self.chan.pop(0)
        is_letting_go = isinstance(frame, LetGo) and proc == self.registry.owner
        if is_letting_go and "let_go_drops_exits" in self.world.flags:
            self.registry._held.clear()
            self.exits.clear()
        planted = {Start: "abandoned_started", Kill: "abandoned_killed"}.get(type(frame))
        if planted in self.world.flags:
            self.registry._abandoned.clear()
        self._do(self.registry.receive(proc, frame, 0))

    def send(self, proc: int, frame: NodeFrame) -> None:
        if (proc, frame) not in self.chan or isinstance(frame, Configure | LetGo):
            self.chan.append((proc, frame))

    def _do(self, effects: list[Any]) -> None:
        for effect in effects:
            match effect:
                case registry.Register(key):
                    self.exits[key] = None
                case registry.Spawn(key, launch) | registry.Continue(key, launch):
                    self.pooled[key] = Pooled(launch.pool is None or launch.pool.is_adopted)
                    self.kept.add(key)
                case registry.Terminate(key, reason):
                    self.pooled[key].stop = reason
                case registry.Record(key, record):
                    how = record.kill_reason or record.detail
                    self.exits[key] = ExitRecord(reason="exit", detail=how, ended_ms=0)
                    self.registry.adopt(key, 0, self.exits[key])
                case registry.Forget(key):
                    self._forget(key)
                    self.kept.discard(key)
                    if self.connection is not None:
                        self.connection.ask("forget", key)
                case registry.Abandon(abandoned):
                    self._let_go()
                    for key in abandoned:
                        self._forget(key)
                case Configure():
                    self._configure(effect)

    def _forget(self, key: str) -> None:
        self.exits.pop(key, None)
        self.handed.pop(key, None)

    def _let_go(self) -> None:
        self.disconnect()
        self.config: tuple[int, str] | None = None
        self.pooled: dict[str, Pooled] = {}
        self.kept: set[str] = set()

    def _configure(self, frame: Configure) -> None:
        self.kept = set() if "sweep_ignores_store" in self.world.flags else set(frame.attempts)
        if self.config != (frame.epoch, frame.cluster):
            self.config = (frame.epoch, frame.cluster)
            self.disconnect()
            for pooled in self.pooled.values():
                pooled.is_adopted |= "starts_in_new_epoch" not in self.world.flags

    # -- the pool

    def work(self, y: int) -> None:
        """Take the runner's next step: connect, sweep, or ask about one attempt."""
        if self.config is None:
            return
        if self.connection is None:
            epoch, place = self.config
            self.connection = Connection(self.world.engines[place], epoch, self)
            self.connection.ask("hello")
            self.world.connections.append(self.connection)
        elif self.pool_instance is not None:
            turn = y % (len(self.pooled) + 1)
            if turn < len(self.pooled):
                self._follow(self.connection, sorted(self.pooled)[turn])
            elif "no_sweep" in self.world.flags:
                self.is_swept = True
            else:
                self.connection.ask("list")

    def _follow(self, connection: Connection, key: str) -> None:
        pooled, instance = self.pooled[key], self.pool_instance
        assert instance is not None
        if pooled.phase == "new":
            is_unsent = key not in self.handed or self.handed[key] == instance != 0
            may_start = is_unsent and not pooled.is_adopted and not pooled.stop
            self.handed.setdefault(key, instance)
            pooled.phase = "asked"
            connection.ask("attach", key, may_start)
        elif pooled.phase == "attached":
            if pooled.stop:
                connection.ask("kill", key, pooled.stop)
            connection.ask("look", key)

    def disconnect(self) -> None:
        if self.connection is not None:
            self.connection.host = None
        self.connection, self.pool_instance, self.is_swept = None, None, False

    def connected(self, instance: int) -> None:
        self.pool_instance = instance
        self.is_swept = "claims_before_sweep" in self.world.flags
        for pooled in self.pooled.values():
            pooled.phase = "new"

    def listed(self, uids: dict[str, int]) -> None:
        assert self.connection is not None
        strays = [key for key in uids if key not in self.kept and key not in self.pooled]
        for key in strays:
            self.world.cover("stray swept")
            self.connection.ask("forget", key, uids[key])
        self.is_swept |= not strays

    def attached(self, key: str, _state: str) -> None:
        if key in self.pooled:
            self.pooled[key].phase = "attached"

    def ended(self, key: str, state: str) -> None:
        if self.pooled.pop(key, None) is not None:
            self._do(self.registry.ended(key, ExitRecord(reason="exit", detail=state, ended_ms=0)))

    def spawn(self, y: int) -> None:
        """Nothing runs on this machine."""

    def exit(self, y: int, z: int) -> None:
        """Nothing runs on this machine."""
