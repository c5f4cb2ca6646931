"""Gather the planner's inputs from the waiting work."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from functools import partial
from itertools import chain, takewhile

from actors.core.job.stopping.displace import takes_jobs
from actors.core.job.work import Work
from actors.core.placement import NodeRoom, fits
from actors.core.scheduling.precedence import lends_on, may_borrow, may_displace, outranks
from actors.core.scheduling.tenancy import Booking, ServerUse, Tenancy, Tenant
from actors.core.scheduling.waiting import Asker, WaitingWork
from actors.core.store.view import View


def tenancy_of(
    view: View,
    waiting: WaitingWork,
    node: str,
    *,
    holders: Iterable[str],
    room_without: Callable[[Collection[str]], NodeRoom],
    use_of: Callable[[str], ServerUse],
    workers: Iterable[Tenant] = (),
    now_ms: int = 0,
) -> Tenancy:
    """Return a snapshot of a node, with the reservations and loans of the waiting work."""
    reserved = [
        Booking(work, waiting.wanted(work.job_id, work.task_index), work.record.reservation.gpus)
        for work, _ in waiting.reserving(node)
        if work.record.reservation is not None
    ]
    reserved.sort(key=lambda each: (-each.work.job.priority, each.work.key))
    lenders = [each for each in waiting.displaced() if lends_on(view, each.work) == node]
    return Tenancy(
        view,
        holders,
        room_without,
        use_of=use_of,
        reserved=reserved,
        lenders=lenders,
        workers=workers,
        now_ms=now_ms,
    )


def askers_on(
    node: Tenancy, waiting: WaitingWork, *, with_queue: bool, last: Iterable[Asker] = ()
) -> Iterator[Asker]:
    """Yield the work that may get room out of turn, and then the rest of the queue if asked to.

    Nodes respect another node's reservation as long as that node takes jobs.
    """
    seen = set[str]()
    for asker in chain(_entitled(node, waiting), _queue(node, waiting) if with_queue else (), last):
        held = asker.work.record.reservation
        is_away = held and held.node != node.room.node and takes_jobs(node.view, held.node)
        if not (is_away or asker.work.key in seen or asker.spec.placement.pool):
            seen.add(asker.work.key)
            yield asker


def _entitled(node: Tenancy, waiting: WaitingWork) -> Iterator[Asker]:
    """Yield the work with a reservation, the work with `preempt`, the borrowers and the lenders."""
    reserving, lenders = [e.work for e in node.reserved], [loan.lender for loan in node.loans]
    yield from filter(None, map(waiting.asker, reserving))
    present = [*(each.work for each in node.tenants.values()), *reserving, *lenders]
    yield from _preemptors(
        node, waiting, [e for e in present if e.spec.can_resume or e.spec.server]
    )
    if lenders:
        may_fit = partial(fits, room=node.soon(_idle_tenants(node)))
        yield from waiting.dependents(
            lambda work: any(may_borrow(node.view, work, lender) for lender in lenders), may_fit
        )
        yield from (each for each in map(waiting.asker, lenders) if each and may_fit(each.spec))


def _preemptors(node: Tenancy, waiting: WaitingWork, rivals: list[Work]) -> Iterator[Asker]:
    """Yield the work that could displace one of the rivals, and might then fit."""
    if not rivals or not (top := waiting.top_preemptor()):
        return
    weakest = min(rivals, key=lambda each: each.job.priority)
    if not outranks(top, weakest):
        return
    weaker = {each.key for each in rivals if outranks(top, each)}
    at_best = node.soon(
        key for key, work, use in node.tenants.values() if use or work.key in weaker
    )
    found = waiting.first_of_each_shape(waiting.preemptors, partial(fits, room=at_best))
    for asker in takewhile(lambda each: outranks(each.work, weakest), found):
        if any(may_displace(asker.work, each) for each in rivals):
            yield asker


def _queue(node: Tenancy, waiting: WaitingWork) -> Iterator[Asker]:
    """Yield the work for which idle tenants and the end of calls might make room, in order."""
    if idle := _idle_tenants(node):
        gone = [*idle, *(key for key, each in node.tenants.items() if each.is_call)]
        at_best = node.beside(node.soon(gone), node.loans, gone, ())
        yield from waiting.first_of_each_shape(waiting.backlog, partial(fits, room=at_best))


def _idle_tenants(node: Tenancy) -> list[str]:
    return [key for key, each in node.tenants.items() if each.is_idle]
