"""Files that were changed or removed: a copy is as it was, fails to read, or is gone as a whole."""

from __future__ import annotations

import os
import random
import shutil
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import pytest

from actors import limits
from actors.backends.topic_log import Sizes, TopicFiles
from actors.backends.topic_log.crc import with_crc
from actors.core.topic.port import LogState
from actors.errors import Corrupt, DataDirectory
from tests.integration.topic_log.conftest import append, pairs_of
from tests.unit.topic_log.disk import ShadowedDisk
from tests.unit.topic_log.model import contents, read_all

Contents = dict[str, tuple[LogState, bytes]]


def opened(directory: Path) -> closing[TopicFiles]:
    return closing(TopicFiles.open(directory, ShadowedDisk(), sizes=Sizes(300)))


@pytest.fixture
def killed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> tuple[Path, Contents]:
    """The files of a killed node. Of two partitions the last batches are still in the journal."""
    monkeypatch.setattr(limits, "TOPIC_JOURNAL_SPARE_BYTES", 16)
    for count in (6, 2):
        with opened(tmp_path / "live") as log:
            for partition in ("a", "b") * count:
                append(log, partition, (b"key", b"value"))
            had = contents(log)
            shutil.rmtree(tmp_path / "killed", ignore_errors=True)
            shutil.copytree(tmp_path / "live", tmp_path / "killed")
    return tmp_path / "killed", had


def flip(path: Path, at: int) -> None:
    data = bytearray(path.read_bytes())
    data[at] ^= 1 << at % 8
    path.write_bytes(data)


def last_log(directory: Path) -> Path:
    return max((directory / "a").glob("*.log"))


LOSSES: dict[str, Callable[[Path], object]] = {
    "directory": lambda directory: shutil.rmtree(directory / "a"),
    "first segment": lambda directory: min((directory / "a").glob("*.log")).unlink(),
    "last segment": lambda directory: last_log(directory).unlink(),
    "index": lambda directory: min((directory / "a").glob("*.index")).unlink(),
    "end of the first": lambda directory: os.truncate(min((directory / "a").glob("*.log")), 100),
    "all before the journal's": lambda directory: os.truncate(last_log(directory), 10),
}


@pytest.mark.parametrize("loss", LOSSES)
def test_a_copy_that_lacks_a_part_is_set_aside_and_the_others_stay(
    killed: tuple[Path, Contents], loss: str, caplog: pytest.LogCaptureFixture
) -> None:
    directory, had = killed
    LOSSES[loss](directory)
    left = sorted(path.name for path in directory.glob("a/*"))
    with opened(directory) as log:
        assert log.state("a") == LogState()
        assert contents(log) == {"b": had["b"]}
        assert sorted(path.name for path in directory.glob("damaged/1/a/*")) == left
        assert "lost its replica of a" in caplog.text
        append(log, "a", (b"new", b"copy"))
    with opened(directory) as log:
        assert pairs_of(log, "a") == {0: (b"new", b"copy")}


@pytest.mark.parametrize("name", ["journal.head", "journal.0", "journal.1"])
@pytest.mark.parametrize("how", ["removed", "zeroed"])
def test_without_its_journal_no_copy_is_trusted(
    killed: tuple[Path, Contents], name: str, how: str
) -> None:
    directory, had = killed
    path = directory / name
    path.unlink() if how == "removed" else path.write_bytes(bytes(path.stat().st_size))
    if (name, how) == ("journal.1", "zeroed"):  # its turn is over
        with opened(directory) as log:
            assert contents(log) == had
        return
    for _ in range(2):
        with opened(directory) as log:
            assert log.partitions() == []
    assert {"a", "b"} < {path.name for path in directory.glob("damaged/*/*")}
    with opened(directory) as log:
        append(log, "a", (b"new", b"copy"))
        assert pairs_of(log, "a") == {0: (b"new", b"copy")}


def test_a_flipped_bit_in_the_journal_loses_nothing(
    killed: tuple[Path, Contents], tmp_path: Path
) -> None:
    directory, had = killed
    places = [("journal.head", at) for at in (0, 11, 19, 35, 4096 + 35)]
    used = len((directory / "journal.0").read_bytes().rstrip(b"\0"))
    places += [("journal.0", at) for at in range(0, used, 23)]
    for name, at in places:
        copy = shutil.copytree(directory, tmp_path / f"{name}-{at}")
        flip(copy / name, at)
        with opened(copy) as log:
            assert contents(log) == had, (name, at)


