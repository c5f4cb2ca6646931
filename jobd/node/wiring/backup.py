"""The parts of backups that need backends: copying data, verifying a copy, and restoring it."""

from __future__ import annotations

import asyncio
import shutil
import tempfile
from contextlib import closing, suppress
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

from actors.backends.chunk_store import DiskChunks
from actors.backends.chunk_store.scrub import damaged_sets, scrub
from actors.backends.disks.disk import refusing
from actors.backends.logs.job_log_archive import copy_archive
from actors.backends.logs.output_files import OutputFiles
from actors.backends.replica.event_segments import EventSegments
from actors.backends.replica.segment_log import SegmentLog
from actors.backends.security.audit_log import copy_trail
from actors.core.cluster.restore import leaped, starting_txns, succession
from actors.core.disk.ports import Row, StateStore
from actors.core.files.restore import only_holder
from actors.core.retention.backed_up import lacked_by, lacked_text
from actors.core.retention.future_work import essential_sets
from actors.core.retention.recoverability import lacking_sets, lacking_workspaces
from actors.core.store.state import State
from actors.core.store.txn import Committed, Op, Txn
from actors.core.store.view import View
from actors.core.topic.only_copy import lacking, logs_of, only_copy
from actors.core.topic.port import TopicLog
from actors.core.upgrade import gate
from actors.errors import Corrupt
from actors.model import keys
from actors.model.codec import decode
from actors.model.event import Event
from actors.runtime import LoopHost
from actors.store.image_writer import ImageCopied
from jobd.node.backup.backup_files import (
    TOPICS,
    Origin,
    Progress,
    read_manifest,
    remove_staged,
    restore_files,
)
from jobd.node.backup.backups import Backups, name_staged, new_staging
from jobd.node.backup.inheritance import hand_over
from jobd.node.data.data_directory import NodeDirectory, filling, new_node_id
from jobd.node.processes.history_process import HistoryProcess
from jobd.node.wiring.files import FILES, marked_sets, open_chunks
from jobd.node.wiring.stopped_disk import StoppedDisk, apply_all
from jobd.node.wiring.stores import open_store, store_name
from jobd.node.wiring.topics import open_topic_log

_PER_TURN: Final = 100  # records, between which the loop serves others


class Restored(NamedTuple):
    """The first revision of a restored node, and which records and file sets it does not have."""

    revision: int
    lacking: list[str]
    ports: set[str]  # that the old cluster had at the public host name
    inherited: list[str]  # sentences about its predecessor


def backups_of(
    host: LoopHost,
    view: View,
    directory: NodeDirectory,
    history: HistoryProcess,
    engine: str,
    store: StateStore,
    topics: TopicLog,
    chunks: DiskChunks,
) -> Backups:
    """Return a node's `Backups`, and remove any backup that an earlier process has staged."""
    remove_staged(directory.path)
    return Backups(
        host,
        directory,
        history,
        engine=engine,
        state_name=partial(store_name, engine),
        image_bytes=lambda: store.stats()["bytes"],
        copy_files=partial(_copy_files, directory.path, topics, chunks),
        essential_sets=partial(essential_sets, view, directory.node_id),
        lacks=lambda: _lacks(view, directory.node_id, host.clock.now_ms()),
    )


async def _lacks(view: View, node: str, now_ms: int) -> str:
    lacked = []
    for count, result in enumerate(lacked_by(view, node, now_ms)):
        if result is not None:
            lacked.append(result)
        if count % _PER_TURN == 0:
            await asyncio.sleep(0)
    return lacked_text(view, lacked)


def lacks_of_stopped(directory: NodeDirectory, now_ms: int) -> str:
    """Describe the results that a stopped node's backup lacks. Raises as `stage_stopped` does."""
    with closing(StoppedDisk(directory)) as disk:
        state = disk.recovered.state
        return lacked_text(state, [*filter(None, lacked_by(state, directory.node_id, now_ms))])


@refusing("the copy of logs and artifacts")
def _copy_files(
    data: Path, topics: TopicLog, chunks: DiskChunks, dest: Path, only_sets: set[str] | None
) -> None:
    """Copy the topics, the audit trail, the keys, and `only_sets` or all sets, logs and outputs.

    After the state: what that names is here by then, and what it does not name yet does no harm.
    Raises ReadOnly, StorageFailed.
    """
    topics.checkpoint(dest / TOPICS)
    chunks.checkpoint(dest / FILES, only_sets)
    if only_sets is None:
        OutputFiles(data / "artifacts").checkpoint(dest / "artifacts")
        copy_archive(data / "joblogs", dest / "joblogs")
    copy_trail(data / "audit", dest / "audit")
    with suppress(FileNotFoundError):
        shutil.copytree(data / "keys", dest / "keys")


def stage_stopped(directory: NodeDirectory, now_ms: int, *, without_files: bool = False) -> Path:
    """Stage a backup of a stopped node's directory. Raises Corrupt, ReadOnly, StorageFailed."""
    data = directory.path
    into = new_staging(data)
    if (data / "history").exists():
        from actors.backends.history.file import HistoryFile  # DuckDB takes 30 MiB, not for a node

        with closing(HistoryFile(data / "history")) as history:
            history.copy(into / "history")
    engine, copied = _copy_stopped(directory, into, without_files)
    return name_staged(into, directory, engine, copied, now_ms)


