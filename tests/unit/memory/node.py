"""A node's doors, its gateway and the actors that these ask, without consensus, disk and network.

`run` plays the scheduler and the slot for one job.
"""

from __future__ import annotations

import os
import shutil
import tempfile
import weakref
from collections.abc import Iterable
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

from msgspec.structs import replace

from actors import addresses
from actors.backends.alerts.process import check_alert_url
from actors.backends.chunk_store import DiskChunks
from actors.cluster.peer_door import ReadPeerLog
from actors.controllers.evictor import Evictor
from actors.core.cluster.absence import profile_of
from actors.core.cluster.peers import Peers
from actors.core.consensus.group import GroupStatus
from actors.core.disk.ports import EventPage
from actors.core.disk.voter_copies import ReadOutputCopy
from actors.core.gpu.admission import card_rooms, choose
from actors.core.gpu.meter import GpuMeter
from actors.core.job import Ending, claim, finish
from actors.core.job.outages.local_stops import LocalStops
from actors.core.metrics.summary import ReadMetrics
from actors.core.placement import NodeCapacity, NodeRoom, PoolRoom
from actors.core.records import buckets
from actors.core.scheduling.explain import explain, forecast
from actors.core.scheduling.listing import QueueListing, list_queue
from actors.core.scheduling.load import Load, load_of
from actors.core.scheduling.pool_report import report_pools
from actors.core.scheduling.waiting import WaitingWork
from actors.core.security.sealing import Vault
from actors.core.sso.port import ProviderPort
from actors.core.store.state import State
from actors.core.store.txn import Committed, Txn
from actors.core.supervisor.log_record import STDERR, STDOUT, LogRecord
from actors.errors import Conflict, NotFound, ReadOnly
from actors.execution.gpus import Gpus
from actors.execution.results.outbox_sender import AskSending, SendingState
from actors.execution.results.run_log import RunLog
from actors.execution.scheduler import Scheduler
from actors.files.node_files import NodeFiles
from actors.history.load_series import LoadSeries
from actors.model import keys
from actors.model.certificate import Authority
from actors.model.codec import SCHEMA, encode
from actors.model.event import LAST_K, Event
from actors.model.gpu import Card
from actors.model.level import Level
from actors.model.node import NodeRecord
from actors.model.reports import Report, ReportAttempt
from actors.model.scopes import SCOPES, apart_from_host
from actors.model.session import Session
from actors.model.spec import pool_executor
from actors.model.token import Token, format_token, hash_secret
from actors.runtime import Clock, Context, Effects, LoopActor, LoopHost, PassOn, Reply, handles
from actors.runtime.engine.letter import Letter
from actors.store.event_bus import EventBus
from actors.store.image_writer import ReadEvents
from actors.store.replica_messages import ExtendTxn, SubmitTxn
from actors.store.wakeups import Grown, Wakeups
from jobd.api.base.event_tail import EventTails
from jobd.api.base.message import ApiReply, ApiRequest
from jobd.api.gateway.gateway import Gateway
from jobd.api.gateway.node_view import node_view
from jobd.api.gateway.own_node import OwnNode
from jobd.api.views.diagnosis_views import Diagnosis
from jobd.api.views.disk_views import DiskReport
from jobd.api.views.node_views import NodeStatus, NodeView
from jobd.tunnel.tickets import Tickets
from tests.unit.memory.audit import MemoryAudit
from tests.unit.memory.backups import NoBackups
from tests.unit.memory.files import MemoryJobLogs, MemoryOutputs
from tests.unit.memory.machine import MemoryMachine
from tests.unit.memory.past import MemoryPast
from tests.unit.memory.replica import Order, Replica

NOW_MS = 1_800_000_000_000
TIMEOUT_MS = 200
SECRET = "5e" * 32


class StillClock:
    """Time that passes when a test says so."""

    def __init__(self) -> None:
        self.time_ms = NOW_MS
        self.monotonic_ms = 1_000_000

    def now_ms(self) -> int:
        return self.time_ms

    def monotonic_s(self) -> float:
        return self.monotonic_ms / 1000


class PatientHost(LoopHost):
    """A host whose requests expire only once its own clock has reached their deadline.

    Under a still clock, all requests share one timer, which runs in real time. It would otherwise
    expire whichever request happens to be pending.
    """

    def _call_at(self, time_ms, function, number):
        def call_if_due(number):
            if self.now_ms() >= time_ms:
                function(number)

        return super()._call_at(time_ms, call_if_due, number)


