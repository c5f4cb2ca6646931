"""Measures consumer group lag for the metrics, and the records that groups have left unprocessed.

Each node measures the topics that it owns, one partition at a time, with one request for all groups
of the partition. If a partition doesn't respond, its topic reports no lag in that pass.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any, Final

import msgspec

from actors import addresses, limits
from actors.core.cluster.peers import Peers
from actors.core.ownership.homes import Homes
from actors.core.store.view import View
from actors.core.topic.cursors import tell_expired
from actors.core.topic.groups import group_at
from actors.core.topic.lag import cursors_of, describe, lags_of, total
from actors.core.topic.requests import Lag
from actors.core.topic.unprocessed import may_have_unprocessed, record_measured, survey
from actors.model import keys
from actors.model.topic import Topic
from actors.model.trigger import StreamSource
from actors.runtime import (
    After,
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Failed,
    LoopActor,
    handles,
)
from actors.store.replica import SubmitTxn

_PAUSE_S: Final = 5.0  # between two passes

_Pass = Generator[Ask, Any, None]  # is sent the answer to each ask, None when it has failed


class _Measure(msgspec.Struct, frozen=True):
    pass


class GroupLags(LoopActor):
    """One per node. `lags` has those of the last pass, by topic and group."""

    def __init__(self, view: View, peers: Peers) -> None:
        super().__init__()
        self._view = view
        self._homes = Homes(view, peers)
        self._pass = self._measure_all()
        self.lags: dict[tuple[str, str], Lag] = {}

    def on_start(self) -> Iterator[Effect]:
        """Wait for the first pass."""
        yield After(_PAUSE_S, _Measure())

    @handles(_Measure)
    def measure(self, message: _Measure, context: Context) -> Effects:
        """Begin a pass."""
        return self._go_on(None)

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Effects:
        """Continue with the pass."""
        return self._go_on(message.value)

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Continue without the answer: the next pass asks again."""
        return self._go_on(None)

    def _go_on(self, answer: Any) -> Effects:
        try:
            return [self._pass.send(answer)]
        except StopIteration:
            self._pass = self._measure_all()
            return [After(_PAUSE_S, _Measure())]

    def _measure_all(self) -> _Pass:
        lags: dict[tuple[str, str], Lag] = {}
        for key, entry in list(self._view.scan(keys.TOPICS)):
            if self._view.count(keys.group(entry.record.id, "")) and self._homes.rank(key) == 0:
                yield from self._measure(keys.last(key), entry.record, lags)
        self.lags = lags

    def _measure(self, topic_name: str, topic: Topic, lags: dict[tuple[str, str], Lag]) -> _Pass:
        names = [keys.last(key) for key, _ in self._view.scan(keys.group(topic.id, ""))]
        measured: dict[str, Lag] = {}
        starts, behind = {}, set[str]()
        for number in range(topic.partitions):
            cursors = cursors_of(self._view, topic, number, names)
            asked = describe(topic, number, cursors)
            answer = yield Ask(addresses.TOPIC_ROUTER, asked, None, limits.TOPIC_DESCRIBE_S)
            if answer is None:
                return
            for name, lag in lags_of(cursors, asked, answer).items():
                measured[name] = total([measured.get(name, Lag(0, 0)), lag])
            starts[number] = answer.start
            behind.update(name for name, each in cursors.items() if each.offset < answer.start)
        lags.update({(topic_name, name): lag for name, lag in measured.items()})
        for name in sorted(behind):
            found = group_at(self._view, keys.group(topic.id, name))
            txn = found and tell_expired(self._view, found, starts, self.clock.now_ms())
            if txn:
                yield Ask(addresses.REPLICA, SubmitTxn(txn, grows=False), None)
        for key, _ in list(self._view.scan(keys.consumer(topic_name, ""))):
            source = StreamSource(topic_name, keys.last(key))
            if source.group in behind or may_have_unprocessed(self._view, source):
                yield from self._count_unprocessed(source)

    def _count_unprocessed(self, source: StreamSource) -> _Pass:
        asked, answers = survey(self._view, source), []
        for question in asked.questions:
            answer = yield Ask(addresses.TOPIC_ROUTER, question, None, limits.TOPIC_REQUEST_S)
            if answer is None:
                return
            answers.append(answer)
        if txn := record_measured(self._view, asked, answers, self.clock.now_ms()):
            yield Ask(addresses.REPLICA, SubmitTxn(txn, grows=False), None)
