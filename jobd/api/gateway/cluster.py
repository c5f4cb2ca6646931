"""Report the status of nodes for the API, and carry out operators' changes to the cluster."""

from __future__ import annotations

import secrets
from collections.abc import Callable

import msgspec
from msgspec.structs import replace

from actors.core import revocation
from actors.core.cluster import (
    adoption,
    hold,
    joining,
    membership,
    node_state,
    node_tokens,
)
from actors.core.cluster.absence import is_waited_for
from actors.core.cluster.peers import Peers
from actors.core.files import references
from actors.core.job.files.workspace_life import name_removed_node
from actors.core.job.outages import newer_state
from actors.core.ownership.homes import home_key, ranks
from actors.core.records.buckets import evicted_before_ms
from actors.core.security import client_keys
from actors.core.store.level import holding_back, level_of
from actors.core.store.txn import Txn, at, merged
from actors.core.topic.grants import check_removal
from actors.core.upgrade import gate
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.epoch import Member
from actors.model.ids import id_time_ms, is_id, make_id
from actors.model.join_token import JoinTokenText, format_join_token
from actors.model.node_reference import meant_node
from actors.store.replica_messages import ChangeEpoch
from jobd.api.gateway import MintedToken, RequestKey
from jobd.api.gateway.cluster_view import cluster_view, executed_by
from jobd.api.gateway.contact import Contact
from jobd.api.gateway.node_view import other_view, outdated
from jobd.api.gateway.own_node import OwnNode
from jobd.api.gateway.peer_reader import PeerReader
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.writer import deletion
from jobd.api.views.cluster_views import ClusterView, RestoreView
from jobd.api.views.node_views import DrainMode, NodeView


