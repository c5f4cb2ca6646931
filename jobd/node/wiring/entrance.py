"""Bootstrap an empty node: form a cluster with its peers, or join an existing cluster.

At this stage, only the cluster port and the actors needed for bootstrapping run. The result is a
data directory from which a node can start: either its log holds the first epoch of a new cluster,
or it holds a snapshot from another node. A worker visits a restored cluster in the same way.
"""

from __future__ import annotations

import asyncio
import logging
import socket
from collections.abc import Callable, Sequence
from contextlib import closing
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any, Final

from actors import addresses
from actors.backends.replica.segment_log import SegmentLog
from actors.cluster.formation import Founder
from actors.core.cluster.formation import Form, Formation, Refuse
from actors.core.cluster.joining import NO_TOKEN, JoinCluster, Joined, not_let_in
from actors.core.consensus.recovery_of_log import found
from actors.core.security.invite_text import NodeInvite
from actors.core.text.starting_over import CLEAR_DATA
from actors.errors import (
    ActorUnavailable,
    AskTimeout,
    ConfigError,
    DataDirectory,
    JobdError,
    Unavailable,
)
from actors.model.codec import SCHEMA
from actors.model.epoch import Epoch
from actors.model.join_token import JoinTokenText, parse_join_token
from actors.model.node import NodeRecord
from actors.runtime import LoopHost, Principal
from actors.runtime.codec.hello import Hello
from actors.runtime.codec.vocabulary import Vocabulary
from actors.runtime.link.link import Link
from actors.runtime.link.mesh import LinkRow, Mesh
from actors.runtime.messages.address import at_node
from actors.runtime.transport.curve import Curve
from actors.runtime.transport.keys import Keys
from actors.runtime.transport.monitor import UNKNOWN_KEY
from actors.store.incoming import FetchSnapshot, Incoming
from jobd.discovery.this_machine import is_loopback
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.wiring.invited import is_out_of_reach, why_give_up
from jobd.node.wiring.link_trouble import LinkTrouble
from jobd.node.wiring.links import NODE_TYPES
from jobd.node.wiring.port_keys import SameUserCheck, check_peers, ticket_of
from jobd.node.wiring.snapshots import IncomingFolder
from jobd.node.wiring.stores import holds_state

_log: Final = logging.getLogger(__name__)
_PAUSE_S: Final = 0.1
_FIND_SELF_S: Final = 2.0  # a node finds itself among its peers by dialling them
_QUIET_TRIES: Final = 20
_ASK_S: Final = 30.0
_NEWCOMER: Final = (
    "to form a new cluster, add this node's key to cluster.keys on that node; to join an existing "
    "cluster, even after losing a disk, start this node without bootstrap_peers and with --join "
    "and a new token"
)
_LATER: Final = (ActorUnavailable, AskTimeout, Unavailable)


def is_empty(directory: NodeDirectory) -> bool:
    """Return whether a directory has never been a node's that decided anything.

    Raises DataDirectory when it has, and its log is gone: what that node has promised the others
    it would not keep, and what they acknowledged with it could be lost.
    """
    data = directory.path
    if directory.incarnation and not any((data / "log").glob("*.seg")):
        raise DataDirectory(
            f"{data} belonged to a node, but its log is missing",
            remedy=f"{CLEAR_DATA}, and join the cluster again; or restore a backup into another "
            "directory, and move work/ there",
        )
    if holds_state(data):
        return False
    if not (data / "log").exists():
        return True
    with closing(SegmentLog.open(data / "log")) as log:
        return log.last_index == 0


