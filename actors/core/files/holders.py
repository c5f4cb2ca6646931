"""Decide which nodes hold a file set: when a node becomes a holder, stops, or makes another copy.

A node deletes every chunk that no pinned set and no *marked* set reaches. A mark is a note on the
node's disk that never expires.

Rules:
- A node syncs all chunks of a set and marks it before it submits `hold`.
- A node removes its mark only after a transaction has committed that leaves it out of the holders.
  Its view may be old, and a `hold` of its previous session may still be on its way, so the view
  alone doesn't tell. A node has at most one undecided transaction for each set.
- A set is promised to be on a majority of the voters only when the record shows that it is.
- A node releases only a *spare* copy: that of an idle set, a cache (`originals.py`), or a copy of
  other files than artifacts that neither the voters nor a dataset need.
- Every transaction checks the revision of the set's record.

`retention/future_work.py` has the rules for the copies on the worker that serves as the backup.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence, Set
from typing import Final, Literal, get_args

from msgspec.structs import replace

from actors import limits
from actors.core.cluster.node_state import is_draining
from actors.core.files.datasets import dataset_of, needs_only
from actors.core.files.listing import Summary
from actors.core.files.originals import is_cache, makers_of
from actors.core.files.references import holders_of, is_in_use, no_such_set
from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import View
from actors.errors import Busy
from actors.model import keys
from actors.model.codec import encode
from actors.model.file_set import Copies, FileSet

Duty = Literal["hold", "forget", "give up"]

_STRENGTH: Final = get_args(Copies)
# An idle set that is stored again after this long is marked anew, so that it can get its reference
# before it expires early.
_RENEW_MS: Final = limits.FILE_PIN_S * 1000 // 2


def record_of(view: View, digest: str) -> FileSet | None:
    """Return a set's record without its removed holders, or None if there is no such set."""
    entry = view.get(keys.file_set(digest))
    return None if entry is None else replace(entry.record, holders=holders_of(view, digest))


