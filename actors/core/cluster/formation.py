"""Cluster bootstrap: each peer independently reaches the same decision on the first members.

Every bootstrap peer queries every other peer, in rounds.

Rules:
- A cluster forms only if all peers respond "empty" in the same round, and all of them, including
  this node, would start the same epoch: the same nodes, addresses, keys and quorum.
- The epoch depends only on the peers: its members are sorted by id, and the cluster id is derived
  from their ids. So nodes that start at different times form the same cluster.
- The epoch is durable on this node before the node votes in it or announces it.
- A peer that already belongs to a cluster is trusted. If its epoch includes this node, this node
  adopts that epoch (it was slow, or crashed before its own decision). Otherwise this node is
  rejected, and may join instead. An empty disk gets a new node id, so it never votes as the node
  that it replaces.
- A node that has data doesn't take part: it is already a cluster of its own.
"""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from typing import Final, NamedTuple

import msgspec

from actors.core.text.starting_over import CLEAR_DATA
from actors.errors import ConfigError, Conflict, JobdError
from actors.model.epoch import Epoch, Member
from actors.model.ids import id_time_ms, make_id

_ID_BITS: Final = 80


class WhoAreYou(msgspec.Struct, frozen=True):
    """Ask a node what it is; answered with Says."""


class Says(msgspec.Struct, frozen=True):
    """What a node answers. `address`: which bootstrap peer it is, "" if none.

    `formed` is the epoch of its cluster, None while it is empty; `plan` the epoch that it would
    begin, None while it doesn't know all peers.
    """

    node: str
    address: str = ""
    key: bytes = b""
    formed: Epoch | None = None
    plan: Epoch | None = None


class Wait(NamedTuple):
    """Not yet: what is waited for, in words."""

    reason: str


class Form(NamedTuple):
    """Begin with this epoch."""

    epoch: Epoch


class Refuse(NamedTuple):
    """This node can't be part of it."""

    error: JobdError


class Formation:
    """One node's rounds. `peers` are all bootstrap peers, `own` this one's address among them."""

    def __init__(
        self, node: str, key: bytes, *, own: str, peers: Sequence[str], quorum_size: int
    ) -> None:
        self._me = Member(node, own, key)
        self._peers = tuple(peers)
        self._quorum_size = quorum_size
        self._heard: dict[str, Says] = {}  # of the present round, by node
        self._plan: Epoch | None = self._planned()

    def says(self) -> Says:
        """Return what this node answers."""
        me = self._me
        return Says(me.node, me.address, me.key, None, self._plan)

    def begin_round(self) -> None:
        """Forget what was answered before: an old "empty" proves nothing."""
        self._heard.clear()

    def heard(self, says: Says) -> Form | Refuse | Wait:
        """Take an answer of the present round."""
        if says.formed is not None:
            return self._told_of(says.node, says.formed)
        if says.address in self._peers and says.node != self._me.node:
            self._heard[says.node] = says
        others = list(self._heard.values())
        for each in others:
            same = [other.node for other in others if other.address == each.address]
            if len(same) > 1 or each.address == self._me.address:
                twins = f"{same[0]} and {same[1] if len(same) > 1 else self._me.node}"
                return Refuse(
                    ConfigError(
                        f"nodes {twins} both claim the address {each.address}",
                        remedy=(
                            "set cluster.advertise on each node to its own address in "
                            "cluster.bootstrap_peers"
                        ),
                    )
                )
        return self.state()

    def state(self) -> Form | Wait:
        """Return the result of the present round so far."""
        self._plan = self._planned()
        if self._plan is None:
            here = 1 + len(self._heard)
            missing = [peer for peer in self._peers if peer not in self._addresses()]
            return Wait(
                f"{here} of {len(self._peers)} peers are responding; waiting for {missing[0]}"
            )
        for says in sorted(self._heard.values(), key=lambda says: says.address):
            if says.plan is None:
                return Wait(
                    f"all peers are responding; waiting for {says.address} to reach all of them"
                )
            if says.plan != self._plan:
                return Wait(
                    f"{says.address} would form a different cluster: its bootstrap_peers, keys or "
                    "quorum_size differ from this node's"
                )
        return Form(self._plan)

    def _addresses(self) -> set[str]:
        return {self._me.address, *(says.address for says in self._heard.values())}

    def _planned(self) -> Epoch | None:
        if self._addresses() != set(self._peers):
            return None
        others = (Member(says.node, says.address, says.key) for says in self._heard.values())
        return first_epoch((self._me, *others), self._quorum_size)

    def _told_of(self, teller: str, epoch: Epoch) -> Form | Refuse:
        if epoch.replica_of(self._me.node) is not None:
            return Form(epoch)
        return Refuse(
            Conflict(
                f"node {teller} already belongs to cluster {epoch.cluster}, but this node started "
                "with an empty data directory",
                remedy=(
                    "to add this node, or to bring it back after it lost its disk, start it "
                    "without bootstrap_peers and with --join and a token; to start over, stop "
                    f"each node and {CLEAR_DATA}"
                ),
            )
        )


def first_epoch(members: Sequence[Member], quorum_size: int) -> Epoch:
    """Return epoch 1. It depends only on the members, so they all form the same cluster."""
    ordered = tuple(sorted(members, key=lambda member: member.node))
    return Epoch(1, cluster_of([member.node for member in ordered]), ordered, quorum_size)


def cluster_of(nodes: Sequence[str]) -> str:
    """Return the id of the cluster that these nodes begin: as old as the youngest of them."""
    if len(nodes) == 1:
        return nodes[0]
    digest = hashlib.blake2b("\n".join(sorted(nodes)).encode(), digest_size=_ID_BITS // 8).digest()
    return make_id(max(map(id_time_ms, nodes)), int.from_bytes(digest, "big"))
