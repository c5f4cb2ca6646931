"""Find the work that can't start because waiting attempts keep its room, and end such a stall.

Rules:
- An attempt is *still* while it waits only for queued jobs and for still attempts. Work behind
  attempts that have been still for `HEALTH_UNPLACED_S` needs attention.
- A still attempt is *blocked* if blocked attempts keep the room of all those queued jobs, on every
  node that suits them, awake or asleep. What may end by itself, such as a wait with a timeout or
  another program's use of a GPU, only counts after that same time.
- A wait fails only if it has no timeout, and its own chain of calls keeps some of that room. If the
  chain keeps all of it, the wait fails at once. Otherwise the newest such wait fails in each
  *knot*: a set of blocked attempts that depend on each other, and on nobody else.
- All nodes choose the same wait, because they order attempts by their revisions.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from typing import Final, NamedTuple

from actors import limits
from actors.core.job.display.display_name import named
from actors.core.job.files.checkpoint_wait import pinned
from actors.core.job.usual_node.waits import usual_wait
from actors.core.job.volumes.waits import volume_wait
from actors.core.job.work import Work
from actors.core.placement import NodeRoom, among, feasible, fits
from actors.core.python.function_name import function_of
from actors.core.scheduling.call_order import is_capped
from actors.core.scheduling.kept_room import (
    Kept,
    as_measured,
    idle_rooms,
    kept_key,
    kept_room,
    where,
)
from actors.core.scheduling.lending import is_too_deep
from actors.core.scheduling.wait_graph import (
    Waiter,
    WaitGraph,
    attempts_of,
    first_queued,
    needed_for,
)
from actors.core.store.view import View

BEHIND_WAITERS: Final = "behind_waiters"  # the code of a reason in `job why`
_DIRECT_CALL: Final = "call the function directly, without `submit` or `map`"
_DURABLE: Final = "give the waiting function `durable=True`"
_TWO_KEYS: Final = "use two keys"


class Stall(NamedTuple):
    """Why work is stuck, and since when that counts as a problem. `kept` names the room."""

    since_ms: int
    detail: str
    kept: str


class Endless(NamedTuple):
    """Why a wait must fail, with the remedy. Calls of the `functions` have together caused that."""

    why: str
    functions: frozenset[str] = frozenset()


class _Stuck(NamedTuple):
    work: Work
    kept: Kept


class _Blocked(NamedTuple):
    """An attempt `needs` other attempts to finish. `stuck` are the queued jobs that it awaits."""

    needs: set[str]
    stuck: list[_Stuck]


def why_unplaceable(view: View, job_id: str, now_ms: int) -> str:
    """Return the cause and the remedy if an awaited job has long suited no node at all, or ""."""
    needed = needed_for(view, job_id)
    child = first_queued(view, needed) if needed is not None else None
    if child is None or child.spec.placement.pool is not None:
        return ""
    queued_s = (now_ms - child.record.since_ms) / 1000
    rooms = idle_rooms(view) if queued_s >= limits.HEALTH_UNPLACED_S else []  # one may be starting
    if not rooms or any(fits(child.spec, room) for room in rooms):
        return ""
    if child.spec.gpu and not any(room.cards for room in rooms) and queued_s < limits.HEALTH_AWAY_S:
        return ""  # a broken driver must not fail a whole backlog
    lacks = "; ".join(sorted({feasible(child.spec, room)[0].message for room in rooms}))
    never = f"{named(view, child.job_id)} can never start on any node"
    return f"{never} ({lacks}); change its requirements, or add a node"


class Stalls:
    """The still attempts of all nodes that this node hears from, and the work behind them."""

    def __init__(self, view: View, rooms: Sequence[NodeRoom], now_ms: int) -> None:
        self._view = view
        self._rooms = {room.node: room for room in rooms}
        self._now_ms = now_ms
        self._long_ago_ms = now_ms - limits.HEALTH_UNPLACED_S * 1000
        self._graph = WaitGraph(view, rooms)
        self._since_ms: dict[str, int] = {}  # by still attempt
        # Children start after their parents, so this order judges them first.
        for waiter in sorted(self._graph.waiters.values(), key=lambda waiter: -waiter.revision):
            times = list(map(self._still_since_ms, self._graph.children(waiter)))
            if times and all(times):
                self._since_ms[waiter.wait.attempt] = max(times)

    def _still_since_ms(self, job: Work) -> int:
        if attempts := attempts_of(self._view, job):
            times = [self._since_ms.get(attempt, 0) for attempt in attempts]
            return max(times) if all(times) else 0
        queued = first_queued(self._view, job)
        return queued.record.since_ms if queued is not None else 0

    @cached_property
    def _long_still(self) -> dict[str, Waiter]:
        attempts = (key for key, ms in self._since_ms.items() if ms <= self._long_ago_ms)
        return {attempt: self._graph.waiters[attempt] for attempt in attempts}

    @cached_property
    def _idle_rooms(self) -> list[NodeRoom]:
        return idle_rooms(self._view)

    def _suitable(self, work: Work) -> list[NodeRoom]:
        """Return the idle nodes that could run a job. Saved work never leaves its node."""
        bound = usual_wait(self._view, work, self._now_ms)
        spec = pinned(work.spec, bound.node) if bound else work.spec
        if (volume := volume_wait(self._view, work, self._now_ms)) and not volume.fails_over:
            spec = among(spec, volume.nodes)
        return [idle for idle in self._idle_rooms if fits(spec, idle)]

    def _kept(self, work: Work, waiters: Sequence[Waiter], *, is_final: bool) -> Kept | None:
        """Return what the waiters keep from a job wherever it could run.

        With `is_final`, that includes the nodes that are asleep or cordoned.
        """
        if kept := kept_key(self._view, work, waiters):
            return kept
        found = []
        for idle in self._suitable(work) if work.spec.placement.pool is None else ():
            live = self._rooms.get(idle.node)
            if is_final or (live and not live.capacity.cordoned):
                kept = kept_room(work, self._as_it_stays(work, idle, waiters), waiters)
                kept = kept or (self._too_deep if is_final else self._places)(work, idle, waiters)
                if kept is None:
                    return None
                found.append(kept)
        keepers = [waiter for kept in found for waiter in kept.keepers]
        return Kept(found[0].what, keepers) if found else None

    def _as_it_stays(self, work: Work, idle: NodeRoom, waiters: Sequence[Waiter]) -> NodeRoom:
        live = self._rooms.get(idle.node)
        if live is None or work.spec.gpu is None or work.record.since_ms > self._long_ago_ms:
            return idle
        measured = as_measured(idle, live, waiters)
        return measured if fits(work.spec, measured) else idle  # else no waiter is to blame

    def _too_deep(self, work: Work, idle: NodeRoom, waiters: Sequence[Waiter]) -> Kept | None:
        chain = _among(self._graph.ancestors(work.job_id), waiters)
        is_recursive = any(parent.wait.function == function_of(work.spec) for parent in chain)
        if is_recursive and is_too_deep(chain, idle.capacity):
            return Kept(f"all places for nested calls (NESTED_CALLS) {where(idle, chain)}", chain)
        return None

    def _places(self, work: Work, idle: NodeRoom, waiters: Sequence[Waiter]) -> Kept | None:
        room = self._rooms[idle.node]
        here = [waiter for waiter in waiters if waiter.attempt.node == room.node]
        if not room.held_back.covers(work.spec) or len(here) < len(room.waits):
            return None
        # Further calls would only wait too, so a PC that is off for the night is no problem.
        is_backlog = any(waiter.work.job.name == work.job.name for waiter in here)
        if is_backlog and self._now_ms < self._behind_since_ms(work) + limits.HEALTH_AWAY_S * 1000:
            return None
        return Kept(f"all places for waiting calls (WAITING_CALLS) {where(room, here)}", here)

    # -- work that needs attention

    def of(self, job_id: str) -> Stall | None:
        """Return why a job, or a job for which it waits, is stuck behind waiting attempts."""
        if not self._long_still or (job := needed_for(self._view, job_id)) is None:
            return None
        jobs, unvisited = [job], set(self._long_still)
        for job in jobs:
            queued = first_queued(self._view, job)
            if queued is not None and (stall := self._of_queued(queued)):
                return stall
            for attempt in sorted(unvisited.intersection(attempts_of(self._view, job))):
                unvisited.remove(attempt)
                jobs += self._graph.children(self._graph.waiters[attempt])
        return None

    def _behind_since_ms(self, work: Work) -> int:
        return max(work.record.since_ms, min(map(self._since_ms.__getitem__, self._long_still)))

    def _of_queued(self, work: Work) -> Stall | None:
        if (from_ms := self._behind_since_ms(work)) > self._long_ago_ms:
            return None
        if not (kept := self._kept(work, list(self._long_still.values()), is_final=False)):
            return None
        remedy = _TWO_KEYS if kept.is_key else "let them reserve less, or make them durable"
        detail = (
            f"{named(self._view, work.job_id)} can't start, because jobs that wait for queued "
            f"calls keep {kept.what}; {remedy}"
        )
        return Stall(from_ms + limits.HEALTH_UNPLACED_S * 1000, detail, kept.what)

    # -- waits that must fail

    def endless(self, attempt: str, job_id: str) -> Endless | None:
        """Return why an attempt's wait for a job must fail, or None if it may continue."""
        waiter, job = self._graph.waiters.get(attempt), needed_for(self._view, job_id)
        if waiter is None or job is None or job_id not in waiter.wait.untimed:
            return None
        if alone := self._alone(job):
            return Endless(self._why(alone, "the jobs that wait for it"))
        if not any(map(_may_keep, self._chain(waiter))) or attempt not in self._blocked:
            return None
        knot = [self._graph.waiters[each] for each in sorted(self._reached(attempt))]
        stuck = [e for each in (waiter, *knot) for e in self._blocked[each.wait.attempt].stuck]
        holders = _among(knot, (keeper for each in stuck for keeper in each.kept.keepers))
        guilty = (each for each in knot if each.wait.untimed and _among(self._chain(each), holders))
        if max(guilty, key=lambda each: each.revision, default=None) is not waiter:
            return None
        if any(attempt not in self._reached(each.wait.attempt) for each in knot):
            return None  # it is only behind a knot
        if any(self._alone(each.work) for each in stuck):
            return None  # that wait fails anyway, which may suffice
        return Endless(self._why(stuck[0], "jobs that wait for such calls"), self._rivals(holders))

    def _chain(self, waiter: Waiter) -> list[Waiter]:
        """Return a waiter and its ancestors. One with a timeout frees its room in the end."""
        return [waiter, *self._graph.ancestors(waiter.work.job_id, only_untimed=True)]

    def _alone(self, job: Work) -> _Stuck | None:
        """Return a queued job if its own ancestors keep its room."""
        if (child := first_queued(self._view, job)) is None:
            return None
        ancestors = self._graph.ancestors(child.job_id, only_untimed=True)
        kept = self._kept(child, ancestors, is_final=True)
        return _Stuck(child, kept) if kept else None

    def _why(self, stuck: _Stuck, keepers: str) -> str:
        because = f"{named(self._view, stuck.work.job_id)} can never start, because {keepers} keep"
        if stuck.work.spec.type == "python":
            remedy = f"{_DIRECT_CALL}, or {_TWO_KEYS if stuck.kept.is_key else _DURABLE}"
        else:
            remedy = _TWO_KEYS if stuck.kept.is_key else "let the waiting jobs reserve less"
        return f"{because} {stuck.kept.what}; {remedy}"

    def _rivals(self, holders: Sequence[Waiter]) -> frozenset[str]:
        """Return the functions of the outermost holders that have run side by side."""
        by_depth = defaultdict[int, list[str]](list)
        for each in holders:
            depth = len(_among(self._graph.ancestors(each.work.job_id), holders))
            by_depth[depth].append(each.caller)
        rivals = (names for _, names in sorted(by_depth.items()) if len(names) > 1)
        return frozenset(filter(None, next(rivals, ())))

    @cached_property
    def _blocked(self) -> dict[str, _Blocked]:
        """Release the still attempts, until none has a job that could start beside the rest."""
        still = map(self._graph.waiters.__getitem__, self._since_ms)
        left = {e.wait.attempt: e for e in still if e.wait.untimed} | self._long_still
        while True:
            keepers = list(filter(_may_keep, left.values()))
            found = {key: self._blocking(each, left, keepers) for key, each in left.items()}
            blocked = {key: each for key, each in found.items() if each}
            if len(blocked) == len(left):
                return blocked
            left = {key: left[key] for key in blocked}

    def _blocking(
        self, waiter: Waiter, blocked: Mapping[str, Waiter], keepers: Sequence[Waiter]
    ) -> _Blocked | None:
        found = _Blocked(set(), [])
        for child in self._graph.children(waiter):
            attempts, work = attempts_of(self._view, child), first_queued(self._view, child)
            if attempts and all(attempt in blocked for attempt in attempts):
                found.needs.update(attempts)
            elif attempts or work is None:
                return None
            elif kept := self._kept(work, keepers, is_final=True) or self._kept_turns(
                work, blocked
            ):
                found.needs.update(keeper.wait.attempt for keeper in kept.keepers)
                found.stuck.append(_Stuck(work, kept))
            elif not self._is_behind_sibling(waiter, work):
                return None
        return found if found.needs else None

    def _is_behind_sibling(self, waiter: Waiter, work: Work) -> bool:
        """At the bound on waiting calls, a waiter's calls run one at a time (see `lending.py`)."""
        suitable = (self._rooms.get(idle.node) for idle in self._suitable(work))
        return all(room and room.held_back.covers(work.spec) for room in suitable) and any(
            attempts_of(self._view, child) for child in self._graph.children(waiter)
        )

    def _kept_turns(self, work: Work, blocked: Mapping[str, Waiter]) -> Kept | None:
        for cap in (cap for room in self._rooms.values() for cap in room.caps):
            keepers = [each for each in blocked.values() if each.caller in cap.functions]
            if len(keepers) >= cap.most and is_capped(self._graph, work, cap):
                return Kept("the room of its function", keepers)
        return None

    def _reached(self, attempt: str) -> set[str]:
        """Return the attempts on which a blocked attempt depends, directly or not."""
        reached, unvisited = set[str](), [attempt]
        while unvisited:
            further = self._blocked[unvisited.pop()].needs - reached
            reached |= further
            unvisited += further
        return reached


def _may_keep(waiter: Waiter) -> bool:
    """A function lends its slot, so it keeps only what it has reserved."""
    return waiter.has_reserved or not waiter.wait.function


def _among(waiters: Iterable[Waiter], others: Iterable[Waiter]) -> list[Waiter]:
    attempts = {each.wait.attempt for each in others}
    return [each for each in waiters if each.wait.attempt in attempts]
