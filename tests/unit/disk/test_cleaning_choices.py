"""What a node deletes or suggests, on disks of 1,000 bytes: low at 150, and without room at 60."""

from actors.core.disk.cleaning import (
    bulky_overdue,
    can_make_room,
    deletable,
    has_shrunk,
    in_cleaning_order,
    named_items,
    next_deletion,
    results_to_delete,
    surplus_builds,
)
from actors.core.disk.disk_users import BUILD_CACHE, DiskItem, Disks
from actors.core.disk.usage import DiskUsage
from actors.core.worth import Result
from tests.support.tables import table
from tests.unit.retention.records import HOUR

NOW = 9 * HOUR


def disk(free, **fields):
    return DiskUsage(1000 - free, 1000, **fields)


def item(kind="volume", size_bytes=10, **fields):
    return DiskItem(**{"kind": kind, "name": "a", "size_bytes": size_bytes} | fields)


def overdue(size_bytes=10, **fields):
    facts = Result(key="a", name="a", ended_ms=1, until_ms=1, size_bytes=size_bytes, is_costly=True)
    return item("folder", size_bytes, result=facts, **fields)


WINDOWS = {"is_windows_drive": True}
IN_ENGINE = {"is_in_engine": True}


@table(
    {
        "both have plenty": (Disks(disk(151), disk(151)), False, True),
        "the data disk is low": (Disks(disk(150), disk(500)), True, True),
        "the engine's disk is low": (Disks(disk(500), disk(61)), True, True),
        "the engine's disk has no room": (Disks(disk(500), disk(60)), True, False),
    }
)
def test_the_worse_disk_decides(disks, is_low, has_room):
    assert (disks.is_low, disks.has_room) == (is_low, has_room)


@table(
    {
        "an unused image": (item("image", is_spare=True), True),
        "it was used an hour ago": (item("image", is_spare=True, used_ms=NOW - HOUR), True),
        "it was used since": (item("image", is_spare=True, used_ms=NOW - HOUR + 1), False),
        "never a volume": (item("volume", is_spare=True), False),
    }
)
def test_which_spare_item_a_low_disk_takes(spare, is_taken):
    assert bool(next_deletion(in_cleaning_order([spare]), Disks(disk(100)), NOW)) is is_taken


@table(
    {
        "they end the shortage": ([overdue(), item()], [], 1),
        "a deferred image will end it": ([overdue()], [item("image")], 0),
        "that image is on another disk": ([overdue()], [item("image", **IN_ENGINE)], 1),
        "the result is on another disk": ([overdue(**IN_ENGINE)], [], 0),
    }
)
def test_when_a_low_disk_takes_overdue_results(items, spares, count):
    going = results_to_delete(items, spares, Disks(disk(141), disk(500)), NOW)
    assert going == {"disk": items[:count], "replaced": []}


@table(
    {
        "an overdue result is enough": ([overdue(10), item()], True),
        "a byte is missing": ([overdue(9)], False),
        "it is on the engine's disk": ([overdue(10, **IN_ENGINE)], False),
    }
)
def test_whether_deleting_results_makes_room_for_files(items, expected):
    assert can_make_room(items, Disks(disk(51), disk(0)), NOW) is expected


@table(
    {
        "Docker Desktop's disk is out of sight": (Disks(disk(40, **WINDOWS)), 1),
        "the builds just fit": (Disks(disk(80, **WINDOWS)), 0),
        "the engine has a disk of its own": (Disks(disk(40, **WINDOWS), disk(40)), 0),
        "no Windows drive": (Disks(disk(40), is_shared=True), 0),
    }
)
def test_builds_get_a_quarter_of_the_free_space_of_a_windows_drive(disks, count):
    built = [item("image", used_ms=ms, is_spare=True, is_built=True, **IN_ENGINE) for ms in (1, 2)]
    assert surplus_builds(built, disks) == built[:count]


def test_only_overdue_results_on_a_measured_disk_are_bulky():
    items = [overdue(250), item(size_bytes=500)]
    assert bulky_overdue(items, Disks(disk(100)), NOW) == items[:1]
    assert bulky_overdue(items, Disks(DiskUsage(0, 0)), NOW) == []


@table(
    {
        "a volume": (item(), disk(60), True),
        "the disk has room": (item(), disk(61), False),
        "a job uses it": (item(kept_for="job 7"), disk(60), False),
        "the jobs of stored files can be deleted": (item("files", kept_for="jobs"), disk(60), True),
        "logs have their own limit": (item("logs"), disk(60), False),
        "it is empty": (item(size_bytes=0), disk(60), False),
        "it is out of the node's sight": (item(**IN_ENGINE), disk(60), False),
        "WSL's disk wouldn't shrink": (item(), disk(60, **WINDOWS), False),
    }
)
def test_what_an_alert_suggests_deleting(candidate, data, is_suggested):
    assert deletable([candidate], Disks(data)) == ((candidate,) if is_suggested else ())


@table(
    {
        "it has lost over a tenth of its floor": (Disks(disk(100)), Disks(disk(94)), True),
        "it has lost less": (Disks(disk(100)), Disks(disk(95)), False),
        "it isn't low": (Disks(disk(900)), Disks(disk(500)), False),
        "one of two has": (Disks(disk(100), disk(100)), Disks(disk(100), disk(9)), True),
        "a low engine has appeared": (Disks(disk(500)), Disks(disk(500), disk(100)), True),
    }
)
def test_when_a_disk_is_cleaned_again(before, now, expected):
    assert has_shrunk(before, now) is expected


def test_a_prune_finds_an_item_under_either_kind():
    folder = item("folder", other_kind="checkpoint")
    assert named_items([folder], [("checkpoint", "a")]) == ([folder], [])
    assert named_items([], [BUILD_CACHE]) == ([], ["cache build was not found"])
