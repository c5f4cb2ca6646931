"""References to file sets, and the expiry of sets that nothing refers to.

Each record that uses a set has a key `fileref/<digest>/<key of the record>`.

Rules:
- A set without references is marked idle, and is deleted `FILE_SET_KEEP_S` later.
- A new reference checks the revision of the set's record, and clears the mark if there is one.
- A deletion is decided from a view that shows the mark and no reference, and checks the same
  revision. Every reference that this view lacks came after the mark and so has changed the
  revision. Dropping a reference therefore needs no check, and jobs that share a set in use never
  conflict.
"""

from __future__ import annotations

from collections.abc import Iterable

from msgspec.structs import replace

from actors import limits
from actors.core.cluster.lacked_sets import is_member
from actors.core.records.content import Change
from actors.core.store.txn import Check, Op, Txn, at, exists
from actors.core.store.view import View
from actors.core.upgrade.gate import is_open
from actors.errors import NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.file_set import FileSet, FileTimes


def no_such_set(digest: str) -> NotFound:
    """Return the error for a set that the cluster doesn't have, or has lost."""
    remedy = "Upload the files again, for example with `jobctl run --send PATH`."
    return NotFound(f"there is no file set {digest}", remedy=remedy)


def lost_set(view: View, digest: str) -> NotFound:
    """Return the error for reading a set that has no holder."""
    if not is_lost(view, digest):
        return no_such_set(digest)
    return NotFound(
        f"the file set {digest} is lost, because its only copy was on a node that was removed",
        remedy="Run the job that made the files again, or upload them again.",
    )


def gain(view: View, owner: str, digests: Iterable[str], *, sent: bool = False) -> Change:
    """Return the part of a transaction that makes the key `owner` refer to these sets.

    A set that a user has `sent` must have reached a majority of the voters. Raises NotFound.
    """
    checks: list[Check] = []
    ops: list[Op] = []
    for digest in dict.fromkeys(digests):
        key = keys.file_set(digest)
        entry = view.get(key)
        if entry is None:
            raise no_such_set(digest)
        if sent and not is_sent(view, digest):
            raise no_such_set(digest)
        # Clearing the mark changes the revision, so a concurrent deletion conflicts.
        checks.append(at(key, entry.revision))
        if entry.record.idle_since_ms:
            ops.append((key, encode(replace(entry.record, idle_since_ms=0))))
        ops.append((keys.file_reference(digest, owner), encode(True)))
    return Change(tuple(checks), tuple(ops))


def is_sent(view: View, digest: str) -> bool:
    """Return whether a set has reached a majority of the voters, and is still there."""
    entry = view.get(keys.file_set(digest))
    if entry is None or entry.record.copies != "majority":
        return False
    return bool(holders_of(view, digest))


def drop(owner: str, digests: Iterable[str]) -> tuple[Op, ...]:
    """Return the operations that end the references of the key `owner` to these sets.

    They need no check, because a deletion is decided only from a view without references.
    """
    return tuple((keys.file_reference(digest, owner), None) for digest in dict.fromkeys(digests))


def drop_for_good(view: View, owner: str, digests: Iterable[str]) -> Change:
    """Like `drop`, for sets that nobody will send again, so that they expire at once."""
    checks, ops = [], list(drop(owner, digests := sorted(digests)))
    for key in map(keys.file_set, digests):
        if (entry := view.get(key)) is not None:
            checks.append(at(key, entry.revision))
            ops.append((key, encode(replace(entry.record, idle_since_ms=1))))
    return Change(tuple(checks), tuple(ops))


def drop_all(view: View, owner: str) -> tuple[Op, ...]:
    """Like `drop`, for an owner whose record doesn't list its sets. This scans all references."""
    suffix = f"/{owner}"
    return tuple((key, None) for key, _ in view.scan(keys.FILE_REFERENCES) if key.endswith(suffix))