def test_a_batch_that_is_bad_in_the_journal_and_in_its_segment_costs_that_copy(
    killed: tuple[Path, Contents],
) -> None:
    directory, had = killed
    batch = last_log(directory).read_bytes()[-70:]
    flip(last_log(directory), -1)
    flip(directory / "journal.0", (directory / "journal.0").read_bytes().index(batch))
    with opened(directory) as log:
        assert contents(log) == {"b": had["b"]}


def test_a_flipped_bit_in_a_segment_is_never_served(killed: tuple[Path, Contents]) -> None:
    directory, had = killed
    path = min((directory / "a").glob("*.log"))
    with opened(directory) as log:
        for at in range(path.stat().st_size):
            flip(path, at)
            with pytest.raises(Corrupt, match=path.name):
                read_all(log, "a")
            flip(path, at)
        assert contents(log) == had


def test_a_flipped_bit_in_an_index_loses_nothing(
    killed: tuple[Path, Contents], caplog: pytest.LogCaptureFixture
) -> None:
    directory, had = killed
    path = min((directory / "a").glob("*.index"))
    with opened(directory) as log:
        ids = log.recent_ids("a", 9)
        for at in range(path.stat().st_size):
            flip(path, at)
            assert (contents(log), log.recent_ids("a", 9)) == (had, ids)
            flip(path, at)
    assert f"{path.name} has a damaged entry" in caplog.text


def test_a_lost_page_of_an_index_is_made_up_for_but_not_more(tmp_path: Path) -> None:
    def zero(path: Path, at: int, size: int) -> None:
        data = path.read_bytes()
        path.write_bytes(data[:at] + bytes(size) + data[at + size :])

    with closing(TopicFiles.open(tmp_path / "topics", ShadowedDisk())) as log:
        for now_ms in range(130):
            append(log, "a", (None, b""), now_ms=now_ms)
        had, (index,) = contents(log), tmp_path.glob("topics/a/*.index")
        zero(index, 4096, 4096)
        assert contents(log) == had
        assert (log.offset_at("a", 80, 130), log.backlog("a", 80, 130).records) == (80, 50)
        assert log.retained_from("a", 80, 0) == 53, "no record goes early"
        zero(last_log(tmp_path / "topics"), 4096, 512)
        with pytest.raises(Corrupt, match="both bad"):
            log.read("a", 80, 81, 1)
        zero(index, 8192, 1000)
        with pytest.raises(Corrupt, match="fail their checksums"):
            log.read("a", 54, 55, 1)


def test_the_batches_before_a_damaged_one_are_served(killed: tuple[Path, Contents]) -> None:
    directory, had = killed
    with opened(directory) as log:
        flip(last_log(directory), -1)
        batches, end = log.read("a", 0, 8, 1 << 20)
        assert end == 7 and had["a"][1].startswith(batches)
        last_log(directory).unlink()
    with opened(directory) as log:
        min((directory / "b").glob("*.log")).unlink()
        with pytest.raises(Corrupt, match="No such file"):
            log.read("b", 0, 8, 1)


def test_a_removed_copy_does_not_come_back_from_the_journal(tmp_path: Path) -> None:
    disk = ShadowedDisk()
    log = TopicFiles.open(tmp_path / "topics", disk)
    append(log, "a", (b"key", b"value"))
    log.remove("a")
    log._store.close()
    disk.lose_power(random.Random(1))
    with opened(tmp_path / "topics") as log:
        assert log.partitions() == []
    assert not (tmp_path / "topics" / "a").exists()


def test_a_newer_format_is_refused_and_left_as_it_is(killed: tuple[Path, Contents]) -> None:
    directory, _ = killed
    head = (directory / "journal.head").read_bytes()
    (directory / "journal.head").write_bytes(with_crc(head[:11] + b"\2" + head[12:52]))
    with pytest.raises(DataDirectory, match="format 2"):
        opened(directory)
    assert not (directory / "damaged").exists()
