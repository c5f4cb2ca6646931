"""Who holds, has reserved or has lent the room of a node, and which room that leaves to a job.

Rules:
- Room that is about to be free counts as free, so nobody gives way twice for one job.
- A reservation keeps out all work, except work that would displace the reserving job anyway.
- Work that may not borrow from a lender must also fit once the lender has replaced its borrowers.
  The job that was interrupted last returns first.
- A loan is suspended while the lender couldn't start even without its borrowers, as in a game.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from itertools import takewhile, zip_longest
from typing import Final, Literal, NamedTuple

from actors.core.job.work import Work, load
from actors.core.placement import NodeRoom, fits
from actors.core.scheduling.precedence import is_call, may_borrow, may_displace
from actors.core.scheduling.room import overlap, settled
from actors.core.scheduling.waiting import Asker, work_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.gpu import WORKER_PREFIX, GpuGrant
from actors.model.job import Job
from actors.model.spec import JobSpec


class ServerUse(NamedTuple):
    """A server's activity. A `warm` server is idle, except towards the job that it interrupted."""

    state: Literal["busy", "warm", "idle", "draining", "stopping"]
    doing: str = ""  # a phrase, while it is busy or draining
    idle_ms: int = 0


STARTING: Final = ServerUse("busy", "is still starting")


class Tenant(NamedTuple):
    """An attempt, a claim or an idle worker that holds room. A job has no `use`."""

    key: str
    work: Work
    use: ServerUse | None

    @property
    def is_idle(self) -> bool:
        """Whether it is a worker, or a server that has had no work for `yield_after`."""
        return self.use is not None and self.use.state in ("idle", "warm")

    @property
    def is_worker(self) -> bool:
        """Whether it is a reused worker between two calls. Its `work` is its last call."""
        return self.key.startswith(WORKER_PREFIX)

    @property
    def is_call(self) -> bool:
        """Whether it is a reused worker during a call."""
        return self.use is None and is_call(self.work)


class Booking(NamedTuple):
    """The room that a waiting job is going to take."""

    work: Work
    spec: JobSpec
    gpus: tuple[GpuGrant, ...]

    @classmethod
    def of(cls, asker: Asker, room: NodeRoom) -> Booking:
        """Return the booking of a job that fits a room."""
        return cls(asker.work, asker.spec, room.gpus_for(asker.spec) or ())


class Loan(NamedTuple):
    """`returning` has the lender's room, and that of the preceding lenders if it fits too."""

    lender: Work
    borrowers: frozenset[str]
    returning: tuple[Booking, ...]


