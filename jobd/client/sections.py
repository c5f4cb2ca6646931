"""The methods of `client.kv`, `client.secrets`, `client.tokens` and `client.members`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple, TypeVar

import msgspec

from actors.errors import NotFound, PreconditionFailed
from jobd.api.base.message import ApiReply
from jobd.api.views.access_views import (
    ClientKeyPage,
    ClientKeyPut,
    ClientKeyView,
    JoinTokenPage,
    JoinTokenView,
    Minted,
    NewInvite,
    SecretPage,
    SecretPut,
    SecretView,
    TokenPage,
    TokenView,
)
from jobd.api.views.cluster_views import ClusterView
from jobd.api.views.kv_views import KvItem, KvPage
from jobd.client.flow import Flow, Items, mint_key, pages
from jobd.client.operation import (
    Operation,
    condition,
    nothing,
    operation,
    read,
    reads_as,
    reads_items,
)
from jobd.client.verb import Section, listing, verb

C = TypeVar("C")


class Stored(NamedTuple):
    """A value in the key-value store. Pass its `revision` as `if_match` to change it safely."""

    value: bytes
    revision: int


def _stored(reply: ApiReply) -> Stored:
    return Stored(reply.body, int(reply.headers["ETag"].strip('"')))


def _get(namespace: str, key: str) -> Flow[Stored | None]:
    params = {"namespace": namespace, "key": key}
    try:
        stored: Stored = yield read("get_value", _stored, params=params)
    except NotFound:
        return None
    return stored


def put_value(namespace: str, key: str, value: bytes, headers: dict[str, str]) -> Operation[KvItem]:
    """Put a value. Sent again, it would undo what another has put in between."""
    params = {"namespace": namespace, "key": key}
    return operation(
        "put_value", reads_as(KvItem), params=params, body=value, headers=headers, again="once"
    )


class KeyValues(Section[C]):
    """Values by namespace and key: bytes up to 64 KiB, each with its revision."""

    @verb
    def get(self, namespace: str, key: str) -> Flow[Stored | None]:
        """Return a value with its revision, or None if the key doesn't exist."""
        return _get(namespace, key)

    @verb
    def put(
        self, namespace: str, key: str, value: bytes, *, if_match: int | None = None
    ) -> Operation[KvItem]:
        """Set a value. Raises PreconditionFailed if it is not at revision `if_match`."""
        return put_value(namespace, key, value, condition(if_match))

    @verb
    def create(self, namespace: str, key: str, value: bytes) -> Operation[KvItem]:
        """Create a value. Raises PreconditionFailed if the key already exists."""
        return put_value(namespace, key, value, {"If-None-Match": "*"})

    @verb
    def cas(self, namespace: str, key: str, old: bytes | None, new: bytes) -> Flow[bool]:
        """Set `new` if the value is `old` (None: absent), and return whether it was set."""
        stored = yield from _get(namespace, key)
        if (None if stored is None else stored.value) != old:
            return False
        headers = {"If-None-Match": "*"} if stored is None else condition(stored.revision)
        try:
            yield put_value(namespace, key, new, headers)
        except PreconditionFailed:
            return False
        return True

    @verb
    def delete(self, namespace: str, key: str, *, if_match: int | None = None) -> Operation[None]:
        """Delete a value. Raises NotFound, PreconditionFailed."""
        params, headers = {"namespace": namespace, "key": key}, condition(if_match)
        return operation("delete_value", nothing, params=params, headers=headers, again="once")

    @listing
    def list(self, namespace: str, prefix: str = "") -> Items[KvItem]:
        """Yield the keys of a namespace in sorted order."""
        params, query = {"namespace": namespace}, {"prefix": prefix}
        return pages("list_values", KvPage, params=params, query=query)


class Secrets(Section[C]):
    """Values that jobs can use and nobody can read back."""

    @verb
    def put(self, name: str, value: bytes, *, if_match: int | None = None) -> Operation[SecretPut]:
        """Create or update a secret. With `if_match`, it must be at that revision."""
        params, headers = {"name": name}, condition(if_match)
        return operation(
            "put_secret",
            reads_as(SecretPut),
            params=params,
            body=value,
            headers=headers,
            again="once",
        )

    @verb
    def delete(self, name: str, *, if_match: int | None = None) -> Operation[None]:
        """Delete a secret. Raises NotFound, PreconditionFailed."""
        params, headers = {"name": name}, condition(if_match)
        return operation("delete_secret", nothing, params=params, headers=headers, again="once")

    @listing
    def list(self) -> Items[SecretView]:
        """Yield the secrets by name, without their values."""
        return pages("list_secrets", SecretPage)


