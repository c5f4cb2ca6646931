"""All that a stopped node's disk has, executed or not: in a backup, and with who goes on alone."""

from __future__ import annotations

import io
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import msgspec
import pytest

from actors.backends.replica.segment_log import SegmentLog
from actors.core.consensus.command import encode_batch
from actors.core.consensus.records import PROPOSE, Known, encode_record
from actors.core.consensus.recovery_of_log import found
from actors.core.disk.ports import LogEntry
from actors.core.store.txn import Txn
from actors.errors import Conflict
from actors.model.codec import encode
from actors.model.epoch import Epoch, Member
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.wiring.backup import stage_stopped
from jobd.node.wiring.force_epoch import force_epoch
from jobd.node.wiring.stores import export_store, open_store

THREE = Epoch(1, "old", (Member("a"), Member("b"), Member("c")), 2)


def proposed(index: int, number: int, ts: int, value: bytes) -> LogEntry:
    """The record of a command of `a` that this node has made a proposal for."""
    txn = Txn((), (("kv/t/k", encode(value)),))
    command = encode_batch([msgspec.msgpack.encode(txn)])
    known = Known(1, (1, 1, number), command, (1, 2), ts, False, 0, 0, 0)
    return LogEntry(index, PROPOSE, encode_record(known))


@pytest.fixture
def killed(tmp_path: Path) -> Iterator[NodeDirectory]:
    """A voter's directory: its log has two commands that it had not executed."""
    with closing(NodeDirectory.open(tmp_path / "data", new_id="b")) as directory:
        directory.belong("old")
        (directory.path / "audit").mkdir()
        open_store("sqlite", directory.path).close()
        with closing(SegmentLog.open(directory.path / "log")) as log:
            log.append([found(THREE), proposed(2, 2, 9, b"later"), proposed(3, 1, 4, b"first")])
        yield directory


def value_in(data: Path) -> bytes | None:
    """Return the value that the image of a directory has."""
    with closing(open_store("sqlite", data)) as store:
        return {key: value for key, _, value in store.load().rows}.get("kv/t/k")


@pytest.mark.slow
def test_a_node_goes_on_alone_with_it(killed: NodeDirectory) -> None:
    force_epoch(killed, 0)
    assert value_in(killed.path) == encode(b"later")


def test_a_backup_has_it(killed: NodeDirectory) -> None:
    staged = stage_stopped(killed, 0)
    assert value_in(staged) == encode(b"later")
    assert value_in(killed.path) is None, "the node itself goes on as it was"


def test_an_export_is_refused_while_only_the_log_has_it(killed: NodeDirectory) -> None:
    with pytest.raises(Conflict, match="ahead of its on-disk state"):
        export_store(killed.path, io.BytesIO())
