"""What a topic log costs and frees: files, room, retention, compaction, backups, threads."""

from __future__ import annotations

import itertools
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path

import pytest

from actors import limits
from actors.backends.topic_log import Sizes, TopicFiles
from actors.core.disk.usage import DiskUsage
from actors.core.topic.batch import decode
from actors.core.topic.port import LogState, Write
from actors.errors import NotFound, ReadOnly
from tests.integration.topic_log.conftest import append, appending, pairs_of, trim
from tests.unit.topic_log.disk import ShadowedDisk
from tests.unit.topic_log.model import contents

DAY_MS = 24 * 3600 * 1000


@pytest.fixture
def log(tmp_path: Path) -> Iterator[TopicFiles]:
    with closing(TopicFiles.open(tmp_path / "topics", sizes=Sizes(2000, 20_000))) as opened:
        yield opened


def on_disk(tmp_path: Path) -> bytes:
    return b"".join([path.read_bytes() for path in tmp_path.glob("topics/*/*.log")])


def test_a_node_without_topics_has_no_file(log: TopicFiles, tmp_path: Path) -> None:
    log.tidy()
    log.remove("a")
    log.compact("a", 1, 1, 1)
    log.checkpoint(tmp_path / "copy")
    assert log.has_room() and log.read("a", 0, 9, 9) == (b"", 0)
    log.close()
    assert list(tmp_path.iterdir()) == []


@pytest.mark.limits("TOPIC_OPEN_FILES")
def test_many_partitions_share_one_sync_and_few_open_files(tmp_path: Path) -> None:
    disk, partitions = ShadowedDisk(), [f"p-{n}" for n in range(3 * limits.TOPIC_OPEN_FILES)]
    with closing(TopicFiles.open(tmp_path / "topics", disk)) as log:
        append(log, "first", (None, b""))
        done: list[str] = []
        disk.before = done.append
        log.write([appending(log, each, (None, each.encode())) for each in partitions], 1)
        assert [what for what in done if "sync" in what] == ["sync"]
        assert all(pairs_of(log, each) == {0: (None, each.encode())} for each in partitions)
        mine = [fd for fd in Path("/proc/self/fd").iterdir() if tmp_path in fd.resolve().parents]
        assert len(mine) == 2 * limits.TOPIC_OPEN_FILES + 3


def test_an_idle_log_touches_no_file(tmp_path: Path) -> None:
    disk = ShadowedDisk()
    with closing(TopicFiles.open(tmp_path / "topics", disk)) as log:
        append(log, "a", (None, b""))
        done: list[str] = []
        disk.before = done.append
        for _ in range(2):
            done.clear()
            for _ in range(20):
                log.tidy()
        assert done == []


def test_the_journal_stays_bounded_without_upkeep(log: TopicFiles, tmp_path: Path) -> None:
    for _ in range(30):
        append(log, "a", (None, bytes(100_000)))
    sizes = [path.stat().st_size for path in tmp_path.glob("topics/journal.[01]")]
    assert max(sizes) < 2 * limits.TOPIC_JOURNAL_SPARE_BYTES + 200_000


def test_old_records_leave_the_disk_also_from_an_idle_segment(
    log: TopicFiles, tmp_path: Path
) -> None:
    append(log, "a", (None, b"oldest"), now_ms=10)
    append(log, "a", (None, b"older"), now_ms=20)
    trim(log, "a", log.retained_from("a", 11, 0))
    with pytest.raises(NotFound):
        log.read("a", 0, 2, 1)
    append(log, "a", (None, b"newer"), now_ms=30)
    trim(log, "a", log.retained_from("a", 21, 0))
    log.tidy()
    assert b"old" not in on_disk(tmp_path) and pairs_of(log, "a") == {2: (None, b"newer")}
    trim(log, "a", log.retained_from("a", 31, 0))
    log.tidy()
    assert not (tmp_path / "topics" / "a").exists()
    assert (log.size_bytes("a"), log.state("a").end) == (0, 3)


def test_a_clock_that_was_far_ahead_does_not_age_later_records(log: TopicFiles) -> None:
    append(log, "a", (None, b""), now_ms=9 * DAY_MS)
    append(log, "a", (None, b""), now_ms=5)
    assert log.backlog("a", 1, 2) == (1, 5)


def test_a_full_disk_still_takes_promises_retention_and_removals(tmp_path: Path) -> None:
    disk = ShadowedDisk()
    with closing(TopicFiles.open(tmp_path / "topics", disk)) as log:
        append(log, "a", (None, b"old"))
        append(log, "b", (None, b"old"))
        disk.is_full = True
        with pytest.raises(ReadOnly):
            append(log, "a", (None, b"new"))
        long = tuple([(epoch, 0) for epoch in range(50_000)])  # so that the journal must turn
        for promised in range(8):
            log.write([Write("c", LogState(promised, long), 0)], 1)
        trim(log, "a", 1)
        log.remove("b")
        log.tidy()
        assert on_disk(tmp_path) == b"" and log.state("c").promised == 7