def lacking(copies: Copies, holders: Iterable[str], voters: Sequence[str]) -> int:
    """Return how many more voters must hold a set to make these copies."""
    needed = {"none": 0, "one": 1, "majority": len(voters) // 2 + 1}[copies]
    return max(0, needed - sum(holder in voters for holder in holders))


def hold(
    view: View, summary: Summary, node: str, now_ms: int, copies: Literal["none", "one"] = "none"
) -> Txn | None:
    """Return the transaction that makes a node a holder, or None if it is one.

    The node must have synced and marked the set. A new set is idle until it gets a reference.
    Raises Busy.
    """
    record = record_of(view, summary.digest)
    if record is None:
        if view.count("fileset") >= limits.FILE_SETS:
            raise Busy(
                f"the cluster already has {limits.FILE_SETS} file sets (FILE_SETS)",
                remedy="Delete finished jobs that have files or artifacts. A set that nothing uses "
                f"makes room after {limits.FILE_PIN_S} s.",
            )
        record = FileSet(summary.size_bytes, summary.files, (), idle_since_ms=now_ms)
    held = replace(
        _renewed(record, now_ms),
        holders=tuple(sorted({*record.holders, node})),
        copies=max(record.copies, copies, key=_STRENGTH.index),
    )
    return None if held == record else _write(view, summary.digest, held, now_ms)


def is_durable(view: View, digest: str, voters: Sequence[str]) -> bool:
    """Return whether a majority of the voters holds a set."""
    return not lacking("majority", holders_of(view, digest), voters)


def promise(view: View, digest: str, voters: Sequence[str], now_ms: int) -> Txn | None:
    """Return the transaction that lets jobs name a set that a user has sent.

    Returns None if that is already recorded, or if the set isn't durable. Raises NotFound.
    """
    record = record_of(view, digest)
    if record is None:
        raise no_such_set(digest)
    promised = replace(_renewed(record, now_ms), copies="majority")
    if promised == record or not is_durable(view, digest, voters):
        return None
    return _write(view, digest, promised, now_ms)


def _renewed(record: FileSet, now_ms: int) -> FileSet:
    is_old = 0 < record.idle_since_ms < now_ms - _RENEW_MS
    return replace(record, idle_since_ms=now_ms) if is_old else record


def release(
    view: View,
    digest: str,
    node: str,
    voters: Sequence[str],
    now_ms: int,
    *,
    is_damaged: bool = False,
) -> Txn | None:
    """Return the transaction after which a node may remove its mark, or None if it must not.

    A damaged copy is released even if the voters need it, so that it is made again. The last copy
    of a set in use stays even then, because its other files can still be read.
    """
    record = record_of(view, digest)
    if record is None:
        # The view may be old, so only a commit proves that the node is no holder.
        return _write(view, digest, None, now_ms)
    others = tuple(holder for holder in record.holders if holder != node)
    if not is_in_use(view, digest, record):
        return leave(view, digest, node, voters, now_ms)
    if node not in record.holders or (is_damaged and others):
        return _write(view, digest, replace(record, holders=others), now_ms)
    if _is_spare(view, digest, record, node, voters):
        return leave(view, digest, node, voters, now_ms)
    return None


def _is_spare(view: View, digest: str, record: FileSet, node: str, voters: Sequence[str]) -> bool:
    """Return whether a set in use can do without a node's copy."""
    others = [holder for holder in record.holders if holder != node]
    staying = [holder for holder in others if not is_draining(view, holder)]
    if not staying:  # a drained node may be about to go
        return False
    if not needs_only(view, digest, staying):  # jobs run only where their datasets are
        return False
    if makers_of(view, digest):
        return is_cache(view, digest, node)
    if dataset_of(view, digest):  # the artifacts behind it have expired
        return record.copies != "majority"
    return not lacking(record.copies, others, voters)


def leave(view: View, digest: str, node: str, voters: Sequence[str], now_ms: int) -> Txn:
    """Return the transaction that removes a holder, whose copy no voter is to replace.

    If that leaves too few copies of sent files, they must be uploaded again.
    """
    record = record_of(view, digest)
    assert record is not None, "the caller has read it"
    others = tuple(holder for holder in record.holders if holder != node)
    if not others:
        return _write(view, digest, None, now_ms)
    copies = "none" if lacking(record.copies, others, voters) else record.copies
    return _write(view, digest, replace(record, holders=others, copies=copies), now_ms)


def forgo_copy(view: View, digest: str, now_ms: int) -> Txn | None:
    """Return the transaction that ends the wait for a cache for which no voter has room."""
    record = record_of(view, digest)
    if record is None or record.copies != "one":
        return None
    return _write(view, digest, replace(record, copies="none"), now_ms)


def duty(view: View, digest: str, node: str, *, is_marked: bool) -> Duty | None:
    """Return what a node must do to make its disk and the record agree.

    It must `hold` a marked set after a crash or a restore, `forget` a set that has expired, and
    `give up` a set that its disk no longer has.
    """
    entry = view.get(keys.file_set(digest))
    if entry is None:
        return "forget" if is_marked else None
    if is_marked == (node in entry.record.holders):
        return None
    return "hold" if is_marked else "give up"


def give_up(view: View, digest: str, node: str, now_ms: int) -> Txn | None:
    """Return the transaction that removes a holder that doesn't have the set."""
    record = record_of(view, digest)
    if record is None or node not in record.holders:
        return None
    others = tuple(holder for holder in record.holders if holder != node)
    copies = record.copies if is_in_use(view, digest, record) else "none"
    return _write(view, digest, replace(record, holders=others, copies=copies), now_ms)


def candidates(view: View, digest: str, voters: Sequence[str], alive: Set[str]) -> list[str]:
    """Return the live voters that don't hold a set, in the order in which they get a copy."""
    holders = holders_of(view, digest)
    first = int(digest[:8], 16) % max(1, len(voters))  # spreads the sets over the voters
    order = (*voters[first:], *voters[:first])
    return [node for node in order if node in alive and node not in holders]


def awaits_copy(view: View, digest: str, node: str, voters: Sequence[str]) -> bool:
    """Return whether a node holds a set in use that a voter has yet to copy."""
    record = record_of(view, digest)
    if record is None or record.idle_since_ms or node not in record.holders:
        return False
    return lacking(record.copies, record.holders, voters) > 0


def repair_delay_ms(
    view: View, digest: str, node: str, voters: Sequence[str], alive: Set[str]
) -> int | None:
    """Return how long a node waits before it copies a set that has too few copies.

    The voters that lack a set in use copy it in the order of their rank. Lower ranks step in when a
    disk is full, for example. Returns None if the node needn't copy it.
    """
    record = record_of(view, digest)
    if record is None or record.idle_since_ms or not record.holders:
        return None
    short = lacking(record.copies, record.holders, voters)
    order = candidates(view, digest, voters, alive) if short else []
    if node not in order:
        return None
    return max(0, order.index(node) + 1 - short) * limits.FILE_SILENT_S * 1000


def _write(view: View, digest: str, record: FileSet | None, now_ms: int) -> Txn:
    key = keys.file_set(digest)
    entry = view.get(key)
    # The check keeps two nodes from each releasing a copy because the other still has one.
    check = absent(key) if entry is None else at(key, entry.revision)
    return Txn((check,), ((key, None if record is None else encode(record)),), now_ms=now_ms)
