"""Keep the cluster's certificate authority (CA), and sign the TLS certificates of nodes.

A node that serves TLS writes a request to `certificate/<node>`. Its private key stays on its own
disk. A voter answers by adding the certificate, so signing needs no message of its own.

The CA's private key is stored only as wraps for the X25519 keys of the voters, and for the recovery
key. A node that can unwrap it adds the wraps of new voters.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from typing import Final, Protocol

from actors import limits
from actors.core.security.invites import withdrawals
from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import Entry, View
from actors.errors import NotFound
from actors.model import keys
from actors.model.certificate import Authority, CertificateRequest, Issued, NodeCertificate
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.secret import SealKey

_DAY_MS: Final = 86_400_000
_VALID_MS: Final = limits.CERTIFICATE_DAYS * _DAY_MS
_BACKDATED_MS: Final = 2 * _DAY_MS  # a clock that was set in the wrong time zone still accepts it


class Signer(Protocol):
    """The cryptography of a CA, with this node's X25519 key. Each call takes a few milliseconds."""

    @property
    def own_key(self) -> bytes:
        """This node's public X25519 key."""

    @property
    def link_key(self) -> bytes:
        """The public key of this node's cluster port, which is empty without encryption."""

    def wrap_link_key(self, recipient: bytes) -> SealKey:
        """Wrap the secret key of the cluster port for a public X25519 key."""

    def new_authority(self, recipients: Iterable[bytes]) -> Authority:
        """Create a CA, and wrap its private key for these public keys."""

    def wrap(self, authority: Authority, recipient: bytes) -> SealKey:
        """Wrap the CA's private key for another public key. Raises SealingKeyLost."""

    def sign(
        self, authority: Authority, request: CertificateRequest, from_ms: int, until_ms: int
    ) -> bytes:
        """Return a certificate in DER. Raises SealingKeyLost, InvalidInput."""


def find_authority(view: View) -> Entry[Authority]:
    """Return the cluster's CA. Raises NotFound."""
    entry = view.get(keys.AUTHORITY)
    if entry is None:
        raise NotFound(
            "the cluster has no certificate authority",
            remedy="Set http.public on a node. The cluster then creates one.",
        )
    return entry


def ask(view: View, node: str, request: CertificateRequest | None, now_ms: int) -> Txn | None:
    """Return the transaction that stores a node's request, or withdraws it for None."""
    key = keys.certificate(node)
    entry = view.get(key)
    if (entry.record.request if entry is not None else None) == request:
        return None
    value = encode(NodeCertificate(request)) if request is not None else None
    check = absent(key) if entry is None else at(key, entry.revision)
    return Txn((check,), ((key, value),), now_ms=now_ms)


def voter_keys(view: View, voters: Iterable[str]) -> dict[str, bytes]:
    """Return the public X25519 key of each voter. It is empty until the voter has one."""
    entries = {node: view.get(keys.node(node)) for node in voters}
    return {node: entry.record.seal_key if entry else b"" for node, entry in entries.items()}


def can_sign(authority: Authority, key: bytes) -> bool:
    """Return whether the owner of a public X25519 key can unwrap the CA's private key."""
    return any(wrap.recipient == key for wrap in authority.wraps)


def is_lost(view: View, authority: Authority, node: str, own_key: bytes) -> bool:
    """Return whether it is certain that no node of the cluster can unwrap the CA's private key."""
    others = [e.record.seal_key for key, e in view.scan(keys.NODES) if keys.last(key) != node]
    return all(key and not can_sign(authority, key) for key in (own_key, *others))


