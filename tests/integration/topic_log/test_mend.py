"""Damaged batches are named by their offsets, and replaced with those of another copy."""

from __future__ import annotations

import random
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from actors.backends.topic_log import TopicFiles
from actors.core.topic.damage import Damaged
from actors.errors import Corrupt
from tests.integration.topic_log.conftest import append, pairs_of
from tests.unit.topic_log.disk import ShadowedDisk

BATCHES = 100


@pytest.fixture
def disk() -> ShadowedDisk:
    return ShadowedDisk()


@pytest.fixture
def log(tmp_path: Path, disk: ShadowedDisk) -> Iterator[TopicFiles]:
    """Two equal copies, `own` and `other`. Each batch has two records, and half of them one key."""
    with closing(TopicFiles.open(tmp_path / "topics", disk)) as opened:
        for number in range(BATCHES):
            for copy in ("own", "other"):
                pairs = (b"same", b"old"), (b"%d" % number, b"<%d>" % number)
                append(opened, copy, *pairs, now_ms=number)
        opened._store.settle(at_once=True)
        yield opened


def damage(directory: Path, *numbers: int) -> None:
    (path,) = directory.glob("topics/own/*.log")
    data = path.read_bytes()
    for number in numbers:
        data = data.replace(b"<%d>" % number, b"?%d>" % number)
    path.write_bytes(data)


def damage_at(log: TopicFiles, offset: int) -> tuple[int, int]:
    with pytest.raises(Damaged) as raised:
        log.read("own", offset, 2 * BATCHES, 1 << 20)
    return raised.value.offset, raised.value.end


def mend(log: TopicFiles, offset: int, end: int) -> None:
    lent = log.read("other", offset, 2 * BATCHES, 1 << 20)
    assert log.mend("own", offset, end, lent.batches) == end
    log.tidy()


def test_one_range_is_mended_and_other_damage_stays_as_it_is(
    log: TopicFiles, tmp_path: Path
) -> None:
    damage(tmp_path, 20, 21, 70)
    assert log.read("own", 0, 200, 1 << 20).end == 40
    assert damage_at(log, 41) == (40, 44)
    mend(log, 40, 44)
    assert log.read("own", 0, 200, 1 << 20).end == 140
    assert damage_at(log, 140) == (140, 142)
    assert b"?70>" in next(tmp_path.glob("topics/own/*.log")).read_bytes()
    mend(log, 140, 142)
    for copy in ("own", "other"):
        append(log, copy, (b"later", b"1"))
    assert pairs_of(log, "own") == pairs_of(log, "other")
    assert log.recent_ids("own", 200) == log.recent_ids("other", 200)
    assert log.retained_from("own", 21, 0) == 42


def test_a_repair_survives_a_power_loss(
    log: TopicFiles, disk: ShadowedDisk, tmp_path: Path
) -> None:
    damage(tmp_path, 20)
    mend(log, 40, 42)
    log._store.close()
    disk.lose_power(random.Random(1))
    with closing(TopicFiles.open(tmp_path / "topics", ShadowedDisk())) as again:
        assert pairs_of(again, "own") == pairs_of(again, "other")


@pytest.mark.parametrize("compacted", ["own", "other"])
def test_the_copies_need_not_be_compacted_equally_far(
    log: TopicFiles, tmp_path: Path, compacted: str
) -> None:
    assert log.compact(compacted, 200, 0, 0) == 200
    damage(tmp_path, 20)
    mend(log, 40, 42)
    for copy in ("own", "other"):
        log.compact(copy, 200, 0, 0)
    assert pairs_of(log, "own") == pairs_of(log, "other")
    assert len(pairs_of(log, "own")) == BATCHES + 1


def test_a_stretch_without_an_index_costs_only_its_offsets(log: TopicFiles, tmp_path: Path) -> None:
    (index,) = tmp_path.glob("topics/own/*.index")
    data = index.read_bytes()
    index.write_bytes(data[: 10 * 76] + bytes(80 * 76) + data[90 * 76 :])
    assert log.read("own", 0, 200, 1 << 20).end == 20
    assert log.read("own", 180, 200, 1 << 20).end == 200
    assert (log.backlog("own", 0, 200).records, len(log.recent_ids("own", 200))) == (200, 20)
    assert damage_at(log, 100) == (20, 180)
    mend(log, 60, 80)
    assert (damage_at(log, 20), damage_at(log, 80)) == ((20, 60), (80, 180))
    mend(log, 20, 60)
    mend(log, 80, 180)
    assert pairs_of(log, "own") == pairs_of(log, "other")
    assert log.backlog("own", 0, 200).records == 200


def test_a_bad_replacement_changes_nothing(log: TopicFiles, tmp_path: Path) -> None:
    damage(tmp_path, 20)
    good = log.read("other", 40, 42, 1).batches
    for lent in (good.replace(b"<20>", b"<02>"), log.read("other", 38, 42, 1 << 20).batches):
        with pytest.raises(Corrupt, match="the replacement for offset 40"):
            log.mend("own", 40, 42, lent)
    assert damage_at(log, 40) == (40, 42)
