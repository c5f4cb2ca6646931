"""Joining a cluster: an empty node contacts any of its nodes, and becomes a worker.

Rules:
- Only an empty node can join, because its data would belong to another cluster and neither cluster
  would have all of it. `jobctl store export` and `import` move data.
- A one-time token authorizes the join, and is consumed by the transaction that writes the node's
  record. A node that already has a record with the same key needs no token, because its join may
  have been interrupted after that transaction.
- A node that has joined votes only once it is made a member (`membership.add`).
"""

from __future__ import annotations

import msgspec

from actors import limits
from actors.core.store.level import check_level
from actors.core.store.txn import Check, Op, Txn, absent, at
from actors.core.store.view import View
from actors.core.text.starting_over import CLEAR_DATA
from actors.errors import Busy, Conflict, Unauthenticated
from actors.model import keys
from actors.model.codec import encode
from actors.model.epoch import Epoch, Member
from actors.model.event import EventDraft
from actors.model.join_token import JoinToken
from actors.model.node import NodeRecord
from actors.model.token import hash_secret

NO_TOKEN = "no join token was given"  # noqa: S105 - says so
_REMEDY = "create a token on a node of the cluster: `jobctl cluster token create`"


class JoinCluster(msgspec.Struct, frozen=True):
    """An empty node asks to be let in; answered with Joined."""

    node: str
    record: NodeRecord
    token_id: str = ""
    secret: str = ""


class Joined(msgspec.Struct, frozen=True):
    """The node is of the cluster now. `nodes`: whom it may dial."""

    epoch: Epoch
    nodes: tuple[Member, ...]


JOIN_TYPES = (JoinCluster, Joined)


def mint(
    view: View,
    token_id: str,
    secret: str,
    *,
    key: bytes,
    expires_ms: int,
    now_ms: int,
    creators: tuple[str, ...] = (),
) -> Txn:
    """Return what makes a join token. Raises Busy above JOIN_TOKENS."""
    expired = [
        (key, None)
        for key, entry in view.scan(keys.JOIN_TOKENS)
        if entry.record.expires_ms <= now_ms
    ]
    if view.count("jointoken") - len(expired) >= limits.JOIN_TOKENS:
        raise Busy(
            f"the limit of {limits.JOIN_TOKENS} join tokens has been reached",
            remedy="revoke one with `jobctl cluster token revoke ID`, or wait until one expires",
        )
    place = keys.join_token(token_id)
    token = JoinToken(hash_secret(secret), now_ms, expires_ms, key, creators)
    return Txn((absent(place),), (*expired, (place, encode(token))), now_ms=now_ms)


def admit(view: View, ask: JoinCluster, *, needs_token: bool, now_ms: int) -> Txn | None:
    """Return what lets a node in, None when it is in already.

    Raises Unauthenticated, Conflict; DataDirectory for one that can't read what is written.
    """
    check_level(view, ask.record.level)
    place = keys.node(ask.node)
    known = view.get(place)
    if known is not None:
        if known.record.key != ask.record.key:
            raise Conflict(
                f"node {ask.node} is registered with a different key",
                remedy=f"two nodes have the same id: stop this one, {CLEAR_DATA}, and join again",
            )
        return None
    checks: list[Check] = [absent(place)]
    ops: list[Op] = [(place, encode(ask.record))]
    if needs_token:
        used, drop = _used(view, ask, now_ms)
        checks.append(used)
        ops.append(drop)
    data = {"node": ask.node, "name": ask.record.name}
    told = EventDraft("jobd:node:joined", f"node/{ask.node}", data)
    return Txn(tuple(checks), tuple(ops), (told,), now_ms=now_ms)


def not_let_in(why: str) -> Unauthenticated:
    """Return the error of a node that may not join."""
    return Unauthenticated(f"the node may not join: {why}", remedy=_REMEDY)


def _used(view: View, ask: JoinCluster, now_ms: int) -> tuple[tuple[str, int], Op]:
    place = keys.join_token(ask.token_id)
    entry = view.get(place) if ask.token_id else None
    if entry is None or not entry.record.accepts(ask.secret, now_ms):
        raise not_let_in("its token is unknown, used or expired" if ask.token_id else NO_TOKEN)
    return at(place, entry.revision), (place, None)


def welcome(view: View, epoch: Epoch) -> Joined:
    """Return what a node is told that was let in."""
    return Joined(epoch, reachable(view, epoch))


def reachable(view: View, epoch: Epoch) -> tuple[Member, ...]:
    """Return all nodes of a cluster that can be dialled, with what their records say last."""
    found = {member.node: member for member in epoch.members if member.address}
    for key, entry in view.scan(keys.NODES):
        if entry.record.address:
            node = keys.last(key)
            found[node] = Member(node, entry.record.address, entry.record.key)
    return tuple(found[node] for node in sorted(found))
