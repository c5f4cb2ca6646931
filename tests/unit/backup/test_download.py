"""A download arrives intact, however it is interrupted."""

from __future__ import annotations

import asyncio
import random
from contextlib import closing
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import msgspec
import pytest
from msgspec.structs import replace

from actors.errors import Conflict, Corrupt, NotFound
from actors.store.image_writer import ImageCopied
from jobd.node.backup.backup_files import Origin, check_files, read_manifest
from jobd.node.backup.backups import Backups
from jobd.node.backup.partial_download import PartialDownload
from jobd.node.backup.staged_download import StagedDownload
from jobd.node.data.data_directory import NodeDirectory

SIZES = {"a": 0, "b": 250, "c/d": 3, "c/e": 0, "c/f": 147, "g/h": 0}
ORIGIN = Origin(
    version="1", cluster="c", node="n", engine="sqlite", applied_index=7, revision=7, digest="",
    made_ms=1,
)  # fmt: skip


def staged(path: Path) -> StagedDownload:
    for name, size in SIZES.items():
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        (path / name).write_bytes(random.Random(path.name + name).randbytes(size))
    (path / "origin.json").write_bytes(msgspec.json.encode(ORIGIN))
    return StagedDownload(path.name, path)


def fetch(source: StagedDownload, into: Path, cut_at: int = -1) -> list[int]:
    offsets = []

    def read(offset: int) -> bytes:
        if offset == cut_at:
            raise ConnectionError
        offsets.append(offset)
        return source.read(offset)

    PartialDownload(into).fetch(source.listing, read, lambda _: None)
    return offsets


def assert_intact(source: Path, into: Path) -> None:
    (backup,) = into.iterdir()
    check_files(backup, read_manifest(backup), lambda _: None)
    assert all((backup / name).read_bytes() == (source / name).read_bytes() for name in SIZES)


@pytest.mark.limits(BACKUP_PIECE_BYTES=100)
@pytest.mark.parametrize("cut_at", [100, 200, 300])
def test_only_the_last_piece_is_repeated(tmp_path: Path, cut_at: int) -> None:
    source, into = staged(tmp_path / "one"), tmp_path / "to"
    with pytest.raises(ConnectionError):
        fetch(source, into, cut_at)
    torn = into / "download.part/files/b"
    torn.write_bytes(torn.read_bytes()[:-9] + bytes(9))
    assert fetch(source, into) == list(range(cut_at - 100, 400, 100))
    assert_intact(tmp_path / "one", into)


@pytest.mark.limits(BACKUP_PIECE_BYTES=100)
def test_the_pieces_of_two_backups_are_never_mixed(tmp_path: Path) -> None:
    with pytest.raises(ConnectionError):
        fetch(staged(tmp_path / "one"), tmp_path / "to", 300)
    fetch(staged(tmp_path / "two"), tmp_path / "to")
    assert_intact(tmp_path / "two", tmp_path / "to")


def test_a_second_download_into_the_directory_is_refused(tmp_path: Path) -> None:
    source, into = staged(tmp_path / "one"), tmp_path / "to"

    def read(offset: int) -> bytes:
        with pytest.raises(Conflict, match="in progress"):
            fetch(source, into)
        return source.read(offset)

    PartialDownload(into).fetch(source.listing, read, lambda _: None)
    assert_intact(tmp_path / "one", into)


def test_no_path_leaves_the_backup(tmp_path: Path) -> None:
    source = staged(tmp_path / "one")
    for name in ("../../x", str(tmp_path / "x")):
        source.listing = replace(source.listing, files={name: 1})
        with pytest.raises(Corrupt, match="outside the backup"):
            fetch(source, tmp_path / "to")


@pytest.mark.limits(STAGED_BACKUP_S=0.01)
def test_an_abandoned_download_is_deleted_from_the_node(tmp_path: Path) -> None:
    host = Mock(ask=AsyncMock(return_value=ImageCopied(7, 7, "")), clock=Mock(now_ms=int))

    async def abandon(backups: Backups) -> None:
        made = await backups.stage()
        while await asyncio.to_thread(Path(made.path).exists):
            pass
        with pytest.raises(NotFound, match="deleted"):
            await backups.read(made.id, 0)

    with closing(NodeDirectory.open(tmp_path, new_id="n")) as data:
        parts = {"state_name": str, "image_bytes": int, "copy_files": Mock(), "essential_sets": set}
        backups = Backups(host, data, Mock(), engine="sqlite", lacks=AsyncMock(), **parts)
        asyncio.run(asyncio.wait_for(abandon(backups), 30))
