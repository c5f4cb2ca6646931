"""Keep the order of calls that wait for each other up to date.

`actors/core/scheduling/call_order.py` has the rules.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection

from actors.core.cluster.peers import Peers
from actors.core.python.function_name import caller_of
from actors.core.scheduling.call_order import (
    NO_ORDER,
    CallOrder,
    OwnCaps,
    call_order,
    is_about_room,
    running_calls,
)
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.waiting import WaitingWork
from actors.core.store.view import View
from actors.execution.scheduling.rooms import Rooms


class CallOrdering:
    """Has the current `order`, and marks the deferred and capped functions in the `rooms`."""

    def __init__(
        self,
        view: View,
        peers: Peers,
        slots: SlotTable,
        waiting: WaitingWork,
        rooms: Rooms,
        now_ms: Callable[[], int],
    ) -> None:
        self.order = NO_ORDER
        self._caps = OwnCaps()
        self._view = view
        self._peers = peers
        self._slots = slots
        self._waiting = waiting
        self._rooms = rooms
        self._now_ms = now_ms

    def cap(self, functions: Collection[str]) -> None:
        """Let fewer calls of some functions run at once, because they have stalled."""
        self._caps.add(self._view, functions, self._running_calls(), self._now_ms())
        self._rooms.own.caps = self._caps.listed

    def update(self) -> None:
        """Decide anew which functions must leave room for the calls that they wait for."""
        waits, has_caps = self._slots.reported_waits, bool(self._caps.listed)
        for heartbeat in self._peers.live_heartbeats():
            waits, has_caps = waits + heartbeat.waits, has_caps or bool(heartbeat.caps)
        if self.order is not NO_ORDER:
            self._follow(NO_ORDER)
        if not has_caps and not (waits and any(is_about_room(self._view, e) for e in waits)):
            return
        running = self._running_calls() if has_caps else Counter[str]()
        if self._caps.listed:
            queued = (caller_of(spec) for spec, _ in self._waiting.backlog.shapes())
            self._caps.expire(self._view, {*running, *queued}, self._now_ms())
            self._rooms.own.caps = self._caps.listed
        rooms = self._rooms.everywhere()
        self._follow(call_order(self._view, rooms, running, self._waiting.listed_asker))

    def _follow(self, order: CallOrder) -> None:
        self.order, own = order, self._rooms.own
        own.deferred = order.deferred.get(own.node, frozenset())
        self._rooms.remote.deferred = order.deferred

    def _running_calls(self) -> Counter[str]:
        attempts_on = self._rooms.remote.attempts_on
        elsewhere = (key for node in self._peers.alive() for key in attempts_on(node))
        return running_calls(self._view, (*self._slots.taken, *elsewhere))
