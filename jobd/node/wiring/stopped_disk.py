"""Open and recover the data of a stopped node, for a backup or for `jobd force-epoch`."""

from __future__ import annotations

from collections.abc import Iterable

from actors.backends.replica.event_segments import EventSegments
from actors.backends.replica.segment_log import SegmentLog
from actors.core.disk.ports import Row
from actors.core.store.txn import Txn
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.data.storage import Recovered, recover
from jobd.node.wiring.snapshots import install_arrived
from jobd.node.wiring.stores import engine_of, open_store
from jobd.node.wiring.topics import open_topic_log


class StoppedDisk:
    """Image, logs and topics of a stopped node, open; a snapshot that had arrived is in place.

    Raises Corrupt, ConfigError, DataDirectory.
    """

    def __init__(self, directory: NodeDirectory) -> None:
        data = directory.path
        install_arrived(data)
        self.engine = engine_of(data)
        self.store = open_store(self.engine, data)
        self.events = EventSegments.open(data / "events")
        self._log = SegmentLog.open(data / "log")
        self.topics = open_topic_log(data)
        self.recovered: Recovered = recover(
            self._log,
            self.store,
            self.events,
            node=directory.node_id,
            cluster=directory.cluster_id,
        )

    def close(self) -> None:
        """Release the files."""
        self.topics.close()
        self._log.close()
        self.events.close()
        self.store.close()


def apply_all(found: Recovered, txns: Iterable[Txn]) -> None:
    """Apply transactions to what was recovered; the image lacks what they changed, too."""
    state = found.state
    for txn in txns:
        before = state.revision
        state.apply(txn)
        if state.revision > before:
            rows = (Row(key, state.revision, value) for key, value in txn.ops)
            found.unwritten_rows.update((row.key, row) for row in rows)
    found.unwritten_events.extend(state.take_events())