class Cluster:
    """What doors ask about the nodes, and have done with them."""

    def __init__(
        self,
        repeats: Repeats,
        peers: Peers,
        contact: Contact,
        others: PeerReader,
        own: OwnNode,
    ) -> None:
        self._repeats = repeats
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._new_id = repeats.new_id
        self._peers = peers
        self._contact = contact
        self.next_items = contact.next_items
        self._others = others
        self._own = own

    @property
    def stale_ms(self) -> int:
        """How long ago this node last heard a majority of the voters, 0 while it does."""
        return self._contact.isolated_ms

    def evicted_below(self) -> str:
        """Return an id above those of all evicted jobs and runs, or "" if there seem to be none."""
        # A cluster takes the id of the node that founded it, and a restore gives it a new one.
        restore = self._state.get(keys.RESTORE)
        earlier = restore.record.revisions if restore else ()
        ids = (self._peers.node, self._own.group().epoch.cluster, *earlier)
        began_ms = min(id_time_ms(each) if is_id(each) else 0 for each in ids)
        time_ms = evicted_before_ms(self._state, self._clock.now_ms(), began_ms)
        return make_id(time_ms, 0) if time_ms else ""

    def view(self) -> ClusterView:
        """Return the cluster as this node sees it."""
        found = cluster_view(
            self._own.group(),
            self.nodes(),
            node=self._peers.node,
            alive=self._peers.alive(),
            leader=self._peers.leader(),
            reachable=self._contact.is_there,
            isolated_ms=self._contact.isolated_ms,
            level=level_of(self._state),
            revision=self._state.revision,
        )
        if (restore := self._state.get(keys.RESTORE)) is None:
            return found
        ahead = {node: lines for node, lines in restore.record.ahead.items() if lines}
        refused = [node for node in restore.record.careful if node in ahead]
        view = RestoreView(hold=hold.hold_text(self._state), ahead=ahead, refused=refused)
        return replace(found, restore=view)

    def node_id(self, reference: str, *, of_any: bool = False) -> str:
        """Return the id for a node's id, name or short id. Raises InvalidInput.

        An unknown reference is returned as it is.
        """
        if reference == self._peers.node:
            return reference
        nodes = ((node.id, node.name, node.state) for node in self.nodes())
        return meant_node(reference, nodes, of_any=of_any)

    def find_node(self, reference: str) -> NodeView:
        """Return the node with this id, name or short id. Raises NotFound, InvalidInput."""
        wanted = self.node_id(reference)
        for node in self.nodes():
            if node.id == wanted:
                return node
        raise NotFound(f"there is no node {wanted!r}", remedy="`jobctl node list` lists the nodes.")

    def nodes(self) -> list[NodeView]:
        """Return all nodes that have a session or a record, or vote, by id."""
        voters = self.voters
        known = {self._peers.node, *voters}
        for prefix in (keys.session(""), keys.node("")):
            known.update(keys.last(key) for key, _ in self._state.scan(prefix))
        own = self._own.view()
        free = {room.node: room.capacity for room in self._own.rooms()}
        nodes = []
        for node_id in sorted(known):
            if adoption.is_replaced(self._state, node_id):
                continue
            if node_id == own.id:
                nodes.append(own)
                continue
            other = other_view(
                self._state,
                node_id,
                self._peers.heartbeat(node_id),
                free.get(node_id),
                role="voter" if node_id in voters else "worker",
                heard_ms=self._contact.heard_ms(node_id),
            )
            nodes.append(other)
        awaited = holding_back(self._state)
        behind = gate.remedies(self._state)
        return [outdated(n, behind.get(n.id)) if n.id in awaited else n for n in nodes]

    def home_of(self, key: str) -> str:
        """Return the voter that decides first for an entity."""
        return ranks(self._state, self._peers.voters(), home_key(self._state, key))[0]

    # -- work

    async def cordon(self, node: str) -> int:
        """Stop giving new work to a node. Raises NotFound."""
        return await self._write(
            lambda: node_state.cordon(self._state, node, now_ms=self._clock.now_ms())
        )

    async def uncordon(self, node: str) -> int:
        """Give new work to a node again, and end its drain. Raises NotFound."""
        return await self._write(
            lambda: node_state.uncordon(self._state, node, now_ms=self._clock.now_ms())
        )

    async def drain(self, node: str, mode: DrainMode, deadline_ms: int) -> int:
        """Cordon a node and empty it until a moment, 0: without a limit. Raises NotFound."""
        return await self._write(
            lambda: node_state.drain(
                self._state, node, mode, by_ms=deadline_ms, now_ms=self._clock.now_ms()
            )
        )

    async def pause_gpus(self, node: str, until_ms: int, *, lets_finish: bool = False) -> int:
        """Keep jobs off a node's GPUs until a moment; 0 ends the pause. Raises JobdError."""
        return await self._write(
            lambda: node_state.pause_gpus(
                self._state,
                node,
                until_ms=until_ms,
                now_ms=self._clock.now_ms(),
                lets_finish=lets_finish,
            )
        )

    async def _write(self, decide: Callable[[], Txn | ChangeEpoch | None]) -> int:
        """Return the revision of what is decided; nothing is: it is so already."""

        def decide_or_stay() -> Txn | ChangeEpoch | int:
            wanted = decide()
            return self._state.revision if wanted is None else wanted

        return await self._writer.write(decide_or_stay, frees=True)

    # -- members

    @property
    def voters(self) -> tuple[str, ...]:
        """Who votes from the last change on; `Peers` hears of it with the next heartbeat."""
        return self._own.group().epoch.nodes

    async def add_member(self, node: str) -> int:
        """Make a follower a voter. Raises NotFound, Conflict."""
        elsewhere = await self.at_a_voter("add_member", {}, msgspec.json.encode({"node": node}))
        if elsewhere is not None:
            return elsewhere
        return await self._write(lambda: self._with(node))

    def _with(self, node: str) -> ChangeEpoch:
        entry = self._state.get(keys.node(node))
        if entry is None:
            raise NotFound(
                f"there is no node {node!r}", remedy="`jobctl node list` lists the nodes"
            )
        record = entry.record
        if record.worker:
            raise Conflict(
                f"node {node} is a worker",
                remedy="set cluster.role to voter in its configuration, and restart it first",
            )
        status, alive = self._own.group(), self._peers.alive()
        executed = executed_by(status, self.nodes(), self._peers.node)
        lag = max(executed.values()) - executed[node] if executed.get(node) else None
        change = membership.add(
            status.epoch,
            Member(node, record.address, record.key),
            lag=lag,
            alive=alive,
            now_ms=self._clock.now_ms(),
        )
        return ChangeEpoch(change.txn, change.epoch)

    async def adopt(self, node: str, *, insists: bool | None) -> int:
        """Let a worker from before a restore follow this cluster. Raises NotFound, Conflict."""
        view, now_ms = self._state, self._clock.now_ms()
        if adoption.former_of(view, node):
            await self._write(lambda: newer_state.choose(view, node, now_ms, insists=insists))
        return await self._write(lambda: adoption.adopt(view, node, now_ms))

    async def release(self) -> int:
        """End the hold of a restored cluster."""
        return await self._write(lambda: hold.release(self._state, self._clock.now_ms()))

    async def remove_member(self, node: str) -> int:
        """Turn a voter into a follower, or forget a lost worker. Raises NotFound, Conflict."""
        elsewhere = await self.at_a_voter("remove_member", {"id": node}, b"")
        if elsewhere is not None:
            return elsewhere
        if node in self.voters:
            revision = await self._write(lambda: self._without(node))
            session = self._state.get(keys.session(node))
            if session is not None and session.record.state == "up":
                return revision
        await self._write(lambda: hold.give_up(self._state, node, self._clock.now_ms()))
        await self._stop_waiting_for(node)
        return await self._write(lambda: self._forget(node))

    async def _stop_waiting_for(self, node: str) -> None:
        """Drain a node that is away, so that its attempts don't wait for it any longer."""
        view, session = self._state, self._state.get(keys.session(node))
        is_away = session is not None and session.record.state != "up"
        holds_pool = any(lease.record.node == node for _, lease in view.scan(keys.POOLS))
        if (
            is_away
            and (holds_pool or is_waited_for(view, node))
            and node_state.running_on(view, node)
        ):
            now_ms = self._clock.now_ms()
            await self._write(
                lambda: node_state.drain(
                    view, node, "requeue", by_ms=0, now_ms=now_ms, is_leaving=True
                )
            )

    def _without(self, node: str) -> ChangeEpoch:
        epoch, alive = self._own.group().epoch, self._peers.alive()
        change = membership.remove(epoch, node, alive=alive, now_ms=self._clock.now_ms())
        check_removal(self._state, node)
        return ChangeEpoch(change.txn, change.epoch)

    def _forget(self, node: str) -> Txn:
        """Return what leaves no trace of a node, once nothing of it is open any more."""
        names = (keys.session(node), keys.node(node))
        known = [(name, entry) for name in names if (entry := self._state.get(name)) is not None]
        if not known:
            raise NotFound(
                f"there is no node {node!r}", remedy="`jobctl node list` lists the nodes"
            )
        session = self._state.get(keys.session(node))
        if session is not None and session.record.state == "up":
            raise Conflict(
                f"node {node} is a worker that is still running",
                remedy="stop it first, or block it in your firewall and wait until it is lost",
            )
        running = node_state.running_on(self._state, node)
        if running and gate.is_open(self._state):
            raise Conflict(
                f"node {node} is a worker that still has unfinished attempts: {running}",
                remedy="try again once they have been requeued or have failed",
            )
        check_removal(self._state, node)
        checks = tuple(at(name, entry.revision) for name, entry in known)
        tokens = node_tokens.revocations(self._state, {node}, self._clock.now_ms())
        invites = revocation.own_invites(self._state, {keys.last(key) for key, _ in tokens})
        ops = (*((name, None) for name, _ in known), *tokens, *invites)
        release = references.drop_all(self._state, keys.node(node))  # of an unfinished upgrade
        now_ms = self._clock.now_ms()
        removal = Txn(checks, (*ops, *release), now_ms=now_ms)
        if running:
            removal = gate.with_session_kept(self._state, removal, node)
        named = name_removed_node(self._state, node, now_ms)
        return gate.admitted(self._state, merged(now_ms, removal, *named))

    async def at_a_voter(self, operation: str, params: dict[str, str], body: bytes) -> int | None:
        """Have a voter make a change of members where this node is none; None where it is."""
        voters, alive = self.voters, self._peers.alive()
        if self._peers.node in voters:
            return None
        voter = next((node for node in voters if node in alive), voters[0])
        reply = await self._others.perform(voter, operation, params, body=body)
        return int(reply.headers["X-JobD-Revision"])

    # -- newcomers

    async def create_join_token(self, ttl_ms: int, *, request: RequestKey) -> MintedToken:
        """Make a token for one node that is to join, once. Raises Busy, IdempotencyMismatch."""
        secret = secrets.token_hex(32)
        key, own_key = self._own.join_keys(secret)
        token_id, now_ms = self._new_id(), self._clock.now_ms()
        creators = revocation.creators(self._state, request.owner)

        def decide() -> Txn:
            return joining.mint(
                self._state,
                token_id,
                secret,
                key=key,
                expires_ms=now_ms + ttl_ms,
                now_ms=now_ms,
                creators=creators,
            )

        written, made = await self._repeats.write(decide, request, made=token_id)
        text = format_join_token(JoinTokenText(token_id, secret, own_key))
        return MintedToken(made, None if written.replayed else text, written)

    async def revoke_join_token(self, token_id: str) -> int:
        """Delete a join token. Raises NotFound."""
        key, shown = keys.join_token(token_id), f"join token {token_id}"
        return await self._write(
            lambda: deletion(self._state, key, shown, None, self._clock.now_ms())
        )

    # -- clients

    async def put_client_key(self, name: str, key: bytes) -> int:
        """Have all nodes let a client in by its public key. Raises Busy, Conflict."""
        now_ms = self._clock.now_ms()
        return await self._write(lambda: client_keys.put(self._state, name, key, now_ms=now_ms))

    async def delete_client_key(self, name: str) -> int:
        """Revoke a client's key at all nodes. Raises NotFound."""
        now_ms = self._clock.now_ms()
        return await self._write(lambda: client_keys.delete(self._state, name, now_ms=now_ms))
