"""The methods of `client.kv`, `client.secrets`, `client.tokens` and `client.members`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple, TypeVar

from actors.errors import NotFound, PreconditionFailed
from jobd.api.base.message import ApiReply
from jobd.api.views.access_views import (
    AuthorityView,
    ClientKeyPage,
    ClientKeyPut,
    ClientKeyView,
    Dependents,
    DependentsPage,
    InvitePage,
    InviteView,
    JoinTokenPage,
    JoinTokenView,
    LoginLink,
    Minted,
    NewInvite,
    SecretPage,
    SecretPut,
    SecretView,
    SessionView,
    TokenPage,
    TokenView,
)
from jobd.api.views.cluster_views import ClusterView
from jobd.api.views.kv_views import KvItem, KvPage, Namespace, NamespacePage
from jobd.api.views.node_views import NodeView
from jobd.client.change_notices import warn_of_fragile_cluster
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow, Items, pages
from jobd.client.json_value import json_of
from jobd.client.operation import Operation
from jobd.client.token_names import token_id_of
from jobd.client.verb import Section, listing, verb
from jobd.client.work_notices import log_notices

C = TypeVar("C")


class Stored(NamedTuple):
    """A value in the key-value store. Pass its `revision` as `if_match` to change it safely."""

    value: bytes
    revision: int


def _stored(reply: ApiReply) -> Stored:
    return Stored(reply.body, int(reply.headers["ETag"].strip('"')))


def _get(namespace: str, key: str) -> Flow[Stored | None]:
    try:
        stored: Stored = yield Ops.get_value(namespace, key).reading(_stored)
    except NotFound:
        return None
    return stored


def _put(namespace: str, key: str, value: bytes) -> Operation[KvItem]:
    return Ops.put_value(namespace, key, body=value).into(KvItem)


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
        return _put(namespace, key, value).only_if(if_match)

    @verb
    def create(self, namespace: str, key: str, value: bytes) -> Operation[KvItem]:
        """Create a value. Raises PreconditionFailed if the key already exists."""
        return _put(namespace, key, value).only_if(is_new=True)

    @verb
    def cas(self, namespace: str, key: str, old: bytes | None, new: bytes) -> Flow[bool]:
        """Set `new` if the value is `old` (None: absent), and return whether it was set."""
        stored = yield from _get(namespace, key)
        if (None if stored is None else stored.value) != old:
            return False
        put = _put(namespace, key, new)
        try:
            yield put.only_if(stored.revision) if stored else put.only_if(is_new=True)
        except PreconditionFailed:
            return False
        return True

    @verb
    def delete(self, namespace: str, key: str, *, if_match: int | None = None) -> Operation[None]:
        """Delete a value. Raises NotFound, PreconditionFailed."""
        return Ops.delete_value(namespace, key).only_if(if_match)

    @listing
    def namespaces(self) -> Items[Namespace]:
        """Yield the namespaces that contain keys."""
        return pages(Ops.list_namespaces(), NamespacePage)

    @listing
    def list(self, namespace: str, prefix: str = "") -> Items[KvItem]:
        """Yield the keys of a namespace in sorted order."""
        return pages(Ops.list_values(namespace, prefix=prefix), KvPage)


class Secrets(Section[C]):
    """Values that jobs can use and nobody can read back."""

    @verb
    def put(self, name: str, value: bytes, *, if_match: int | None = None) -> Operation[SecretPut]:
        """Create or update a secret. With `if_match`, it must be at that revision."""
        return Ops.put_secret(name, body=value).only_if(if_match).into(SecretPut)

    @verb
    def delete(self, name: str, *, if_match: int | None = None) -> Operation[None]:
        """Delete a secret. Raises NotFound, PreconditionFailed."""
        return Ops.delete_secret(name).only_if(if_match)

    @listing
    def list(self) -> Items[SecretView]:
        """Yield the secrets by name, without their values."""
        return pages(Ops.list_secrets(), SecretPage)


class Tokens(Section[C]):
    """Access tokens and their scopes."""

    @verb
    def list(self) -> Operation[list[TokenView]]:
        """Return the tokens, without their secrets."""
        return Ops.list_tokens().into_items(TokenPage)

    @verb
    def create(
        self,
        name: str,
        scopes: Sequence[str] = (),
        *,
        only: Sequence[str] = (),
        ttl: str | None = None,
    ) -> Flow[Minted]:
        """Create a token with `scopes`, or a narrow token with grants. You get it only once.

        The scopes are read, run, write, host and admin. `only` lists grants such as `app/shop`.
        """
        body = json_of({"name": name, "scopes": list(scopes), "ttl": ttl, "only": list(only)})
        minted: Minted = yield Ops.create_token(body=body).into(Minted)
        log_notices(minted, f"token {name}")
        return minted

    @verb
    def invite(self, name: str, scopes: Sequence[str], *, ttl: str = "24h") -> Operation[NewInvite]:
        """Create an invite for `jobctl login`. You get it only once. Raises Conflict."""
        body = json_of({"name": name, "scopes": list(scopes), "ttl": ttl})
        return Ops.create_invite(body=body).into(NewInvite)

    @verb
    def list_invites(self) -> Operation[Sequence[InviteView]]:
        """Return the unused invites of people."""
        return Ops.list_invites().into_items(InvitePage)

    @verb
    def current(self) -> Operation[SessionView]:
        """Return the name and the scopes or grants of this client's token."""
        return Ops.get_session().into(SessionView)

    @verb
    def create_login_link(self) -> Operation[LoginLink]:
        """Create a single-use link that logs a browser in with the scopes of your token."""
        return Ops.create_login_link().into(LoginLink)

    @verb
    def revoke_login_link(self, code: str) -> Operation[None]:
        """Withdraw the login link with this code, or end its session. Raises NotFound."""
        return Ops.revoke_session(code.partition("_")[0])

    @verb
    def dependents(self, token_id: str) -> Operation[Sequence[Dependents]]:
        """Return the definitions and unfinished work that depend on a token, by their kind."""
        return Ops.list_dependents(token_id).into_items(DependentsPage)

    @verb
    def update(self, token_id: str, *, host: bool) -> Flow[None]:
        """Give a token, by its id or name, the scope `host`, or take it away. Raises Conflict."""
        token_id = yield from token_id_of(token_id)
        yield Ops.update_token(token_id, body=json_of({"host": host}))

    @verb
    def revoke(
        self, token_id: str, *, recursive: bool = False, replace_with: str | None = None
    ) -> Flow[None]:
        """Revoke a token, by its id or name, and its unused invites. Raises NotFound, Conflict.

        `recursive` also revokes the tokens that it has created, except for this client's token.
        `replace_with` is a token that takes over its jobs and definitions.
        """
        token_id = yield from token_id_of(token_id)
        if replace_with:
            replace_with = yield from token_id_of(replace_with)
        yield Ops.revoke_token(token_id, recursive=recursive or None, replace_with=replace_with)


