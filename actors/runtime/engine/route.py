"""The interface through which the engine sends messages to other processes."""

from __future__ import annotations

from typing import Protocol

from actors.runtime.engine.letter import Letter


class Route(Protocol):
    """The connection to the actors of another process."""

    def carry(self, address: str, letter: Letter) -> None:
        """Send a letter to the other process, or fail it."""

    def watch(self, address: str, watcher: str) -> None:
        """Send `Terminated` to the watcher when a remote actor stops or its process is lost."""
