"""Let any node's copy of the state, together with the recovery key, replace a lost voter.

A login trusts two keys that only voters have: the CA's, and that of the voter's cluster port.

Rules:
K1  The cluster stores only the public parts of the recovery key.
K2  The CA's private key is wrapped for the recovery key as for a voter (A3). A new CA is wrapped
    for it in the transaction that replaces the old CA.
K3  Each voter wraps the secret key of its cluster port for the recovery key too. The wraps of
    former voters are dropped.
K4  A node that is restored from a worker's backup takes over these two keys, and keeps none of the
    worker's keys, because the worker lives on.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.security.authority import Signer, can_sign, find_authority
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.errors import Conflict
from actors.model import keys
from actors.model.certificate import Recovery
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.node import NodeRecord
from actors.model.secret import SealKey

LINK_CONTEXT: Final = b"cluster port"


class Recoverability(NamedTuple):
    """Whether a recovery key exists and opens a voter's keys, and the names of the workers."""

    has_key: bool
    is_sealed: bool
    workers: tuple[str, ...]


def recovery_of(view: View) -> Recovery | None:
    """Return the cluster's recovery key, if it has one."""
    entry = view.get(keys.AUTHORITY)
    return entry.noun.recovery if entry is not None else None


def set_recovery_key(view: View, new: Recovery, *, replaces: bool, now_ms: int) -> Txn | None:
    """Return the transaction that stores the key, or None for a repeat (K1).

    Raises NotFound, Conflict.
    """
    entry = find_authority(view)
    old = entry.noun.recovery
    if old is not None and replace(old, link_keys={}) == new:
        return None
    if old is not None and not replaces:
        raise Conflict(
            "the cluster already has a recovery key",
            remedy="If the key is lost or stolen, run `jobctl backup key --replace`.",
        )
    return Txn(
        (at(keys.AUTHORITY, entry.revision),),
        ((keys.AUTHORITY, encode(replace(entry.noun, recovery=new))),),
        (EventDraft("jobd:cluster:recovery_key_set", "cluster", {"replaced": old is not None}),),
        now_ms=now_ms,
    )


def seal_link_key(view: View, voters: Collection[str], signer: Signer, now_ms: int) -> Txn | None:
    """Return the transaction that adapts the wrapped keys of cluster ports to the voters (K3)."""
    recovery = recovery_of(view)
    wanted = {record.key for node, record in _records(view).items() if node in voters}
    if recovery is None or not signer.link_key or signer.link_key not in wanted:
        return None
    wraps = {key: wrap for key, wrap in recovery.link_keys.items() if key in wanted}
    if signer.link_key not in wraps:
        wraps[signer.link_key] = signer.wrap_link_key(recovery.seal_key)
    if wraps == recovery.link_keys:
        return None
    entry = find_authority(view)
    value = encode(replace(entry.noun, recovery=replace(recovery, link_keys=wraps)))
    return Txn((at(keys.AUTHORITY, entry.revision),), ((keys.AUTHORITY, value),), now_ms=now_ms)


def link_key_for(view: View, recovery: Recovery, host: str) -> SealKey | None:
    """Return the wrapped key of the voter with this host name, or else of any voter (K4)."""
    named = {each.key for each in _records(view).values() if each.address.startswith(f"{host}:")}
    key = min(recovery.link_keys, key=lambda key: key not in named, default=b"")
    return recovery.link_keys.get(key)


def recoverability(view: View, voters: Collection[str]) -> Recoverability | None:
    """Return the facts that decide whether a worker could replace a voter, or None without a CA."""
    entry, records = view.get(keys.AUTHORITY), _records(view)
    if entry is None:
        return None
    workers = tuple(sorted(record.name for node, record in records.items() if node not in voters))
    if (recovery := entry.noun.recovery) is None:
        return Recoverability(False, False, workers)
    link_keys = {record.key for node, record in records.items() if node in voters and record.key}
    is_sealed = can_sign(entry.noun, recovery.seal_key) and link_keys <= set(recovery.link_keys)
    return Recoverability(True, is_sealed, workers)


def _records(view: View) -> dict[str, NodeRecord]:
    return {keys.last(key): entry.noun for key, entry in view.scan(keys.NODES)}
