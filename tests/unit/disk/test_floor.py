"""The floor of free space, and the thresholds that follow from it."""

import os
from pathlib import Path

import pytest

from actors.backends.disks.disk import check_room, disk_usage
from actors.backends.disks.disk_reserve import Reserve
from actors.core.cluster.disk_conditions import disk_conditions
from actors.core.disk.disk_users import Disks
from actors.core.disk.usage import DiskUsage
from actors.errors import ConfigError
from jobd.node.wiring.disk_space import set_floor
from tests.support.small_disk import shrink_disk

MIB, GIB = 2**20, 2**30


@pytest.mark.limits("DISK_FLOOR_BYTES")
@pytest.mark.parametrize(
    ("total", "setting", "floor"), [(100, None, 5), (2000, None, 10), (2000, 50 * GIB, 50)]
)
def test_all_thresholds_follow_from_the_floor(total, setting, floor):
    def disk(free_bytes):
        return DiskUsage(total * GIB - free_bytes, total * GIB, setting)

    floor *= GIB
    assert disk(floor).is_full and not disk(floor + 1).is_full
    assert disk(floor * 6 // 5).spare_bytes == 0
    assert (disk(3 * floor).excess_bytes, disk(3 * floor + 1).excess_bytes) == (1, 0)


def test_the_setting_reaches_every_writer_in_the_data_directory(tmp_path, monkeypatch):
    shrink_disk(monkeypatch, tmp_path, 100 * MIB)
    (tmp_path / "run").mkdir()
    set_floor(tmp_path, 20 * MIB)
    with pytest.raises(OSError, match=r"files must leave 24\.0 MiB"):
        check_room(tmp_path / "work/attempt", 80 * MIB)
    set_floor(tmp_path, None)
    check_room(tmp_path / "work/attempt", 80 * MIB)
    with pytest.raises(ConfigError, match="more than a quarter"):
        set_floor(tmp_path, 26 * MIB)


def test_a_node_still_starts_after_its_file_system_has_shrunk(tmp_path, monkeypatch):
    (tmp_path / "run").mkdir()
    for total in (100, 30):
        shrink_disk(monkeypatch, tmp_path, total * MIB)
        set_floor(tmp_path, 20 * MIB)
    assert disk_usage(tmp_path).floor_bytes == 20 * MIB


@pytest.mark.limits("DISK_FLOOR_INODES")
@pytest.mark.parametrize(
    ("inodes", "free", "is_full"),
    [(10**6, 999, True), (10**6, 1000, False), (900, 800, False), (0, 0, False), (500, -1, False)],
)
def test_a_disk_without_inodes_is_full(tmp_path, monkeypatch, inodes, free, is_full):
    found = os.statvfs_result((1, 1, GIB, GIB, GIB, inodes, free, free, 0, 255))
    monkeypatch.setattr(os, "statvfs", lambda _: found)
    disk = disk_usage(tmp_path)
    assert disk.is_full == is_full
    assert ("inodes" in disk_conditions(Disks(disk), "pc").get("disk_full", "")) == is_full


@pytest.mark.limits(DISK_RESERVE_BYTES=MIB)
def test_half_of_the_reserve_is_kept_for_the_prune(tmp_path):
    def held_bytes():
        files = (each for each in Path("/proc/self/fd").iterdir() if each.exists())
        return sum(e.stat().st_blocks * 512 for e in files if e.readlink().parent == tmp_path)

    reserve = Reserve(tmp_path / "reserve")
    for used, held in ((GIB, 0), (0, MIB), (GIB, MIB // 2), (GIB, MIB // 2), (0, MIB)):
        reserve.adjust(DiskUsage(used, GIB))
        assert held_bytes() == held
    reserve.release()
    assert held_bytes() == 0 and not list(tmp_path.iterdir())