class Entrance:
    """The port of an empty node, and what it is used for. Make it on the loop.

    `endpoint` is what the port binds to. Raises ConfigError when that is taken.
    """

    def __init__(
        self, config: Config, directory: NodeDirectory, endpoint: str, keys: Keys | None
    ) -> None:
        self._told: set[bytes] = set()  # the keys of nodes that it was told to dial
        self._keys = keys and keys._replace(
            allow=lambda key: "node" if key in self._told else keys.allow(key)
        )
        self._config = config
        self._directory = directory
        self._loop = asyncio.get_running_loop()
        self._failed: asyncio.Future[JobdError] = self._loop.create_future()
        self._watch: asyncio.Task[None] | None = None
        self._host = LoopHost(on_fatal=self._gave_up)
        self._link = Link(
            self._host,
            endpoint,
            node=directory.node_id,
            incarnation=directory.incarnation,
            vocabulary=Vocabulary(NODE_TYPES),
            admit=_no_clients,
            keys=self._keys,
        )
        self.bound = self._link.endpoint.removeprefix("tcp://")
        self._mesh = Mesh(
            self._link.outbound,
            self._link.losses,
            cluster="",
            vouch=SameUserCheck(self._host.clock).check,
            silence_s=config.cluster.failure_timeout_ms / 1000,
            proof=lambda: b"",
        )
        self._link.join(self._mesh)
        self._trouble = LinkTrouble(self._host, self._mesh.rows, if_unknown=_NEWCOMER)

    # -- forming

    async def form(self) -> None:
        """Return when the first epoch is durable here. Raises what makes it impossible."""
        settings, directory = self._config.cluster, self._directory
        check_peers(self._keys, settings, self.bound)
        if len(settings.bootstrap_peers) == 2:
            _log.warning(
                "this cluster has two voters, so writes stop if either fails; add a third voter"
            )
        decided: asyncio.Future[Form | Refuse] = self._loop.create_future()
        for peer in settings.bootstrap_peers:
            self._mesh.connect("", peer, bytes.fromhex(settings.keys.get(peer, "")))
        formation: list[Formation] = []

        def present() -> Formation | None:
            own = self._own_peer()
            if own and not formation:
                formation.append(
                    Formation(
                        directory.node_id,
                        self._own_key,
                        own=own,
                        peers=settings.bootstrap_peers,
                        quorum_size=settings.first_quorum_size,
                    )
                )
            return formation[0] if formation else None

        def decide(outcome: Form | Refuse) -> None:
            if not decided.done():
                decided.set_result(outcome)

        self._host.spawn(
            lambda: Founder(directory.node_id, present, linked=self._mesh.guests, decided=decide),
            addresses.FORMATION,
        )
        check = self._loop.call_later(_FIND_SELF_S, self._warn_if_out_of_reach)
        outcome = await self._unless_failed(decided)
        check.cancel()
        if isinstance(outcome, Refuse):
            raise outcome.error
        await self._begin(outcome.epoch)

    def _warn_if_out_of_reach(self) -> None:
        """Print the missing settings of a node on loopback that is none of its bootstrap peers."""
        settings = self._config.cluster
        if self._own_peer() or not is_loopback(self.bound.rpartition(":")[0]):
            return
        names = {self._config.node.name, socket.gethostname().lower()}
        peers = settings.bootstrap_peers
        own = next((peer for peer in peers if peer.rpartition(":")[0] in names), "")
        keys = ", ".join(f'"{peer}": "{settings.keys.get(peer, "KEY")}"' for peer in peers)
        _log.error(
            "the cluster can't form, because this node listens only on %s, which is none of "
            "cluster.bootstrap_peers. On each node, run `jobd keys new --data %s`, which prints "
            "its KEY. Then add these lines to its cluster section, and start it again:\n"
            '  bind: "0.0.0.0:%s"\n  advertise: "%s"\n  keys: {%s}',
            self.bound,
            self._directory.path,
            (own or peers[0]).rpartition(":")[2],
            own or "THIS NODE'S ENTRY IN bootstrap_peers",
            keys,
        )

    @property
    def _own_key(self) -> bytes:
        return self._keys.own.public if self._keys is not None else b""

    def _own_peer(self) -> str:
        """Return which bootstrap peer this node is, "" while it is not known.

        What it has dialled and turned out to be itself is dialled no more.
        """
        settings = self._config.cluster
        peers = settings.bootstrap_peers
        for known in (settings.advertise, self.bound):
            if known in peers:
                return known
        dialled = {row.address for row in self._mesh.rows()}
        return next((peer for peer in peers if peer not in dialled), "")

    async def _begin(self, epoch: Epoch) -> None:
        if epoch.number > 1:  # the others went on without this node: it begins where they are
            await self._fetch(epoch.cluster)
            return
        await asyncio.to_thread(_write_epoch, self._directory.path / "log", epoch)
        self._directory.belong(epoch.cluster)
        _log.info("formed the cluster %s of %s", epoch.cluster, ", ".join(epoch.nodes))

    # -- joining

    async def join(self, hosts: Sequence[str], token: str) -> None:
        """Return when a snapshot of the cluster is here. Raises what it is refused with."""
        text = parse_join_token(token) if token else None
        if token and text is None:
            raise ConfigError(
                "--join-token is not a join token",
                remedy="use the token that `jobctl cluster token create` prints",
            )
        key = bytes.fromhex(text.key) if text is not None else b""
        await self._join(dict.fromkeys(hosts, key), text)

    async def accept(self, invite: NodeInvite) -> None:
        """Like `join`, but give up if none of the invite's nodes lets this node in soon."""
        text = JoinTokenText(invite.id, invite.secret.hex(), invite.nodes[0][1].hex())
        await self._join(dict(invite.nodes), text, invite)

    async def _join(
        self, hosts: dict[str, bytes], text: JoinTokenText | None, invite: NodeInvite | None = None
    ) -> None:
        """Join through any of the nodes with these addresses and keys."""
        ticket = ticket_of(self._keys, text.secret, text.key) if text is not None else None
        cluster, settings = self._directory.cluster_id, self._config.cluster
        if cluster == self._directory.node_id:
            if text is None and self._keys is not None:  # no node would answer it
                raise not_let_in(NO_TOKEN)
            for host, key in hosts.items():
                self._dial("", host, key, ticket)
            name = self._config.node.name or socket.gethostname().lower()
            is_hidden = is_out_of_reach(settings, self.bound, hosts)
            address = "" if is_hidden else settings.advertised(self.bound)
            ask = JoinCluster(
                self._directory.node_id,
                NodeRecord(
                    name,
                    address=address,
                    key=self._own_key,
                    level=SCHEMA,
                    worker=self._config.cluster.role == "worker",
                ),
                text.id if text is not None else "",
                text.secret if text is not None else "",
            )
            cluster = await self._let_in(ask, hosts, invite)
        for host, key in hosts.items():
            self._dial("", host, key)  # with its own key, because its token is used up
        if invite is not None:
            self._watch = asyncio.create_task(
                self._fail_without_links(partial(why_give_up, invite, has_asked=True))
            )
        await self._fetch(cluster)

    async def _fail_without_links(
        self, why: Callable[[list[LinkRow], float], JobdError | None]
    ) -> None:
        """Give up once the node has had no link to the cluster for too long."""
        error, linked_s = None, self._loop.time()
        while error is None:
            await asyncio.sleep(_PAUSE_S)
            if self._mesh.linked():
                linked_s = self._loop.time()
            else:
                error = why(self._mesh.rows(), self._loop.time() - linked_s)
        self._fail(error)

    def _dial(self, node: str, address: str, key: bytes, ticket: Curve | None = None) -> None:
        """Dial a node, and let it in if it dials: there is no state yet that says who it is."""
        if key:  # none is nobody's
            self._told.add(key)
        self._mesh.connect(node, address, key, curve=ticket)

    async def _let_in(
        self, ask: JoinCluster, hosts: dict[str, bytes], invite: NodeInvite | None
    ) -> str:
        """Ask one node after the other until one has let this one in; return the cluster's id."""
        said, began_s, has_asked = "", self._loop.time(), False
        for tries in count():
            rows = self._mesh.rows()
            if has_asked and not self._mesh.guests() and UNKNOWN_KEY in (row.error for row in rows):
                for host, key in hosts.items():  # the token is used up, but the response was lost
                    self._dial("", host, key)
            if invite is not None and not self._mesh.guests():
                error = why_give_up(invite, rows, self._loop.time() - began_s, has_asked=has_asked)
                if error is not None:
                    raise error
            reason = f"no response from {', '.join(hosts)}" if tries > _QUIET_TRIES else said
            for node in sorted(self._mesh.guests()):
                try:
                    joined: Joined = await self.ask(node, addresses.JOIN, ask)
                except _LATER as later:
                    reason, began_s, has_asked = later.message, self._loop.time(), True
                    continue
                self._directory.belong(joined.epoch.cluster)
                for each in joined.nodes:
                    if each.node != self._directory.node_id:
                        self._dial(each.node, each.address, each.key)
                _log.info("joined the cluster %s", joined.epoch.cluster)
                return joined.epoch.cluster
            if reason != said:
                said = reason
                _log.info("joining a cluster: %s", reason)
            await asyncio.sleep(_PAUSE_S)
        raise AssertionError("it tries forever")

    async def _fetch(self, cluster: str) -> None:
        """Return when a snapshot of this cluster has arrived."""
        self._directory.belong(cluster)
        folder = IncomingFolder(self._directory.path, self._config.storage.engine)
        await self.receive(await self.link_to(cluster), folder, 0)

    # -- steps that leave the directory's cluster unchanged; each raises JobdError

    async def visit(self, hosts: dict[str, bytes]) -> str:
        """Become the guest of a node with one of these addresses and keys, and return its id."""
        self._watch = asyncio.create_task(self._fail_without_links(_why_end_visit))
        for host, key in hosts.items():
            self._dial("", host, key)
        while not self._mesh.guests():
            await self._unless_failed(asyncio.sleep(_PAUSE_S))
        return min(self._mesh.guests())

    async def ask(self, node: str, address: str, message: object) -> Any:
        """Return the response of another node's actor."""
        asked = self._host.ask(at_node(node, address), message, timeout_s=_ASK_S)
        return await self._unless_failed(asked)

    async def link_to(self, cluster: str) -> str:
        """Connect as a member of a cluster, and return the id of a linked node."""
        self._mesh.belong(cluster)
        while not self._mesh.linked():
            await self._unless_failed(asyncio.sleep(_PAUSE_S))
        return min(self._mesh.linked())

    async def receive(self, donor: str, folder: IncomingFolder, index: int) -> None:
        """Fetch a snapshot with at least `index` commands into a folder."""
        arrived: asyncio.Future[None] = self._loop.create_future()
        self._host.spawn(
            lambda: Incoming(
                folder,
                cluster=self._mesh.cluster,
                donors=lambda: tuple(sorted(self._mesh.linked())),
                arrived=lambda: self._loop.call_soon_threadsafe(arrived.set_result, None),
                fatal=lambda error: self._loop.call_soon_threadsafe(self._fail, error),
            ),
            addresses.INCOMING,
        )
        self._host.tell(addresses.INCOMING, FetchSnapshot(donor, index))
        await self._unless_failed(arrived)

    # -- the end

    async def _unless_failed(self, work: Any) -> Any:
        """Return what the work returns. Raises what failed meanwhile."""
        task = asyncio.ensure_future(work)
        await asyncio.wait((task, self._failed), return_when=asyncio.FIRST_COMPLETED)
        if not task.done():
            task.cancel()
            raise self._failed.result()
        return task.result()

    def _gave_up(self, reason: str, error: BaseException | None) -> None:
        self._fail(error if isinstance(error, JobdError) else JobdError(f"{reason}: {error!r}"))

    def _fail(self, error: JobdError) -> None:
        if not self._failed.done():
            self._failed.set_result(error)

    async def close(self) -> None:
        """Leave the port to the node."""
        self._trouble.cancel()
        if self._watch is not None:
            self._watch.cancel()
        await self._host.shutdown()
        self._mesh.close()
        self._link.close()


def _why_end_visit(rows: list[LinkRow], waited_s: float) -> JobdError | None:
    reasons = "; ".join(f"{row.address}: {row.error}" for row in rows)
    return Unavailable(f"it can't be reached ({reasons})") if waited_s >= _ASK_S else None


def _write_epoch(directory: Path, epoch: Epoch) -> None:
    """Make the first epoch durable in an empty log."""
    with closing(SegmentLog.open(directory)) as log:
        log.append([found(epoch)])


def _no_clients(hello: Hello) -> Principal:
    raise Unavailable("this node is not part of a cluster yet", remedy="try again in a moment")
