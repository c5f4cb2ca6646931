"""Automatic cleaning and `prune` on a disk of 1,000 bytes, which is low at 150 and full at 50."""

import asyncio
import time
from contextlib import closing
from types import SimpleNamespace

import pytest

from actors.backends.disk_users.build_cache import BuildCache
from actors.backends.disk_users.cri_store import CriStore
from actors.backends.disk_users.engine import EngineData
from actors.core.attention.lost_results import bulky_results
from actors.core.cluster.disk_conditions import disk_conditions, overdue_text
from actors.core.cluster.peers import Peers
from actors.core.disk.disk_users import DiskItem, Disks
from actors.core.disk.usage import DiskUsage
from actors.core.store.state import State
from actors.core.worth import Result
from actors.errors import AskTimeout, Busy, Conflict
from actors.execution.disks.disk_cleaner import DiskCleaner
from actors.model.build import BuildKeys
from actors.model.keeping import FOREVER_MS
from actors.runtime.hosts.clock import SystemClock
from jobd.api.view_builders.disks import disk_report
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.wiring.disk_space import DiskSpace
from tests.unit.jobs.given import NODE, Given


def item(kind, name="a", size_bytes=10, **more):
    return DiskItem(kind=kind, name=name, size_bytes=size_bytes, **more)


def result(kind, name="a", size_bytes=10, until_ms=FOREVER_MS, ended_ms=1, **facts):
    made = Result(
        key=kind + name,
        name=name,
        ended_ms=ended_ms,
        until_ms=until_ms,
        size_bytes=size_bytes,
        **facts,
    )
    return item(kind, name, size_bytes, result=made)


def overdue(name, size_bytes=10, **facts):
    return result("checkpoint", name, size_bytes, until_ms=1, is_costly=True, **facts)


LOGS = result("logs", ended_ms=2)
IMAGE = item("image", is_spare=True, is_in_engine=True)
FILES = item("files", is_spare=True)
FOLDER = result("folder")
BUSY = item("image", "busy", is_spare=True, kept_for="job 7")
PRECIOUS = [item("volume"), item("image", "mine, mine:2"), item("folder", "results"), BUSY]


class Disk:
    def __init__(self, free, *items, engine=None, is_shared=True):
        self.free, self.left, self.deleted = free, list(items), []
        self.measure = lambda: Disks(DiskUsage(1000 - self.free, 1000), engine, is_shared)
        self.users, self.reasons = [self], []
        self.cleaner = DiskCleaner(SystemClock(), self.measure, self.users, owners=[self])

    async def items(self):
        return self.left

    async def delete(self, item, wanted_bytes):
        if item.name == "taken":
            raise Conflict("a job is using it")
        self.left.remove(item)
        self.deleted.append(item)
        self.free += item.size_bytes

    async def results(self):
        return [each for each in self.left if each.result]

    async def release(self, items, reason):
        self.reasons += [reason] * len(items)
        for each in items:
            await self.delete(each, 0)

    def clean(self):
        asyncio.run(self.cleaner.clean())
        return self.deleted

    def prune(self, *named, dry_run=False):
        return asyncio.run(self.cleaner.prune(named, dry_run=dry_run))


class Hanging:
    async def items(self):
        await asyncio.Event().wait()


@pytest.mark.limits("DISK_LOW_FLOORS")
@pytest.mark.parametrize(("free", "count"), [(151, 0), (150, 1), (115, 4), (0, 7)])
def test_cleaning_deletes_in_order_and_only_as_much_as_it_must(free, count):
    tree, newer = item("tree", is_spare=True), item("image", "b", is_spare=True, used_ms=1)
    order = [tree, FILES, item("environment", is_spare=True), IMAGE, newer, FOLDER, LOGS]
    assert Disk(free, *PRECIOUS, *reversed(order)).clean() == order[:count]


