"""The lease of a pool: which node holds the pool, and when it passes to another node.

Rules:
- The attempts in a pool belong to the node that holds its lease. A takeover therefore adopts them
  all in one small transaction, and changes neither their records nor their fencing tokens.
- The lease's revision is the epoch. A transaction that starts or ends an attempt in the pool checks
  it, so a former holder can do neither, and a new holder's view has all earlier attempts.
- A lease outlasts its holder's sessions. Another node takes it only while the holder's session is
  not up, and checks that this is still true.
- While a pool has attempts, it passes only to a node whose settings name the same place.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from actors.core.cluster.availability import cordoned, is_up
from actors.core.cluster.hold import is_on_hold
from actors.core.cluster.node_names import name_of
from actors.core.store.txn import Check, Txn, absent, as_read, at
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.job import Attempt
from actors.model.keys import Key
from actors.model.pool import LeaseReason, PoolLease

TURN_MS: Final = 500  # that a node waits for each node that is before it in line
SETTLE_MS: Final = 2_000  # that a cordoned holder waits for its last claims
HAND_OVER_MS: Final = 60_000  # likewise, while attempts are on their way to the pool
UNREACHABLE_MS: Final = 30_000  # before a holder that can't use the pool lets the next node try
UNREACHABLE_AGAIN_MS: Final = 300_000  # likewise, if the holder before it couldn't either


class Standing(NamedTuple):
    """What a node knows about itself and one pool, beyond the store."""

    node: str
    place: str | None  # None: the pool is not in its configuration
    has_problem: bool = False  # it holds the pool, and can't use it
    is_handing_over: bool = False  # an attempt that it claimed may not have reached the pool yet


class Move(NamedTuple):
    """A change of a lease, to be submitted once its `cause` has lasted for `after_ms`."""

    txn: Txn
    cause: str
    after_ms: int = 0


# -- reading


def node_of(view: View, attempt: Attempt) -> str:
    """Return the node of an attempt: the holder of its pool, or else its claimant."""
    return (attempt.pool and lease_of(view, attempt).record.node) or attempt.node


def lease_of(view: View, attempt: Attempt) -> Entry[PoolLease]:
    """Return the lease of an attempt's pool."""
    lease = view.get(keys.pool(attempt.pool))
    assert lease is not None, "a pool with attempts has a lease"
    return lease


def held_epoch(view: View, pool: str, node: str, place: str | None) -> int:
    """Return the epoch of a pool if this node holds it at this place, and otherwise 0."""
    lease = view.get(keys.pool(pool))
    is_held = lease is not None and (lease.record.node, lease.record.place) == (node, place)
    return lease.revision if lease is not None and is_held else 0


def is_adopted(view: View, attempt: Entry[Attempt]) -> bool:
    """Return whether an attempt's pool has changed hands since the attempt was claimed."""
    return bool(attempt.record.pool) and attempt.revision < lease_of(view, attempt.record).revision


def attempts_in(view: View, pool: str) -> dict[Key[Attempt], Entry[Attempt]]:
    """Return the attempts that are in a pool."""
    return {key: entry for key, entry in view.scan(keys.ATTEMPTS) if entry.record.pool == pool}


def standbys(view: View, pool: str) -> dict[str, str]:
    """Return the nodes that are up and have a pool in their configuration, each with its place."""
    return {node: place for node, place in _places(view, pool).items() if is_up(view, node)}


def heir(view: View, pool: str) -> str | None:
    """Return the node to which the holder would pass a pool: never a cordoned node."""
    lease = view.get(keys.pool(pool))
    line = _line(view, pool, lease.record) if lease is not None else []
    return line[0] if line and not cordoned(view, line[0]) else None


def will_be_taken(view: View, pool: str, lease: PoolLease) -> bool:
    """Return whether a node is about to adopt the attempts of a pool whose holder is gone."""
    return bool(_line(view, pool, lease) if lease.node else standbys(view, pool))


