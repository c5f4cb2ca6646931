"""The actor that sends finished jobs, finished runs and events to the history process.

It takes jobs and runs from the change feed and events from the event bus, and sends one batch at a
time. The history process stores its position. After either side crashes, the actor asks for that
position and rebuilds the missing rows from the store, so nothing that the store still has is lost
or duplicated. The evictor is told the position too, because eviction waits for it.

This node may lack events that its history hasn't recorded, if it joined from a snapshot or lagged
far behind. The actor first copies those in batches from another node's history.

After a crash, the history may be ahead of the log, because a cluster node applies a command before
its own log record is durable. The actor therefore checks whether the history belongs to a different
store only after the node has caught up with the cluster.
"""

from __future__ import annotations

import logging
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from itertools import dropwhile
from typing import ClassVar, Final

import msgspec

from actors import addresses
from actors.core.history.history import Batch, Filling, NodeSample, Position
from actors.core.history.history_port import (
    HistoryLost,
    HistoryPort,
    ReadRange,
    Stored,
    Where,
    Write,
)
from actors.core.history.history_source import next_batch
from actors.core.storage.ports import EventPage
from actors.core.store.state import State
from actors.core.store.view import Change, Entry
from actors.core.timing.ageing import Ageing
from actors.model import keys
from actors.model.event import LAST_K, Event
from actors.model.job import TERMINAL, Job
from actors.model.keys import Key
from actors.model.run import RUN_TERMINAL, Run
from actors.runtime import (
    After,
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Failed,
    Reply,
    ReplyTo,
    Tell,
    handles,
)
from actors.runtime.messages.address import at_node
from actors.store.image_writer import ReadEvents
from actors.store.replica_messages import EVENTS, Barrier
from actors.store.store_actor import StoreActor

_log: Final = logging.getLogger(__name__)
_KINDS: Final[tuple[Key[Job | Run], ...]] = (keys.JOBS, keys.RUNS)
_FLUSH_S: Final = 1.0
_FLUSH_JOBS: Final = 500
_ROWS_PER_TURN: Final = 250
_EVENTS: Final = 4_096  # more than a transaction can emit
_NEVER: Final = 1 << 62  # above every revision
_SAMPLE_S: Final = 60.0
_RETRY_S: Final = 1.0
_FLUSH_SAMPLES: Final = 60
_SAMPLES_KEPT: Final = 2 * _FLUSH_SAMPLES
_COPY_S: Final = 60.0
_WAIT_S: Final = 60.0  # for another node that may have what is missing


class Recorded(msgspec.Struct, frozen=True):
    """Tells the evictor that the history has everything that finished below this revision."""

    system_lane: ClassVar[bool] = True
    revision: int


class GetRecorded(msgspec.Struct, frozen=True):
    """Sent by the evictor when it starts. It gets a Recorded once the position is known."""

    system_lane: ClassVar[bool] = True


class CatchUp(msgspec.Struct, frozen=True):
    """Sent by the API.

    The response comes once the history is up to date, or is found to be down.
    """


class _Flush(msgspec.Struct, frozen=True):
    pass


class _Fill(msgspec.Struct, frozen=True):
    """Continue the batch that is being filled, from this position."""

    filling: Filling
    position: Position
    events: Sequence[Event]
    upto: int


class _Sample(msgspec.Struct, frozen=True):
    pass


class _Copied(msgspec.Struct, frozen=True):
    """The tag of a batch that another node was asked for."""

    node: str


class _CaughtUp(msgspec.Struct, frozen=True):
    """The tag of the barrier that is awaited when the history is ahead of the state."""


class _Upto(msgspec.Struct, frozen=True):
    """The tag of a read of events, which are complete up to this revision (exclusive)."""

    revision: int