@pytest.mark.limits("DISK_GRACE_S")
def test_an_image_that_was_just_used_stays_while_it_can_and_costs_no_log():
    recent = item("image", size_bytes=200, is_spare=True, used_ms=int(time.time() * 1000))
    assert Disk(61, recent, LOGS).clean() == []
    assert Disk(60, recent, LOGS).clean() == [recent]


@pytest.mark.parametrize(("free", "deleted"), [(141, [LOGS]), (140, []), (61, []), (60, [LOGS])])
def test_logs_stay_on_a_disk_that_other_programs_have_filled_while_it_has_room(free, deleted):
    assert Disk(free, LOGS).clean() == deleted


def test_a_disk_stays_low_only_if_neither_cleaning_nor_waiting_ends_that():
    def stays_low(size_bytes, used_ms):
        disk = Disk(100, item("image", size_bytes=size_bytes, is_spare=True, used_ms=used_ms))
        disk.clean()
        return disk.cleaner.stays_low

    for used_ms in (0, int(time.time() * 1000)):
        assert stays_low(50, used_ms) and not stays_low(51, used_ms)


def test_only_items_on_a_low_disk_are_deleted():
    assert Disk(500, IMAGE, LOGS, engine=DiskUsage(99, 100), is_shared=False).clean() == [IMAGE]
    assert Disk(0, IMAGE, LOGS, engine=DiskUsage(0, 100), is_shared=False).clean() == [LOGS]
    assert Disk(0, IMAGE, LOGS, is_shared=False).clean() == [LOGS]


def test_a_disk_that_stays_low_is_listed_again_only_when_it_loses_space():
    disk = Disk(100)
    assert disk.cleaner.is_due(disk.measure())
    disk.clean()
    assert not disk.cleaner.is_due(disk.measure())
    disk.free -= 10
    assert disk.cleaner.is_due(disk.measure())


def test_a_node_that_boots_on_a_full_disk_cleans_again_once_it_has_a_session():
    disk = Disk(0)
    disk.clean()
    assert not disk.cleaner.is_due(disk.measure()) and disk.cleaner.deletable == ()
    assert disk.cleaner.is_due(disk.measure(), session=7) and disk.cleaner.deletable is None


def test_a_plain_prune_deletes_only_what_can_be_recreated():
    disk = Disk(500, FILES, IMAGE, FOLDER, LOGS, *PRECIOUS)
    assert disk.prune(dry_run=True) == ([IMAGE, FILES], []) and not disk.deleted
    assert disk.prune() == ([IMAGE, FILES], []) and disk.deleted == [IMAGE, FILES]


def test_a_prune_with_names_deletes_only_those_and_explains_each_refusal():
    disk = Disk(500, IMAGE, *PRECIOUS, item("image", "taken"))
    names = ("docker.io/library/mine:latest", "mine:2", "busy", "taken", "typo")
    assert disk.prune(("volume", "a"), *[("image", name) for name in names]).problems == [
        "image typo was not found",
        "image busy is in use by job 7",
        "image taken was not deleted: a job is using it",
    ]
    assert disk.deleted == PRECIOUS[:2]


def test_an_image_stays_unless_all_of_its_tags_are_named():
    disk = Disk(500, *PRECIOUS)
    deleted, (problem,) = disk.prune(("image", "mine:2"))
    assert not deleted and "also tagged mine;" in problem
    assert disk.prune(("image", PRECIOUS[1].name)) == ([PRECIOUS[1]], [])


@pytest.mark.limits(DISK_STEP_S=0.01)
def test_a_failed_listing_matters_to_a_prune_with_names_only_if_an_item_is_missing():
    disk = Disk(0, *PRECIOUS)
    disk.users.append(Hanging())
    assert disk.prune(("volume", "a")) == ([PRECIOUS[0]], [])
    cause, missing = disk.prune(("volume", "b")).problems
    assert "DISK_STEP_S" in cause and missing == "volume b was not found"


@pytest.mark.limits(DISK_STEP_S=0.01)
def test_a_user_that_hangs_does_not_stop_the_others():
    disk = Disk(0, IMAGE)
    disk.users.insert(0, Hanging())
    deleted, (problem,) = disk.prune()
    assert deleted == [IMAGE] and "DISK_STEP_S" in problem


