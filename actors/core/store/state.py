"""The replicated state machine: versioned keys, changed only by `apply`.

Rules:
- `apply` is generic and deterministic. It uses no clock, randomness, floats, I/O or domain logic,
  and never compares times. A transaction's `now_ms` only stamps events and ages the local feed.
- A commit takes the next revision. `Conflict`, `Stale` and repeated transactions take none.
- All checks see the state before the transaction, and all operations get its revision.
- Values are immutable bytes. Decoded records are cached by (key, revision), once per node. Plain
  bytes are not cached, since that would only copy them.
- The index `jobs` is derived from the values, and has no effect on a transaction's result.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter, OrderedDict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, Final, TypeVar, overload

from sortedcontainers import SortedList

from actors.core.store.feed import Feed
from actors.core.store.job_index import JobIndex
from actors.core.store.sessions import SessionTables
from actors.core.store.txn import Committed, Conflict, Result, Txn, holds
from actors.core.store.view import Change, Entry, Rows
from actors.model import keys
from actors.model.codec import decode, is_readable
from actors.model.event import Event
from actors.model.keys import Key

_CACHED_RECORDS: Final = 65_536
_Record = TypeVar("_Record")


class State:
    """The applied state in memory, which maps each key to its revision and bytes. It is a View."""

    def __init__(self) -> None:
        self._values: dict[str, tuple[int, bytes]] = {}
        # Ordered: a plain dict looks past all that it has deleted to find its first key.
        self._records: OrderedDict[str, Entry[Any]] = OrderedDict()
        self._order: dict[str, SortedList] = {}
        self._sizes: Counter[str] = Counter()  # kind → bytes of its values
        self._feed: Feed | None = Feed()
        self._events: list[Event] = []
        self.sessions = SessionTables()
        self.jobs = JobIndex()
        self.revision = 0
        self.emitted = 0  # events, since the state was loaded

    def __len__(self) -> int:
        return len(self._values)

    # -- reading (a View)

    @overload
    def get(self, key: Key[_Record]) -> Entry[_Record] | None: ...
    @overload
    def get(self, key: str) -> Entry[object] | None: ...
    def get(self, key: str) -> Entry[object] | None:
        """Return a key's entry, or None.

        A value of a newer schema is invisible. A transaction that assumes that its key is free gets
        a conflict, so the value is never overwritten by mistake.
        """
        entry = self._records.get(key)
        if entry is None:
            stored = self._values.get(key)
            if stored is None or not is_readable(stored[1]):
                return None
            entry = Entry(stored[0], decode(keys.kind(key), stored[1]))
            if type(entry.record) is bytes:
                return entry
            if len(self._records) >= _CACHED_RECORDS:
                self._records.popitem(last=False)
            self._records[key] = entry
        return entry

    def peek(self, key: Key[_Record]) -> Entry[_Record] | None:
        """Like `get`, but leave the cache alone, for a record that won't be read again soon."""
        if (entry := self._records.get(key)) is not None:
            return entry
        stored = self._values.get(key)
        if stored is None or not is_readable(stored[1]):
            return None
        return Entry(stored[0], decode(keys.kind(key), stored[1]))

    def uncache(self, *unused: str) -> None:
        """Free the decoded copies of the records at these keys."""
        for key in unused:
            self._records.pop(key, None)

    def raw(self, key: str) -> tuple[int, bytes] | None:
        """Return (revision, stored bytes) of a key, or None."""
        return self._values.get(key)

    @overload
    def scan(self, prefix: Key[_Record], after: str = "") -> Rows[_Record]: ...
    @overload
    def scan(self, prefix: str, after: str = "") -> Rows[object]: ...
    def scan(self, prefix: str, after: str = "") -> Rows[object]:
        """Yield (key, entry) of the keys with this prefix above `after`, in key order.

        The state must not be changed while the iterator is in use.
        """
        order = self._order.get(keys.kind(prefix))
        if order is None:
            return
        for key in order.irange(minimum=max(prefix, after)):
            if not key.startswith(prefix):
                return
            if key != after:
                entry = self.get(key)
                if entry is not None:
                    yield key, entry

    def newest(
        self, prefix: Key[_Record], before: str = "", among: Sequence[Key[_Record]] | None = None
    ) -> Rows[_Record]:
        """Yield (key, entry) of the keys with this prefix below `before`, the last key first.

        With `among`, it looks only at those keys, which must be sorted.
        It adds nothing to the cache: a pass over all jobs would push out those that are in use.
        """
        order = self._order.get(keys.kind(prefix))
        if order is None:
            return
        end = before or prefix + "\U0010ffff"
        if among is None:
            found = order.irange(minimum=prefix, maximum=end, inclusive=(True, False), reverse=True)
        else:
            found = reversed(among[: bisect_left(among, end)])
        for key in found:
            if (entry := self.peek(key)) is not None:
                yield key, entry

    def count(self, prefix: str) -> int:
        """Return the number of keys with a prefix, which may be just a kind."""
        kind, _, rest = prefix.partition("/")
        order = self._order.get(kind)
        if order is None:
            return 0
        if not rest:
            return len(order)
        return int(order.bisect_left(prefix + "\U0010ffff") - order.bisect_left(prefix))

    def size_bytes(self, kind: str) -> int:
        """Return how many bytes the values of a kind of keys take."""
        return self._sizes[kind]

    def changes(self, after: int, limit: int, kinds: Iterable[str] = ()) -> list[Change] | None:
        """Return the changes after a revision, or None if the feed no longer has them.

        The list is empty if none of the changes has one of these kinds.
        """
        return self._feed.after(after, limit, kinds) if self._feed is not None else None

    def kinds_after(self, revision: int) -> set[str]:
        """Return the kinds of keys that were changed above a revision."""
        return self._feed.kinds_after(revision) if self._feed is not None else set()

    # -- changing

    def apply(self, txn: Txn) -> Result:
        """Evaluate a transaction's checks, and commit it at the next revision if they hold."""
        ref = txn.session
        if ref is not None and ref.number:
            answer = self.sessions.recall(ref, self._revision_of(keys.session(ref.node)))
            if answer is not None:
                return answer
        result = self._judge(txn)
        if ref is not None and ref.number:
            self.sessions.remember(ref, result)
        return result

    def _judge(self, txn: Txn) -> Result:
        values = self._values
        failed = []
        for key, wanted in txn.checks:
            stored = values.get(key)
            current = stored[0] if stored is not None else 0
            if current != wanted and not holds(wanted, current):
                failed.append((key, current))
        if failed:
            return Conflict(tuple(failed))
        self._commit(txn)
        return Committed(self.revision)

    def _commit(self, txn: Txn) -> None:
        revision = self.revision = self.revision + 1
        kinds = []
        for key, value in txn.ops:
            kind = keys.kind(key)
            if value is None:
                self._delete(kind, key)
            else:
                self._put(kind, key, revision, value)
            if kind == "session":
                self.sessions.drop(keys.last(key))
            kinds.append(kind)
        if self._feed is not None:
            changes = tuple([Change(revision, key, value is None) for key, value in txn.ops])
            self._feed.push(revision, changes, kinds)
            self._feed.expire(txn.now_ms)
        self.emitted += len(txn.events)
        for k, draft in enumerate(txn.events):
            self._events.append(
                Event(
                    revision,
                    k,
                    txn.now_ms,
                    draft.type,
                    draft.subject,
                    draft.data,
                    draft.trace,
                    draft.cause,
                )
            )

    def _put(self, kind: str, key: str, revision: int, value: bytes) -> None:
        known = self._values.get(key)
        if known is None:
            order = self._order.get(kind)
            if order is None:
                order = self._order[kind] = SortedList()
            order.add(key)
        self._sizes[kind] += len(value) - (len(known[1]) if known is not None else 0)
        self._values[key] = (revision, value)
        self._records.pop(key, None)
        if keys.is_under(key, keys.JOBS):
            if known is not None:
                self.jobs.discard(key, known[1])
            self.jobs.add(key, revision, value)

    def _delete(self, kind: str, key: str) -> None:
        known = self._values.pop(key, None)
        if known is not None:
            self._order[kind].remove(key)
            self._sizes[kind] -= len(known[1])
            self._records.pop(key, None)
            if keys.is_under(key, keys.JOBS):
                self.jobs.discard(key, known[1])

    def _revision_of(self, key: str) -> int:
        stored = self._values.get(key)
        return stored[0] if stored is not None else 0

    def take_events(self) -> list[Event]:
        """Return the events committed since the last call, in order."""
        events, self._events = self._events, []
        return events

    @contextmanager
    def unfollowed(self) -> Iterator[None]:
        """Turn the change feed off while the log is replayed, which halves the replay's time."""
        self._feed = None
        try:
            yield
        finally:
            self._feed = Feed(self.revision)

    def leap(self, revision: int) -> None:
        """Skip ahead to a revision, so that the next commit comes after it."""
        assert revision >= self.revision, "no revision is issued twice"
        self.revision = revision
        self._feed = Feed(revision)

    # -- the image

    def restore(
        self, revision: int, rows: Iterable[tuple[str, int, bytes | None]], sessions: bytes
    ) -> None:
        """Load the rows of the on-disk state. This state must still be empty."""
        assert self.revision == 0, "an image is loaded once, before anything is applied"
        by_kind: dict[str, list[Any]] = {}
        for key, row_revision, value in rows:
            assert value is not None, "an image holds no deleted keys"
            self._values[key] = (row_revision, value)
            kind = keys.kind(key)
            by_kind.setdefault(kind, []).append(key)
            self._sizes[kind] += len(value)
            if keys.is_under(key, keys.JOBS):
                self.jobs.add(key, row_revision, value)
        self._order = {kind: SortedList(names) for kind, names in by_kind.items()}
        self.sessions.load(sessions)
        self.revision = revision
        self._feed = Feed(revision)
