"""The two kinds of pools, as seen through requests that can take any time to arrive.

A `Gateway` serves one connection at a time, in order, and refuses older epochs. `Pods` has no such
fence: it carries out any request, in any order, and a holder can only read the newest epoch.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from tests.sim.pools.host import PoolHost
    from tests.sim.pools.world import PoolWorld


@dataclass
class Task:
    """An attempt in the pool: `gated`, then `run`, then `ok`, `fail` or the reason of its kill."""

    state: str
    epoch: int  # of the holder that created it
    uid: int


class Request(NamedTuple):
    op: str
    key: str = ""
    argument: Any = None


@dataclass(eq=False)
class Connection:
    """Its requests still arrive after it is closed, but then nobody hears the answers."""

    engine: Engine
    epoch: int
    host: PoolHost | None
    queue: list[Request] = field(default_factory=list)
    is_stalled: bool = False

    def ask(self, op: str, key: str = "", argument: Any = None) -> None:
        if (op, key, argument) not in self.queue:
            self.queue.append(Request(op, key, argument))

    def answer(self, event: str, *arguments: Any) -> None:
        if self.host is not None:
            getattr(self.host, event)(*arguments)


class Engine:
    """What both kinds of pools do alike."""

    is_ordered = True

    def __init__(self, world: PoolWorld) -> None:
        self.world, self.epoch, self.instance = world, 0, 0
        self.tasks: dict[str, Task] = {}
        self.denied: set[str] = set()  # attempts that a holder was told are not here

    def take(self, connection: Connection, request: Request) -> None:
        self.world.say(f"pool: {request.op} {request.key} from epoch {connection.epoch}")
        getattr(self, f"_{request.op}")(connection, request.key, request.argument)

    def lose(self, key: str) -> None:
        """A worker dies, and the pool has no trace of its task."""
        self.world.say(f"the pool loses {key}")
        self.world.vanished.add(key)
        del self.tasks[key]

    def _hello(self, connection: Connection, _key: str, _argument: None) -> None:
        if connection.epoch >= self.epoch:
            self.epoch = connection.epoch
            connection.answer("connected", self.instance)

    def _create(self, connection: Connection, key: str) -> Task:
        task = self.tasks[key] = Task("gated", connection.epoch, self.world.next_uid())
        return task

    def _run(self, connection: Connection, key: str) -> None:
        self.world.runs(self, connection, key)
        self.tasks[key].state = "run"

    def _look(self, connection: Connection, key: str, _argument: None = None) -> None:
        task = self.tasks.get(key)
        state = "lost" if task is None or task.state == "gated" else task.state
        if state == "lost" and connection.host is not None:
            self.denied.add(key)
        connection.answer("attached" if state == "run" else "ended", key, state)

    def _kill(self, _connection: Connection, key: str, reason: str) -> None:
        if key in self.tasks and self.tasks[key].state == "run":
            self.tasks[key].state = reason

    def _forget(self, _connection: Connection, key: str, uid: int | None) -> None:
        task = self.tasks.get(key)
        if task is not None and uid in (None, task.uid):
            self.world.forgets(key, task)
            del self.tasks[key]

    def _list(self, connection: Connection, _key: str, _argument: None) -> None:
        newest = 1 << 30 if "sweep_ignores_epochs" in self.world.flags else connection.epoch
        listed = {key: task.uid for key, task in self.tasks.items() if task.epoch <= newest}
        connection.answer("listed", listed)


class Gateway(Engine):
    """Like JobD's gateway on Ray. A restart ends all tasks and forgets the epoch."""

    def __init__(self, world: PoolWorld) -> None:
        super().__init__(world)
        self.instance = world.next_uid()
        self._greeted: list[Connection] = []

    def restart(self) -> None:
        for key in list(self.tasks):
            self.lose(key)
        self.epoch, self.instance, self._greeted = 0, self.world.next_uid(), []
        self.denied.clear()

    def take(self, connection: Connection, request: Request) -> None:
        served = self._greeted if "gateway_unfenced" in self.world.flags else self._greeted[-1:]
        if request.op == "hello" or connection in served:
            super().take(connection, request)
        else:
            self.world.cover("request of a former holder refused", connection.epoch < self.epoch)
            connection.answer("disconnect")

    def _hello(self, connection: Connection, key: str, argument: None) -> None:
        if connection.epoch >= self.epoch:
            self._greeted.append(connection)
        super()._hello(connection, key, argument)

    def _attach(self, connection: Connection, key: str, may_start: bool) -> None:
        if key not in self.tasks and may_start:
            self._create(connection, key)
            self._run(connection, key)
        self._look(connection, key)


class Pods(Engine):
    """Like Kubernetes. A Pod is created gated, and released by its UID after reading the epoch."""

    is_ordered = False

    def _attach(self, connection: Connection, key: str, may_start: bool) -> None:
        task, flags = self.tasks.get(key), self.world.flags
        if task is None and may_start:
            task = self._create(connection, key)
            if "pod_not_gated" in flags:
                self._run(connection, key)
        if task is None or task.state != "gated":
            self._look(connection, key)
        elif may_start or "adopter_releases" in flags:
            if connection.host is not None:
                connection.ask("release" if "epoch_unread" in flags else "check", key, task.uid)
        else:
            self.world.cover("gated Pod found by an adopter")
            if connection.host is not None:
                connection.ask("drop", key, task.uid)

    def _check(self, connection: Connection, key: str, uid: int) -> None:
        self.world.cover("Pod of a former holder stays gated", self.epoch > connection.epoch)
        if self.epoch == connection.epoch and connection.host is not None:
            connection.ask("release", key, uid)

    def _release(self, connection: Connection, key: str, uid: int) -> None:
        if self._is_gated(key, uid):
            self._run(connection, key)
        self._look(connection, key)

    def _drop(self, connection: Connection, key: str, uid: int) -> None:
        """Delete a Pod, on the condition that it is still gated."""
        if self._is_gated(key, uid):
            del self.tasks[key]
        self._look(connection, key)

    def _is_gated(self, key: str, uid: int) -> bool:
        task = self.tasks.get(key)
        return task is not None and (task.state, task.uid) == ("gated", uid)