def test_a_volume_that_can_not_be_measured_can_be_deleted(tmp_path):
    class Slow(CriStore):
        def sizes(self):
            raise TimeoutError

    (tmp_path / "hf").mkdir()
    disk = Disk(0)
    disk.users.append(EngineData(Slow("", tmp_path), dict, has_built=lambda: False))
    assert "takes too long" in asyncio.run(disk.cleaner.survey()).problems[0]
    assert not disk.prune(("volume", "hf")).problems and not (tmp_path / "hf").exists()


@pytest.mark.limits(DISK_REQUEST_S=0.01)
def test_a_slow_prune_continues_and_excludes_another(tmp_path):
    async def run(directory):
        host = SimpleNamespace(clock=SystemClock())
        with closing(DiskSpace(host, State(), directory, [Hanging()])) as space:
            with pytest.raises(AskTimeout, match="DISK_REQUEST_S"):
                await space.prune([], dry_run=False)
            with pytest.raises(Busy, match="another prune"):
                await space.prune([], dry_run=False)

    with closing(NodeDirectory.open(tmp_path, new_id="n")) as directory:
        asyncio.run(run(directory))


def test_a_prune_skips_the_folder_of_a_kept_job_unless_it_says_otherwise(tmp_path):
    best = result("folder", "best", 20, kept_until_ms=FOREVER_MS)
    once_kept = result("folder", "old", kept_until_ms=1)
    disk, named = Disk(500, best, once_kept), [("folder", "best"), ("folder", "old")]
    deleted, (problem,) = disk.prune(*named)
    assert deleted == [once_kept] and "folder best belongs to a kept job" in problem

    async def run(directory):
        disk.left += [once_kept, IMAGE]
        host = SimpleNamespace(clock=SystemClock())
        with closing(DiskSpace(host, State(), directory, [disk])) as space:
            assert [item.name for item in (await space.report()).items if item.is_kept] == ["best"]
            await space.prune(named, dry_run=False, even_if_kept=True)

    with closing(NodeDirectory.open(tmp_path, new_id="n")) as directory:
        asyncio.run(run(directory))
    assert disk.left == [IMAGE]


@pytest.mark.limits(DISK_ITEMS=2)
def test_a_report_lists_the_largest_items_and_counts_the_rest():
    report = disk_report(
        Disk(0).measure(), [item("volume", "v", n) for n in range(5)], [], State(), 0
    )
    assert ([each.size_bytes for each in report.items], report.omitted) == ([4, 3], 3)


def test_a_game_takes_no_promised_result_and_the_owner_learns_what_to_delete():
    model = result("checkpoint", "train", 500, is_costly=True)
    disk = Disk(55, model, overdue("small", 1), item("volume", "hf", 70), BUSY)
    disk.left.append(item("files", "needed", 20, kept_for="the cluster"))
    assert disk.clean() == []
    disks = disk.measure()._replace(deletable=disk.cleaner.deletable)
    assert disk_conditions(disks, "pc")["disk_short"] == (
        "its disk has 55 B free, which leaves no room for files; you could delete the checkpoint "
        "of train (500 B), volume hf (70 B), jobs and datasets that have files (20 B); "
        "see `jobctl node disk pc`"
    )
    disk.free = 61
    disk.cleaner.is_due(disk.measure())
    assert disk.cleaner.deletable is None


@pytest.mark.parametrize(
    ("free", "count"), [(151, 0), (131, 2), (120, 0), (55, 1), (21, 3), (20, 0)]
)
def test_overdue_results_go_only_if_they_end_a_shortage(free, count):
    order = [overdue("a", ended_ms=ms) for ms in (1, 2, 3)]
    assert Disk(free, *reversed(order)).clean() == order[:count]


def test_a_promised_folder_gives_way_only_to_later_runs_and_after_all_else():
    night = result("folder", "night", 100, is_costly=True, is_superseded=True)
    disk = Disk(40, night, overdue("old"), LOGS)
    assert disk.clean() == [LOGS, overdue("old"), night]
    assert disk.reasons == ["disk", "disk", "replaced"]


