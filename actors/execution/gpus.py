"""The GPU gate: the actor that says which of this node's GPUs jobs may use.

Each node has one, at `/gpus`. A separate process, the probe, measures the GPUs. The gate turns each
measurement into a `Card` for each GPU (`actors/core/gpu/cards.py`), and applies the owner's pause
on top. A card is `ok`, `yielding` to other programs, `cordoned` or `lost`, and only an `ok` card
gets new work. The gate grants nothing itself: the scheduler chooses among the cards, and its claim
records the grant. The node's scheduler, slots and heartbeats read `cards` directly, and never wait
for the probe.

By default, a game only keeps new jobs off a card, and running jobs continue. They must leave only
if the card is `lost`, or `evicts` them because of a pause or the setting `foreign: evict`. The gate
doesn't stop them itself. After `CardsChanged`, the scheduler sends `Look` to the slots that hold
GPUs, and those kill their attempts. An evicted job returns to the queue without using a retry.

Before a slot starts a process on a GPU, it has the gate check CUDA (`cuda_checks.py` in the core).
If that fails, the cards become `cordoned`, and the slot returns its attempt to the queue.

A grant is part of the attempt's record, so it ends with the attempt at the latest, and survives a
restart of the gate. A restarted gate has no cards until the next measurement. If the probe fails,
the cards are `cordoned`, and running jobs continue.

It takes:
- `Measured` from the probe, or `Unmeasured` if the GPUs couldn't be read.
- `CheckCuda` from a slot, and then `CudaChecked` from the probe.
- `Report` from anyone who wants to know each card's state and holders.

It sends:
- `CardsChanged` to the scheduler, and `RecordChanged` to the node's agent, when a card changes.
- `Look` to the slots that have asked for a check, once CUDA has worked.
- `SubmitTxn` to the replica, to emit a `jobd:gpu:…` event when a card's state changes, or to record
  in a job that it doesn't use its GPU.

For example, the machine's owner starts a game while GPU jobs are queued:

1. Measurements show that another program keeps the GPU busy, so the card becomes `yielding`.
   `actors/core/gpu/foreign.py` has the thresholds and the delays.
2. The gate sends `CardsChanged` and emits `jobd:gpu:yielding`. The queued jobs wait, and a job
   that is already running continues.
3. Some time after the game has ended, a measurement makes the card `ok` again.
4. The gate sends `CardsChanged` and emits `jobd:gpu:ready`. The scheduler claims the next job.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Final

import msgspec
from msgspec.structs import replace

from actors import addresses
from actors.core.cluster.gpu_pause import paused
from actors.core.gpu.cards import Cards, in_doubt, under_check
from actors.core.gpu.cuda_checks import PassedCheck
from actors.core.gpu.load import GpuLoad, gpu_load
from actors.core.gpu.measurement import SLEEP_S, CudaChecked, GpuProbe, Measured, Unmeasured
from actors.core.gpu.meter import GpuMeter
from actors.core.gpu.owner import Running
from actors.core.gpu.unused import UnusedGpus
from actors.core.job.display.unused_gpu import record_unused_gpu
from actors.core.job.outages.local_stops import LocalStops
from actors.core.scheduling.worker_calls import marked, with_workers
from actors.core.store.txn import Committed, Txn
from actors.core.store.view import View
from actors.core.supervisor.attempt_mark import mark_of
from actors.execution.agent import RecordChanged
from actors.execution.scheduler import CardsChanged
from actors.execution.slot import CheckCuda, Look
from actors.model import keys
from actors.model.event import EventDraft
from actors.model.gpu import Card, GpuGrant, GpuUse, GpuWorker
from actors.model.reports import CardHolder, CardReport, GpusReport, Report
from actors.runtime import (
    After,
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Failed,
    LoopActor,
    Reply,
    Tell,
    handles,
)
from actors.store.replica_messages import SubmitTxn

_READY: Final = "jobd:gpu:ready"
_LOOK_S: Final = 2.0
# WSL corrects its clock by seconds. A longer gain is a real sleep, which can break a worker's CUDA.
_CLOCK_STEP_S: Final = 60.0


class _Look(msgspec.Struct, frozen=True):
    """A timer: a pause may have begun or ended, even if no measurement has come."""


class _Told(msgspec.Struct, frozen=True):
    uuid: str
    event: str


class _Recorded(msgspec.Struct, frozen=True):
    job_id: str


def _event_of(card: Card) -> str:
    """Return the type of the event that announces a card's present state."""
    if card.state == "ok":
        return "jobd:gpu:unreturned" if card.reason else _READY
    return f"jobd:gpu:{card.state}"


