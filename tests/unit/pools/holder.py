"""A node that holds the pool `big`: the product's actors, and job supervisors in memory."""

from __future__ import annotations

from functools import partial

import msgspec

from actors import addresses
from actors.core.cluster.peers import Peers
from actors.core.job import task_set
from actors.core.placement import NodeCapacity
from actors.core.scheduling.explain import explain
from actors.core.store.txn import Txn
from actors.core.supervisor import attempt_registry as registry
from actors.core.supervisor.pools.settings import PoolSettings
from actors.core.supervisor.supervisor_protocol import (
    VERSION,
    Configure,
    ExitRecord,
    Hello,
    PoolStatus,
)
from actors.errors import NotFound
from actors.execution.agent import NodeAgent
from actors.execution.pool_link import PoolLink
from actors.execution.supervisor_link import IdleExit, LinkLost, SupervisorLink
from actors.model import keys
from actors.model.codec import encode
from actors.model.node import NodeRecord
from actors.model.pool import PoolLease
from actors.model.spec import Placement
from actors.runtime import LoopActor, Reply, SimHost, Tell, handles
from actors.store.replica import Nudge, SubmitTxn, Subscribe
from actors.store.wakeups import Grown
from tests.support.slots import new_slot
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.scheduling import new_scheduler

GIB = 2**30
UPKEEP_S = 3600
BIG = Placement(pool="big")


class Replica(LoopActor):
    """Commits at once, and notifies its subscribers."""

    mailbox_limit = 10_000

    def __init__(self, state):
        super().__init__()
        self._state, self._subscribers = state, {}

    @handles(Subscribe)
    def subscribe(self, message, context):
        self._subscribers[context.sender] = True

    @handles(SubmitTxn)
    def submit(self, message, context):
        return [Reply(context.reply, self._state.apply(message.txn)), *self.nudge(None, None)]

    @handles(Nudge)
    def nudge(self, message, context):
        return [Tell(each, Nudge()) for each in self._subscribers]

    @handles(Grown)
    def grown(self, message, context):
        return None


def _registry(instance):
    return registry.AttemptRegistry(instance=instance, boot_id="b", cgroup="none", pid=1)


class Supervisor:
    """A port to the product's registry. Its attempts start and end when the test says so."""

    def __init__(self, host, executor):
        self._tell = partial(host.tell, addresses.supervisor(executor))
        self._registry = _registry("s")
        self.links = self.exits = 0
        self.launches, self.configured = {}, []

    def open(self):
        self.links += 1
        self._registry.disconnected(self.links - 1)
        self.send(Hello(VERSION, NODE, 1))

    def send(self, frame):
        self._do(self._registry.receive(self.links, frame, 0))

    def release(self):
        """Exit at once, which is the worst case. The next link meets another instance."""
        assert not self.launches
        self.exits += 1
        self._registry = _registry(f"s{self.exits}")

    def claim_to_be(self, **fields):
        """Introduce itself like a supervisor of another release on the next link."""
        self._registry._welcome = msgspec.structs.replace(self._registry._welcome, **fields)

    def break_link(self):
        self._registry.disconnected(self.links)
        self._tell(LinkLost())

    def report(self, *status):
        self._do(self._registry.pool_is(PoolStatus(*status)))

    def wait(self, attempt, text):
        self._do(self._registry.waits(attempt, text))

    def start(self, attempt):
        self._do(self._registry.spawned(attempt, 0, 0, 0))

    def end(self, attempt, reason="exit", **fields):
        code = 0 if reason == "exit" else None
        self._do(self._registry.ended(attempt, ExitRecord(reason=reason, code=code, **fields)))

    def _do(self, effects):
        for effect in effects:
            match effect:
                case registry.Send():
                    self._tell(effect.frame)
                case registry.Spawn():
                    self.launches[effect.attempt] = effect.launch
                case registry.Forget():
                    del self.launches[effect.attempt]
                case Configure():
                    self.configured.append(effect)


class Holder:
    """It has one slot, one core, 1 GiB of memory and no GPU. `settings` are those of its pool."""

    def __init__(self, *, is_reached=True, is_unused=False, may_exit=False, **settings):
        self._is_unused, self._may_exit = is_unused, may_exit
        self.given, self.host = Given(), SimHost(1)
        self.state, self.secrets = self.given.state, {}
        written = {"ray": {"address": "http://head:8265"}} | settings
        self._settings = msgspec.convert(written, PoolSettings)
        self.pool, self.local = Supervisor(self.host, "pool/big"), Supervisor(self.host, "command")
        lease = PoolLease(NODE, self._settings.place, 0)
        self.given.commit(Txn((), ((keys.pool("big"), encode(lease)),)))
        for address in (addresses.REPLICA, addresses.WAKEUPS):
            self.host.spawn(partial(Replica, self.state), address)
        self._start()
        if is_reached:
            self.pool.report("", "", "Ray 2")
        self.settle()

    def _start(self):
        self.link = PoolLink(
            self.pool,
            self.state,
            name="big",
            settings=self._settings,
            cluster=lambda: "c1",
            open_secret=self._open_secret,
        )
        total = NodeCapacity(NODE, 1, 1, 1000, 1000, GIB, GIB, frozenset(), name="first")
        self.scheduler = new_scheduler(
            self.state, Peers(NODE), total=total, add_slot=self._add_slot
        )
        agent = NodeAgent(
            self.state,
            peers=Peers(NODE),
            describe=lambda: NodeRecord("first"),
            next_incarnation=lambda: self.state.revision,
            job_types=("command",),
            pools=("big",),
        )
        self._actors = [addresses.pool("big"), addresses.supervisor("command")]
        self._actors += [addresses.SCHEDULER, addresses.AGENT]
        idle_exit = IdleExit(self.local.release, UPKEEP_S) if self._may_exit else None
        local = SupervisorLink(self.local, "command", lambda: self._is_unused, idle_exit)
        actors = (self.link, local, self.scheduler, agent)
        for address, actor in zip(tuple(self._actors), actors, strict=True):
            self.host.spawn(lambda actor=actor: actor, address)

    def _add_slot(self, index):
        slot = partial(new_slot, self.state, NODE, index=index, name="first")
        self.host.spawn(slot, addresses.slot(index))
        self._actors.append(addresses.slot(index))

    def _open_secret(self, name):
        if name not in self.secrets:
            raise NotFound(f"there is no secret {name}", remedy=f"`jobctl secret put {name}`")
        return self.secrets[name]

    def restart(self):
        """Replace the node's actors. The job supervisors continue."""
        for address in self._actors:
            self.host.crash(address)
        self._start()
        self.settle()

    def pass_time(self, seconds=0.1):
        self.host.tell(addresses.REPLICA, Nudge())
        self.host.run_for(seconds)
        self.given.now = self.host.clock.now_ms()

    def settle(self, seconds=0.1):
        """Let time pass, and check that no actor has failed."""
        self.pass_time(seconds)
        assert not [row.address for row in self.host.inspect() if row.last_error]

    def submit(self, placement=BIG, **spec):
        job_id = self.given.accept(argv=("true",), placement=placement, **spec)
        while spec.get("tasks") and (txn := task_set.advance(self.state, job_id, self.given.now)):
            self.given.commit(txn)
        self.settle()
        return job_id

    def reasons(self, job_id):
        """Return the messages of a job's explanation, by code."""
        found = explain(self.state, job_id, self.scheduler.rooms, self.given.now)
        return {reason["code"]: reason["message"] for reason in found["reasons"]}

    @property
    def session(self):
        return self.state.get(keys.session(NODE)).revision

    @property
    def room(self):
        return self.scheduler.room.pools["big"]