class Dropped(LoopActor):
    """An event log from which everything has gone up to a revision."""

    upto = 0

    @handles(ReadEvents)
    def read(self, message: ReadEvents, context: Context) -> Effects:
        assert context.reply is not None
        place = (self.upto, LAST_K)
        return [Reply(context.reply, EventPage((), gap=self.upto > 0, upto=place, floor=place))]


class NoDisk:
    async def report(self):
        return DiskReport([], [], 0, [])

    async def prune(self, named, *, dry_run, even_if_kept):
        return await self.report()


class NothingToReport:
    """The diagnostics of a node that has no machine and no log."""

    disk = NoDisk()

    async def diagnose(self, node, cluster):
        return Diagnosis([])

    async def read_log(self, after, limit):
        return []


class FullScheduler(LoopActor):
    """A scheduler without a free slot: it claims nothing."""

    mailbox_limit = Scheduler.mailbox_limit

    @handles(ExtendTxn)
    def extend_txn(self, message: ExtendTxn, context: Context) -> Effects:
        return [PassOn(addresses.REPLICA, SubmitTxn(message.txn, grows=message.grows))]


class GivenGpus(Gpus):
    """Has the cards and the meter that a test has given to the node, and no driver."""

    def __init__(self, node: MemoryNode) -> None:
        super().__init__(
            node.state, node.name, probe=None, cards=None, local_stops=LocalStops, workers=dict
        )
        self.meter, self._given_by = node.gpu_meter, node

    @property
    def cards(self) -> tuple[Card, ...]:
        return self._given_by.cards

    def on_start(self) -> Effects:
        return None


class Elsewhere:
    """The way to another node, which takes note of what it is asked and has nothing."""

    def __init__(self, node: str, asked: list[tuple[Any, ...]]) -> None:
        self._node = node
        self._asked = asked

    def carry(self, address: str, letter: Letter) -> None:
        request = letter.message
        assert letter.reply is not None
        if isinstance(request, ReadPeerLog | ReadOutputCopy | ReadMetrics):
            letter.reply.fail(NotFound("it has no copy"))
            return
        if isinstance(request, Report | ReportAttempt):
            letter.reply.fail(NotFound("it has no such actor"))
            return
        if isinstance(request, AskSending):
            letter.reply.set(SendingState(0))
            return
        assert isinstance(request, ApiRequest)
        self._asked.append((self._node, request.operation, request.params, request.query))
        nothing = b'{"items": [], "next_cursor": null}'
        letter.reply.set(ApiReply(200, {"X-JobD-Revision": "5"}, nothing))

    def watch(self, address: str, watcher: str) -> None:
        """It does not end."""


