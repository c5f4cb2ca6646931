"""An index that finds the records whose types and filter may match an event.

A thousand steps may wait for the same type, each with its own order number. Records whose types and
filter paths are equal therefore form a group, in which the event's values are looked up.
"""

from __future__ import annotations

from typing import Any, Final, Generic, TypeVar

from actors.core.trigger.glob_index import GlobIndex
from actors.model.event import Event, value_at
from actors.model.trigger import EventSource

T = TypeVar("T")
_Group = tuple[tuple[str, ...], tuple[str, ...]]  # types and paths
_SCALAR: Final = (str, int, float)


class SourceIndex(Generic[T]):
    """Members by their sources. The caller still checks the whole filter."""

    def __init__(self) -> None:
        self._groups: GlobIndex[_Group] = GlobIndex()
        self._members: dict[_Group, dict[tuple[Any, ...], dict[T, None]]] = {}

    def add(self, source: EventSource, member: T) -> None:
        """Add a member that waits for a source's events."""
        group, values = _split(source)
        self._groups.add(source.types, group)
        self._members.setdefault(group, {}).setdefault(values, {})[member] = None

    def discard(self, source: EventSource, member: T) -> None:
        """Remove a member that was added with this source."""
        group, values = _split(source)
        by_values = self._members[group]
        del by_values[values][member]
        if not by_values[values]:
            del by_values[values]
        if not by_values:
            del self._members[group]
            self._groups.discard(source.types, group)

    def find(self, event: Event) -> list[T]:
        """Return each member whose types, and whose single values in the filter, match an event."""
        found: list[T] = []
        for group in self._groups.find(event.type):
            values = tuple([value_at(event.data, path) for path in group[1]])
            if all(isinstance(value, _SCALAR) for value in values):
                found += self._members[group].get(values, ())
        return found


def _split(source: EventSource) -> tuple[_Group, tuple[Any, ...]]:
    single = [(path, value) for path, value in source.where if isinstance(value, _SCALAR)]
    return (source.types, tuple(path for path, _ in single)), tuple(value for _, value in single)
