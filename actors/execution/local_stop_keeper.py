"""The actor that keeps a node's unrecorded cancels and pause, and records them when it can.

The rules are in `core/job/outages/local_stops.py`. Slots, the scheduler and `/gpus` read `stops`.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from typing import Final

import msgspec
from msgspec.structs import replace

from actors import addresses
from actors.core.job.outages.local_stops import LocalStops, record_cancel, record_pause
from actors.core.store.txn import Committed, Txn
from actors.core.store.view import View
from actors.errors import DataDirectory
from actors.execution.agent import LookAtSlots
from actors.execution.scheduler import CardsChanged
from actors.model import keys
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

_log: Final = logging.getLogger(__name__)
_RECORD_EVERY_S: Final = 0.5


class StopLocally(msgspec.Struct, frozen=True):
    """Add cancels, or replace the pause. The response says why that couldn't be saved, or is ""."""

    cancels: dict[str, str] = {}
    paused_until_ms: int | None = None


class _Record(msgspec.Struct, frozen=True):
    pass


class LocalStopKeeper(LoopActor):
    """One per node. `save` is durable when it returns, or raises DataDirectory.

    While the node `is_ready`, it has a quorum and its view contains its session.
    """

    def __init__(
        self,
        view: View,
        node: str,
        stops: LocalStops,
        *,
        save: Callable[[LocalStops], None],
        is_ready: Callable[[], bool],
    ) -> None:
        super().__init__()
        self.stops = stops
        self._view = view
        self._node = node
        self._save = save
        self._is_ready = is_ready
        self._is_saved = True
        self._in_flight: set[str | int] = set()  # attempts, and the end of the pause
        self._pause_revision = 0  # at which the present pause was recorded

    def on_start(self) -> Effects:
        """Take up the decisions of the node's previous process."""
        return self._record_later()

    @handles(StopLocally)
    def stop_locally(self, message: StopLocally, context: Context) -> Iterator[Effect]:
        """Act on a decision, even if the disk is too full to keep it."""
        assert context.reply is not None, "StopLocally is an ask"
        stops = replace(self.stops, cancels=message.cancels | self.stops.cancels)
        if message.paused_until_ms is not None:
            stops, self._pause_revision = replace(stops, paused_until_ms=message.paused_until_ms), 0
        yield from self._apply(stops)
        yield Reply(context.reply, self._flush())
        yield from self._record_later()

    def _apply(self, stops: LocalStops) -> Iterator[Effect]:
        if stops != self.stops:
            self.stops, self._is_saved = stops, False
            yield Tell(addresses.SCHEDULER, LookAtSlots())
            yield Tell(addresses.SCHEDULER, CardsChanged())

    def _flush(self) -> str:
        """Save any change, and return the cause of a failure."""
        if not self._is_saved:
            try:
                self._save(self.stops)
            except DataDirectory as error:
                return error.message
            self._is_saved = True
        return ""

    def _record_later(self) -> Iterator[Effect]:
        if self.stops != LocalStops() or not self._is_saved:
            yield After(_RECORD_EVERY_S, _Record(), key="record")

    @handles(_Record)
    def record(self, message: _Record, context: Context) -> Iterator[Effect]:
        """Submit the open decisions, and forget those that are recorded or void."""
        if self._is_ready():
            yield from self._record_pause()
            yield from self._record_cancels()
        self._flush()
        yield from self._record_later()

    def _record_pause(self) -> Iterator[Effect]:
        until_ms = self.stops.paused_until_ms
        txn = record_pause(self._view, self._node, until_ms, self.clock.now_ms())
        if txn is None or 0 < self._pause_revision <= self._view.revision:
            yield from self._apply(replace(self.stops, paused_until_ms=0))
        elif not self._pause_revision:
            yield from self._submit(until_ms, txn)

    def _record_cancels(self) -> Iterator[Effect]:
        unrecorded = {}
        for attempt, text in self.stops.cancels.items():
            job = self._view.get(keys.job(keys.attempt_parts(attempt)[0]))
            if txn := record_cancel(self._view, attempt, text, self.clock.now_ms()):
                unrecorded[attempt] = text
                yield from self._submit(attempt, txn)
            elif job is None or not job.record.cancel_ms:
                _log.warning(
                    "%s was stopped here during an outage, but its job is not cancelled: "
                    "the cluster has recorded a result or a later attempt",
                    attempt,
                )
        yield from self._apply(replace(self.stops, cancels=unrecorded))

    def _submit(self, tag: str | int, txn: Txn) -> Iterator[Effect]:
        if tag not in self._in_flight:
            self._in_flight.add(tag)
            yield Ask(addresses.REPLICA, SubmitTxn(txn), tag, timeout_s=None)

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Effects:
        """Note a result. The next round decides again."""
        self._in_flight.discard(message.tag)
        if isinstance(message.value, Committed) and message.tag == self.stops.paused_until_ms:
            self._pause_revision = message.value.revision
        return None

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Leave a rejected transaction to the next round."""
        self._in_flight.discard(message.tag)
        return None
