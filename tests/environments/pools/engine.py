"""What the scenarios need of a pool's engine, and how a test enters the engine's network."""

from __future__ import annotations

import ctypes
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Protocol

from tests.integration.node_process import NodeProcess

_CLONE_NEWNET = 0x40000000


class Engine(Protocol):
    """A real cluster in a network namespace of its own."""

    shared: Path  # a directory that jobs see at the same path
    has_two_streams: bool  # False if stderr arrives as stdout

    @property
    def network_pid(self) -> int:
        """A process in the cluster's network."""

    def start(self) -> None:
        """Install and start it. A test is skipped through `need` if that is impossible."""

    def stop(self) -> None:
        """End all its processes, and remove its files."""

    def settings(self) -> dict[str, Any]:
        """Return the section `ray` or `kubernetes` of a new pool, under that key."""

    def secrets(self) -> dict[str, str]:
        """Return the values of the secrets that those settings name."""

    def spec(self, script: str) -> dict[str, Any]:
        """Return the type and the keys of a job that runs a shell script."""

    def on_worker(self) -> dict[str, Any]:
        """Return the keys that make a job run where `lose_worker` hits it."""

    def lose_worker(self, *, is_replaced: bool = True) -> None:
        """Destroy the worker or the Pods of the running jobs.

        If the worker isn't replaced at once, the next call of `on_worker` starts another.
        """

    def evict(self) -> None:
        """End the same worker in an orderly way, as an autoscaler does."""

    def vanish(self) -> None:
        """End the running jobs without any chance to save."""

    def leftovers(self, node: NodeProcess) -> list[str]:
        """Describe all that attempts have left. Call it last: the node may lose the pool by it."""


@contextmanager
def in_network(pid: int) -> Iterator[None]:
    """Move this thread, and the threads and processes that it starts, into a process's network."""
    with open("/proc/thread-self/ns/net") as own, open(f"/proc/{pid}/ns/net") as other:  # noqa: PTH123
        _enter(other.fileno())
        try:
            yield
        finally:
            _enter(own.fileno())


def _enter(namespace: int) -> None:
    if ctypes.CDLL(None, use_errno=True).setns(namespace, _CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


@contextmanager
def started(engine: Engine) -> Iterator[Engine]:
    """Run an engine, with this thread in its network."""
    try:
        engine.start()
        with in_network(engine.network_pid):
            yield engine
    finally:
        engine.stop()
