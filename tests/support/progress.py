"""The check that follows every fault in a test of streams: no partition stands still.

Each partition must reach the end that it had when the fault ended. It isn't enough that a consumer
gets more records, because one healthy partition provides those.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, Protocol

from tests.integration.node_process import Refused, until

Wait = Callable[[Callable[[], bool]], object]  # lets the system run until a condition holds


class Client(Protocol):
    """A producer or a consumer that runs beside a test."""

    def check_errors(self) -> None:
        """Fail if it has met an error."""

    def log(self) -> str:
        """Return what it has logged."""


class _Node(Protocol):
    def call(self, method: str, path: str) -> Any: ...


def stalled(ends: Sequence[int], reached: Callable[[], Sequence[int]], wait: Wait) -> str:
    """Wait until each partition has reached its end. Name those that haven't, or return ""."""

    def behind() -> str:
        places = enumerate(zip(reached(), ends, strict=True))
        return ", ".join(
            f"partition {n} is at {at} of {end}" for n, (at, end) in places if at < end
        )

    wait(lambda: not behind())
    return behind()


class Progress:
    """The progress of a group, as a running node shows it. You can add `clients` later."""

    def __init__(self, node: _Node, topic: str, group: str, clients: Sequence[Client] = ()) -> None:
        self.node = node
        self.clients = list(clients)
        self._path = f"/streams/{topic}/groups/{group}"

    def check(self, patience_s: float = 60) -> None:
        """Require that the group commits all records that its topic has now, without an error."""
        with self.reporting():
            ends = until(partial(self._column, "end"), patience_s)
            offsets = partial(until, partial(self._column, "offset"), patience_s)
            problem = stalled(ends, offsets, partial(self._wait, patience_s))
            assert not problem, f"after {patience_s} s, {problem}"

    def _wait(self, patience_s: float, has_arrived: Callable[[], bool]) -> None:
        with suppress(AssertionError):
            until(lambda: self._check_clients() or has_arrived(), patience_s)
        self._check_clients()

    def _check_clients(self) -> None:
        for client in self.clients:
            client.check_errors()

    def _column(self, field: str) -> list[int]:
        """Return a field of every partition, or nothing while one of them is unknown."""
        with suppress(Refused):
            values = [each.get(field) for each in self.node.call("GET", self._path)["partitions"]]
            if None not in values:
                return values
        return []

    @contextmanager
    def reporting(self) -> Iterator[Progress]:
        """Add the group's state and the clients' logs to a failure."""
        try:
            yield self
        except BaseException as error:  # pytest's timeout is no Exception
            if not any(self._path in note for note in getattr(error, "__notes__", ())):
                error.add_note(f"-- {self._path}\n{self._state()}")
                for client in self.clients:
                    error.add_note(client.log())
            raise

    def _state(self) -> str:
        try:
            group = self.node.call("GET", self._path)
        except (OSError, Refused) as error:
            return f"unknown: {error}"
        rows = [*group.pop("members"), *group.pop("partitions")]
        return "\n".join(map(json.dumps, [group, *rows]))
