"""Find the work that can't start because waiting attempts keep their room."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from actors import limits
from actors.core.cluster.absence import recorded_room
from actors.core.job.display_name import named
from actors.core.job.permits import holders
from actors.core.job.work import Work
from actors.core.placement import NodeRoom, feasible, fits
from actors.core.python.function_name import function_of
from actors.core.scheduling.lending import is_too_deep
from actors.core.scheduling.precedence import may_interrupt
from actors.core.scheduling.wait_graph import (
    Waiter,
    WaitGraph,
    attempts_of,
    first_queued,
    needed_for,
)
from actors.core.store.view import View
from actors.model import keys

BEHIND_WAITERS: Final = "behind_waiters"  # the code of a reason in `job why`
_NOUNS: Final = {"gpu": "GPU", "cpu": "CPU", "slots": "slot"}
_DIRECT_CALL: Final = "call the function directly, without `submit` or `map`"
_DURABLE: Final = "give the waiting function `durable=True`"


class Stall(NamedTuple):
    """Why work is stuck, and since when that counts as a problem."""

    since_ms: int
    detail: str


def why_endless(view: View, rooms: Sequence[NodeRoom], job_id: str, now_ms: int) -> str:
    """Return the cause and the remedy if no node could run a job beside its ancestors, or ""."""
    needed = needed_for(view, job_id)
    child = first_queued(view, needed) if needed is not None else None
    if child is None:
        return ""
    # An ancestor with a timeout frees its room in the end.
    ancestors = WaitGraph(view, rooms).ancestors(child.job_id, only_untimed=True)
    never = f"{named(view, child.job_id)} can never start"
    because = f"{never}, because the jobs that wait for it keep"
    if key := _kept_key(view, child, ancestors):
        return f"{because} {key}; {_DIRECT_CALL}, or use two keys"
    idle_rooms = _idle_rooms(view)
    if not idle_rooms or child.spec.placement.pool is not None:
        return ""
    suitable = [room for room in idle_rooms if fits(child.spec, room)]
    if suitable:
        kept = [_kept_by_ancestors(child, room, ancestors) for room in suitable]
        if all(kept):
            return f"{because} {kept[0]}; {_DIRECT_CALL}, or {_DURABLE}"
        return ""
    patience_s = limits.HEALTH_UNPLACED_S  # a suitable node may be starting
    if child.spec.gpu and not any(room.cards for room in idle_rooms):
        patience_s = limits.HEALTH_AWAY_S  # a broken driver must not fail a whole backlog
    if now_ms < child.record.since_ms + patience_s * 1000:
        return ""
    lacks = sorted({feasible(child.spec, room)[0].message for room in idle_rooms})
    return f"{never} on any node ({'; '.join(lacks)}); change its requirements, or add a node"


class Stalls:
    """The attempts that have long waited only for queued jobs, and the work behind them."""

    def __init__(self, view: View, rooms: Sequence[NodeRoom], now_ms: int) -> None:
        self._view = view
        self._rooms = rooms
        self._now_ms = now_ms
        self._graph = WaitGraph(view, rooms)
        self._stalled: list[Waiter] = []
        self._since_ms: dict[str, int] = {}  # by attempt
        # Children start after their parents, so this order judges them first.
        for waiter in sorted(self._graph.waiters.values(), key=lambda waiter: -waiter.revision):
            times = map(self._still_since_ms, self._graph.children(waiter))
            since_ms = max(times, default=now_ms)
            if now_ms >= since_ms + limits.HEALTH_UNPLACED_S * 1000:
                self._stalled.append(waiter)
                self._since_ms[waiter.wait.attempt] = since_ms

    def _still_since_ms(self, job: Work) -> int:
        if attempts := attempts_of(self._view, job):
            return max(self._since_ms.get(attempt, self._now_ms) for attempt in attempts)
        queued = first_queued(self._view, job)
        return queued.record.since_ms if queued is not None else self._now_ms

    def of(self, job_id: str) -> Stall | None:
        """Return why a job, or a job for which it waits, is stuck behind waiting attempts."""
        if not self._stalled or (job := needed_for(self._view, job_id)) is None:
            return None
        jobs, unvisited = [job], set(self._since_ms)
        for job in jobs:
            queued = first_queued(self._view, job)
            if queued is not None and (stall := self._of_queued(queued)):
                return stall
            for attempt in sorted(unvisited.intersection(attempts_of(self._view, job))):
                unvisited.remove(attempt)
                jobs += self._graph.children(self._graph.waiters[attempt])
        return None

    def _of_queued(self, work: Work) -> Stall | None:
        from_ms = max(work.record.since_ms, min(self._since_ms.values()))
        since_ms = from_ms + limits.HEALTH_UNPLACED_S * 1000
        if self._now_ms < since_ms:
            return None
        kept = _kept_key(self._view, work, self._stalled) or self._kept_everywhere(work, from_ms)
        if not kept:
            return None
        detail = (
            f"{named(self._view, work.job_id)} can't start, because jobs that wait for queued "
            f"calls keep {kept}; cancel them, and let them reserve less or make them durable"
        )
        return Stall(since_ms, detail)

    def _kept_everywhere(self, work: Work, from_ms: int) -> str:
        kept = []
        for room in self._rooms:
            idle = recorded_room(self._view, room.node)
            if idle is not None and fits(work.spec, idle):
                lacking = _kept_room(work, idle, self._stalled)
                kept.append(lacking or self._kept_places(work, room, from_ms))
        return kept[0] if kept and all(kept) else ""

    def _kept_places(self, work: Work, room: NodeRoom, from_ms: int) -> str:
        here = [waiter for waiter in self._stalled if waiter.attempt.node == room.node]
        if not room.held_back.covers(work.spec) or len(here) < len(room.waits):
            return ""
        # Further calls would only wait too, so a PC that is off for the night is no problem.
        is_backlog = any(waiter.work.job.name == work.job.name for waiter in here)
        if is_backlog and self._now_ms < from_ms + limits.HEALTH_AWAY_S * 1000:
            return ""
        return f"all places for waiting calls (WAITING_CALLS) {_where(room, here)}"


def _idle_rooms(view: View) -> list[NodeRoom]:
    """Return all nodes as they would be while idle, or none if the size of a node is unknown."""
    rooms = []
    for key, _ in view.scan(keys.NODES):
        room = recorded_room(view, keys.last(key))
        if room is None:
            return []
        # A cordon will be lifted, and a dataset may be on its way.
        rooms.append(room._replace(capacity=room.capacity._replace(cordoned=False), lacked=()))
    return rooms


def _kept_key(view: View, work: Work, waiters: Sequence[Waiter]) -> str:
    """Name a concurrency key of which the waiters hold all permits, or return ""."""
    attempts = {waiter.wait.attempt for waiter in waiters}
    for limit in work.spec.concurrency:
        if limit.per_ms:
            continue  # the permits of a rate limit expire
        kept = [permit for permit in holders(view, limit) if permit.attempt in attempts]
        if len(kept) >= limit.max:
            return f"the concurrency key {limit.key}"
    return ""


def _kept_room(work: Work, idle: NodeRoom, waiters: Sequence[Waiter]) -> str:
    """Name the resource that a suitable node lacks beside the waiters, or return ""."""
    room = idle
    here = [waiter for waiter in waiters if waiter.attempt.node == idle.node]
    for waiter in here:
        if not may_interrupt(work, waiter.work):
            slots = 1 if _keeps_slot(waiter, idle) else 0
            room = room.less(waiter.work.spec, waiter.attempt.gpus, slots)
    if not (reasons := feasible(work.spec, room)):
        return ""
    keepers = [waiter for waiter in here if waiter.has_reserved or _keeps_slot(waiter, idle)]
    return f"the {_NOUNS.get(reasons[0].code, reasons[0].code)} {_where(idle, keepers)}"


def _kept_by_ancestors(child: Work, idle: NodeRoom, ancestors: Sequence[Waiter]) -> str:
    is_recursive = any(parent.wait.function == function_of(child.spec) for parent in ancestors)
    if is_recursive and is_too_deep(ancestors, idle.capacity):
        return f"all places for nested calls (NESTED_CALLS) {_where(idle, ancestors)}"
    return _kept_room(child, idle, ancestors)


def _keeps_slot(waiter: Waiter, room: NodeRoom) -> bool:
    lends = bool(waiter.wait.function) or waiter.work.spec.type in room.own_slots
    return not lends and not waiter.work.job.is_awaited


def _where(room: NodeRoom, waiters: Sequence[Waiter]) -> str:
    names = sorted({waiter.work.job.name for waiter in waiters})[:3]
    return f"of node {room.capacity.name or room.node} (held by {', '.join(names)})"
