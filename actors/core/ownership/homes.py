"""Choose a key's owner node (its home), and how long the other voters wait before taking over.

Rules:
- The voters whose sessions are up *in the view* are ranked by rendezvous hash. So nodes at the same
  revision agree, and only a transaction can move ownership, never a heartbeat. If no session is up,
  all voters are ranked.
- The owner has rank 0 and acts at once. The node of rank k acts k x `RANK_MS` later, unless the
  change feed has shown the decision. Briefly having two owners is harmless, since the store
  arbitrates; having none would be worse.
- Related records share an owner: a job with its tasks and attempts, a run with its steps, the jobs
  that wait for one concurrency key, and the jobs of one bucket.
- A node without a vote owns nothing, or all workers would respond to a slow owner at once.

Failure detectors can disagree for seconds, so with them a job could wait for a node that doesn't
know that it is responsible. Leases would need a write for every move, and a comparison of times.
The actor of a fan-out runs on every voter, because an actor that first had to count 10,000 tasks
would take over too late.
"""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from functools import lru_cache
from typing import Final

from actors.core.cluster.peers import Peers
from actors.core.job.waiting.permits import key_hash
from actors.core.store.view import View
from actors.model import keys

RANK_MS: Final = 500
_RANKED: Final = 65_536  # rankings kept: those of what is due now are asked for again soon


def ranks(view: View, voters: Sequence[str], key: str) -> tuple[str, ...]:
    """Return the voters whose session is up in the view, or all of them, in their order for a key.

    The first is the key's home.
    """
    return ranked(_up(view, voters), key)


def home_key(view: View, key: str) -> str:
    """Return the key whose owner decides for an entity. Related records share an owner."""
    kind, _, rest = key.partition("/")
    if kind in ("task", "attempt"):
        return keys.job(rest.partition("/")[0])
    if kind == "step":
        return keys.run(rest.partition("/")[0])
    if keys.is_under(key, keys.JOBS):
        entry = view.get(key)
        if entry is not None and entry.record.state == "waiting" and not entry.record.awaits:
            spec = view.get(keys.spec(rest))
            assert spec is not None, "a job has its spec"
            return keys.permits_of(key_hash(spec.record.concurrency[0].key))
    return key


class Homes:
    """The ranks of one node, kept while the set of sessions stays the same."""

    def __init__(self, view: View, peers: Peers) -> None:
        self._view = view
        self._peers = peers
        self._revision = -1
        self._voters: tuple[str, ...] = ()
        self._up: tuple[str, ...] = ()

    def rank(self, key: str) -> int | None:
        """Return this node's rank for a key: 0 is its home, None one that does not vote.

        A voter without a session is behind all that have one.
        """
        up, node = self.up, self._peers.node
        if up == (node,):
            return 0
        if node not in self._voters:
            return None
        order = ranked(up, key)
        return order.index(node) if node in order else len(order)

    def owner(self, key: str) -> str:
        """Return the node of rank 0 for a key."""
        return ranked(self.up, key)[0]

    def wait_ms(self, key: str) -> int | None:
        """Return how long this node leaves a decision to the nodes before it, None forever."""
        rank = self.rank(key)
        return None if rank is None else rank * RANK_MS

    @property
    def up(self) -> tuple[str, ...]:
        """The voters that are ranked, at the view's revision."""
        view, voters = self._view, self._peers.voters()
        if view.revision != self._revision or voters is not self._voters:
            self._revision, self._voters = view.revision, voters
            self._up = _up(view, voters)
        return self._up


def _up(view: View, voters: Sequence[str]) -> tuple[str, ...]:
    up = []
    for node in voters:
        entry = view.get(keys.session(node))
        if entry is not None and entry.record.state == "up":
            up.append(node)
    return tuple(up or voters)


@lru_cache(_RANKED)
def ranked(nodes: tuple[str, ...], key: str) -> tuple[str, ...]:
    """Order nodes by rendezvous: without one of them the order of the others stays as it is."""

    def weight(node: str) -> tuple[bytes, str]:
        mixed = f"{key}\0{node}".encode()
        return hashlib.blake2b(mixed, digest_size=8, person=b"jobd-home").digest(), node

    return tuple(sorted(nodes, key=weight))
