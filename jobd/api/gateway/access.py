"""Create and accept invites for the API, and replace the cluster's certificate authority."""

from __future__ import annotations

import secrets
from typing import Final, NamedTuple

from actors import limits
from actors.core import revocation
from actors.core.cluster import joining
from actors.core.security import authority, invites, recovery
from actors.core.security.invite_text import NodeInvite, PersonInvite
from actors.core.security.token_chains import marked
from actors.core.store.txn import Txn, at, with_checks
from actors.errors import Conflict, Unauthenticated, Unavailable
from actors.model import keys
from actors.model.certificate import Recovery
from actors.model.epoch import Member
from actors.model.invite import Invite
from actors.model.join_token import parse_join_token
from actors.model.token import hash_secret
from actors.store.wakeups import ANYTHING
from jobd.api.gateway import RequestKey, Written
from jobd.api.gateway.cluster import Cluster
from jobd.api.gateway.own_node import OwnNode
from jobd.api.gateway.reads import Reads
from jobd.api.gateway.repeats import Repeats
from jobd.discovery import is_loopback

_SIGNED_S: Final = 10.0  # how long a request waits for a voter to sign a certificate
_SEALED_S: Final = 1.0  # and for the voters to wrap their keys, which absent voters do later


class Invited(NamedTuple):
    """A new invite. A replay has no `invite`, because the store lacks its secret."""

    id: str
    invite: PersonInvite | NodeInvite | None
    written: Written


