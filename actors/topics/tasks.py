"""The requests of a partition's actor to its own node. Only one of each kind is open at a time."""

from __future__ import annotations

from collections.abc import Iterator
from enum import StrEnum, auto
from typing import Final, NamedTuple

from actors import addresses
from actors.runtime import Ask, Effect
from actors.store.replica_messages import SubmitTxn
from actors.topics.journal import Persist
from actors.topics.reader import FindExpired, ReadIds
from actors.topics.upkeep import Compact


class Task(StrEnum):
    """A kind of request."""

    WRITE = auto()
    GRANT = auto()
    IDS = auto()
    RETAIN = auto()
    COMPACT = auto()


_ROUTES: Final[dict[type, tuple[Task, str]]] = {
    Persist: (Task.WRITE, addresses.TOPIC_JOURNAL),
    SubmitTxn: (Task.GRANT, addresses.REPLICA),
    ReadIds: (Task.IDS, addresses.TOPIC_READER),
    FindExpired: (Task.RETAIN, addresses.TOPIC_READER),
    Compact: (Task.COMPACT, addresses.TOPIC_UPKEEP),
}


class Begun(NamedTuple):
    """The tag of a request, with the epoch of the owner that has sent it, or 0."""

    task: Task
    epoch: int


class OpenTasks:
    """The requests that await a response or a retry. They outlast a change of the actor's role."""

    def __init__(self) -> None:
        self._open: set[Task] = set()

    def __contains__(self, task: Task) -> bool:
        return task in self._open

    def begin(
        self, request: Persist | SubmitTxn | ReadIds | FindExpired | Compact, epoch: int
    ) -> Iterator[Effect]:
        """Send a request, unless one of its kind is open."""
        task, address = _ROUTES[type(request)]
        if task not in self._open:
            self._open.add(task)
            yield Ask(address, request, Begun(task, epoch), timeout_s=None)

    def end(self, task: Task) -> None:
        """Allow the next request of a kind."""
        self._open.discard(task)
