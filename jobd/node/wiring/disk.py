"""Open a node's log, on-disk state and event log, and replay the log."""

from __future__ import annotations

import logging
from typing import Final, NamedTuple

from actors.backends.replica.event_segments import EventSegments
from actors.backends.replica.segment_log import SegmentLog
from actors.core.disk.ports import StateStore
from actors.core.store.level import check_level
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.data.storage import Recovered, recover
from jobd.node.wiring.stores import open_events, open_store

_log: Final = logging.getLogger(__name__)


class Disk(NamedTuple):
    """The log, the image and the event log of a node, and what recovery found in them."""

    log: SegmentLog
    store: StateStore
    events: EventSegments
    recovered: Recovered


def open_disk(config: Config, directory: NodeDirectory) -> Disk:
    """Open a data directory and replay its log.

    Raises Corrupt, ConfigError, StorageFailed; DataDirectory when newer nodes have written to it.
    """
    data = directory.path
    store = open_store(config.storage.engine, data)
    events = open_events(data / "events")
    log = SegmentLog.open(data / "log")
    recovered = recover(log, store, events, node=directory.node_id, cluster=directory.cluster_id)
    _log.info(
        "recovered %d keys at revision %d, %d log records replayed in %.3f s",
        len(recovered.state),
        recovered.state.revision,
        recovered.replayed,
        recovered.took_s,
    )
    check_level(recovered.state)
    return Disk(log, store, events, recovered)