class Gpus(LoopActor):
    """A node's GPU gate. `cards` decides what a measurement means.

    `has_ended` says whether an attempt has exited, because during an outage it stays in the view.
    `workers` returns the node's reused Python processes that hold a GPU, each with its call.
    `idle_s` says for how long an actor has been idle, and `kept_gpus` what follows from that.
    """

    def __init__(
        self,
        view: View,
        node: str,
        probe: GpuProbe,
        cards: Cards,
        local_stops: Callable[[], LocalStops],
        workers: Callable[[], Mapping[GpuWorker, str]],
        has_ended: Callable[[str], bool] = lambda _: False,
        has_started: Callable[[str], bool] = lambda _: True,
        idle_s: Callable[[str], float] = lambda _: 0,
        kept_gpus: Callable[[Mapping[str, float]], Iterable[tuple[str, Txn]]] = lambda _: (),
    ) -> None:
        super().__init__()
        self._view = view
        self._node = node
        self._probe = probe
        self._cards = cards
        self._local_stops = local_stops
        self._has_ended = has_ended
        self._has_started = has_started
        self._idle_s = idle_s
        self._kept_gpus = kept_gpus
        self._unused = UnusedGpus()
        self._recording: set[str] = set()  # the jobs with an undecided transaction
        self._workers = workers
        self._told: dict[str, str] = {}  # each card's last event, or "" if that didn't commit
        self._announced: tuple[Card, ...] = ()
        self._measured_offset_s: float | None = None
        self._measured_s: float | None = None
        self._passed: PassedCheck | None = None
        self._awaiting_check: set[int] = set()  # slots
        self.meter = GpuMeter()

    @property
    def cards(self) -> tuple[Card, ...]:
        """The cards as of the last measurement, with the pause applied. Empty without a GPU."""
        present = self._cards.present
        if present and self._has_slept:  # CUDA may be broken now, and overdue jobs start at once
            doubted = in_doubt if self._gained_s > _CLOCK_STEP_S else under_check
            present = tuple([doubted(card, "the machine has just woken up") for card in present])
        return self._with_pause(present)

    @property
    def _clock_offset_s(self) -> float:
        return self.clock.now_ms() / 1000 - self.clock.monotonic_s()

    @property
    def _gained_s(self) -> float:
        """How much the time of day has gained on the uptime since the last measurement."""
        before_s = self._measured_offset_s
        return 0.0 if before_s is None else self._clock_offset_s - before_s

    @property
    def _has_slept(self) -> bool:
        return self._gained_s > SLEEP_S

    def _with_pause(self, present: tuple[Card, ...]) -> tuple[Card, ...]:
        if not present:
            return ()
        stops, asked = self._local_stops(), (self._view, self._node, self.clock.now_ms())
        if not (until_ms := stops.pause_end_ms(*asked)):
            return present
        evicts = stops.pause_evicts(*asked)
        return tuple([paused(card, until_ms, evicts=evicts) for card in present])

    def load_of(self, attempt: str) -> GpuLoad:
        """Return whether an attempt was computing at the last measurement."""
        readings = self.meter.readings
        return gpu_load(mark_of(attempt), readings, self._running() if readings else {})

    def needs_check(self, attempt: str, submitted_s: float) -> bool:
        """Return whether an attempt must wait for a check of CUDA. A worker's call never does."""
        if attempt in self._workers().values():
            return False
        return not (self._passed and self._passed.counts_for(submitted_s, self.clock.monotonic_s()))

    def on_start(self) -> Effects:
        """Start the probe that measures the GPUs."""
        self._probe.open()
        return None

    @handles(Measured)
    def measured(self, message: Measured, context: Context) -> Effects:
        """Update the cards from a new measurement."""
        if self._has_slept:
            self._announced = ()
        running, self._measured_offset_s = self._running(), self._clock_offset_s
        self._measured_s, calls = self.clock.monotonic_s(), self._workers()
        users = {each.pid: call or each.key for each, call in calls.items()}
        idle = {each: call for each, call in calls.items() if not call}
        self.meter.read(marked(message.cards, users), with_workers(running, idle))
        message = replace(message, cards=marked(message.cards, {e.pid: e.key for e in calls}))
        self._cards.measured(message, with_workers(running, calls), self.clock.now_ms())
        idle_s = {attempt: self._idle_s(attempt) for attempt in self._actors()}
        changes = [
            *self._unused_gpus(message, calls, idle_s),
            *(self._kept_gpus(idle_s) if idle_s else ()),
        ]
        return [*self._changed(), *self._record(changes)]

    @handles(Unmeasured)
    def unmeasured(self, message: Unmeasured, context: Context) -> Effects:
        """Cordon the cards, because the probe couldn't read the GPUs."""
        self._measured_offset_s = None
        self.meter.read((), {})
        self._unused.interrupt()
        if message.has_driver and not self._cards.present:
            entry = self._view.get(keys.node(self._node))
            profile = entry and entry.record.profile
            self._cards.assume(profile.cards if profile else ())
        self._cards.unmeasured(message.reason, self.clock.now_ms())
        return self._changed()

    @handles(CheckCuda)
    def check_cuda(self, message: CheckCuda, context: Context) -> Effects:
        """Have the probe check CUDA for a slot."""
        self._awaiting_check.add(message.slot)
        self._probe.check_cuda()
        return None

    @handles(CudaChecked)
    def cuda_checked(self, message: CudaChecked, context: Context) -> Effects:
        """Let the slots go on if CUDA works. Otherwise the next measurement cordons the cards."""
        now_s, slots = self.clock.monotonic_s(), sorted(self._awaiting_check)
        self._passed = PassedCheck(now_s - message.took_s, now_s) if message.works else None
        self._awaiting_check.clear()
        return [Tell(addresses.slot(slot), Look()) for slot in slots if message.works]

    @handles(_Look)
    def look(self, message: _Look, context: Context) -> Effects:
        """Announce the start or the end of a pause, even while the driver doesn't respond."""
        return self._changed()

    @handles(Report)
    def report(self, message: Report, context: Context) -> Effects:
        """Report each card's state and holders, and the age of the measurement."""
        cards, limit, since_s = self.cards, message.limit, self._measured_s
        report = GpusReport(
            cards=tuple([self._report_on(card, limit) for card in cards[:limit]]),
            cards_total=len(cards),
            age_s=None if since_s is None else round(self.clock.monotonic_s() - since_s, 3),
        )
        return [Reply(context.reply, report)]

    def _report_on(self, card: Card, limit: int) -> CardReport:
        holders = list(self._holders_of(card.uuid))
        reading = next((each for each in self.meter.readings if each.uuid == card.uuid), None)
        return CardReport(
            uuid=card.uuid,
            index=card.index,
            name=card.name,
            state=card.state,
            reason=card.reason,
            holders=tuple(holders[:limit]),
            holders_total=len(holders),
            load_percent=None if reading is None else reading.busy_percent,
            used_bytes=None if reading is None else reading.used_bytes,
            temperature_c=None if reading is None else reading.temperature_c,
        )

    def _holders_of(self, uuid: str) -> Iterator[CardHolder]:
        """Yield the attempts and the idle workers that hold a GPU.

        An idle worker appears as its last call, but its use is measured under its own key.
        """
        attempts = self._view.scan(keys.ATTEMPTS)
        held = [(k, k, e.record.gpus) for k, e in attempts if e.record.node == self._node]
        idle = [
            (each.call, each.key, each.gpus) for each, call in self._workers().items() if not call
        ]
        for attempt, user, grants in (*held, *idle):
            for grant in (each for each in grants if each.uuid == uuid):
                uses = self.meter.uses_of(mark_of(user))
                use = next((GpuUse(**each._asdict()) for each in uses if each.uuid == uuid), None)
                job_id, task, n = keys.attempt_parts(attempt)
                yield CardHolder(job_id, task, n, grant.memory_bytes, user != attempt, use)

    def _running(self) -> dict[int, Running]:
        """Return this node's running attempts, by the mark that identifies their processes."""
        found = {}
        for key, entry in self._view.scan(keys.ATTEMPTS):
            if entry.record.node == self._node and not self._has_ended(key):
                job_id, _, _ = keys.attempt_parts(key)
                spec = self._view.get(keys.spec(job_id))
                has_checkpoint = spec is not None and spec.record.can_resume
                found[mark_of(key)] = Running(job_id, entry.record.gpus, has_checkpoint)
        return found

    def _actors(self) -> Iterator[str]:
        """Yield the attempts of this node's actors that hold GPUs."""
        for key, entry in self._view.scan(keys.ATTEMPTS):
            if entry.record.node == self._node and entry.record.gpus:
                spec = self._view.get(keys.spec(keys.attempt_parts(key)[0]))
                if spec is not None and spec.record.is_actor:
                    yield key

    def _unused_gpus(
        self, measured: Measured, calls: Mapping[GpuWorker, str], of_actors: Mapping[str, float]
    ) -> Iterator[tuple[str, Txn]]:
        """An idle actor has no reason to use its GPU, so that time doesn't count."""
        if measured.cuda_problem:  # the job isn't to blame
            self._unused.interrupt()
            return
        attempts: dict[int, str] = {}
        held: dict[int, tuple[GpuGrant, ...]] = {}
        for key, entry in self._view.scan(keys.ATTEMPTS):
            if entry.record.node == self._node and entry.record.gpus and key not in calls.values():
                mark = mark_of(key)
                attempts[mark], held[mark] = key, entry.record.gpus
        started = {
            mark
            for mark, key in attempts.items()
            if self._has_started(key) and not of_actors.get(key)
        }
        for worker in calls:  # its latest call gets the warning
            mark = mark_of(worker.key)
            attempts[mark], held[mark] = worker.call, worker.gpus
            started.add(mark)
        for mark, idle_s in self._unused.read(measured.cards, held, started).items():
            job_id, _, _ = keys.attempt_parts(attempt := attempts[mark])
            if txn := record_unused_gpu(self._view, attempt, idle_s, self.clock.now_ms()):
                yield job_id, txn

    def _record(self, changes: Iterable[tuple[str, Txn]]) -> Iterator[Effect]:
        for job_id, txn in changes:
            if job_id not in self._recording:
                self._recording.add(job_id)
                yield Ask(addresses.REPLICA, SubmitTxn(txn), _Recorded(job_id), timeout_s=None)

    def _changed(self) -> Iterator[Effect]:
        cards = self._with_pause(self._cards.present)
        if cards != self._announced:
            self._announced = cards
            yield Tell(addresses.SCHEDULER, CardsChanged())
            yield Tell(addresses.AGENT, RecordChanged())
        if cards:
            yield After(_LOOK_S, _Look(), key="look")
        for card in cards:
            event = _event_of(card)
            if event != self._told.get(card.uuid, _READY):
                self._told[card.uuid] = event
                yield self._tell(card, event)

    def _tell(self, card: Card, type_: str) -> Effect:
        said = {"node": self._node, "gpu": card.uuid, "name": card.name, "reason": card.reason}
        event = EventDraft(type_, keys.node(self._node), said)
        txn = Txn((), (), (event,), self.clock.now_ms())
        return Ask(addresses.REPLICA, SubmitTxn(txn), _Told(card.uuid, type_), timeout_s=None)

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Effects:
        """Note whether a transaction has committed."""
        self._decided(message.tag, is_committed=isinstance(message.value, Committed))
        return None

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Note that a transaction has failed, so that its event is emitted again."""
        self._decided(message.tag, is_committed=False)
        return None

    def _decided(self, tag: object, *, is_committed: bool) -> None:
        assert isinstance(tag, _Told | _Recorded), "nothing else is asked"
        if isinstance(tag, _Recorded):
            self._recording.discard(tag.job_id)
        elif not is_committed and self._told.get(tag.uuid) == tag.event:
            self._told[tag.uuid] = ""