class Members(Section[C]):
    """Voters, join tokens, and the keys of clients."""

    @verb
    def add(self, node: str) -> Flow[ClusterView]:
        """Promote a worker to a voter. Raises NotFound, Conflict."""
        cluster: ClusterView = yield Ops.add_member(body={"node": node}).into(ClusterView)
        warn_of_fragile_cluster(cluster.warning)
        return cluster

    @verb
    def remove(self, node: str) -> Operation[None]:
        """Demote a voter to a worker, or remove a lost node. Raises NotFound, Conflict."""
        return Ops.remove_member(node)

    @verb
    def adopt(self, node: str, *, force: bool | None = None) -> Operation[NodeView]:
        """Let a worker from before a restore follow this cluster. Raises NotFound, Conflict.

        With `force`, it follows even if it has newer records than the backup. That is the default,
        unless the cluster was restored with a hold.
        """
        return Ops.adopt_node(node, force=force).into(NodeView)

    @verb
    def release(self) -> Operation[None]:
        """End the hold of a restored cluster, without waiting for its workers."""
        return Ops.release_cluster()

    @verb
    def create_token(self, *, ttl: str = "1h") -> Operation[Minted]:
        """Create a token that lets one empty node join. You get it only once."""
        return Ops.create_join_token(body={"ttl": ttl}).into(Minted)

    @verb
    def invite_node(self, *, ttl: str = "24h") -> Operation[NewInvite]:
        """Create an invite with which one node joins. You get it only once."""
        return Ops.create_node_invite(body={"ttl": ttl}).into(NewInvite)

    @verb
    def list_tokens(self) -> Operation[list[JoinTokenView]]:
        """Return the unused join tokens."""
        return Ops.list_join_tokens().into_items(JoinTokenPage)

    @verb
    def revoke_token(self, token_id: str) -> Operation[None]:
        """Revoke a join token. Raises NotFound."""
        return Ops.revoke_join_token(token_id)

    @verb
    def get_ca(self) -> Operation[AuthorityView]:
        """Return the certificate of the cluster's CA."""
        return Ops.get_ca().into(AuthorityView)

    @verb
    def replace_ca(self) -> Operation[AuthorityView]:
        """Replace the cluster's CA. Everybody who has logged in then needs a new invite."""
        return Ops.replace_ca().into(AuthorityView)

    @verb
    def list_keys(self) -> Operation[list[ClientKeyView]]:
        """Return the client keys that every node accepts."""
        return Ops.list_client_keys().into_items(ClientKeyPage)

    @verb
    def put_key(self, name: str, key: str) -> Operation[ClientKeyPut]:
        """Allow a client's public key on all nodes. Raises Conflict."""
        return Ops.put_client_key(name, body={"key": key}).into(ClientKeyPut)

    @verb
    def delete_key(self, name: str) -> Operation[None]:
        """Revoke a client's key at all nodes. Raises NotFound."""
        return Ops.delete_client_key(name)