def is_referenced(view: View, digest: str) -> bool:
    """Return whether any record refers to a set."""
    return next(iter(view.scan(keys.file_references_of(digest))), None) is not None


def is_in_use(view: View, digest: str, record: FileSet) -> bool:
    """Return whether a set has references, or may have some that this view doesn't show.

    Only a set that is marked idle changes its revision when it gains a reference.
    """
    return not record.idle_since_ms or is_referenced(view, digest)


def holders_of(view: View, digest: str) -> tuple[str, ...]:
    """Return the nodes that hold a set, including those that are away but not removed ones."""
    entry = view.get(keys.file_set(digest))
    holders = entry.record.holders if entry is not None else ()
    return tuple(node for node in holders if is_member(view, node))


def is_lost(view: View, digest: str) -> bool:
    """Return whether all nodes that held a set have been removed."""
    entry = view.get(keys.file_set(digest))
    listed = entry.record.holders if entry is not None else ()
    return bool(listed) and not any(is_member(view, node) for node in listed)


# -- times


def times_of(view: View, digest: str) -> bytes | None:
    """Return a set's encoded times. They are empty if it has none, and None if it can't get any."""
    if (entry := view.get(keys.file_times(digest))) is not None:
        return entry.record.data
    has_room = is_open(view) and view.count("filetimes") < limits.FILE_TIMES
    return b"" if has_room else None


def put_times(view: View, digest: str, data: bytes, now_ms: int) -> Txn | None:
    """Return the transaction that replaces a set's times, if it can get any. Raises NotFound."""
    if view.get(key := keys.file_set(digest)) is None:
        raise no_such_set(digest)
    if times_of(view, digest) in (None, data):
        return None
    return Txn((exists(key),), ((keys.file_times(digest), encode(FileTimes(data))),), now_ms=now_ms)


# -- expiry


def surplus(view: View) -> int:
    """Return how many sets should expire early, to leave room for new ones.

    The longest idle sets go, but none within `FILE_PIN_S` of its mark. A deletion is safe at any
    time, because it rests on revisions.
    """
    wanted = limits.FILE_SETS * limits.FILE_SETS_CROWDED_PERCENT // 100
    return max(0, view.count("fileset") - wanted)


def earliest_expiry(view: View, digest: str) -> int | None:
    """Return from when an idle set may expire early, or None if the set isn't idle."""
    entry = view.get(keys.file_set(digest))
    if entry is None or not entry.record.idle_since_ms:
        return None
    return entry.record.idle_since_ms + limits.FILE_PIN_S * 1000


def expiry_due_at(view: View, digest: str, *, is_early: bool = False) -> int | None:
    """Return when a set's record must be marked, unmarked or deleted. None means never."""
    entry = view.get(keys.file_set(digest))
    if entry is None:
        return None
    idle_since_ms = entry.record.idle_since_ms
    if is_referenced(view, digest):
        return 0 if idle_since_ms else None
    keep_s = limits.FILE_PIN_S if is_early else limits.FILE_SET_KEEP_S
    return idle_since_ms + keep_s * 1000 if idle_since_ms else 0


def expire(view: View, digest: str, now_ms: int, *, is_early: bool = False) -> Txn | None:
    """Return the transaction that marks, unmarks or deletes a set, if that is due."""
    key, due_ms = keys.file_set(digest), expiry_due_at(view, digest, is_early=is_early)
    entry = view.get(key)
    if entry is None or due_ms is None or due_ms > now_ms:
        return None
    value: bytes | None = None
    if is_referenced(view, digest):
        value = encode(replace(entry.record, idle_since_ms=0))
    elif not entry.record.idle_since_ms:
        value = encode(replace(entry.record, idle_since_ms=now_ms))
    ops: list[Op] = [(key, value)]
    if value is None:  # this view may not show them yet
        ops.append((keys.file_times(digest), None))
    return Txn((at(key, entry.revision),), tuple(ops), now_ms=now_ms)
