"""Share a timeout among the calls in a queue, which would otherwise wait for it one by one."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from actors.errors import ActorUnavailable


class Silence:
    """The latest failure to reach a node. A call reads `latest` before it joins the queue."""

    def __init__(self) -> None:
        self.latest: tuple[str, str, str] | None = None  # the place, the message and the remedy

    @contextmanager
    def noting(self, place: str) -> Iterator[None]:
        """Record a failure in the block."""
        try:
            yield
        except ActorUnavailable as error:
            self.latest = place, error.message, error.remedy
            raise

    def check(self, place: str, known: object) -> None:
        """Raise ActorUnavailable if a place has failed since `latest` was `known`."""
        if self.latest and self.latest is not known and self.latest[0] == place:
            raise ActorUnavailable(self.latest[1], maybe_executed=False, remedy=self.latest[2])
