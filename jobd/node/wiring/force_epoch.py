"""Turn a node into a new single-node cluster after the quorum is permanently lost.

The node keeps the commands that it has executed and all others in its log, since any of them may
have been acknowledged.

The new on-disk state is built next to the current one and installed like a snapshot, so a crash
leaves one or the other intact.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing
from typing import NamedTuple

from actors.core.cluster.node_names import with_node_names
from actors.core.cluster.restore import forced_txns, leaped
from actors.core.consensus.position import Position, encode_position
from actors.core.retention.recoverability import lacking_sets
from actors.core.snapshot import Arrived
from actors.core.topic.only_copy import lacking, logs_of, only_copy
from actors.core.upgrade.gate import admitted
from actors.model.epoch import Epoch, Member
from jobd.node.data.data_directory import NodeDirectory, new_node_id
from jobd.node.wiring.files import marked_sets
from jobd.node.wiring.snapshots import IncomingFolder, install_arrived
from jobd.node.wiring.stopped_disk import StoppedDisk, apply_all


class Forced(NamedTuple):
    """What a node has, or goes on with: `others` are the other voters of its epoch, by name.

    `lacking` names the records of topics and the file sets that it does not have.
    """

    cluster: str
    epoch: int
    others: Sequence[str]
    revision: int
    executed: int
    lacking: Sequence[str] = ()


def look(directory: NodeDirectory) -> Forced:
    """Return what a stopped node has. Raises Corrupt, DataDirectory."""
    with closing(StoppedDisk(directory)) as disk:
        found = disk.recovered
        epoch = found.group.epoch
        revision, index = found.state.revision, found.group.index
        lacks = lacking(found.state, logs_of(disk.topics))
        lacks += lacking_sets(found.state, marked_sets(directory.path))
        others = [
            with_node_names(found.state, node) for node in epoch.nodes if node != directory.node_id
        ]
        return Forced(epoch.cluster, epoch.number, others, revision, index, lacks)


def force_epoch(directory: NodeDirectory, now_ms: int) -> Forced:
    """Make a stopped node a cluster of its own. Raises Corrupt, Conflict (no room to leap)."""
    data, node, cluster = directory.path, directory.node_id, new_node_id()
    with closing(StoppedDisk(directory)) as disk:
        found = disk.recovered
        incoming = IncomingFolder(data, disk.engine)
        copy = incoming.copy(disk.store)
        logs = logs_of(disk.topics)
    before, index = found.group.epoch, found.group.index
    me = next((m for m in before.members if m.node == node), Member(node))
    epoch = Epoch(before.number + 1, cluster, (me,), 1, index)
    state, last = found.state, found.state.revision
    state.leap(leaped(last))
    apply_all(found, found.group.unexecuted())
    forced = forced_txns(
        state, node=node, old=before.cluster, cluster=cluster, revision=last, now_ms=now_ms
    )
    topics = only_copy(state, node, logs, now_ms)
    apply_all(found, [admitted(state, txn) for txn in (*forced, *topics.txns)])
    with closing(copy):
        copy.write(
            found.unwritten_rows.values(),
            applied_index=0,
            revision=state.revision,
            sessions=state.sessions.dump(),
            position=encode_position(Position(epoch, index, (0, (0, 0, 0)), (), 0)),
        )
        copy.flush()
    events, writes = tuple(found.unwritten_events), tuple(topics.writes)
    incoming.complete(
        Arrived(
            disk.engine,
            cluster,
            state.revision,
            forced=True,
            events=events,
            topic_writes=writes,
        )
    )
    install_arrived(data)
    directory.belong(cluster)
    return Forced(cluster, epoch.number, (), state.revision, index)