class History(StoreActor):
    """Feeds this node's history. The history process starts only once something has finished.

    `donors()` returns the other nodes that may have missing history, best first.
    """

    follows: ClassVar = ("job", "run", EVENTS)

    def __init__(
        self,
        state: State,
        port: HistoryPort,
        sample: Callable[[int], NodeSample],
        donors: Callable[[], tuple[str, ...]] = tuple,
    ) -> None:
        super().__init__(state)
        self._state = state
        self._donors = donors
        self._empty_handed: set[str] = set()  # donors that had nothing behind this position
        self._copied = 0
        self._alone_since_s = 0.0
        self._port = port
        self._sample = sample
        self._samples: deque[NodeSample] = deque(maxlen=_SAMPLES_KEPT)
        # The revisions and keys of the finished records that are not in the history yet.
        self._ended: deque[tuple[int, Key[Job | Run]]] = deque()
        self._scanned = 0  # what ended up to this revision, the last rescan has found
        self._dropped = 0  # what ended below this revision has been taken out of `_ended`
        self._stored: Position | None = None  # None: to be asked
        self._filling: Filling | None = None
        self._batch: Batch | None = None
        self._busy = False  # an answer of the bus or of the port is under way
        self._armed = False
        self._is_down = False
        self._is_ahead = False  # of the state: it has everything, and nothing is written
        self._sent = 0  # of the samples, in the batch
        self._ageing_ms = 0
        self._recorded = 0  # below this revision all is in history: Home was told
        self._awaited: list[tuple[int, ReplyTo | None]] = []  # until all below is in history
        self.rows = 0

    @property
    def recorded(self) -> int:
        """The revision below which the history is known to have everything."""
        return self._recorded

    def lag_s(self, now_ms: int) -> float:
        """Return how long the oldest finished job or run has been waiting to be recorded."""
        while self._ended:
            entry = self.view.get(self._ended[0][1])
            if entry is not None:
                return max(0, now_ms - entry.record.since_ms) / 1000
            self._ended.popleft()
        return 0.0

    def on_start(self) -> Iterator[Effect]:
        """Find the finished records, then follow the change feed."""
        self._ageing = Ageing(self.clock)
        yield from super().on_start() or ()
        yield After(_SAMPLE_S, _Sample(), key="sample")

    # -- what ended

    def rescan(self) -> Effects:
        """Find all finished records.

        Those in the history are dropped once its position is known.
        """
        self._scanned, self._dropped = self.view.revision, 0
        runs = ((run.revision, key) for key, run in self.view.scan(keys.RUNS) if _is_over(run))
        self._ended = deque(sorted([*self._state.jobs.finished(), *runs]))
        if self._stored is not None:
            self._drop(self._stored)
        return None

    def changed(self, change: Change) -> Effects:
        """Note a job or run that has finished."""
        fresh = change.revision > self._scanned
        if fresh and keys.is_under(change.key, _KINDS) and not change.deleted:
            entry = self.view.get(change.key)
            if entry is None or entry.revision != change.revision:
                return None  # it changed again, or went: that is in the feed too
            if _is_over(entry):
                self._ended.append((entry.revision, change.key))
        return None

    def _drop(self, stored: Position) -> None:
        self._dropped = stored.revision
        while self._ended and self._ended[0][0] < stored.revision:
            self._ended.popleft()

    # -- when to write

    def decide(self) -> Iterator[Effect]:
        """Write immediately if a batch is full, and otherwise after a short delay."""
        if self._busy or (self._stored is None and not self._ended):
            return
        if self._stored is None or len(self._ended) >= _FLUSH_JOBS or self._awaited:
            yield from self._flush()
        elif not self._armed and self.view.revision >= self._next(self._stored):
            self._armed = True
            yield After(_FLUSH_S, _Flush(), key="flush")

    def _next(self, stored: Position) -> int:
        """Return the first revision that may be unrecorded.

        Some revisions have nothing to record.
        """
        return max(stored.revision, self._recorded)

    @handles(_Flush)
    def flush(self, message: _Flush, context: Context) -> Iterator[Effect]:
        """Write the records that have accumulated."""
        self._armed = False
        # One that was there before is asked again, though nothing has ended since: events have.
        exists = self._stored is not None or self._recorded > 0
        if not self._busy and (self._ended or exists):
            yield from self._flush()

    @handles(CatchUp)
    def catch_up(self, message: CatchUp, context: Context) -> Iterator[Effect]:
        """Write immediately, so that the caller's query finds every job that it has seen finish."""
        self._awaited.append((self.view.revision + 1, context.reply))
        recorded = self._recorded if self._stored is not None and not self._samples else 0
        yield from self._answer(_NEVER if self._is_ahead else recorded)
        if self._awaited and not self._busy:
            yield from self._flush()

    def _answer(self, recorded: int) -> Iterator[Effect]:
        """Respond to the callers whose revisions have been recorded."""
        ready = [reply for revision, reply in self._awaited if revision <= recorded]
        self._awaited = [each for each in self._awaited if each[0] > recorded]
        for reply in ready:
            yield Reply(reply)

    def _flush(self) -> Iterator[Effect]:
        self._busy = True
        if self._stored is None:
            self._port.send(Where(_NEVER))
            return
        place = (max(self._next(self._stored) - 1, 0), LAST_K)
        upto = _Upto(self.view.revision + 1)
        yield Ask(addresses.EVENT_BUS, ReadEvents(place, _EVENTS), upto)

    # -- what is written

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Iterator[Effect]:
        """Build a batch from the finished records and the events that were read, and send it."""
        if isinstance(message.tag, _CaughtUp):
            self._is_ahead = False
            self._port.send(Where(self.view.revision))
            return
        if self._stored is None:  # the process went meanwhile
            self._busy = False
            yield from self.decide()
            return
        if isinstance(message.tag, _Copied):
            yield from self._take_copy(message.tag.node, message.value)
            return
        assert isinstance(message.tag, _Upto), "history asks for events, and other histories"
        page: EventPage = message.value
        if page.gap:
            donor = next((n for n in self._donors() if n not in self._empty_handed), None)
            if donor is not None:
                place, tag = at_node(donor, addresses.HISTORY), _Copied(donor)
                yield Ask(place, ReadRange(self._stored, runs=True), tag, timeout_s=_COPY_S)
                return
            if self._waits_for_others():
                yield from self._later()
                return
            _log.warning("some events were dropped before the history could record them")
        if self._copied:
            _log.info("copied %d batches of history from other nodes", self._copied)
            self._copied = 0
        upto = message.tag.revision
        if page.more:  # perhaps of the last revision, too
            upto = page.events[-1].revision
        self._filling, self._sent = Filling(self._samples, _ROWS_PER_TURN), len(self._samples)
        yield from self.fill(_Fill(self._filling, self._stored, page.events, upto), context)

    @handles(_Fill)
    def fill(self, message: _Fill, context: Context) -> Iterator[Effect]:
        """Add one turn's rows to the batch, and send the batch once it is complete."""
        filling, after, upto = message.filling, message.position, message.upto
        if filling is not self._filling or self._stored is None:  # the process went meanwhile
            return
        ended = dropwhile(lambda each: each[0] < after.revision, self._ended)
        events = list(dropwhile(lambda each: each.revision < after.revision, message.events))
        batch = next_batch(self._state, after, ended, events, upto, filling)
        if filling.is_paused:
            yield After(0.0, _Fill(filling, batch.position, events, upto), key="fill")
            return
        self._filling = None
        if batch.items:
            self._batch = Batch(self._stored, batch.position, batch.items)
            self._port.send(Write(self._batch, self._ageing_ms))
            return
        self._busy = False
        yield from self._tell_home(upto)
        yield from self.decide()

    def _waits_for_others(self) -> bool:
        """Return whether to keep waiting for another node that may have the missing history."""
        now_s = self.clock.monotonic_s()
        self._alone_since_s = self._alone_since_s or now_s
        others = self.view.count("node") > 1 and not self._empty_handed
        return others and now_s - self._alone_since_s < _WAIT_S

    def _take_copy(self, donor: str, batch: Batch) -> Iterator[Effect]:
        """Store a batch of missing history from another node, or note that the node has none."""
        if batch.after != self._stored or batch.position <= batch.after:
            self._empty_handed.add(donor)
            yield from self._later()
            return
        self._copied += 1
        self._empty_handed.clear()
        self._batch, self._sent = batch, 0
        self._port.send(Write(batch, self._ageing_ms))

    @handles(ReadRange)
    def read_range(self, message: ReadRange, context: Context) -> Effects:
        """Send another node the range of history that it lacks."""
        assert context.reply is not None, "ReadRange is an ask"
        self._port.read(message, context.reply.set, context.reply.fail)
        return None

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Retry soon, because the events couldn't be read or the other node didn't respond."""
        if isinstance(message.tag, _Copied):
            self._empty_handed.add(message.tag.node)
            _log.info("node %s can't send its history: %s", message.tag.node, message.error)
        else:
            _log.warning("can't read the events for the history: %s", message.error)
        return self._later()

    def _later(self) -> list[Effect]:
        self._busy = self._is_ahead = False
        self._batch = None
        self._armed = True
        return [After(_RETRY_S, _Flush(), key="flush")]

    # -- how far history is

    @handles(Stored)
    def stored(self, message: Stored, context: Context) -> Iterator[Effect]:
        """Continue from the position of the history."""
        batch, self._batch, self._filling = self._batch, None, None
        if self._stored is None and message.position.revision > self.view.revision + 1:
            self._is_ahead = True
            yield from self._answer(_NEVER)
            yield Ask(addresses.REPLICA, Barrier(), _CaughtUp(), timeout_s=None)
            return
        self._stored = message.position
        self._busy = False
        if batch is not None and message.position == batch.position:
            self._is_down = False  # on a full disk, it reports its position but stores nothing
            self.rows += len(batch.items)
            for _ in range(min(self._sent, len(self._samples))):
                self._samples.popleft()
        elif message.position.revision < self._dropped:
            yield from self.rescan() or ()  # it has less than it had: a new file
        self._drop(message.position)
        yield from self._tell_home(message.position.revision, again=batch is None)
        yield from self.decide()

    @handles(HistoryLost)
    def lost(self, message: HistoryLost, context: Context) -> Iterator[Effect]:
        """Note that the history process is down, and ask its successor for its position."""
        if not self._is_down:  # said once, not every second
            _log.warning("history: %s", message.reason)
        self._is_down, self._stored = True, None
        yield from self._answer(_NEVER)  # what is there must do
        yield from self._later()

    def _tell_home(self, revision: int, *, again: bool = False) -> Iterator[Effect]:
        if again or revision > self._recorded:
            self._recorded = revision
            yield Tell(addresses.EVICTOR, Recorded(revision))
        yield from self._answer(revision)

    @handles(GetRecorded)
    def get_recorded(self, message: GetRecorded, context: Context) -> Iterator[Effect]:
        """Report the position to an evictor that has just started."""
        if self._stored is not None:
            yield Tell(addresses.EVICTOR, Recorded(self._recorded))

    # -- samples

    @handles(_Sample)
    def take_sample(self, message: _Sample, context: Context) -> Iterator[Effect]:
        """Sample the node's load and the time, to be sent with the next batch.

        An idle node collects an hour of samples, so that its history process can exit in between.
        """
        self._ageing_ms = self._ageing.now_ms()
        yield After(_SAMPLE_S, _Sample(), key="sample")
        if self._stored is None:
            return
        self._samples.append(sample := self._sample(self.clock.now_ms()))
        if sample.running or len(self._samples) >= _FLUSH_SAMPLES:
            yield Tell(self.address, _Flush())


def _is_over(entry: Entry[Job | Run]) -> bool:
    """Return whether a job or a run has finished."""
    return entry.record.state in TERMINAL or entry.record.state in RUN_TERMINAL
