"""Actor classes that the tests share, and what they wait for."""

from __future__ import annotations

import itertools
import time

import actors
from actors.runtime.messages.actor_row import ActorRow
from actors.runtime.messages.signals import Inspect
from actors.user.process import process
from tests.unit.remote import plain

Counter = actors.remote(plain.Counter)
Flaky = actors.remote(plain.Flaky)
Gate = actors.remote(plain.Gate)
Sleeper = actors.remote(plain.Sleeper)
Serial = Sleeper.options(max_concurrency=1)


def row_of(handle: actors.ActorHandle) -> ActorRow:
    """Return what an operator sees of the keeper of one of this process's actors."""
    loop = process().loop
    return loop.on_host(lambda: loop.cells[handle._address].row())


def until_it_runs(handle: actors.ActorHandle, waiting: int = 0) -> None:
    """Wait until an actor has begun all calls that it got but for so many."""
    loop, end = process().loop, time.monotonic() + 60
    inspections = itertools.count(1)
    while True:
        held = row_of(handle).mailbox
        if instance := loop.cells[handle._address].actor._instance:
            seen = ActorRow(*loop.ask(instance, Inspect()).get(timeout=60))
            if seen.handled > next(inspections) and seen.mailbox + held == waiting:
                return
        assert time.monotonic() < end
        time.sleep(0.001)


def open_gate(name: str) -> None:
    """Let what waits at a gate go on."""
    plain.gate(name).touch()