def _copy_stopped(
    directory: NodeDirectory, dest: Path, without_files: bool
) -> tuple[str, ImageCopied]:
    """Copy the files, and image and event log with what only the log has; return the engine, too.

    What the node had not executed when it was killed is among it: it may have been acknowledged.
    """
    with closing(StoppedDisk(directory)) as disk, closing(open_chunks(directory.path)) as chunks:
        disk.store.checkpoint(dest / store_name(disk.engine))
        disk.events.checkpoint(dest / "events")
        recovered, state = disk.recovered, disk.recovered.state
        apply_all(recovered, recovered.group.unexecuted())
        sets = essential_sets(state, directory.node_id) if without_files else None
        _copy_files(directory.path, disk.topics, chunks, dest, sets)
    with closing(open_store(disk.engine, dest)) as copy:
        copy.write(
            recovered.unwritten_rows.values(),
            applied_index=recovered.last_index,
            revision=state.revision,
            sessions=state.sessions.dump(),
            position=b"",  # of a new cluster
        )
        copy.flush()
        digest = copy.digest()
    _append_events(dest, recovered.unwritten_events)
    return disk.engine, ImageCopied(recovered.last_index, state.revision, digest)


def check_state(backup: Path, origin: Origin) -> int:
    """Open a copy of a backup's image, read every row, and return how many there are.

    A copy, since to open an image is to write to it. Raises Corrupt.
    """
    name = store_name(origin.engine)
    with tempfile.TemporaryDirectory(prefix="jobd-verify-") as directory:
        source, copy = backup / name, Path(directory, name)
        if source.is_dir():
            shutil.copytree(source, copy)
        else:
            shutil.copyfile(source, copy)
        with closing(open_store(origin.engine, Path(directory))) as store:
            _check_digest(store, origin)
            rows = 0
            for row in store.load().rows:
                assert row.value is not None, "an image holds no deleted keys"
                decode(keys.kind(row.key), row.value)
                rows += 1
    return rows


def check_file_sets(backup: Path, progress: Progress) -> list[str]:
    """Return the file sets that were already damaged on the node. Raises StorageFailed."""
    return damaged_sets(backup / FILES, progress)


def restore(
    backup: Path,
    data: Path,
    *,
    now_ms: int,
    progress: Progress,
    public: str = "",
    skip_damaged: bool = False,
    hold: bool = False,
) -> Restored:
    """Restore a backup into an empty data directory.

    `public` is the host name at which the existing logins must reach the node, if any.
    Raises JobdError and OSError, and then leaves the directory empty.
    """
    manifest = read_manifest(backup)
    node = new_node_id()
    with filling(data, new_id=node, backup=manifest.sha256):
        skipped = restore_files(backup, manifest, data, progress, skip_damaged=skip_damaged)
        restored = _begin_anew(data, node, manifest.origin, now_ms, public, hold)
        return restored._replace(lacking=[*skipped, *restored.lacking])


def _begin_anew(
    data: Path, node: str, origin: Origin, now_ms: int, public: str, hold: bool
) -> Restored:
    """Convert a restored image, event log and topics for a new cluster.

    The rules are in `actors/core/cluster/restore.py`. Raises Corrupt, Conflict (no room to leap).
    """
    from jobd.node.wiring.restored_keys import ports_at, restore_keys  # loads the cryptography

    with closing(open_store(origin.engine, data)) as store:
        _check_digest(store, origin)
        stored, state = store.load(), State()
        state.restore(leaped(stored.revision), stored.rows, stored.sessions)
        ports = ports_at(state, public)
        old, sealing, lacking_keys = restore_keys(state, data, origin.node, node, public)
        predecessor, inherited = state.get(keys.node(old)), []
        rows = _start(state, origin, sealing, now_ms, hold)
        if predecessor is not None:
            rows += _applied(state, [succession(state, old, predecessor.record, node, now_ms)])
            inherited = hand_over(predecessor.record, data)
        with closing(open_topic_log(data)) as log:
            logs = logs_of(log)
            topics = only_copy(state, node, logs, now_ms)
            log.write(topics.writes, now_ms)
        damaged = scrub(data / FILES)
        sets = marked_sets(data).difference(damaged)
        rows += _applied(state, [*topics.txns, *only_holder(state, node, sets, now_ms)])
        store.write(
            rows,
            applied_index=stored.applied_index,
            revision=state.revision,
            sessions=state.sessions.dump(),
            position=b"",  # a new cluster of one node has no other's promises to keep
        )
        store.flush()
    _append_events(data, state.take_events())
    # The log goes on behind the image: its first record is the one after it.
    SegmentLog.open(data / "log", first_index=stored.applied_index + 1).close()
    lacked = [
        *lacking(state, logs),
        *lacking_sets(state, sets),
        *lacking_workspaces(state),
        *lacking_keys,
    ]
    if waiting := gate.warning(state, node):
        lacked.append(waiting)
    return Restored(state.revision, lacked, ports, inherited)


def _start(
    state: State, origin: Origin, sealing: tuple[Op, ...], now_ms: int, hold: bool
) -> list[Row]:
    txns = starting_txns(
        state,
        cluster=origin.cluster,
        backup=origin.revision,
        made_ms=origin.made_ms,
        now_ms=now_ms,
        sealing=sealing,
        hold=hold,
    )
    return _applied(state, txns)


def _applied(state: State, txns: list[Txn]) -> list[Row]:
    rows: list[Row] = []
    for txn in (gate.admitted(state, txn) for txn in txns):
        result = state.apply(txn)
        assert isinstance(result, Committed), "nobody else changes a state that is being restored"
        rows += [Row(key, result.revision, value) for key, value in txn.ops]
    return rows


def _check_digest(store: StateStore, origin: Origin) -> None:
    if store.digest() != origin.digest:
        raise Corrupt(
            f"the state has the digest {store.digest()}, but the manifest lists {origin.digest}",
            remedy="this backup can't be used: use another one",
        )


def _append_events(directory: Path, events: list[Event]) -> None:
    with closing(EventSegments.open(directory / "events")) as log:
        log.append(events)
        log.flush()
