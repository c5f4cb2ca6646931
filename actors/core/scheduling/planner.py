"""Decide who runs on a node, and who gives way. `precedence.py` says who may take whose room.

The scheduler acts on the answers of `plan`. `job why`, the queue and a server's early 503
report the same answers.

Rules:
- Tenants give way only if the job fits no node now, and fits this node without them.
- No victim could be spared.
- Each plan builds on the plans before it, so two jobs never count on the same room or permit.
- A job reserves the room that is being freed for it. It is planned again until it starts, and loses
  a reservation that it can no longer use, for example during a game.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import chain, combinations, islice
from typing import Final, Literal, NamedTuple

from actors import limits
from actors.core.job.waiting.permits import hash_of, in_use
from actors.core.job.work import Work
from actors.core.placement import NodeRoom, fits
from actors.core.scheduling.precedence import (
    is_ahead,
    is_call,
    keeps_room,
    may_displace,
    may_interrupt,
    outranks,
)
from actors.core.scheduling.room import overlap
from actors.core.scheduling.tenancy import Booking, Tenancy, Tenant
from actors.core.scheduling.waiting import Asker, keeps_for_ms
from actors.model import keys

_TRIED_SETS: Final = 128  # of tenants, in the search for a smaller set
_IDLE, _JOB, _BUSY = range(3)  # the order in which tenants give way

Step = Literal["start", "reserve", "pass", "queue"]
Refusal = Literal["job", "urgent", "busy", "warm", "front", "interrupter"]


class Plan(NamedTuple):
    """A job gets the `booking` once the `victims` and the leaving tenants are gone.

    With the step `start`, the room is free for this job alone. With `reserve`, the room is being
    freed for it. With `queue`, the room goes by the order of the queue. So it does with `pass`, but
    the job then takes free room that a job ahead only keeps, since it could displace work for it.
    """

    asker: Asker
    step: Step
    booking: Booking
    victims: Sequence[Tenant] = ()


class NoPlan(NamedTuple):
    """Why nobody gives way: the job fits `elsewhere`, or lacks a `permit` or `room`.

    `refusals` has the tenants that stay, and `booked` the room of the plans before this answer.
    """

    asker: Asker
    cause: Literal["elsewhere", "permit", "room"]
    refusals: Mapping[str, Refusal] = {}
    booked: Sequence[Booking] = ()


def plan(
    askers: Iterable[Asker], node: Tenancy, others: Sequence[NodeRoom]
) -> Iterator[Plan | NoPlan]:
    """Yield the answer for each waiting job, in order. `others` is the other nodes' open room."""
    planned = _Round(node, others)
    for asker in askers:
        answer = planned.answer(asker)
        planned.add(answer)
        yield answer


def fewest(tenants: Sequence[str], suffice: Callable[[Sequence[str]], bool]) -> Sequence[str]:
    """Return the fewest tenants that suffice, preferring the first. All of them must suffice."""
    needed = tenants
    for spared in reversed(tenants):
        if suffice(rest := [each for each in needed if each != spared]):
            needed = rest
    smaller = chain.from_iterable(combinations(tenants, size) for size in range(1, len(needed)))
    return next((some for some in islice(smaller, _TRIED_SETS) if suffice(some)), needed)