class Access:
    """Lets people and nodes in with invites."""

    def __init__(self, repeats: Repeats, reads: Reads, cluster: Cluster, own: OwnNode) -> None:
        self._repeats = repeats
        self._state = repeats.state
        self._writer = repeats.writer
        self._now_ms = repeats.clock.now_ms
        self._reads = reads
        self._cluster = cluster
        self._own = own

    # -- people

    async def invite_person(
        self,
        name: str,
        scopes: tuple[str, ...],
        ttl_ms: int,
        *,
        only: tuple[str, ...],
        request: RequestKey,
    ) -> Invited:
        """Create an invite for a person. Raises Conflict, Unavailable, Busy."""
        secret, now_ms = secrets.token_bytes(32), self._now_ms()
        creators = revocation.creators(self._state, request.owner)
        invite_id = marked(self._repeats.new_id(), creators)  # its token gets the same id
        stored = Invite(
            name, scopes, hash_secret(secret.hex()), now_ms, now_ms + ttl_ms, only, creators
        )
        await self._wait_for_a_certificate()
        made: list[PersonInvite] = []

        def decide() -> Txn:
            ca, addresses = authority.find_authority(self._state), self.public_addresses()
            if not addresses:
                raise _not_signed()
            some = addresses[: limits.INVITE_ADDRESSES]
            made.append(
                PersonInvite(invite_id, secret, stored.expires_ms, ca.record.fingerprint, some)
            )
            txn = invites.create(self._state, invite_id, stored)
            return with_checks(txn, (at(keys.AUTHORITY, ca.revision),))

        written, made_id = await self._repeats.write(decide, request, made=invite_id)
        return Invited(made_id, None if written.replayed else made[-1], written)

    async def _wait_for_a_certificate(self) -> None:
        """Wait for a node that is about to serve TLS. Raises Conflict if there is none."""
        is_public = "public" in self._own.view().addresses
        if is_public or self._state.count("certificate"):
            await self._reads.wait(ANYTHING, self._is_signed, _SIGNED_S)
            if not self._is_signed():
                raise _not_signed()
        if not self.public_addresses():
            raise Conflict(
                "no node of the cluster has a public address at which a person could log in",
                remedy="On a node, set http.public (for example to 0.0.0.0:8443) and "
                "http.advertise (to jobs.example.org:8443), and restart it.",
            )

    def _is_signed(self) -> bool:
        """Return whether a node can be invited to, or no request is waiting for a voter."""
        if self.public_addresses():
            return True
        has_records = self._state.count("authority") and self._state.count("certificate")
        return bool(has_records) and not any(authority.due(self._state, self._now_ms()))

    async def accept(self, invite_id: str, secret: str, token_hash: bytes, key: bytes) -> int:
        """Exchange an invite for a token and a client key. Raises Unauthenticated."""

        def decide() -> Txn | int:
            txn = invites.accept(
                self._state,
                invite_id,
                secret,
                token_hash=token_hash,
                client_key=key,
                now_ms=self._now_ms(),
            )
            return txn or self._state.revision

        decide()  # the writer would give each wrong secret a barrier of its own
        return await self._writer.write(decide, frees=True)

    def public_addresses(self) -> tuple[str, ...]:
        """Return each HOST:PORT at which a node serves TLS, beginning with this node's."""
        return authority.public_addresses(self._state, self._own.status().node)

    def cluster_ports(self) -> list[Member]:
        """Return the nodes that a newcomer can connect to: this node first, then the voters.

        Nodes on loopback are left out, unless the whole cluster is on one machine.
        """
        epoch, own = self._own.group().epoch, self._own.view()
        nodes = list(joining.reachable(self._state, epoch))
        bound = own.addresses.get("cluster", "")
        entry = self._state.get(keys.node(own.id))
        if not nodes and entry is not None and _is_local(bound):  # it has picked a free port
            nodes.append(Member(own.id, bound, entry.record.key))
        nodes = [each for each in nodes if not _is_local(each.address)] or nodes
        return sorted(nodes, key=lambda each: (each.node != own.id, each.node not in epoch.nodes))

    # -- nodes

    async def invite_node(self, ttl_ms: int, *, request: RequestKey) -> Invited:
        """Create a join token, and return it with addresses. Raises Conflict, Busy."""
        nodes = self.cluster_ports()[: limits.INVITE_ADDRESSES]
        if not nodes:
            raise Conflict(
                "no node of the cluster has an address that a new node could connect to",
                remedy="On a node, set cluster.advertise to its HOST:PORT, and restart it.",
            )
        expires_ms = self._now_ms() + ttl_ms
        minted = await self._cluster.create_join_token(ttl_ms, request=request)
        token = parse_join_token(minted.text or "")
        if token is None:
            return Invited(minted.token_id, None, minted.written)
        ports = tuple((each.address, each.key) for each in nodes)
        invite = NodeInvite(token.id, bytes.fromhex(token.secret), expires_ms, ports)
        return Invited(token.id, invite, minted.written)

    # -- the CA

    async def replace_authority(self) -> int:
        """Replace the CA. A voter does it, so no worker sees the key. Raises NotFound."""
        authority.find_authority(self._state)
        revision = await self._cluster.at_a_voter("replace_ca", {}, b"")
        if revision is None:
            voters = authority.voter_keys(self._state, self._own.group().epoch.nodes)
            recipients = list(filter(None, voters.values()))
            if (key := recovery.recovery_of(self._state)) is not None:
                recipients.append(key.seal_key)
            new = await self._own.new_authority(recipients)
            revision = await self._writer.write(
                lambda: authority.replace(self._state, new, self._now_ms()), frees=True
            )

        def is_in_use() -> bool:
            is_due = any(authority.due(self._state, self._now_ms()))
            return self._state.revision >= revision and not is_due

        await self._reads.wait(ANYTHING, is_in_use, _SIGNED_S)
        return revision

    async def set_recovery_key(self, key: Recovery, *, replaces: bool) -> int:
        """Store the key, and give the voters time to wrap their keys. Raises NotFound, Conflict."""

        def decide() -> Txn | int:
            now_ms = self._now_ms()
            txn = recovery.set_recovery_key(self._state, key, replaces=replaces, now_ms=now_ms)
            return txn or self._state.revision

        def is_sealed() -> bool:
            return recovery.is_sealed(self._state, self._own.group().epoch.nodes)

        if "public" in self._own.view().addresses:  # a new node is still creating the CA
            await self._reads.wait(ANYTHING, self._is_signed, _SIGNED_S)
        revision = await self._writer.write(decide)
        await self._reads.wait(ANYTHING, is_sealed, _SEALED_S)
        return revision

    def check_recovery_proof(self, proof: str) -> None:
        """Raise Unauthenticated unless the recovery key has made this proof for this node."""
        from jobd.tls.recovery_key import is_proof_for  # it loads the cryptography

        key = recovery.recovery_of(self._state)
        if key is None or not is_proof_for(self._own.status().node, proof, key.verify_key):
            raise Unauthenticated(
                "this is not the recovery key of the node's cluster",
                remedy="Use the newest recovery key, or run `jobctl backup create` on the node.",
            )


def _is_local(address: str) -> bool:
    return is_loopback(address.rpartition(":")[0])


def _not_signed() -> Unavailable:
    return Unavailable(
        "no voter has signed a certificate for the public listener yet",
        remedy="Try again in a moment. If no voter has the CA's key any more, run `jobctl cluster "
        "ca replace`.",
    )