class Tenancy:
    """A snapshot of a node. `room_without` returns its room if some of the `holders` were gone."""

    def __init__(
        self,
        view: View,
        holders: Iterable[str],
        room_without: Callable[[Collection[str]], NodeRoom],
        *,
        use_of: Callable[[str], ServerUse],
        reserved: Sequence[Booking],
        lenders: Iterable[Asker],
        workers: Iterable[Tenant] = (),
        now_ms: int = 0,
    ) -> None:
        self.view = view
        self.now_ms = now_ms
        self.room = room_without(())
        self.reserved = reserved
        self.tenants: dict[str, Tenant] = {}
        self.leaving: set[str] = set()
        self.loans: list[Loan] = []
        self._room_without = room_without
        self._rooms: dict[frozenset[str], NodeRoom] = {}
        for key in holders:
            self._add_holder(key, use_of)
        for worker in workers:
            self.tenants[worker.key] = worker
            if not worker.is_idle:
                self.leaving.add(worker.key)
        for lender in sorted(lenders, key=return_order):
            self._add_loan(lender)

    def _add_holder(self, key: str, use_of: Callable[[str], ServerUse]) -> None:
        is_attempt = keys.kind(key) == "attempt"
        if is_attempt and self.view.get(key) is None:
            self.leaving.add(key)
        elif (work := load(self.view, *work_of(key))) is not None:
            use = use_of(key) if work.spec.server is not None else None
            self.tenants[key] = Tenant(key, work, use)
            if is_attempt and (work.is_leaving or (use is not None and use.state == "stopping")):
                self.leaving.add(key)

    def _add_loan(self, lender: Asker) -> None:
        """Add a loan, unless the lender couldn't start even without its borrowers, as in a game."""
        borrowers = frozenset(self._borrowers(lender.work))
        for earlier in (*(each.returning for each in self.loans[-1:]), ()):
            if fits(lender.spec, room := _less(self.soon(borrowers), earlier)):
                returning = *earlier, Booking.of(lender, room)
                self.loans.append(Loan(lender.work, borrowers, returning))
                return

    def _borrowers(self, lender: Work) -> Iterator[str]:
        for key, work, _ in self.tenants.values():
            is_new = work.record.state != "running" or work.record.since_ms >= _left_ms(lender)
            if work.job_id == lender.record.displaced_by or (
                is_new and may_borrow(self.view, work, lender, has_started=True)
            ):
                yield key

    def soon(self, gone: Iterable[str] = ()) -> NodeRoom:
        """Return the room without some tenants and those that are leaving."""
        without = frozenset((*self.leaving, *gone))
        if without not in self._rooms:
            self._rooms[without] = settled(self._room_without(without))
        return self._rooms[without]

    def loans_against(self, work: Work) -> list[Loan]:
        """Return the loans whose room a job must leave alone, because it may not borrow it."""
        earlier = takewhile(lambda loan: loan.lender.key != work.key, self.loans)
        return [loan for loan in earlier if not may_borrow(self.view, work, loan.lender)]

    def room_for(self, work: Work, gone: Collection[str], booked: Iterable[Booking]) -> NodeRoom:
        """Return the room that a job could have once some tenants are gone."""
        # A booking doesn't keep out a job that would displace the booked job anyway.
        booked = [each for each in booked if not may_displace(work, each.work)]
        return self.beside(self.soon(gone), self.loans_against(work), gone, booked)

    def room_for_new(self, spec: JobSpec) -> NodeRoom:
        """Return the room that a job could take at once, if it were submitted now."""
        job = Job(
            state="pending", since_ms=0, name="", type="", submitted_ms=0, priority=spec.priority
        )
        work = Work("", 0, "", 0, job, job, 0, spec)
        booked = [each for each in self.reserved if not may_displace(work, each.work)]
        return self.beside(self.room, self.loans_against(work), (), booked)

    def open_room(self, booked: Sequence[Booking] = ()) -> NodeRoom:
        """Return the room that any job may take now, beside the reservations and other bookings."""
        by_job = {each.work.key: each for each in (*self.reserved, *booked)}
        return self.beside(self.room, self.loans, (), by_job.values())

    def beside(
        self,
        room: NodeRoom,
        loans: Sequence[Loan],
        gone: Collection[str],
        booked: Collection[Booking],
    ) -> NodeRoom:
        """Return the part of a room that bookings and loans leave."""
        room = _less(room, booked)
        for (lender, borrowers, returning), later in zip_longest(loans, loans[1:]):
            if later and later.borrowers == borrowers and later.returning[:-1] == returning:
                continue  # the later loan covers this loan
            # The room must still be free once the lender has replaced its borrowers.
            lasting = [each for each in booked if not may_borrow(self.view, each.work, lender)]
            by_job = {each.work.key: each for each in (*lasting, *returning)}
            room = overlap(room, _less(self.soon((*gone, *borrowers)), by_job.values()))
        return room


def return_order(lender: Asker) -> tuple[bool, int, str]:
    """Sort the job that was interrupted last first, because it ran beside the earlier loans."""
    return lender.work.record.state != "running", -_left_ms(lender.work), lender.work.key


def _left_ms(lender: Work) -> int:
    """Return when a job left its room, or when it started if it is still exiting."""
    record = lender.record
    return record.since_ms if record.state == "running" else record.last[-1].ended_ms


def _less(room: NodeRoom, booked: Iterable[Booking]) -> NodeRoom:
    for _, spec, gpus in booked:
        room = room.less(spec, gpus)
    return room
