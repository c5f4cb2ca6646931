"""A read-only view of the replicated state, as decisions see it.

Every decision is a pure function of (view, time); its transaction's checks name the revisions
that it read here. The store, the simulator and the model checker each have a view of this form.

A typed key yields an entry of its record type (`actors/model/keys.py`). A plain string yields an
`Entry[object]`, which is enough to read the revision but not the record.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Generic, Protocol, TypeVar, overload

import msgspec

from actors.model.keys import Key

_Record = TypeVar("_Record")
_Record_co = TypeVar("_Record_co", covariant=True)


class Entry(msgspec.Struct, Generic[_Record_co], frozen=True, gc=False):
    """A key's decoded record and the revision that wrote it."""

    revision: int
    record: _Record_co


Rows = Iterator[tuple[Key[_Record], Entry[_Record]]]  # the result of a scan


class Change(msgspec.Struct, frozen=True, gc=False):
    """One key of one commit, in commit order; `deleted` when the commit removed it."""

    revision: int
    key: str
    deleted: bool


class View(Protocol):
    """The state that this node has applied."""

    @property
    def revision(self) -> int:
        """The last applied revision."""

    @overload
    def get(self, key: Key[_Record]) -> Entry[_Record] | None: ...
    @overload
    def get(self, key: str) -> Entry[object] | None: ...
    def get(self, key: str) -> Entry[object] | None:
        """Return a key's entry, or None."""

    @overload
    def scan(self, prefix: Key[_Record], after: str = "") -> Rows[_Record]: ...
    @overload
    def scan(self, prefix: str, after: str = "") -> Rows[object]: ...
    def scan(self, prefix: str, after: str = "") -> Rows[object]:
        """Yield (key, entry) of the keys with this prefix that are above `after`, in key order."""

    def count(self, prefix: str) -> int:
        """Return the number of keys with a prefix, which may be just a kind."""

    def size_bytes(self, kind: str) -> int:
        """Return how many bytes the values of a kind of keys take."""

    def changes(self, after: int, limit: int, kinds: Iterable[str] = ()) -> list[Change] | None:
        """Return about `limit` changes after the revision `after`, always in whole commits.

        The list is empty if no change has one of `kinds`, where () means all kinds. The result is
        None if the feed no longer reaches back to `after`, and the caller must then scan the state
        again.
        """


def walk(view: View, prefix: Key[_Record]) -> Rows[_Record]:
    """Scan a prefix in a way that lets the state change between two records."""
    after = ""
    while row := next(view.scan(prefix, after), None):
        after = row[0]
        yield row
