"""A whole node on the shared order: all its actors, unmodified, and the machine that outlives them.

Put together as the wiring does it. What is simulated is what is below the ports, as in
`tests/sim/node`, and consensus, whose place the shared order takes.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from functools import partial
from types import SimpleNamespace
from typing import Any, cast

from actors import addresses
from actors.cluster.detector import Detector, NodeReport
from actors.cluster.peer_door import PeerDoor
from actors.controllers.broadcasts import BroadcastHome
from actors.controllers.evictor import Evictor
from actors.controllers.health import HealthWatch
from actors.controllers.hooks import Answer, Hooks, OutgoingAlert
from actors.controllers.jobs import JobHome
from actors.controllers.pipeline_run import PipelineRun
from actors.controllers.runs import RunHome
from actors.controllers.schedules import ScheduleHome
from actors.controllers.task_set import TaskSet
from actors.controllers.triggers import Triggers
from actors.controllers.wanted_nodes import WantedNodes
from actors.core.cluster.absence import profile_of
from actors.core.cluster.peers import Peers
from actors.core.gpu.load import GpuLoad
from actors.core.history.history import NodeSample
from actors.core.job.outages.local_stops import LocalStops
from actors.core.ownership.homes import Homes
from actors.core.placement import NodeCapacity
from actors.core.security.fetch_port import Outgoing
from actors.core.server.stopping import Served
from actors.core.store.level import level_of
from actors.core.store.state import State
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.core.timing.cluster_clock import ClusterClock
from actors.execution.agent import NodeAgent
from actors.execution.assembly import assemble
from actors.execution.local_stop_keeper import LocalStopKeeper
from actors.execution.parent import Execution
from actors.execution.results.run_log import RunLog
from actors.execution.supervisor_link import LinkLost, SupervisorLink
from actors.history.recorder import History
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.gpu import Card
from actors.model.level import FLOOR
from actors.model.node import NodeRecord
from actors.runtime.engine.actor import Behaviour
from actors.store.event_bus import EventBus
from actors.store.wakeups import Wakeups
from jobd.node.config import Config
from jobd.node.wiring.actors import PinnedActors
from jobd.node.wiring.gate import Gate
from jobd.node.wiring.inspector import NodeInspector
from tests.sim.cluster.door import Door
from tests.sim.cluster.host import ClusterHost, at
from tests.sim.cluster.shared_order import SharedOrder, SharedReplica
from tests.sim.cluster.tempo_order import TempoOrder
from tests.sim.node.history import SimHistory, SimHistoryPort
from tests.sim.node.job_files import SimJobLogs, SimOutputs
from tests.sim.node.receiver import SimReceiver
from tests.sim.node.supervisor import SimPort, SimSupervisor
from tests.support.gpu_readings import Readings
from tests.support.slots import new_slot

SLOTS = 2
INTERVAL_MS = 1_000
TIMEOUT_MS = 5_000
_IDLE_S = 60.0


def _give_up(error: Exception) -> None:
    raise error


class Machine:
    """What outlives the processes of a node. `process` is the present one."""

    level = SCHEMA  # the value schema that its node says it reads
    watches_health = False
    has_gate = False
    is_worker = False  # only by its record, since the shared order has no learners

    def __init__(self, host: ClusterHost, order: SharedOrder, name: str, seed: int) -> None:
        self.host = host
        self.order = order
        self.name = name
        self.rng = random.Random(f"{seed}/machine {name}")
        self.clock = host.machine_clock(name)
        self.spawned: Callable[[str, str], None] = lambda _, __: None
        self.supervisor = SimSupervisor(host, self.rng, self._spawned, self._forgotten)
        self.job_logs = SimJobLogs(self.supervisor.spool)
        self.outputs = SimOutputs(self.supervisor.spool)
        self.history = SimHistory()
        self.incarnation = 0
        self.lives = 0
        self.stops = LocalStops()
        self.gpu_load: GpuLoad = "none"
        self.cards: tuple[Card, ...] = ()
        self.wait_when_away_ms = 0
        self.schedules = False  # whether its processes fire any
        self.receiver: SimReceiver | None = None  # of hooks; with one its processes act on events
        self.drops_events = False  # whether the next process begins without those of the past
        self.late_s: list[float] = []  # how late those that fired here were
        self.probe: Callable[[Process, Served], None] = lambda _, __: None  # of its servers
        self.process: Process | None = None

    def _spawned(self, attempt: str) -> None:
        self.spawned(self.name, attempt)

    def _forgotten(self, attempt: str, ends: ExitRecord) -> None:
        """Nothing is asked of it here: a node alone is tried for that."""

    def save_stops(self, stops: LocalStops) -> None:
        self.stops = stops

    def next_incarnation(self) -> int:
        self.incarnation += 1
        return self.incarnation

    def boot(self) -> Process:
        """Start the next process."""
        assert self.process is None, "one process at a time"
        self.lives += 1
        self.process = Process(self)
        return self.process

    def suspend(self, duration_s: float, *, offline_s: float = 6.0) -> None:
        """Sleep with all jobs. The links return `offline_s` after the machine has woken."""
        self.host.suspend(self.name, duration_s, offline_s=offline_s)
        self.supervisor.sleep(duration_s)

    def crash(self, *, power: bool = False) -> None:
        """Kill -9 of the process; with `power` of the job supervisor and its jobs too."""
        if self.process is not None:
            self.host.crash(at(self.name, "/"))
            self.host.pause(self.name, 0)
            self.order.up.discard(self.name)
            self.process.kill()
            self.process = None
        if power:
            self.supervisor.lose_power()


class Process:
    """One process of a node."""

    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self.name = name = machine.name
        self.host = host = machine.host
        self._actors = PinnedActors(cast(Any, SimpleNamespace(spawn=self._spawn_here)))
        self._spawn = self._actors.spawn
        self.state, self._bus, self._start_order = self._order()
        self.peers = Peers(name, machine.order.voters)
        self.gate: Any = SimpleNamespace(waits_for="", follow_level=lambda: None)
        if machine.has_gate:
            self.gate = Gate(host, self.state, name, _give_up, at(name, "/").removesuffix("/"))
        self._clock = ClusterClock(machine.clock, name, wait_ms=TIMEOUT_MS)
        self.served: dict[str, Served] = {}
        host.set_clock(name, self._clock)
        self._port = SimPort(
            machine.supervisor,
            lambda: (name, machine.incarnation),
            lambda frame: host.tell(at(name, addresses.supervisor("command")), frame),
            lambda: host.tell(at(name, addresses.supervisor("command")), LinkLost()),
        )
        self._history = SimHistoryPort(
            machine.history,
            host,
            machine.rng,
            lambda answer: host.tell(at(name, addresses.HISTORY), answer),
        )
        self._start()

    def actor(self, address: str) -> Any:
        """The present instance of an actor."""
        return self._actors.get(address, Behaviour)

    @property
    def is_ready(self) -> bool:
        agent: NodeAgent = self.actor(addresses.AGENT)
        return not agent.waits_for and level_of(self.state) >= FLOOR

    def kill(self) -> None:
        self._port.kill()
        self._history.kill()
        self.door.loop.kill()

    # -- the actors, as in the wiring

    def _order(self) -> tuple[State, EventBus, Callable[[], None]]:
        """Return the state, the event bus, and what spawns the actors that order transactions."""
        order, machine, name = self.machine.order, self.machine, self.name
        if isinstance(order, TempoOrder):
            drops, machine.drops_events = machine.drops_events, False
            life = machine.next_incarnation()
            return order.start(self._spawn, name, life, drops_events=drops)
        state = State()

        def replica() -> SharedReplica:
            return SharedReplica(order, state, node=name, life=machine.lives)

        bus = EventBus(0, [], observe=_ignore)
        return state, bus, lambda: self._spawn(addresses.REPLICA, replica)

    def _start(self) -> None:
        machine, state, name = self.machine, self.state, self.name
        homes = Homes(state, self.peers)
        self._spawn(addresses.EVENT_BUS, lambda: self._bus)
        self._start_order()
        self._spawn(addresses.WAKEUPS, lambda: Wakeups(state))
        self._spawn(
            addresses.RUN_LOG,
            lambda: RunLog(machine.job_logs, machine.outputs, on_output=lambda _: None),
        )
        self.host.entities(
            at(name, addresses.task_set("")),
            lambda address: TaskSet(state, keys.last(address), homes),
            idle_s=_IDLE_S,
        )
        self._spawn(
            addresses.HISTORY,
            lambda: History(state, self._history, self._sample, donors=lambda: ()),
        )
        self._start_execution()
        self._spawn(addresses.HOME, lambda: JobHome(state, self.peers, rooms=lambda: ()))
        self._spawn(addresses.EVICTOR, lambda: Evictor(state, self.peers))
        self.host.entities(
            at(name, addresses.pipeline_run("")),
            lambda address: PipelineRun(state, keys.last(address), homes),
            idle_s=_IDLE_S,
        )
        self._spawn(
            addresses.WANTED_NODES,
            lambda: WantedNodes(state, self.peers, lambda: self.actor(addresses.SCHEDULER).samples),
        )
        self._spawn(addresses.RUNS, lambda: RunHome(state, self.peers))
        self._spawn(
            addresses.BROADCASTS,
            lambda: BroadcastHome(
                state,
                self.peers,
                rooms=lambda: self.actor(addresses.SCHEDULER).rooms,
                query=lambda key, query: None,
            ),
        )
        if machine.schedules:
            self._spawn(
                addresses.SCHEDULES, lambda: ScheduleHome(state, self.peers, machine.late_s.append)
            )
        if machine.watches_health:
            self._spawn(
                addresses.HEALTH,
                lambda: HealthWatch(
                    state, self.peers, lambda: self.actor(addresses.SCHEDULER).rooms, dict
                ),
            )
        self.door = self._open_door()
        if machine.receiver is not None:
            self._start_events(machine.receiver)

    def _open_door(self) -> Door:
        machine = self.machine
        inspector = NodeInspector(
            self._actors,
            self.state,
            cast(Any, None),
            cast(Any, machine),  # which knows its incarnation
            name=self.name,
            config=Config(),
            clock=self._clock,
            peers=self.peers,
            gate=self.gate,
        )
        return Door(
            self.host,
            self.state,
            self.peers,
            inspector,
            clock=self._clock,
            rng=machine.rng,
            outputs=machine.outputs,
            failure_timeout_ms=TIMEOUT_MS,
            local_stops=self.local_stops,
        )

    def _start_events(self, receiver: SimReceiver) -> None:
        def post(key: str, outgoing: Outgoing) -> None:
            receiver.send(outgoing, lambda received: self._sent(Answer(key, received)))

        def alert(key: str, outgoing: OutgoingAlert) -> None:
            receiver.alert(
                outgoing.messages[()].title, lambda received: self._sent(Answer(key, received))
            )

        state, peers = self.state, self.peers
        self._spawn(addresses.PEER_DOOR, lambda: PeerDoor(_ignore))
        self._spawn(addresses.TRIGGERS, lambda: Triggers(state, peers))
        self._spawn(
            addresses.HOOKS,
            lambda: Hooks(
                state, peers, post=post, alert=alert, open_secret=str, source=lambda: "jobd://sim"
            ),
        )

    def _sent(self, answer: Answer) -> None:
        """An answer reaches the process that asked, or nobody."""
        if self.machine.process is self:
            self.host.tell(at(self.name, addresses.HOOKS), answer)

    def _start_execution(self) -> None:
        state, parent = self.state, addresses.EXECUTION
        self._spawn(addresses.LOCAL_STOPS, self._local_stop_keeper)
        self._spawn(parent, Execution)
        self._spawn(
            addresses.supervisor("command"),
            lambda: SupervisorLink(self._port, "command", is_unused=lambda: False),
            parent,
        )
        total = NodeCapacity(
            self.name,
            SLOTS,
            SLOTS,
            0,
            0,
            0,
            0,
            frozenset({"command"}),
            {"node": self.name},
            self.name,
        )
        self._execution = assemble(
            self._spawn,
            state,
            self.peers,
            total=total,
            offers={},
            gpus=lambda: Readings(self._cards(), self.machine.gpu_load),
            local_stops=self.local_stops,
            new_slot=partial(new_slot, state, self.name),
            served=self.served,
            probe=lambda served: self.machine.probe(self, served),
            free_port=int,
        )
        self._spawn(addresses.DETECTOR, self._detector)
        self._spawn(
            addresses.AGENT,
            lambda: NodeAgent(
                state,
                peers=self.peers,
                describe=lambda: NodeRecord(
                    self.name,
                    level=self.machine.level,
                    worker=self.machine.is_worker,
                ),
                job_types=("command",),
                next_incarnation=self.machine.next_incarnation,
                profile=lambda types: profile_of(
                    total,
                    {},
                    self._cards(),
                    types,
                    self.machine.wait_when_away_ms,
                    machine=self.name,
                ),
                on_level=self.gate.follow_level,
            ),
            parent,
        )

    def _local_stop_keeper(self) -> LocalStopKeeper:
        stops, save = self.machine.stops, self.machine.save_stops
        return LocalStopKeeper(
            self.state, self.name, stops, save=save, is_ready=lambda: self.is_ready
        )

    def local_stops(self) -> LocalStops:
        keeper: LocalStopKeeper = self.actor(addresses.LOCAL_STOPS)
        return keeper.stops

    def _cards(self) -> tuple[Card, ...]:
        """The machine's fixed cards, unless a test has spawned the actor that measures them."""
        is_measured = addresses.GPUS in self._actors
        return self.actor(addresses.GPUS).cards if is_measured else self.machine.cards

    def _detector(self) -> Detector:
        order = self.machine.order
        return Detector(
            self.state,
            self.peers,
            self._clock,
            voters=lambda: order.voters,
            linked=lambda: frozenset(order.up),
            report=self._report,
            interval_ms=INTERVAL_MS,
            timeout_ms=TIMEOUT_MS,
        )

    def _report(self) -> NodeReport:
        capacity = self.actor(addresses.SCHEDULER).room.capacity
        recorded = self.actor(addresses.HISTORY).recorded
        return NodeReport(
            self.machine.incarnation,
            capacity,
            0,
            recorded,
            {},
            "0",
            gpus=self._cards(),
            busy_servers=self._execution.servers().busy,
            warm_servers=self._execution.servers().warm,
        )

    def _sample(self, now_ms: int) -> NodeSample:
        return NodeSample(now_ms, self.name, 0, SLOTS, 0, 0, 0.0, 0)

    def _spawn_here(self, make: Callable[[], Any], address: str, parent: str | None) -> None:
        above = None if parent is None else at(self.name, parent)
        self.host.spawn(make, at(self.name, address), parent=above)


def _ignore(_: object) -> None:
    pass
