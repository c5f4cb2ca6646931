"""Present all job supervisors of a directory to the node as one (ADR 0103).

Invariants
1. Only a current supervisor gets new attempts. Every other one only *finishes* those that it holds.
2. A frame about an attempt goes to the supervisor that holds it, so no attempt is spawned twice.
3. A `Listing` has the attempts of all supervisors, and no frame overtakes an older part of it.
4. The node disconnects from a finishing supervisor once it is empty, which makes it exit.
5. A finishing supervisor's GPU workers end with their calls, so the node needn't know of them.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from itertools import count
from pathlib import Path
from typing import Protocol

from actors.backends.spool.endpoint import used_seats
from actors.core.supervisor.supervisor_protocol import (
    Ack,
    Dismiss,
    Exited,
    GpuWorkers,
    Held,
    ListHeld,
    Listing,
    NodeFrame,
    SupervisorFrame,
    Welcome,
)
from actors.errors import Unavailable
from actors.runners.job_supervisor.client import SupervisorClient, record_seat


class MakeClient(Protocol):
    """Returns the client of a seat."""

    def __call__(
        self, on_frame: Callable[[SupervisorFrame], None], on_lost: Callable[[], None], *, seat: int
    ) -> SupervisorClient:
        """Return a client that isn't connected yet."""


class Seats:
    """The connections to a directory's supervisors. It is used like a `SupervisorClient`, once."""

    def __init__(
        self,
        data: Path,
        make: MakeClient,
        on_frame: Callable[[SupervisorFrame], None],
        on_lost: Callable[[], None],
    ) -> None:
        self._data = data
        self._make = make
        self._on_frame = on_frame
        self._on_lost = on_lost
        self._clients: dict[int, SupervisorClient] = {}
        self._welcomes: dict[int, Welcome] = {}
        self._current: int | None = None  # None unless all are connected
        self._is_lost = False
        self._finishing: dict[str, int] = {}  # the seat of each attempt that the current one lacks
        self._exited: set[str] = set()  # of those attempts
        self._awaited: set[int] = set()  # the seats whose part of a listing is missing
        self._listed: list[Held] = []
        self._later: list[SupervisorFrame] = []  # from the seats that have given their part

    async def connect(self) -> Welcome:
        """Connect to all, and return the current supervisor's welcome. Raises JobdError, OSError.

        If all are outdated, start one at a free seat.
        """
        for seat in used_seats(self._data):
            await self._connect(seat)
        free = (seat for seat in count() if seat not in self._clients)
        while not (usable := [seat for seat, each in self._clients.items() if each.is_current]):
            await self._connect(next(free))
        current = usable[0]
        for seat in self._clients.keys() - {current}:
            held = await self._clients[seat].held()
            self._finishing |= {each.attempt: seat for each in held}
            if not held:
                await self._clients.pop(seat).close()
        if self._is_lost:
            raise Unavailable("a job supervisor closed the connection")
        record_seat(self._data, current)
        self._current = current
        return self._welcomes[current]

    async def _connect(self, seat: int) -> None:
        client = self._clients[seat] = self._make(partial(self._take, seat), self._lose, seat=seat)
        self._welcomes[seat] = await client.connect()

    def send(self, frame: NodeFrame) -> None:
        """Queue a frame. Raises Busy, Unavailable."""
        if self._current is None:
            raise Unavailable("the job supervisor is not connected")
        if isinstance(frame, ListHeld):
            if not self._awaited:  # or the listing that is under way answers it
                self._awaited = set(self._clients)
                for client in self._clients.values():
                    client.send(frame)
            return
        seat = self._finishing.get(getattr(frame, "attempt", ""), self._current)
        self._clients[seat].send(frame)
        if isinstance(frame, Ack) and frame.attempt in self._exited:
            self._exited.remove(frame.attempt)
            del self._finishing[frame.attempt]
            if seat not in self._finishing.values() and not self._awaited:
                self._clients.pop(seat).disconnect()

    async def close(self) -> None:
        """Disconnect; the jobs go on."""
        self.disconnect()

    def disconnect(self) -> None:
        """Send the queued frames, and close the connections."""
        self._current = None
        for client in self._clients.values():
            client.disconnect()

    def _take(self, seat: int, frame: SupervisorFrame) -> None:
        if self._current is None:
            return  # the first listing has it, and is followed by the open calls
        if isinstance(frame, Listing):
            self._take_part(seat, frame.held)
            return
        if isinstance(frame, GpuWorkers) and seat != self._current:
            for worker in frame.workers if seat in self._clients else ():
                self._clients[seat].send(Dismiss(worker.key, "its node was upgraded"))
            return
        if isinstance(frame, Exited) and frame.attempt in self._finishing:
            self._exited.add(frame.attempt)
        if self._awaited and seat not in self._awaited:
            self._later.append(frame)
        else:
            self._on_frame(frame)

    def _take_part(self, seat: int, held: tuple[Held, ...]) -> None:
        self._exited |= self._finishing.keys() & {each.attempt for each in held if each.exit}
        self._listed += held
        self._awaited.discard(seat)
        if not self._awaited:
            frames = [Listing(tuple(self._listed)), *self._later]
            self._listed, self._later = [], []
            for frame in frames:
                self._on_frame(frame)

    def _lose(self) -> None:
        was_connected, self._current, self._is_lost = self._current is not None, None, True
        if was_connected:
            self._on_lost()
