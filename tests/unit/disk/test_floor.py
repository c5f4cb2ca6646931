"""The floor of free space, and the thresholds that follow from it."""

from pathlib import Path

import pytest

from actors.backends.disk import check_room
from actors.backends.disk_reserve import Reserve
from actors.core.storage.ports import DiskUsage
from actors.errors import ConfigError
from jobd.node.wiring.disk_space import set_floor
from tests.small_disk import shrink_disk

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
