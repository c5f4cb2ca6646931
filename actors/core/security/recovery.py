"""Let any node's copy of the state, together with the recovery key, replace a lost voter.

A login trusts two keys that only voters have: the CA's, and that of the voter's cluster port.

Both are wrapped for the recovery key, of which the cluster stores only the public parts.
`authority.py` wraps the CA's key as for a voter. A new CA is wrapped for the recovery key in the
transaction that replaces the old CA.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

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


def recovery_of(view: View) -> Recovery | None:
    """Return the cluster's recovery key, if it has one."""
    entry = view.get(keys.AUTHORITY)
    return entry.record.recovery if entry is not None else None


def set_recovery_key(view: View, new: Recovery, *, replaces: bool, now_ms: int) -> Txn | None:
    """Return the transaction that stores the key, or None for a repeat.

    Raises NotFound, Conflict.
    """
    entry = find_authority(view)
    old = entry.record.recovery
    if old is not None and replace(old, link_keys={}) == new:
        return None
    if old is not None and not replaces:
        raise Conflict(
            "the cluster already has a recovery key",
            remedy="If the key is lost or stolen, run `jobctl backup key --replace`.",
        )
    return Txn(
        (at(keys.AUTHORITY, entry.revision),),
        ((keys.AUTHORITY, encode(replace(entry.record, recovery=new))),),
        (EventDraft("jobd:cluster:recovery_key_set", "cluster", {"replaced": old is not None}),),
        now_ms=now_ms,
    )


def seal_link_key(view: View, voters: Collection[str], signer: Signer, now_ms: int) -> Txn | None:
    """Return the transaction that adapts the wrapped keys of cluster ports to the voters.

    Each voter wraps its own secret key, and drops the wraps of former voters.
    """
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
    value = encode(replace(entry.record, recovery=replace(recovery, link_keys=wraps)))
    return Txn((at(keys.AUTHORITY, entry.revision),), ((keys.AUTHORITY, value),), now_ms=now_ms)


def lost_voter(view: View, recovery: Recovery, host: str) -> tuple[str, SealKey | None]:
    """Return the voter with this host name, or else any voter, and its wrapped key.

    A node that is restored from a worker's backup takes over this key and the CA's. It keeps none
    of the worker's keys, because the worker lives on.
    """
    authority, records = find_authority(view).record, _records(view)

    def rank(node: str) -> tuple[bool, ...]:
        record = records[node]
        is_named = record.address.startswith(f"{host}:")
        return record.key in recovery.link_keys, can_sign(authority, record.seal_key), is_named

    node = max(records, key=rank)
    return node, recovery.link_keys.get(records[node].key)


def is_sealed(view: View, voters: Collection[str]) -> bool:
    """Return whether the recovery key opens the CA's key and those of all voters."""
    if (recovery := recovery_of(view)) is None:
        return False
    link_keys = {each.key for node, each in _records(view).items() if node in voters and each.key}
    has_ca = can_sign(find_authority(view).record, recovery.seal_key)
    return has_ca and link_keys <= set(recovery.link_keys)


def _records(view: View) -> dict[str, NodeRecord]:
    return {keys.last(key): entry.record for key, entry in view.scan(keys.NODES)}
