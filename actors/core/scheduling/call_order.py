"""Keep further calls of a function from taking the room that its running calls are waiting for.

Rules:
- A function is *deferred* on a node while one of its calls awaits a queued call that could get
  room there. All other work keeps its place in the queue.
- After a stall, a *cap* lets one call fewer of the guilty functions run at the same time, in the
  whole cluster. It doesn't apply to the calls that those functions await themselves.
- An awaited call is never deferred for an older wait, so the newest chain of calls can always
  advance. If its function would be deferred, the call takes that function's next turn instead.
- A script that reserves anything counts as a function here (see `caller_of`).
- All of this comes from heartbeats, so it is only a hint. At worst, another wait fails.

If no single waiting function blocks a call, but several together keep what it needs, the newest of
their waits fails. Waits with a timeout never fail for that reason, and are reported after 30 s.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from actors import limits
from actors.core.gpu.admission import card_rooms
from actors.core.job.work import Work
from actors.core.placement import HeldBack, NodeRoom, Placed, Shape, fits, shape_of
from actors.core.python.function_name import caller_of
from actors.core.scheduling.kept_room import kept_room
from actors.core.scheduling.wait_graph import Waiter, WaitGraph, first_queued
from actors.core.scheduling.waiting import Asker, work_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.wait import Cap, Wait


class CallOrder(NamedTuple):
    """`deferred` has functions by node, and `first` the call that takes a function's next turn.

    `turns` says how many more calls each cap lets start.
    """

    deferred: Mapping[str, frozenset[str]] = {}
    first: Mapping[str, Work] = {}
    turns: Mapping[Cap, int] = {}

    def within_caps(self, view: View, placed: list[Placed]) -> list[Placed]:
        """Leave out the calls whose turns go to calls that were placed before them."""
        if not self.turns:
            return placed
        within, turns, first = [], dict(self.turns), set(self.first)
        for found in placed:
            function = _function_of_job(view, found.job_id)
            caps = [cap for cap in turns if function in cap.functions]
            if function in first or all(turns[cap] > 0 for cap in caps):
                first.discard(function)
                turns |= {cap: turns[cap] - 1 for cap in caps}
                within.append(found)
        return within


NO_ORDER: Final = CallOrder()


class OwnCaps:
    """The caps for the stalls that this node has ended."""

    def __init__(self) -> None:
        self.listed: tuple[Cap, ...] = ()
        self._used_ms: dict[Cap, int] = {}

    def add(
        self, view: View, functions: Collection[str], running: Counter[str], now_ms: int
    ) -> None:
        """Let fewer calls of some functions run than are running now, or than were allowed."""
        names, count = tuple(sorted(functions)), sum(running[name] for name in functions)
        for cap in (each for each in self.listed if each.functions == names):
            count = min(count, cap.most)
            del self._used_ms[cap]
        self._used_ms[Cap(names, max(count - 1, 1), view.revision)] = now_ms
        self.listed = tuple(self._used_ms)

    def expire(self, view: View, unfinished: Collection[str], now_ms: int) -> None:
        """Drop each cap whose functions have had no calls for a while, or have a new version."""
        for cap in self.listed:
            if any(name in unfinished for name in cap.functions):
                self._used_ms[cap] = now_ms
            apps = (view.get(keys.app(name.partition(":")[0])) for name in cap.functions)
            is_outdated = any(app and app.revision > cap.revision for app in apps)
            if is_outdated or now_ms > self._used_ms[cap] + limits.STALL_MEMORY_S * 1000:
                del self._used_ms[cap]
        self.listed = tuple(self._used_ms)


def running_calls(view: View, holders: Iterable[str]) -> Counter[str]:
    """Count some attempts and claims by their functions."""
    return Counter(_function_of_job(view, work_of(key)[0]) for key in holders)


def is_about_room(view: View, wait: Wait) -> bool:
    """Return whether a waiting job or one of its calls reserves anything. This is cheap."""
    specs = (view.get(keys.spec(job_id)) for job_id in (work_of(wait.attempt)[0], *wait.jobs))
    return any(
        e and (e.record.gpu or e.record.concurrency or e.record.resources.kinds) for e in specs
    )


def is_capped(graph: WaitGraph, work: Work, cap: Cap) -> bool:
    """Return whether a cap applies to a queued job."""
    return caller_of(work.spec) in cap.functions and not any(
        each.caller in cap.functions for each in graph.ancestors(work.job_id)
    )


def call_order(
    view: View,
    rooms: Sequence[NodeRoom],
    running: Counter[str],
    asker_of: Callable[[Work], Asker | None],
) -> CallOrder:
    """Return the order for live nodes that defer nothing yet.

    `asker_of` returns None for work that lacks more than room.
    """
    graph = WaitGraph(view, rooms)
    caps = (cap for room in rooms for cap in room.caps)
    turns = {cap: cap.most - sum(running[name] for name in cap.functions) for cap in caps}
    full = [cap for cap, count in turns.items() if count <= 0]
    nodes = defaultdict[str, set[str]](set)  # by function: where it is deferred
    awaited: dict[str, Work] = {}  # by function
    seen = set[tuple[Shape, str]]()
    for waiter, child in _awaited_calls(graph):
        function, kind = caller_of(child.spec), (shape_of(child.spec), waiter.caller)
        if kind in seen or (nodes.get(function) and function not in awaited):
            continue
        if any(is_capped(graph, child, cap) for cap in full) or not (asker := asker_of(child)):
            continue
        seen.add(kind)
        awaited.setdefault(function, child)
        for parent in graph.ancestors(child.job_id):
            if parent.caller:
                nodes[parent.caller].update(_contested(graph, asker, parent, rooms))
    for name in (name for cap in full for name in cap.functions):
        nodes[name].update(room.node for room in rooms)
    deferred = {
        room.node: frozenset(name for name in nodes.keys() - awaited if room.node in nodes[name])
        for room in rooms
    }
    first = {name: work for name, work in awaited.items() if nodes.get(name)}
    return CallOrder({node: names for node, names in deferred.items() if names}, first, turns)


def _awaited_calls(graph: WaitGraph) -> Iterator[tuple[Waiter, Work]]:
    """Yield the queued jobs of the newest waiter first."""
    for waiter in sorted(graph.waiters.values(), key=lambda waiter: -waiter.revision):
        for child in graph.children(waiter):
            work = first_queued(graph.view, child)
            if work is not None and work.spec.placement.pool is None:
                yield waiter, work


def _contested(
    graph: WaitGraph, child: Asker, parent: Waiter, rooms: Sequence[NodeRoom]
) -> list[str]:
    """Return the nodes on which a further call like `parent` would take what its child needs."""
    wanted, held = child.spec, parent.work.spec
    shares_key = not {e.key for e in wanted.concurrency}.isdisjoint(e.key for e in held.concurrency)
    shares_room = (wanted.gpu and held.gpu) or {*wanted.resources.kinds} & {*held.resources.kinds}
    if not (shares_key or shares_room):  # it would only take a slot
        if not parent.wait.function:
            return []  # a script's slot is of another kind
        needs_turn = wanted.gpu or wanted.concurrency  # other calls borrow a slot out of turn
        return [room.node for room in rooms if needs_turn and fits(wanted, _with_slot(room))]
    # Where waiters keep the child's room, deferring could keep them waiting for good.
    nodes = [
        room.node
        for room in map(_emptied, rooms)
        if fits(wanted, room) and not kept_room(child.work, room, graph.waiters.values())
    ]
    return [room.node for room in rooms] if nodes and shares_key else nodes


def _with_slot(room: NodeRoom) -> NodeRoom:
    return room._replace(capacity=room.capacity._replace(slots_free=1))


def _emptied(room: NodeRoom) -> NodeRoom:
    node, cards = room.capacity, card_rooms((each.card for each in room.cards), ())
    capacity = node.with_free(node.slots_total, node.total)
    return room._replace(capacity=capacity, cards=cards, workers=(), held_back=HeldBack())


def _function_of_job(view: View, job_id: str) -> str:
    entry = view.get(keys.spec(job_id))
    return caller_of(entry.record) if entry is not None else ""