class MemoryNode:
    """One of the nodes of an order. Made on its loop; it lives until its `host` is shut down."""

    def __init__(self, name: str, order: Order, clock: Clock | None = None) -> None:
        self.name = name
        self.order = order
        self.host = PatientHost(clock=clock) if clock else LoopHost()
        self.state = State()
        self.peers = Peers(name)
        role = "voter" if len(order.epoch.members) > 1 else "solo"
        self.group = GroupStatus(role=role, epoch=order.epoch, index=7)
        self.ready = (True, "")
        self.logs = MemoryJobLogs()
        self.outputs = MemoryOutputs()
        self.audit = MemoryAudit()
        self.past = MemoryPast()
        self.vault = Vault(self.state, "n1", lambda: order.box)  # one key for all nodes
        self.asked: list[tuple[Any, ...]] = []  # of other nodes
        self.identity_providers: dict[str, ProviderPort] = {}  # by issuer
        self.executors: tuple[str, ...] = ("command",)
        self.workers: tuple[str, ...] = ()  # further nodes with as much room as this one
        self.cards: tuple[Card, ...] = ()
        self.gpu_meter = GpuMeter()
        self.pools: dict[str, PoolRoom] = {}
        self.job_counts: dict[str, int] = {}  # for its status
        self.pool_waits: dict[str, str] = {}  # by attempt
        self._events: list[Event] = []
        self._tails = EventTails()
        self._data = Path(tempfile.mkdtemp(prefix="jobd-memory-node-"))
        weakref.finalize(self, shutil.rmtree, self._data, ignore_errors=True)
        self.files = NodeFiles(self.host, self.state, self.peers, DiskChunks(self._data / "files"))
        self.version = "0"
        self.machine = MemoryMachine(self._data / "release.zip")
        self._start()
        self.gateway = self._make_gateway()

    def _start(self) -> None:
        host = self.host
        host.spawn(lambda: Replica(self.order, self.state, host), addresses.REPLICA)
        self.replica = cast(Replica, host.cells[addresses.REPLICA].actor)
        host.spawn(FullScheduler, addresses.SCHEDULER)
        host.spawn(lambda: GivenGpus(self), addresses.GPUS)
        host.spawn(Dropped, addresses.IMAGE)
        host.spawn(lambda: EventBus(0, [], observe=self._observe), addresses.EVENT_BUS)
        host.spawn(lambda: LoadSeries(self._load), addresses.LOAD_SERIES)
        host.spawn(lambda: Evictor(self.state, self.peers), addresses.EVICTOR)
        host.spawn(lambda: Wakeups(self.state), addresses.WAKEUPS)
        host.spawn(
            lambda: RunLog(self.logs, cast(Any, self.outputs), on_output=lambda _: None),
            addresses.RUN_LOG,
        )

    async def _check_module(self, name: str, code: dict[str, Any]) -> str:
        return "SyntaxError: bad" if code["code"] == "bad" else ""

    def _list_queue(self, limit: int) -> QueueListing:
        waiting = WaitingWork(self.state, self.host.clock.now_ms, claiming=(), lending=())
        waiting.fill(self.state)
        return list_queue(self.state, waiting, (), self.host.clock.now_ms(), limit)

    def _make_gateway(self) -> Gateway:
        return Gateway(
            self.host,
            self.state,
            clock=self.host.clock,
            new_id=self.new_id,
            outputs=cast(Any, self.outputs),
            peers=self.peers,
            failure_timeout_ms=TIMEOUT_MS,
            own=OwnNode(
                status=self._status,
                health=lambda: self.ready,
                explain=lambda job_id: explain(self.state, job_id, *self._now()) or {},
                list_queue=self._list_queue,
                forecast=lambda spec: forecast(self.state, spec, *self._now()),
                view=self._view,
                event_tail=self._tails.open,
                backups=NoBackups(self.state),
                group=lambda: replace(self.group, epoch=self.order.epoch),
                rooms=lambda: self._now()[0],
                load=self._load,
                pools=lambda: report_pools(self.state, self._now()[0], ()),
                pool_waits=lambda _: self.pool_waits.items(),
                image_of=lambda _: None,
                usage_of=lambda _: None,
                gpu_meter=lambda: self.gpu_meter,
                join_keys=lambda _: (b"", ""),
                check_module=self._check_module,
                check_alert_url=check_alert_url,
                files=self.files,
                machine=self.machine,
                identity_providers=self._identity_provider,
                diagnostics=NothingToReport(),
                new_authority=self._new_authority,
                tunnels=cast(Any, SimpleNamespace(redeem=Tickets().redeem)),
                local_stops=LocalStops,
                overdue=lambda: "",
            ),
            vault=self.vault,
            audit=self.audit,
            history=self.past,
        )

    def _identity_provider(self, issuer: str, _ca: str) -> ProviderPort:
        if issuer not in self.identity_providers:
            raise Conflict(f"the test has not started {issuer}")
        return self.identity_providers[issuer]

    async def _new_authority(self, others: Iterable[bytes]) -> Authority:
        return Authority(os.urandom(32), ())

    def _now(self) -> tuple[list[NodeRoom], int]:
        executors = frozenset((*self.executors, *map(pool_executor, self.pools)))
        free = NodeCapacity(self.name, 2, 2, 2000, 2000, 2**30, 2**30, executors, name=self.name)
        grants = [grant for _, entry in self.state.scan("attempt/") for grant in entry.record.gpus]
        room = NodeRoom(free, card_rooms(self.cards, grants), pools=self.pools)
        others = (NodeRoom(free._replace(node=name, name=name)) for name in self.workers)
        return [room, *others], self.host.clock.now_ms()

    def _load(self) -> Load:
        return load_of(self._now()[0], 0)

    def _observe(self, event: Event) -> None:
        self._events.append(event)
        self._tails.publish(event)

    def _read_only(self) -> str | None:
        return "the disk is full" if isinstance(self.replica.broken, ReadOnly) else None

    def _view(self) -> NodeView:
        return node_view(
            self.state,
            self._now()[0][0].capacity,
            incarnation=1,
            uptime_s=1.5,
            waits_for=self.ready[1],
            read_only=self._read_only(),
            addresses={},
        )

    def _status(self) -> NodeStatus:
        return NodeStatus(
            node=self.name,
            name=self.name,
            version=self.version,
            uptime_s=1.5,
            revision=self.state.revision,
            slots_total=2,
            slots_free=2,
            jobs=self.job_counts,
            storage={},
            read_only=self._read_only(),
        )

    # -- the store

    def commit(self, txn: Txn) -> int:
        """Have what another part of the cluster decides; return its revision."""
        self.order.add(txn)
        result = self.replica.last
        if not isinstance(result, Committed):
            raise Conflict(f"the checks failed: {result}")
        return result.revision

    def new_id(self) -> str:
        return buckets.mint(self.state, self.host.clock.now_ms(), next(self.order.numbers))

    def mint(self, *scopes: str, expires_ms: int = 0) -> str:
        """Return the text of a token with these scopes, of all without any."""
        token_id, now_ms = self.new_id(), self.host.clock.now_ms()
        token = Token(
            "test", hash_secret(SECRET), scopes or apart_from_host(SCOPES), now_ms, expires_ms
        )
        self.commit(Txn((), ((keys.token(token_id), encode(token)),)))
        return format_token(token_id, SECRET)

    def revoke(self, text: str) -> None:
        """Revoke the token with this text."""
        self.commit(Txn((), ((keys.token(text.split("_")[1]), None),)))

    def has_event_listeners(self) -> bool:
        """Whether an event stream has begun, and will get every later event."""
        return bool(self._tails._by_subject)

    def drop_events(self, upto: int) -> None:
        """Have no events any more up to a revision."""
        kept = [event for event in self._events if event.revision > upto]
        cast(Dropped, self.host.cells[addresses.IMAGE].actor).upto = upto
        self.host.stop(addresses.EVENT_BUS)
        self.host.spawn(lambda: EventBus(upto, kept, observe=self._observe), addresses.EVENT_BUS)

    # -- the scheduler and the slot

    def open_session(self) -> None:
        session = Session("up", 1, self.host.clock.now_ms(), self.name)
        level = () if self.state.get(keys.LEVEL) else ((keys.LEVEL, encode(Level(SCHEMA))),)
        self.commit(Txn((), ((keys.session(self.name), encode(session)), *level)))

    def record_profile(self) -> None:
        """Store what the node offers, as its agent would."""
        room = self._now()[0][0]
        cards = (each.card for each in room.cards)
        profile = profile_of(room.capacity, {}, cards, room.capacity.executors, wait_ms=0)
        record = NodeRecord(self.name, level=SCHEMA, profile=profile)
        self.commit(Txn((), ((keys.node(self.name), encode(record)),)))

    def start(self, job_id: str, task: int = 0, worker: str = "") -> str:
        """Claim the next attempt for this node or for a worker; return its key."""
        node = worker or self.name
        session, spec = self.state.get(keys.session(node)), self.state.get(keys.spec(job_id))
        assert session is not None and spec is not None
        gpu, cards = spec.record.local_gpu, self._now()[0][0].cards
        pool = spec.record.placement.pool or ""
        txn = claim(
            self.state,
            job_id,
            task,
            node=node,
            session_revision=session.revision,
            slot=0,
            supervisor="s1",
            gpus=(choose(gpu, cards) or ()) if gpu is not None else (),
            pool=pool,
            epoch=held.revision if (held := self.state.get(keys.pool(pool))) else 0,
            now_ms=self.host.clock.now_ms(),
            free_port=lambda: 0,
        )
        assert isinstance(txn, Txn), txn
        self.commit(txn)
        return next(key for key, _ in txn.ops if key.startswith("attempt/"))

    def write_log(self, attempt: str, data: bytes, stream: int = STDOUT, flags: int = 0) -> None:
        seq, now_ms = self.logs.next_seq(attempt), self.host.clock.now_ms()
        self.logs.records[attempt].append(LogRecord(seq, now_ms, stream, flags, data))
        self.host.tell(addresses.WAKEUPS, Grown(attempt))

    def end(self, attempt: str, ending: Ending) -> None:
        now_ms = self.host.clock.now_ms()
        txn = finish(self.state, attempt, ending, now_ms=now_ms, rand=0.0)
        assert txn is not None
        self.logs.archive(attempt, now_ms)
        self.commit(txn)

    def run(self, job_id: str, *, code: int = 0, out: bytes = b"", err: bytes = b"") -> None:
        """Run a job without fan-out to the end of one attempt."""
        attempt = self.start(job_id)
        if out:
            self.write_log(attempt, out)
        if err:
            self.write_log(attempt, err, STDERR)
        outcome = "succeeded" if code == 0 else "failed"
        self.end(attempt, Ending(outcome, "exit", exit_code=code))  # type: ignore[arg-type]


class LoneNode(MemoryNode):
    """A node that is all of its cluster, and whose time passes when a test says so."""

    def __init__(self) -> None:
        self.clock = StillClock()
        super().__init__("n1", Order("n1"), self.clock)
        self.open_session()