def test_topics_keep_to_their_share_and_leave_a_nearly_full_disk_alone(tmp_path: Path) -> None:
    used = [0]
    opened = TopicFiles.open(tmp_path / "topics", usage=lambda _: DiskUsage(used[0], 10_000))
    with closing(opened) as log:
        append(log, "a", (None, bytes(4000)))
        log.tidy()
        assert log.has_room()
        append(log, "a", (None, bytes(1000)))
        assert not log.has_room()
        trim(log, "a", 2)
        log.tidy()
        assert log.has_room()
        used[0] = 9500
        log.tidy()
        assert not log.has_room()
        with pytest.raises(ReadOnly, match=r"below storage\.min_free"):
            append(log, "a", (None, b""))
        log.write([Write("a", LogState(promised=2), 0)], 1)


def test_compaction_keeps_the_last_of_each_key_and_a_tombstone_for_a_while(log: TopicFiles) -> None:
    append(log, "a", (b"x", b"1"), (b"y", b"1"), (None, b"keyless"), now_ms=10)
    append(log, "a", (b"z", b"1"), now_ms=10)
    append(log, "a", (b"z", b"2"), (b"y", None), (b"x", b"not acknowledged"), now_ms=20)
    kept = {n: pair for n, pair in pairs_of(log, "a").items() if n not in (1, 3)}
    for tombstones_below, since_ms in ((6, 20), (5, 21)):
        log.compact("a", 6, tombstones_below, since_ms)
        assert pairs_of(log, "a") == kept
    log.compact("a", 6, 6, 21)
    assert list(pairs_of(log, "a")) == [0, 2, 4, 6]
    assert log.backlog("a", 1, 7) == (3, 10)
    log.compact("a", 7, 7, 21)
    assert list(pairs_of(log, "a")) == [2, 4, 6]


def test_compaction_waits_until_it_is_worth_a_pass_and_joins_segments(
    log: TopicFiles, tmp_path: Path
) -> None:
    append(log, "a", *[(bytes([key]), b"1") for key in range(4)], now_ms=10)
    log.compact("a", 4, 0, 0)
    counts = []
    for key in range(4):
        append(log, "a", (bytes([key]), b"2"), now_ms=10)
        log.compact("a", log.state("a").end, 0, 0)
        counts.append(len(pairs_of(log, "a")))
    assert counts == [5, 6, 7, 4]
    assert len(list(tmp_path.glob("topics/a/*.log"))) == 1


def test_more_keys_than_a_pass_remembers_take_several(
    log: TopicFiles, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "TOPIC_COMPACTION_KEYS", 10)
    for value, key in itertools.product((b"1", b"2"), range(20)):
        append(log, "a", (bytes([key]), value))
    counts = []
    for _ in range(4):
        log.compact("a", 40, 0, 2)
        counts.append(len(pairs_of(log, "a")))
    assert counts == [40, 40, 30, 20]


def test_a_checkpoint_and_its_log_go_on_apart(log: TopicFiles, tmp_path: Path) -> None:
    append(log, "a", (None, b"both"))
    log.write([Write("b", LogState(promised=3), 0)], 1)
    had = contents(log)
    log.checkpoint(tmp_path / "copy")
    append(log, "a", (None, b"live"))
    with closing(TopicFiles.open(tmp_path / "copy")) as copy:
        assert contents(copy) == had
        append(copy, "a", (None, b"copy"))
        assert pairs_of(copy, "a")[1] == (None, b"copy")
    assert pairs_of(log, "a")[1] == (None, b"live")


def test_three_threads_at_once(log: TopicFiles, tmp_path: Path) -> None:
    done = threading.Event()

    def pair(offset: int) -> tuple[bytes, bytes]:
        return bytes([offset % 7]), b"%200d" % offset

    def write() -> None:
        try:
            for offset in range(400):
                log.write([appending(log, each, pair(offset)) for each in ("a", "b", "c")], offset)
                if offset % 30 == 29:
                    trim(log, "b", offset - 15)
                    log.remove("c")
        finally:
            done.set()

    def read() -> None:
        for partition in itertools.takewhile(lambda _: not done.is_set(), itertools.cycle("abc")):
            state = log.state(partition)
            with suppress(NotFound):
                records = decode(log.read(partition, state.start, 400, 1 << 20).batches)
                assert partition == "c" or all(r[2:4] == pair(r.offset) for r in records)
                assert partition != "a" or len({r.key for r in records}) >= min(7, state.end)

    def keep_up() -> None:
        for number in itertools.takewhile(lambda _: not done.is_set(), itertools.count()):
            for partition in "abc":
                log.compact(partition, log.state(partition).end - 7, 0, 0)
            log.tidy()
            log.checkpoint(tmp_path / str(number))
            if number % 10 == 0:
                with closing(TopicFiles.open(tmp_path / str(number))) as copy:
                    contents(copy)
                assert not (tmp_path / str(number) / "damaged").exists()
            done.wait(0.01)

    with ThreadPoolExecutor(3) as threads:
        for thread in [threads.submit(work) for work in (write, read, keep_up)]:
            thread.result()
    log.compact("a", 400, 0, 1000)
    assert pairs_of(log, "a") == {offset: pair(offset) for offset in range(393, 400)}
    had = contents(log)
    log.close()
    with closing(TopicFiles.open(tmp_path / "topics")) as again:
        assert contents(again) == had
