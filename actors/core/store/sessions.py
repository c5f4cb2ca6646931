"""Session tables deduplicate transactions: each (session, seq) always gets the same result.

Rules (see `docs/internals/job-lifecycle.md`):
- A session's transaction is evaluated only while `session/<node>` is at that session's revision.
  Otherwise the result is `Stale`.
- Every result, including `Conflict`, is kept until the submitter releases it with `done_below`. A
  seq below `done_below` is `Stale`, and is never evaluated again.
- A node's table is dropped when its session key changes.
"""

from __future__ import annotations

import msgspec

from actors.core.store.txn import Result, SessionRef, Stale


class _Table(msgspec.Struct, array_like=True):
    number: int
    below: int
    answers: dict[int, Result]


class SessionTables:
    """The results that each open session has been given."""

    def __init__(self) -> None:
        self._tables: dict[str, _Table] = {}

    def recall(self, ref: SessionRef, current: int) -> Result | None:
        """Return the stored result, `Stale`, or None if the transaction must be evaluated.

        `current` is the revision of the node's session key, or 0 if there is none.
        """
        if ref.number != current:
            return Stale()
        table = self._tables.get(ref.node)
        if table is None:
            table = self._tables[ref.node] = _Table(ref.number, 0, {})
        if ref.done_below > table.below:
            for seq in range(table.below, ref.done_below):
                table.answers.pop(seq, None)
            table.below = ref.done_below
        answer = table.answers.get(ref.seq)
        if answer is None and ref.seq < table.below:
            return Stale()
        return answer

    def remember(self, ref: SessionRef, result: Result) -> None:
        """Store a result, unless the transaction has ended its own session."""
        table = self._tables.get(ref.node)
        if table is not None and table.number == ref.number:
            table.answers[ref.seq] = result

    def drop(self, node: str) -> None:
        """Forget a node's table, because its session key has changed."""
        self._tables.pop(node, None)

    def dump(self) -> bytes:
        """Encode the tables for the on-disk state."""
        return msgspec.msgpack.encode(self._tables)

    def load(self, data: bytes) -> None:
        """Load the tables from the on-disk state."""
        self._tables = msgspec.msgpack.decode(data, type=dict[str, _Table]) if data else {}
