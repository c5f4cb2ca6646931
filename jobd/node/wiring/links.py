"""A node's connections to other nodes: dial them, admit them, and track which are connected."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

from msgspec import Struct

from actors import addresses
from actors.cluster.formation import FORMATION_TYPES
from actors.cluster.peer_door import PEER_TYPES
from actors.core.cluster.adoption import ADOPTION_TYPES
from actors.core.cluster.heartbeat import Heartbeat
from actors.core.cluster.joining import JOIN_TYPES, reachable
from actors.core.cluster.peers import Peers
from actors.core.consensus.group import Tick
from actors.core.consensus.messages import Packet
from actors.core.history.history import Batch
from actors.core.history.history_port import ReadRange
from actors.core.job.outages.carryover import CARRYOVER_TYPES
from actors.core.job.outages.newer_state import NEWER_STATE_TYPES
from actors.core.snapshot import SNAPSHOT_TYPES
from actors.core.store.view import View
from actors.core.text.starting_over import CLEAR_DATA
from actors.core.topic.messages import COPY_TYPES
from actors.core.topic.requests import REQUEST_TYPES
from actors.core.tunnel import TUNNEL_TYPES
from actors.errors import ConfigError, Forbidden, JobdError
from actors.execution.folder_service.keeper import FOLDER_TYPES
from actors.execution.inputs.tree_keeper import TREE_TYPES
from actors.execution.moving.move_keeper import MOVE_TYPES
from actors.files.messages import FILE_TYPES
from actors.files.pushes import PUSH_TYPES
from actors.model import keys
from actors.model.epoch import Epoch
from actors.model.reports import REPORT_TYPES
from actors.runtime import LoopHost
from actors.runtime.codec.hello import Hello
from actors.runtime.engine.cell import TimerHandle
from actors.runtime.link.link import Link
from actors.runtime.link.mesh import LinkRow, Mesh
from actors.runtime.messages.address import node_of
from actors.runtime.messages.registry import Locate
from actors.store.forwarding import Forward, Judged
from actors.store.replica_messages import HAND_OVER_TYPES
from jobd.node.config.cluster import ClusterSection
from jobd.node.data.identities import Identities
from jobd.node.data.invite_note import Contacts
from jobd.node.wiring.link_trouble import NOT_OF_IT, LinkTrouble, warn_of_foreign_invite
from jobd.node.wiring.port_keys import SameUserCheck

# What nodes say to each other, and nobody else to a node.
NODE_TYPES: Final[tuple[type[Struct], ...]] = (
    Forward,
    Heartbeat,
    Judged,
    Locate,
    Packet,
    Batch,
    ReadRange,
    *ADOPTION_TYPES,
    *CARRYOVER_TYPES,
    *COPY_TYPES,
    *FILE_TYPES,
    *PUSH_TYPES,
    *FOLDER_TYPES,
    *MOVE_TYPES,
    *FORMATION_TYPES,
    *HAND_OVER_TYPES,
    *JOIN_TYPES,
    *NEWER_STATE_TYPES,
    *PEER_TYPES,
    *REPORT_TYPES,
    *REQUEST_TYPES,
    *SNAPSHOT_TYPES,
    *TREE_TYPES,
    *TUNNEL_TYPES,
)
_REMOVED: Final = (
    "if the cluster was restored from a backup, run `jobctl cluster adopt` for this node; "
    f"if this node was removed from the cluster, stop it, {CLEAR_DATA}, and start it with --join "
    "and a new token"
)


class NodeLinks:
    """Follows the present epoch and the node records of the view."""

    def __init__(
        self,
        host: LoopHost,
        view: View,
        node: str,
        epoch: Callable[[], Epoch],
        silence_s: float,
        identities: Identities,
        peers: Peers,
    ) -> None:
        self._host = host
        self._view = view
        self._node = node
        self._epoch = epoch
        self._silence_s = silence_s
        self._identities = identities
        self._peers = peers
        self._mesh: Mesh | None = None
        self._up: set[str] = set()
        self._dialled: set[str] = set()
        self._trouble: LinkTrouble | None = None
        self._timer: TimerHandle | None = None
        self._contacts: dict[str, bytes] = {}
        self._voter_left_s = host.clock.monotonic_s()
        self._another_cluster = asyncio.Event()

    def is_linked(self, node: str) -> bool:
        """Return whether a message would reach a node now."""
        return node in self._up

    def linked(self) -> frozenset[str]:
        """Return the nodes of the cluster that are linked now. From any thread."""
        return frozenset(self._up)

    def donors(self) -> tuple[str, ...]:
        """Return who may have a snapshot, voters first. From any thread."""
        voters = self._epoch().nodes
        return tuple(sorted(self.linked(), key=lambda node: (node not in voters, node)))

    def without_voters_s(self) -> float:
        """Return how long this node has been dialling without a link to any voter."""
        is_linked = not self._up.isdisjoint(self._epoch().nodes)
        return 0.0 if is_linked else self._host.clock.monotonic_s() - self._voter_left_s

    def voter_contacts(self) -> dict[str, bytes]:
        """Return the key for each known address of a voter, including those from an invite."""
        epoch = self._epoch()
        voters = {m.address: m.key for m in reachable(self._view, epoch) if m.node in epoch.nodes}
        return voters | {at: key for at, key in self._contacts.items() if key in voters.values()}

    async def met_another_cluster(self) -> None:
        """Return when a dialled node next turns out to belong to another cluster."""
        self._another_cluster.clear()
        await self._another_cluster.wait()

    def rows(self) -> list[LinkRow]:
        """Return a row for each node that is dialled or linked."""
        return self._mesh.rows() if self._mesh is not None else []

    def open(self, link: Link, settings: ClusterSection, invited: Contacts = ()) -> None:
        """Begin to dial, and to let nodes in, over the port of a link."""
        self._mesh = Mesh(
            link.outbound,
            link.losses,
            cluster=self._epoch().cluster,
            admit=self._admit,
            vouch=SameUserCheck(self._host.clock).check,
            on_up=self._came_up,
            on_down=self._went_down,
            on_refused=self._refused,
            proof=lambda: self._identities.proof(is_linked=bool(self._up)),
            through=self._through,
            silence_s=self._silence_s,
        )
        link.join(self._mesh)
        self._voter_left_s = self._host.clock.monotonic_s()
        self.follow()
        self._trouble = LinkTrouble(self._host, self.rows, if_unknown=_REMOVED)
        peers = [(at, bytes.fromhex(settings.keys.get(at, ""))) for at in settings.bootstrap_peers]
        contacts = self._contacts = dict([*peers, *self._known(invited)])
        self._timer = self._host.call_later(self._silence_s, self._look_elsewhere, contacts)

    def _known(self, invited: Contacts) -> Contacts:
        """Return the nodes of an invite whose keys belong to this cluster."""
        own = {member.key for member in self._epoch().members}
        own |= {entry.record.key for _, entry in self._view.scan(keys.NODES)}
        if any(own):  # an invite without keys must not turn encryption off
            own.discard(b"")
        known = [(address, key) for address, key in invited if key in own]
        if invited and not known:
            warn_of_foreign_invite(address for address, _ in invited)
        return known

    def _look_elsewhere(self, contacts: dict[str, bytes]) -> None:
        """Also dial these addresses if no majority is found at the addresses in the store.

        All may have moved at once, and the store hears of it only from a majority. Who was found
        may be gone again: this looks for as long as the node runs.
        """
        assert self._mesh is not None, "open() has made it"
        self._timer = self._host.call_later(self._silence_s, self._look_elsewhere, contacts)
        voters = self._epoch().nodes
        found = {*self._up, self._node}.intersection(voters)
        for peer in () if 2 * len(found) > len(voters) else contacts:
            if not self._mesh.node_at(peer):
                self._mesh.connect("", peer, contacts[peer])

    def close(self) -> None:
        """Look no more at how the links are; they end with the port."""
        for each in (self._trouble, self._timer):
            if each is not None:
                each.cancel()

    def follow(self) -> None:
        """Dial whom the epoch and the records name; part with whom they don't name any more."""
        if self._mesh is None:
            return
        wanted = {each.node: each for each in reachable(self._view, self._epoch())}
        wanted.pop(self._node, None)
        for node in self._dialled - wanted.keys():
            self._mesh.forget(node)
        for each in wanted.values():
            self._mesh.connect(each.node, each.address, each.key)
        self._dialled = set(wanted)

    def _through(self, address: str) -> str | None:
        """Return the voter that forwards a request to a node without a link."""
        if address.endswith(addresses.SNAPSHOTS):  # a donor keeps its log for the sender
            return None
        return self._peers.voter_linked_to(node_of(address))

    def _came_up(self, node: str) -> None:
        self._up.add(node)
        self._host.tell(addresses.REPLICA, Tick())  # it has something to say at once

    def _went_down(self, node: str, reason: str) -> None:
        self._up.discard(node)
        self._identities.note_logged()
        if node in self._epoch().nodes:
            self._voter_left_s = self._host.clock.monotonic_s()

    def _refused(self, node: str, error: JobdError) -> None:
        self._identities.refused_by(node, error)
        if isinstance(error, ConfigError):
            self._another_cluster.set()

    def _admit(self, hello: Hello, key: bytes) -> None:
        """Let in whom the store names, by its own key; and who is of no cluster, as a guest."""
        if not hello.cluster:
            return
        found = {m.node: m.key for m in self._epoch().members}
        entry = self._view.get(keys.node(hello.node))
        if entry is not None:
            found[hello.node] = entry.record.key or found.get(hello.node, b"")
        if hello.node not in found:
            raise Forbidden(
                f"node {hello.node[:64]} {NOT_OF_IT}",
                remedy=f"stop it, {CLEAR_DATA}, and start it with --join",
            )
        if found[hello.node] and found[hello.node] != key:
            raise Forbidden(f"node {hello.node[:64]} connected with a key that is not its own")
        self._identities.check(hello.node, hello.proof, is_linked=hello.node in self._up)
