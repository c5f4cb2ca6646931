"""The floor of free space, and the thresholds that follow from it."""

import pytest

from actors.backends.disk import check_room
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