class Tokens(Section[C]):
    """Access tokens and their scopes."""

    @verb
    def list(self) -> Operation[list[TokenView]]:
        """Return the tokens, without their secrets."""
        return read("list_tokens", reads_items(TokenPage))

    @verb
    def create(
        self,
        name: str,
        scopes: Sequence[str] = (),
        *,
        only: Sequence[str] = (),
        ttl: str | None = None,
    ) -> Operation[Minted]:
        """Create a token with `scopes`, or a narrow token with grants. You get it only once.

        The scopes are read, run, write and admin. `only` lists grants such as `pipeline/embed`.
        """
        grants = {"only": list(only)} if only else {}  # older nodes reject the key
        body = msgspec.json.encode({"name": name, "scopes": list(scopes), "ttl": ttl, **grants})
        return operation("create_token", reads_as(Minted), body=body, key=mint_key())

    @verb
    def invite(self, name: str, scopes: Sequence[str], *, ttl: str = "24h") -> Operation[NewInvite]:
        """Create an invite for `jobctl login`. You get it only once. Raises Conflict."""
        body = msgspec.json.encode({"name": name, "scopes": list(scopes), "ttl": ttl})
        return operation("create_invite", reads_as(NewInvite), body=body, key=mint_key())

    @verb
    def revoke(self, token_id: str, *, recursive: bool = False) -> Operation[None]:
        """Revoke a token and its unused invites. Raises NotFound.

        `recursive` also revokes the tokens that it has created, except for this client's token.
        """
        params, query = {"id": token_id}, {"recursive": "true"} if recursive else {}
        return operation("revoke_token", nothing, params=params, query=query, again="once")


class Members(Section[C]):
    """Voters, join tokens, and the keys of clients."""

    @verb
    def add(self, node: str) -> Operation[ClusterView]:
        """Promote a worker to a voter. Raises NotFound, Conflict."""
        body = msgspec.json.encode({"node": node})
        return operation("add_member", reads_as(ClusterView), body=body, again="once")

    @verb
    def remove(self, node: str) -> Operation[None]:
        """Demote a voter to a worker, or remove a lost node. Raises NotFound, Conflict."""
        return operation("remove_member", nothing, params={"id": node}, again="once")

    @verb
    def create_token(self, *, ttl: str = "1h") -> Operation[Minted]:
        """Create a token that lets one empty node join. You get it only once."""
        body = msgspec.json.encode({"ttl": ttl})
        return operation("create_join_token", reads_as(Minted), body=body, key=mint_key())

    @verb
    def invite_node(self, *, ttl: str = "24h") -> Operation[NewInvite]:
        """Create an invite with which one node joins. You get it only once."""
        body = msgspec.json.encode({"ttl": ttl})
        return operation("create_node_invite", reads_as(NewInvite), body=body, key=mint_key())

    @verb
    def list_tokens(self) -> Operation[list[JoinTokenView]]:
        """Return the unused join tokens."""
        return read("list_join_tokens", reads_items(JoinTokenPage))

    @verb
    def revoke_token(self, token_id: str) -> Operation[None]:
        """Revoke a join token. Raises NotFound."""
        return operation("revoke_join_token", nothing, params={"id": token_id}, again="once")

    @verb
    def list_keys(self) -> Operation[list[ClientKeyView]]:
        """Return the client keys that every node accepts."""
        return read("list_client_keys", reads_items(ClientKeyPage))

    @verb
    def put_key(self, name: str, key: str) -> Operation[ClientKeyPut]:
        """Allow a client's public key on all nodes. Raises Conflict."""
        body = msgspec.json.encode({"key": key})
        return operation("put_client_key", reads_as(ClientKeyPut), params={"name": name}, body=body)

    @verb
    def delete_key(self, name: str) -> Operation[None]:
        """Revoke a client's key at all nodes. Raises NotFound."""
        return operation("delete_client_key", nothing, params={"name": name}, again="once")