def _line(view: View, pool: str, lease: PoolLease) -> list[str]:
    """Return the other nodes that can adopt a pool's attempts, cordoned nodes last.

    The line starts behind the holder and wraps around, so that every node gets its turn.
    """
    same = (node for node, place in standbys(view, pool).items() if place == lease.place)
    others = (node for node in same if node != lease.node)
    return sorted(others, key=lambda node: (cordoned(view, node), node < lease.node, node))


def _places(view: View, pool: str) -> dict[str, str]:
    profiles = ((keys.last(key), entry.record.profile) for key, entry in view.scan(keys.NODES))
    return {node: each.pools[pool] for node, each in profiles if each and pool in each.pools}


# -- deciding


def next_move(view: View, pool: str, me: Standing, now_ms: int) -> Move | None:
    """Return what a node is to do about a pool's lease, or None."""
    if not is_up(view, me.node) or is_on_hold(view):
        return None
    lease = view.get(keys.pool(pool))
    if lease is not None and lease.record.node == me.node:
        return _pass_on(view, pool, lease, me, now_ms)
    if lease is not None and is_up(view, lease.record.node):
        return None
    if me.place is not None:
        return _take(view, pool, lease, me.node, me.place, now_ms)
    if lease is None or _places(view, pool) or attempts_in(view, pool):
        return None
    return Move(Txn(_as_read(view, pool, lease), ((keys.pool(pool), None),), (), now_ms), "unused")


def _take(
    view: View, pool: str, lease: Entry[PoolLease] | None, node: str, place: str, now_ms: int
) -> Move | None:
    """Take a pool that has no holder, or whose holder is lost or has left."""
    if lease is None:
        return Move(_write(view, pool, None, PoolLease(node, place, now_ms)), "new")
    old, line = lease.record, _line(view, pool, lease.record)
    # A node that names another place would not find the attempts, which would run on unnoticed.
    if place != old.place and (old.node or line) and attempts_in(view, pool):
        return None
    reason = old.reason
    if old.node:
        session = view.get(keys.session(old.node))
        reason = "left" if session is not None and session.record.state == "left" else "lost"
    rank = line.index(node) if node in line else len(line)
    new = PoolLease(node, place, now_ms, reason)
    return Move(_write(view, pool, lease, new), reason, rank * TURN_MS)


def _pass_on(
    view: View, pool: str, lease: Entry[PoolLease], me: Standing, now_ms: int
) -> Move | None:
    """Give up a pool that this node holds.

    It does so when its settings no longer name the place, when it is cordoned, and when it can't
    use the pool.
    """
    successor = heir(view, pool)
    reason: LeaseReason
    if me.place != lease.record.place:
        reason, after_ms = "reconfigured", 0
    elif successor is None:
        return None
    elif cordoned(view, me.node):
        reason, after_ms = "cordoned", HAND_OVER_MS if me.is_handing_over else SETTLE_MS
    elif me.has_problem and all(is_adopted(view, e) for e in attempts_in(view, pool).values()):
        # If the pool itself is gone, only the node that started an attempt still has its log.
        is_again = lease.record.reason == "unreachable"
        reason, after_ms = "unreachable", UNREACHABLE_AGAIN_MS if is_again else UNREACHABLE_MS
    else:
        return None
    new = PoolLease(successor or "", lease.record.place, now_ms, reason)
    return Move(_write(view, pool, lease, new), reason, after_ms)


def _write(view: View, pool: str, old: Entry[PoolLease] | None, new: PoolLease) -> Txn:
    key, events = keys.pool(pool), []
    if old is not None and new.node:
        data = {
            "pool": pool,
            "node": new.node,
            "name": name_of(view, new.node),
            "previous": old.record.node or None,
            "reason": new.reason,
            "attempts": len(attempts_in(view, pool)),
        }
        events.append(EventDraft("jobd:pool:taken_over", key, data))
    return Txn(_as_read(view, pool, old), ((key, encode(new)),), tuple(events), new.since_ms)


def _as_read(view: View, pool: str, lease: Entry[PoolLease] | None) -> tuple[Check, ...]:
    """Return the checks that neither a lease nor its holder's session has changed."""
    if lease is None:
        return (absent(keys.pool(pool)),)
    return (at(keys.pool(pool), lease.revision), as_read(view, keys.session(lease.record.node)))
