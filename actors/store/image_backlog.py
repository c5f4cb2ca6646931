"""Buffers applied changes that aren't in the on-disk state yet, and decides when to write them."""

from __future__ import annotations

from collections.abc import Iterable

from actors.core.consensus.group import Group
from actors.core.disk.ports import Row
from actors.core.store.state import State
from actors.core.store.txn import Op
from actors.model.event import Event
from actors.store.image_writer import WriteImage


class ImageBacklog:
    """Rows and events that are not in the image; one write at a time, behind the log.

    `moved`: commands were executed since, whether or not they changed anything: what the image says
    of consensus is how far this node can be a donor, and lets the others drop commands.
    """

    def __init__(self, rows: dict[str, Row], events: list[Event], *, moved: bool = False) -> None:
        self._rows = rows
        self._events = events
        self._moved = moved
        self._writing: WriteImage | None = None
        self._waits_for: int | None = None  # the log's record that the write waits for
        self._durable = 0  # the log's last record that is known to be durable

    def __bool__(self) -> bool:
        return bool(self._moved or self._rows or self._events)

    @property
    def is_writing(self) -> bool:
        """Whether a write has no response yet."""
        return self._writing is not None

    def executed(self) -> None:
        """Note that a command was executed."""
        self._moved = True

    def changed(self, ops: Iterable[Op], revision: int) -> None:
        """Note what a commit changed."""
        for key, value in ops:
            self._rows[key] = Row(key, revision, value)

    def emitted(self, events: Iterable[Event]) -> None:
        """Note what was emitted."""
        self._events.extend(events)

    def gather(self, state: State, group: Group) -> None:
        """Prepare a write of all of it, with the position of consensus at this moment."""
        self._writing = WriteImage(
            rows=tuple(self._rows.values()),
            events=tuple(self._events),
            applied_index=group.log_floor,
            revision=state.revision,
            sessions=state.sessions.dump(),
            position=group.position(),
            executed=group.index,
        )
        self._rows, self._events, self._moved = {}, [], False
        self._waits_for = group.executed_record

    def take_image(self, durable: int = 0) -> WriteImage | None:
        """Return what was gathered, once, as soon as the log is `durable` up to there."""
        self._durable = max(self._durable, durable)
        if self._waits_for is None or self._waits_for > self._durable:
            return None
        self._waits_for = None
        return self._writing

    def written(self) -> None:
        """Note that the write is in the image."""
        self._writing = None

    def take_back(self) -> None:
        """Keep what was refused for the next write, below what has changed since."""
        refused, self._writing = self._writing, None
        if refused is not None:
            self._rows = {row.key: row for row in refused.rows} | self._rows
            self._events = [*refused.events, *self._events]
            self._moved = True