def upkeep(
    view: View, node: str, voters: Collection[str], signer: Signer, now_ms: int
) -> Txn | None:
    """Return the transaction that creates the CA, or adapts its wraps to the voters."""
    known = voter_keys(view, voters) | ({node: signer.own_key} if node in voters else {})
    wanted = set(filter(None, known.values()))
    entry = view.get(keys.AUTHORITY)
    if entry is None:
        # The first request makes a voter create the CA, so a cluster without TLS has none.
        if node not in voters or not view.count("certificate"):
            return None
        made = signer.new_authority(sorted(wanted))
        return Txn((absent(keys.AUTHORITY),), ((keys.AUTHORITY, encode(made)),), now_ms=now_ms)
    authority = entry.record
    if not can_sign(authority, signer.own_key):
        return None
    if authority.recovery is not None:
        wanted.add(authority.recovery.seal_key)
    kept = list(authority.wraps)
    # Former voters lose their wraps only when every voter gets one, so the key is never lost.
    if all(known.values()):
        kept = [wrap for wrap in kept if wrap.recipient in wanted]
    added = [signer.wrap(authority, key) for key in sorted(wanted) if not can_sign(authority, key)]
    changed = Authority(authority.certificate, (*kept, *added), authority.recovery)
    if changed == authority:
        return None
    check = at(keys.AUTHORITY, entry.revision)
    return Txn((check,), ((keys.AUTHORITY, encode(changed)),), now_ms=now_ms)


def due(view: View, now_ms: int) -> Iterator[str]:
    """Yield the nodes whose certificates a voter has to sign, or to delete.

    A certificate is signed again when the CA has been replaced, when the clock is outside its time,
    and when a third of its time is left.
    """
    authority = view.get(keys.AUTHORITY)
    if authority is None:
        return
    for key, entry in view.scan(keys.CERTIFICATES):
        issued = entry.record.issued
        if (
            issued is None
            or issued.authority != authority.record.fingerprint
            or not issued.from_ms <= now_ms < issued.until_ms - _VALID_MS // 3
            or _is_removed(view, keys.last(key))
        ):
            yield keys.last(key)


def _is_removed(view: View, node: str) -> bool:
    """A worker that awaits its adoption has no record, but clients still need its listener."""
    session = view.get(keys.session(node))
    former = session.record.former if session is not None else None
    return view.get(keys.node(node)) is None and not (former and former.is_awaited)


def sign(view: View, node: str, signer: Signer, now_ms: int) -> Txn:
    """Return the transaction that signs a node's request, or deletes that of a removed node.

    Raises SealingKeyLost, InvalidInput.
    """
    key, authority = keys.certificate(node), find_authority(view)
    entry = view.get(key)
    assert entry is not None, "the certificate is due"
    if _is_removed(view, node):
        return Txn(
            (at(key, entry.revision), absent(keys.node(node))), ((key, None),), now_ms=now_ms
        )
    request, from_ms, until_ms = entry.record.request, now_ms - _BACKDATED_MS, now_ms + _VALID_MS
    certificate = signer.sign(authority.record, request, from_ms, until_ms)
    issued = Issued(certificate, authority.record.fingerprint, from_ms, until_ms)
    checks = (at(key, entry.revision), at(keys.AUTHORITY, authority.revision))
    return Txn(checks, ((key, encode(NodeCertificate(request, issued))),), now_ms=now_ms)


def replace(view: View, new: Authority, now_ms: int) -> Txn:
    """Return the transaction that replaces the CA. Raises NotFound.

    It deletes the invites of people, because each contains the old fingerprint. It also deletes the
    join tokens, which the thief of a node may have created.
    """
    old = find_authority(view)
    new = Authority(new.certificate, new.wraps, old.record.recovery)
    data = {"fingerprint": new.fingerprint.hex(), "before": old.record.fingerprint.hex()}
    return Txn(
        (at(keys.AUTHORITY, old.revision),),
        ((keys.AUTHORITY, encode(new)), *withdrawals(view)),
        (EventDraft("jobd:cluster:ca_replaced", "cluster", data),),
        now_ms=now_ms,
    )


def public_addresses(view: View, first: str) -> tuple[str, ...]:
    """Return each HOST:PORT that serves a certificate of the CA, beginning with those of a node."""
    by_node = public_addresses_by_node(view)
    nodes = sorted(by_node, key=lambda node: node != first)
    return tuple(dict.fromkeys(each for node in nodes for each in by_node[node]))


def public_addresses_by_node(view: View) -> dict[str, tuple[str, ...]]:
    """Return each HOST:PORT that serves a certificate of the CA, by the id of its node."""
    authority = view.get(keys.AUTHORITY)
    signer = authority.record.fingerprint if authority is not None else None
    return {
        keys.last(key): entry.record.request.addresses
        for key, entry in view.scan(keys.CERTIFICATES)
        if entry.record.issued and entry.record.issued.authority == signer
    }