@pytest.mark.parametrize(("size_bytes", "count"), [(140, 0), (141, 2), (240, 2), (241, 0)])
def test_files_that_would_be_refused_displace_overdue_results_if_they_then_fit(size_bytes, count):
    order = [IMAGE, overdue("old", 100)]
    disk = Disk(200, *order)
    asyncio.run(disk.cleaner.make_room(size_bytes))
    assert disk.deleted == order[:count]


@pytest.mark.limits(OVERDUE_RESULTS=3)
def test_only_their_number_limits_overdue_results_on_a_disk_that_is_not_low():
    nights = [overdue("night", 100, ended_ms=ms) for ms in (2, 3, 4)]
    disk = Disk(200, overdue("model", 400), result("folder", is_costly=True), *nights)
    asyncio.run(disk.cleaner.trim())
    assert (disk.deleted, disk.reasons) == (nights[:1], ["limit"])


def test_a_missing_cache_says_which_caches_are_covered():
    (problem,) = Disk(500).prune(("cache", "home/huggingface")).problems
    assert "your own ~/.cache" in problem


@pytest.mark.limits("OVERDUE_NOTED_PERCENT")
def test_status_names_the_largest_overdue_results_once_they_take_a_quarter_of_the_disk():
    given = Given()
    disk = Disk(500, result("folder", size_bytes=200, is_costly=True), overdue("tune", 49))

    def details():
        asyncio.run(disk.cleaner.trim())
        own = overdue_text(disk.cleaner.overdue)
        return [item.detail for item in bulky_results(given.state, Peers(NODE), own)]

    disk.left.append(overdue("train", 200))
    assert details() == []
    disk.left.append(overdue("test", 1))
    (detail,) = details()
    assert (
        "250 B, and the largest are the checkpoint of train (200 B), the checkpoint of tune"
        in detail
    )


def built(kind, name, size_bytes, used_ms=0, **more):
    facts = {"is_spare": True, "is_in_engine": True, "is_built": True, **more}
    return item(kind, name, size_bytes, used_ms=used_ms, **facts)


def test_the_build_cache_goes_after_the_images_and_before_a_log_or_a_model_cache():
    cache = built("cache", "build", 200)
    disk = Disk(0, LOGS, item("cache", "home/huggingface", 500), cache, IMAGE, *PRECIOUS)
    asyncio.run(disk.cleaner.clean())
    assert disk.deleted == [IMAGE, cache]


@pytest.mark.parametrize(
    ("free", "is_windows_drive", "going"),
    [(800, True, []), (600, True, ["1"]), (200, True, ["1", "2", "build"]), (200, False, [])],
)
@pytest.mark.limits("WSL_BUILDS_PERCENT")
def test_builds_get_a_share_of_a_windows_drive_that_has_room(free, is_windows_drive, going):
    images = (built("image", name, 40, used_ms=int(name)) for name in "321")
    busy = built("image", "busy", 10, kept_for="job 7")
    disk = Disk(free, built("cache", "build", 50), *images, busy, IMAGE, LOGS, *PRECIOUS)
    usage = DiskUsage(1000 - free, 1000, is_windows_drive=is_windows_drive)
    cleaner = DiskCleaner(SystemClock(), lambda: Disks(usage, is_shared=True), [])
    cleaner.builders = [disk]
    asyncio.run(cleaner.trim_builds())
    assert [each.name for each in disk.deleted] == going


def test_a_build_of_an_earlier_release_counts_even_after_its_image_has_gone(tmp_path):
    (images := tmp_path / "images").mkdir()
    (images / "1").write_text("busybox:latest")
    assert not BuildCache(None, images).built_ms()
    (images / "2").write_text(BuildKeys().image)
    assert BuildCache(None, images).built_ms()
    (images / "2").unlink()
    assert BuildCache(None, images).built_ms()