class _Round:
    """A node as the plans so far would leave it."""

    def __init__(self, node: Tenancy, others: Sequence[NodeRoom]) -> None:
        self._node = node
        self._others = others
        self._gone = set(node.leaving)
        self._booked: list[Booking] = []
        self._kept: set[str] = set()  # the servers that have refused a job at the front
        self._after_calls: list[Booking] = []  # of the jobs that wait only for calls to finish
        claims = (e.work for e in node.tenants.values() if keys.kind(e.key) in ("job", "task"))
        self._permits = Counter(hash_of(key) for work in claims for key in work.spec.concurrency)

    def add(self, answer: Plan | NoPlan) -> None:
        asker = answer.asker
        if isinstance(answer, Plan):
            self._gone.update(each.key for each in answer.victims)
            self._booked.append(answer.booking)
            self._permits.update(map(hash_of, asker.spec.concurrency))
            return
        if answer.cause == "room" and keeps_for_ms(asker.work, self._node.now_ms):
            self._book_after_calls(answer)
        if asker.work.job.front_ms:
            urgent = [key for key, refusal in answer.refusals.items() if refusal == "urgent"]
            idle = [each.key for each in self._node.tenants.values() if each.is_idle]
            if urgent and fits(asker.spec, self._room(asker, idle)):
                self._kept.update(urgent)

    def _book_after_calls(self, answer: NoPlan) -> None:
        """Note the room that a job would get if no call were running or about to start.

        While the job keeps those GPUs (see `placement`), none of their tenants gives way to a
        call behind it. Otherwise functions that evict each other would reserve them in turns. So
        steady calls never keep a GPU from a job that is ahead of them.
        """
        asker, node = answer.asker, self._node
        gone = [k for k, each in node.tenants.items() if each.is_call or k not in answer.refusals]
        booked = [each for each in self._booked if not is_call(each.work)]
        if fits(asker.spec, room := node.room_for(asker.work, gone, booked)):
            self._after_calls.append(Booking.of(asker, room))

    def answer(self, asker: Asker) -> Plan | NoPlan:
        node, spec = self._node, asker.spec
        if any(in_use(node.view, e) + self._permits[hash_of(e)] >= e.max for e in spec.concurrency):
            return NoPlan(asker, "permit", booked=tuple(self._booked))
        if not self._has_reserved(asker) and any(fits(spec, room) for room in self._others):
            return NoPlan(asker, "elsewhere")
        if fits(spec, room := self._room(asker)):
            return self._without_victims(asker, room)
        staying = [each for each in node.tenants.values() if each.key not in self._gone]
        refusals = {e.key: refusal for e in staying if (refusal := self._refusal(e, asker.work))}
        willing = sorted((each for each in staying if each.key not in refusals), key=_cost)
        ahead = self._after_calls if is_call(asker.work) else []

        def suffice(victims: Sequence[str]) -> bool:
            return fits(spec, self._room(asker, victims, ahead))

        for tier in sorted(set(map(_tier, willing))):
            if suffice(candidates := [each.key for each in willing if _tier(each) <= tier]):
                victims = fewest(candidates, suffice)
                booking = Booking.of(asker, self._room(asker, victims, ahead))
                return Plan(asker, "reserve", booking, [node.tenants[key] for key in victims])
        return NoPlan(asker, "room", refusals, (*self._booked, *ahead))

    def _room(
        self, asker: Asker, victims: Iterable[str] = (), ahead: Iterable[Booking] = ()
    ) -> NodeRoom:
        return self._node.room_for(asker.work, {*self._gone, *victims}, [*self._booked, *ahead])

    def _has_reserved(self, asker: Asker) -> bool:
        return any(each.work.key == asker.work.key for each in self._node.reserved)

    def _could_displace(self, asker: Work) -> bool:
        return any(may_displace(asker, each.work) for each in self._node.tenants.values())

    def _without_victims(self, asker: Asker, room: NodeRoom) -> Plan:
        node, work, spec = self._node, asker.work, asker.spec
        in_turn: Step = "pass" if self._could_displace(work) else "queue"
        now = node.beside(node.room, node.loans_against(work), (), ())  # victims may yet refuse
        if fits(spec, free := overlap(now, room)):
            is_open = not self._has_reserved(asker) and fits(spec, node.open_room())
            is_lender = any(loan.lender.key == work.key for loan in node.loans)
            step: Step = in_turn if is_open and not is_lender else "start"
            return Plan(asker, step, Booking.of(asker, free))
        leaving = (each.work for each in node.tenants.values() if each.key in self._gone)
        reserves = self._has_reserved(asker) or any(may_displace(work, each) for each in leaving)
        return Plan(asker, "reserve" if reserves else in_turn, Booking.of(asker, room))

    def _refusal(self, tenant: Tenant, asker: Work) -> Refusal | None:
        """Return why a tenant doesn't give way to a job, or None if it does."""
        if tenant.use is None:
            return None if may_interrupt(asker, tenant.work) else "job"
        if tenant.is_worker and tenant.use.idle_ms >= limits.REUSED_WORKER_IDLE_S * 1000:
            return None  # a longer `idle` only keeps room that nobody else wants
        goes_first = tenant.is_worker and is_ahead(
            self._node.view, asker, tenant.work, self._node.now_ms
        )
        if keeps_room(tenant.work, asker) and not goes_first:
            return "urgent"
        if outranks(asker, tenant.work):
            return None
        # An idle worker is an idle server, but at first gives way only to jobs that are ahead of
        # it.
        is_recent = tenant.is_worker and tenant.use.idle_ms < limits.GPU_WORKER_YIELD_S * 1000
        if not tenant.is_idle or (is_recent and not goes_first):
            return "busy"
        # It has refused a job that a user has moved to the front, so it also refuses the jobs
        # behind that job, unless they can displace other work.
        if tenant.key in self._kept and not self._could_displace(asker):
            return "front"
        # A warm server keeps its room from the jobs behind the job that it interrupted.
        if tenant.use.state == "warm" and self._is_behind_lender(tenant, asker):
            return "warm"
        return self._refusal_to_interrupted(tenant, asker) if asker.record.displaced_by else None

    def _is_behind_lender(self, server: Tenant, asker: Work) -> bool:
        """Return whether a job is no more important than a job whose room the server has."""
        if asker.spec.server is not None or asker.job.front_ms:
            return False
        return any(
            server.key in borrowers
            and may_interrupt(server.work, lender)
            and asker.job.priority <= lender.job.priority
            for lender, borrowers, _ in self._node.loans_against(asker)
        )

    def _refusal_to_interrupted(self, server: Tenant, asker: Work) -> Refusal | None:
        """Return why a server doesn't give way to an interrupted job, or None if it does."""
        node, interrupter = self._node, asker.record.displaced_by
        loans = (loan for loan in node.loans if loan.lender.key == asker.key)
        if server.work.job_id == interrupter or any(server.key in e.borrowers for e in loans):
            # A warm server keeps its room from the job that it interrupted.
            is_warm = server.use is not None and server.use.state == "warm"
            return "warm" if is_warm and may_interrupt(server.work, asker) else None
        # An interrupted job never stops a server that keeps its room from the interrupter.
        present = [each.work for each in node.tenants.values()] + [e.work for e in self._booked]
        keeps = any(e.job_id == interrupter and keeps_room(server.work, e) for e in present)
        return "interrupter" if keeps else None


def _tier(tenant: Tenant) -> int:
    if tenant.use is None:
        return _JOB
    return _IDLE if tenant.is_idle else _BUSY


def _cost(tenant: Tenant) -> tuple[int, int, int, str]:
    """Return the sort key of victims: idle servers go first, then jobs, and then busy servers.

    Among jobs, the lowest priority goes first, and then the latest start. Among servers, a drain
    that has begun goes before a new drain, and then the longest idle time.
    """
    key, work, use = tenant
    if use is None:
        return _JOB, work.job.priority, -work.record.since_ms, key
    return _tier(tenant), use.state != "draining", -use.idle_ms, key
