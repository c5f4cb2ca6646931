"""Classes as a user writes them. (mypy knows no class decorators: see actor_classes.)"""

from __future__ import annotations

import asyncio
import os
import threading
import time
from collections.abc import AsyncIterator, Iterator
from pathlib import Path


def gate(name: str) -> Path:
    """Return the file that opens a gate. All processes of a test see it."""
    return Path(os.environ["TEST_GATES"], name)


def pass_gate(name: str) -> None:
    end = time.monotonic() + 60
    while not gate(name).exists():
        assert time.monotonic() < end
        time.sleep(0.002)


def count(name: str) -> int:
    """Return how often any process has counted this name."""
    with gate(name).open("a") as file:
        file.write(".")
        return file.tell()


class Unlike(Exception):
    """An exception of the user's own."""


class Counter:
    """A class of plain methods."""

    kind = "counter"

    def __init__(self, start: int = 0) -> None:
        if start < 0:
            raise ValueError(f"{start} is below zero")
        self.n = start

    def add(self, k: int = 1) -> int:
        self.n += k
        return self.n

    def where(self) -> tuple[int, bool]:
        return os.getpid(), threading.current_thread() is threading.main_thread()

    def same(self, value: object) -> object:
        return value

    def exit(self) -> None:
        os._exit(0)

    def fail(self, why: str) -> None:
        raise Unlike(why, 7)

    def lookup(self, key: str) -> int:
        return {"a": 1}[key]

    def crash(self) -> None:
        raise SystemExit("crash")

    def below(self, n: int) -> Iterator[int]:
        yield from range(n)

    def break_at(self, n: int) -> Iterator[int]:
        yield from range(n)
        raise Unlike("broken")

    def _hidden(self) -> int:
        return self.n

    @property
    def shown(self) -> int:
        return self.n


class Gate:
    """Blocks in its thread until the gate of a name is open."""

    def __init__(self) -> None:
        self.passed = 0

    def wait(self, name: str) -> int:
        pass_gate(name)
        self.passed += 1
        return self.passed

    def now(self) -> int:
        return self.passed


class Sleeper:
    """A class with async methods."""

    def __init__(self) -> None:
        self.inside = 0
        self.most = 0
        self.closed = 0

    async def nap(self, seconds: float, value: object = None) -> object:
        self.inside += 1
        self.most = max(self.most, self.inside)
        try:
            await asyncio.sleep(seconds)
        finally:
            self.inside -= 1
        return value

    def busiest(self) -> int:
        return self.most

    async def crash(self) -> None:
        raise SystemExit("crash")

    async def below(self, n: int) -> AsyncIterator[int]:
        try:
            for i in range(n):
                yield i
        finally:
            self.closed += 1

    async def pid(self) -> int:
        return os.getpid()

    async def ended(self) -> int:
        return self.closed


class Flaky:
    """Crashes until it has been run so often."""

    def crash_until(self, run: int) -> int:
        if (runs := count(f"runs until {run}")) < run:
            os._exit(1)
        return runs
