"""Store outgoing and incoming snapshots on disk, and install a received snapshot.

    outgoing/   the checkpoint that other nodes read
    incoming/   the snapshot being received; the file `complete` marks it as ready to install
    adoption/   the snapshot of a restored cluster, which counts only once it becomes `incoming/`

A snapshot is installed before anything else is opened. Once `complete` is durable, the installation
is committed. Every step can be repeated, so a crash between two steps loses nothing.

The new state keeps the old state's position in the local log and, within the same epoch, its clock
reservation. The event log starts again after the snapshot's last event.
"""

from __future__ import annotations

import logging
import shutil
from contextlib import closing
from pathlib import Path
from typing import Final

import msgspec

from actors.backends.disks.disk import refusing, sync_path
from actors.backends.replica.event_segments import EventSegments
from actors.backends.replica.segment_log import SegmentLog
from actors.core.disk.ports import StateStore
from actors.core.snapshot import Arrived, executed, placed
from actors.errors import Corrupt
from jobd.node.wiring.stores import open_store, remove_store, store_name
from jobd.node.wiring.topics import open_topic_log
from jobd.system.atomic_file import write_atomically

_log: Final = logging.getLogger(__name__)
_COMPLETE: Final = "complete"
_ADOPTION: Final = "adoption"
_PLACED: Final = "placed"  # the new image has our log's place in its mark


class OutgoingFolder:
    """Implements Outgoing for a data directory."""

    def __init__(self, data: Path, engine: str) -> None:
        self._folder = data / "outgoing"
        self._engine = engine

    @refusing("the copy of the on-disk state")
    def make_room(self) -> Path:
        """Drop the checkpoint that there is; return the path for another."""
        self.drop()
        self._folder.mkdir(mode=0o700)
        return self._folder / store_name(self._engine)

    def open(self) -> StateStore:
        """Open the checkpoint that was written there."""
        return open_store(self._engine, self._folder)

    def drop(self) -> None:
        """Drop the checkpoint, if there is one."""
        shutil.rmtree(self._folder, ignore_errors=True)


class IncomingFolder:
    """Implements IncomingFiles for a data directory."""

    def __init__(self, data: Path, engine: str) -> None:
        self._folder = data / "incoming"
        self.engine = engine

    @refusing("the incoming snapshot")
    def begin(self) -> StateStore:
        """Drop what was begun before; return an empty image. Raises ConfigError for memory."""
        self._clear()
        return open_store(self.engine, self._folder)

    @refusing("the new on-disk state")
    def copy(self, store: StateStore) -> StateStore:
        """Drop what was begun before; return a copy of an image."""
        store.checkpoint(self._clear())
        return open_store(self.engine, self._folder)

    def _clear(self) -> Path:
        path = self._folder / store_name(self.engine)
        shutil.rmtree(self._folder, ignore_errors=True)
        self._folder.mkdir(mode=0o700)
        return path

    @refusing("the incoming snapshot")
    def complete(self, arrived: Arrived) -> None:
        """Have it put in the place of the present image at the next open: durable on return."""
        sync_path(self._folder)
        sync_path(self._folder.parent)
        write_atomically(self._folder / _COMPLETE, msgspec.json.encode(arrived), sync=True)


class AdoptionFolder(IncomingFolder):
    """Receives a restored cluster's snapshot, which the next start drops unless it is committed."""

    def __init__(self, data: Path, engine: str) -> None:
        super().__init__(data, engine)
        self._incoming, self._folder = self._folder, data / _ADOPTION

    def complete(self, arrived: Arrived) -> None:
        """Make the snapshot durable."""
        super().complete(msgspec.structs.replace(arrived, adopted=True))

    @refusing("the switch to the restored cluster")
    def commit(self) -> None:
        """Make the snapshot the next state of a stopped node."""
        (self._incoming / _COMPLETE).unlink(missing_ok=True)
        shutil.rmtree(self._incoming, ignore_errors=True)
        self._folder.replace(self._incoming)
        sync_path(self._incoming.parent)


@refusing("the change to a snapshot")
def install_arrived(data: Path) -> Arrived | None:
    """Put what arrived complete in the place of the image; drop what is not complete.

    Returns what was put there, None when there was nothing. Raises Corrupt, ConfigError.
    """
    shutil.rmtree(data / _ADOPTION, ignore_errors=True)
    folder = data / "incoming"
    if not (folder / _COMPLETE).exists():
        shutil.rmtree(folder, ignore_errors=True)
        return None
    arrived = msgspec.json.decode((folder / _COMPLETE).read_bytes(), type=Arrived)
    name = store_name(arrived.engine)
    if (folder / name).exists():
        if not _place(data, folder, arrived):
            shutil.rmtree(folder)
            return None
        remove_store(data)
        (folder / name).replace(data / name)
        sync_path(data)
    if not (data / name).exists():
        raise Corrupt(
            f"{folder} is marked as complete, but its snapshot is missing",
            remedy=f"restore {data} from a backup",
        )
    _begin_events(data, arrived)
    _begin_log(data, arrived)
    _change_topics(data, arrived)
    (folder / _COMPLETE).unlink()
    sync_path(folder)
    shutil.rmtree(folder)
    _log.info("continuing from a snapshot at revision %d", arrived.revision)
    return arrived


def _place(data: Path, folder: Path, arrived: Arrived) -> bool:
    """Give the new image the place of the old one in our log, once.

    Returns False when the old one has come further by itself meanwhile.
    """
    if (folder / _PLACED).exists():
        return True
    with closing(open_store(arrived.engine, folder)) as store:
        stored = store.load()
        applied_index, position = 0, stored.position
        if not arrived.forced:
            applied_index, own = (0, b"") if arrived.adopted else _own_place(data)
            if own and executed(own) >= executed(stored.position):
                _log.info(
                    "ignoring the snapshot at revision %d, because this node is already past it",
                    arrived.revision,
                )
                return False
            position = placed(own, stored.position)
        store.write(
            (),
            applied_index=applied_index,
            revision=stored.revision,
            sessions=stored.sessions,
            position=position,
        )
        store.flush()
    write_atomically(folder / _PLACED, b"", sync=True)
    return True


def _own_place(data: Path) -> tuple[int, bytes]:
    for engine in ("sqlite", "rocksdb"):
        if (data / store_name(engine)).exists():
            with closing(open_store(engine, data)) as store:
                stored = store.load()
                return stored.applied_index, stored.position
    return 0, b""


def _begin_events(data: Path, arrived: Arrived) -> None:
    """Begin the event log behind the snapshot: what is between it and ours was never here."""
    if arrived.forced:
        with closing(EventSegments.open(data / "events")) as events:
            events.append(list(arrived.events))
            events.flush()
        return
    shutil.rmtree(data / "events", ignore_errors=True)
    EventSegments.open(data / "events", floor=arrived.last_event).close()


def _begin_log(data: Path, arrived: Arrived) -> None:
    """Begin the log again where nobody is left whom this node has promised anything."""
    if arrived.forced or arrived.adopted:
        (data / "peers.json").unlink(missing_ok=True)  # the other workers' logs start over too
        shutil.rmtree(data / "log", ignore_errors=True)
        SegmentLog.open(data / "log").close()


def _change_topics(data: Path, arrived: Arrived) -> None:
    if arrived.topic_writes:
        with closing(open_topic_log(data)) as log:
            log.write(arrived.topic_writes, now_ms=0)  # they have no records to age
