"""Which folders a node keeps, and how it reads them without storing a chunk."""

import asyncio
import io
import random
import subprocess
import tarfile
import threading
import time
from contextlib import asynccontextmanager

import pytest
from msgspec.structs import replace

from actors.backends.job_folders.kept import protect_folder
from actors.core.files.kept import Selection, job_folder
from actors.core.files.listing import FileEntry, digest_of
from actors.core.files.patterns import Patterns
from actors.core.job import accept
from actors.core.job.files.leftovers import UNWRITTEN
from actors.core.job.finish import Ending
from actors.core.store.txn import Txn
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.core.worth import for_room
from actors.errors import Busy, Corrupt, InvalidInput, NotFound
from actors.execution.folder_service import readings as folder_readings
from actors.files.messages import ReadChunks
from actors.folders import in_place
from actors.folders.in_place import ArchiveInPlace, FolderInPlace
from actors.model import keys
from actors.model.codec import encode
from actors.model.ids import make_id
from actors.model.job import Job
from actors.model.job_files import ArtifactRecord, FileSource
from actors.model.leftovers import SkippedCache
from actors.model.spec import Checkpoint, JobSpec
from tests.unit.files.nodes import MIB, cluster, on_loop, pass_time
from tests.unit.files.working_directories import LEAVES, Bench

HOUR_S = 3600


def go_on(*_):
    pass


@asynccontextmanager
async def bench_in(directory):
    async with cluster(1) as (node,):
        yield Bench(node, directory)


def stay_awake(nodes, seconds):
    """Move the monotonic clocks forward, together with the wall clocks."""
    pass_time(nodes, seconds)
    for clock in (node.host.clock for node in nodes):
        clock.monotonic_s = lambda before=clock.monotonic_s: before() + seconds


async def fail(bench, job, task=0, is_uncollected=False):
    """Let an attempt leave a file and end, as its slot does."""
    attempt = keys.attempt(job, task, 1)
    bench.directories.fill(attempt, [], None, bytes)
    (bench.directories.path(attempt) / "files/out").write_text(job)
    pass_time([bench.node], 1)
    await bench.kept.keep(attempt, is_uncollected)
    await bench.kept.settle(attempt, is_uncollected)
    return attempt


@pytest.mark.slow
@pytest.mark.limits(KEPT_FOLDERS=3)
@on_loop
async def test_the_job_with_the_most_folders_loses_its_oldest(tmp_path):
    async with bench_in(tmp_path) as bench:
        spared = [await fail(bench, "model", is_uncollected=True), await fail(bench, "training")]
        tasks = [await fail(bench, "many", task) for task in range(5)]
        assert set(bench.directories.folders()) == {*spared, *tasks[-2:]}


@pytest.mark.slow
@pytest.mark.limits(KEPT_FOLDERS=3)
@on_loop
async def test_a_schedule_that_keeps_failing_displaces_only_its_own_folders(tmp_path):
    async with bench_in(tmp_path) as bench:
        record = encode(
            Job(name="ping", type="command", submitted_ms=1, state="failed", since_ms=1)
        )
        bench.node.commit(Txn((), tuple((keys.job(job), record) for job in "abcd")))
        training, *pings = [await fail(bench, job) for job in ("training", *"abcd")]
        assert set(bench.directories.folders()) == {training, *pings[-2:]}


@pytest.mark.slow
@pytest.mark.limits(KEPT_FOLDERS=30)
@on_loop
async def test_a_node_with_many_folders_exceeds_its_limit_by_few_until_the_next_sweep(tmp_path):
    async with bench_in(tmp_path) as bench:
        counts = []
        for task in range(40):
            await fail(bench, "many", task)
            counts.append(len(bench.directories.folders()))
        assert set(counts[30:]) == {30, 31}
        await bench.kept.sweep()
        assert len(bench.directories.folders()) == 30


@pytest.mark.limits("UNCOLLECTED_KEEP_S")
@on_loop
async def test_a_machine_that_sleeps_past_the_deadline_keeps_the_folder_for_a_day(tmp_path):
    async with bench_in(tmp_path) as bench:
        model = await fail(bench, "model", is_uncollected=True)
        for passing, hours, left in ((pass_time, 60, [model]), (stay_awake, 25, [])):
            passing([bench.node], hours * HOUR_S)
            await bench.kept.sweep()
            assert bench.directories.folders() == left


@pytest.mark.slow
@on_loop
async def test_the_time_that_a_machine_is_switched_off_does_not_count(tmp_path):
    async with bench_in(tmp_path) as bench:
        both = {await fail(bench, "model", is_uncollected=True), await fail(bench, "failed")}
        for off_hours, left in ((60, both), (14, both), (14, set())):
            pass_time([bench.node], off_hours * HOUR_S)
            kept = Bench(bench.node, tmp_path).kept
            (model,) = await kept.of_job("model")
            assert model.until_ms > bench.node.host.clock.now_ms()
            for _ in range(2):
                stay_awake([bench.node], 5 * HOUR_S)
                await kept.sweep()
            assert set(bench.directories.folders()) == left


@on_loop
async def test_a_restart_after_a_long_sleep_keeps_the_folder(tmp_path):
    async with bench_in(tmp_path) as bench:
        model = await fail(bench, "model", is_uncollected=True)
        pass_time([bench.node], 60 * HOUR_S)
        await bench.kept.sweep()
        await Bench(bench.node, tmp_path).kept.sweep()
        assert bench.directories.folders() == [model]


@on_loop
async def test_a_restart_keeps_the_deadline_and_a_crash_gets_a_day(tmp_path):
    async with bench_in(tmp_path) as bench:
        failed, crashed = await fail(bench, "failed"), keys.attempt("crashed", 0, 1)
        bench.directories.describe(crashed, [])
        (partial_archive := bench.directories.path(crashed) / "artifacts.tar.part").touch()
        for hours, left in ((23, {failed, crashed}), (2, {crashed}), (23, set())):
            restarted = Bench(bench.node, tmp_path)
            stay_awake([bench.node], hours * HOUR_S)
            await restarted.kept.sweep()
            assert set(bench.directories.folders()) == left
            assert not partial_archive.exists()


@on_loop
async def test_only_a_user_deletes_the_folders_that_a_restored_cluster_does_not_know(tmp_path):
    async with bench_in(tmp_path) as bench:
        failed, unrecorded = await fail(bench, "failed"), keys.attempt("unrecorded", 0, 1)
        bench.directories.describe(unrecorded, [])
        for attempt in (failed, unrecorded, keys.attempt("gone", 0, 1)):
            protect_folder(bench.directories, attempt, bench.node.host.clock.now_ms())
        for _ in range(3):
            stay_awake([bench.node], 25 * HOUR_S)
            await bench.kept.sweep()
        items = await bench.kept.items()
        assert len(items) == 2 and not await bench.kept.results()
        for item in items:
            await bench.kept.delete(item, 0)
        assert not bench.directories.folders()


@on_loop
async def test_cleaning_spares_uncollected_artifacts_and_folders_that_are_being_read(tmp_path):
    async with bench_in(tmp_path) as bench:
        await fail(bench, "failed")
        await fail(bench, "model", is_uncollected=True)
        read = await fail(bench, "read")
        await bench.kept.readings.describe(Selection(read, (".",)))
        items = {item.name: item for item in await bench.kept.items()}
        assert [e.name for e in for_room([e.result for e in items.values()], 0, MIB)] == ["failed"]
        await bench.kept.delete(items["model"], 0)
        assert len(bench.directories.folders()) == 2
        stay_awake([bench.node], 25 * HOUR_S)
        await bench.kept.readings.describe(Selection(read, (".",)))
        await bench.kept.sweep()
        assert bench.directories.folders() == [read]


@pytest.mark.parametrize(
    "named", [pytest.param([], marks=pytest.mark.limits(LEFT_FILES_SEARCH_S=0)), [("model",)]]
)
@on_loop
async def test_long_work_leaves_its_files_for_a_day_even_if_it_cannot_name_them(tmp_path, named):
    async with bench_in(tmp_path) as bench:
        bench.directories.fill(attempt := keys.attempt("long", 0, 1), [], None, bytes)
        (bench.directories.path(attempt) / "files/model").touch()
        exit_ = ExitRecord(reason="exit", code=0, started_ms=1, ended_ms=60_001)
        left = await bench.folders.leave(attempt, LEAVES, exit_, Ending("succeeded", "exit"))
        assert [each.paths for each in left.files] == named
        await bench.kept.settle(attempt, False)
        for hours, folders in ((23, [attempt]), (2, [])):
            stay_awake([bench.node], hours * HOUR_S)
            await bench.kept.sweep()
            assert bench.directories.folders() == folders


@pytest.mark.parametrize(
    ("others", "stays"),
    [
        ([], False),
        (["model"], True),
        pytest.param([], True, marks=pytest.mark.limits(CACHE_SEARCH_S=0)),
    ],
)
@on_loop
async def test_a_cache_is_no_reason_to_keep_a_folder(tmp_path, others, stays):
    async with bench_in(tmp_path) as bench:
        bench.directories.fill(attempt := keys.attempt("long", 0, 1), [], None, bytes)
        top = bench.directories.path(attempt) / "files"
        (top / "hf/models--a/refs").mkdir(parents=True)
        for path in ("hf/CACHEDIR.TAG", "hf/models--a/refs/1", "hf/models--a/refs/2", *others):
            (top / path).write_text("12345")
        exit_ = ExitRecord(reason="exit", code=0, started_ms=1, ended_ms=60_001)
        spec = JobSpec(name="j", type="command")
        left = await bench.folders.leave(attempt, spec, exit_, Ending("succeeded", "exit"))
        await bench.kept.settle(attempt, False)
        assert top.exists() == stays
        assert [path for each in left.files for path in each.paths] == others
        is_found = bool(others) or not stays
        assert left.caches == ((SkippedCache("hf", 15),) if is_found else ())
        assert (top / "hf").exists() != is_found
        assert all((top / path).exists() for path in others)


@pytest.mark.parametrize(
    ("script", "warnings"),
    [
        ("echo 1 >out", ()),
        ("touch out", ()),
        ("ln -s sent out", ()),
        ("ln -s sent other", (UNWRITTEN,)),
    ],
)
@on_loop
async def test_only_a_written_artifact_counts_as_a_result(tmp_path, script, warnings):
    async with bench_in(tmp_path) as bench:
        bench.directories.fill(attempt := keys.attempt("a", 0, 1), [FileEntry("sent")], None, bytes)
        top = bench.directories.path(attempt) / "files"
        subprocess.run(["sh", "-c", script], cwd=top, check=True)
        spec = replace(LEAVES, files=(FileSource(set="0" * 64),))
        exit_ = ExitRecord(reason="exit", code=0, started_ms=1, ended_ms=2)
        record = ArtifactRecord(set="1" * 64, files=1, size_bytes=1)
        ending = Ending("succeeded", "exit", artifacts=record)
        assert (await bench.folders.leave(attempt, spec, exit_, ending)).warnings == warnings


@on_loop
async def test_a_model_beside_a_cache_stays_although_the_node_is_in_a_hidden_folder(tmp_path):
    (data := tmp_path / ".local").mkdir()
    async with bench_in(data) as bench:
        bench.directories.fill(attempt := keys.attempt("long", 0, 1), [], None, bytes)
        models = bench.directories.path(attempt) / "files/models"
        for path in ("CACHEDIR.TAG", "models--a/refs/main", "tuned/weights"):
            (models / path).parent.mkdir(parents=True, exist_ok=True)
            (models / path).write_text("12345")
        exit_ = ExitRecord(reason="exit", code=0, started_ms=1, ended_ms=60_001)
        spec = JobSpec(name="j", type="command")
        left = await bench.folders.leave(attempt, spec, exit_, Ending("succeeded", "exit"))
        await bench.kept.settle(attempt, False)
        assert sorted(path.name for path in models.iterdir()) == ["CACHEDIR.TAG", "tuned"]
        assert left.caches == (SkippedCache("models/models--a", 5),)


@on_loop
async def test_a_resumable_job_is_read_from_its_job_folder_before_its_attempt_is_cleaned_up(
    tmp_path,
):
    async with bench_in(tmp_path) as bench:
        job_id = make_id(1, 1)
        spec = JobSpec(name="j", type="command", checkpoint=Checkpoint(folder=True))
        bench.node.commit(
            accept(bench.node.state, spec, job_id, now_ms=1, principal="", body_hash="")
        )
        bench.directories.fill(attempt := keys.attempt(job_id, 0, 1), [], None, bytes)
        (bench.directories.path(shared := job_folder(job_id, 0)) / "files/a").mkdir(parents=True)
        assert (await bench.kept.locate(Selection(attempt, (".",)))).attempt == shared


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["kept", "left", "uncollected"])
@pytest.mark.parametrize("work", ["", "-work-60000-bytes-9-by-"])
@on_loop
async def test_a_marker_of_0_5_0_keeps_its_folder_at_least_as_long(tmp_path, kind, work):
    async with bench_in(tmp_path) as bench:
        now_ms = bench.node.host.clock.now_ms()
        record = Job(name="a", type="command", submitted_ms=1, state="failed", since_ms=1)
        bench.node.commit(Txn((), ((keys.job("a"), encode(record)),)))
        bench.directories.fill(attempt := keys.attempt("a", 0, 1), [], None, bytes)
        marker = f"{kind}-seen-{now_ms}-until-{now_ms + 24 * HOUR_S * 1000}{work}"
        (bench.directories.path(attempt) / marker).touch()
        for seconds, stays in ((24 * HOUR_S - 60, True), (120, bool(work))):
            stay_awake([bench.node], seconds)
            await bench.kept.sweep()
            assert bench.directories.folders() == [attempt] * stays


@on_loop
async def test_a_checkpoint_that_0_4_0_has_protected_stays_until_it_is_pruned(tmp_path):
    (old := tmp_path / "checkpoints" / make_id(1, 1) / "0").mkdir(parents=True)
    old.with_name("protected").touch()
    async with bench_in(tmp_path) as bench:
        for _ in range(2):
            stay_awake([bench.node], 25 * HOUR_S)
            await bench.kept.sweep()
        (item,) = await bench.kept.items()
        assert item.kind == "checkpoint" and not await bench.kept.results()
        await bench.kept.delete(item, 0)
        assert not old.parent.exists() and not bench.directories.folders()


@pytest.mark.limits(FOLDER_READINGS=1)
@on_loop
async def test_requests_do_not_wait_for_the_hashing_of_a_large_folder(tmp_path, monkeypatch):
    (top := tmp_path / "top").mkdir()
    (top / "a").write_bytes(b"data")
    may_finish = threading.Event()

    def open_slowly(selection, progress):
        may_finish.wait(60)
        return FolderInPlace(top, Patterns(selection.patterns), progress)

    first, second = (Selection(keys.attempt(job, 0, 1), (".",)) for job in "ab")
    asked = ReadChunks((digest_of(b"data"),), MIB)
    async with cluster(1) as (node,):
        readings = folder_readings.FolderReadings(open_slowly, node.files.threads, node.host.clock)
        monkeypatch.setattr(folder_readings, "_ANSWER_S", 0.01)
        assert (await readings.describe(first)).summary is None
        with pytest.raises(Busy, match="still reading"):
            await readings.read(first, asked)
        with pytest.raises(Busy, match="FOLDER_READINGS"):
            await readings.describe(second)
        may_finish.set()
        monkeypatch.setattr(folder_readings, "_ANSWER_S", 60)
        for selection in (first, second, first):  # each makes the node forget the other
            assert (await readings.read(selection, asked)).data == b"data"


@on_loop
async def test_a_request_learns_that_its_folder_was_deleted_during_the_hashing(monkeypatch):
    def open_endlessly(_, progress):
        while True:
            progress(0)
            time.sleep(0.01)

    monkeypatch.setattr(folder_readings, "_ANSWER_S", 60)
    async with cluster(1) as (node,):
        readings = folder_readings.FolderReadings(
            open_endlessly, node.files.threads, node.host.clock
        )
        attempt = keys.attempt("a", 0, 1)
        asyncio.get_running_loop().call_soon(readings.close, attempt)
        with pytest.raises(NotFound, match="deleted"):
            await readings.describe(Selection(attempt, (".",)))


# -- links


@pytest.fixture
def top(tmp_path):
    for folder, text in (("top/in", "own"), ("outside", "private")):
        (tmp_path / folder).mkdir(parents=True)
        (tmp_path / folder / "a").write_text(text)
    return tmp_path / "top"


def contents(folder):
    return {folder.read(chunk, go_on) for entry in folder.packed.entries for chunk in entry.chunks}


def swap_for_a_link(folder, target):
    folder.rename(target.with_name("gone"))
    folder.symlink_to(target)


@pytest.mark.parametrize("pattern", [".", "far", "far/a", "up/*", "hop", "../outside", "**/a"])
def test_no_link_or_pattern_leads_out_of_a_folder(top, pattern):
    for name, target in (("far", top.parent / "outside"), ("up", "../outside"), ("hop", "far/a")):
        (top / name).symlink_to(target)
    assert contents(FolderInPlace(top, Patterns([pattern, "in"]), go_on)) == {b"own"}


def test_a_link_in_place_of_the_folder_itself_is_not_followed(top):
    swap_for_a_link(top, top.parent / "outside")
    assert not FolderInPlace(top, Patterns(["."]), go_on).packed.entries


def test_a_link_that_appears_during_the_walk_is_not_followed(top):
    def progress(_):
        if not (top / "in").is_symlink():
            swap_for_a_link(top / "in", top.parent / "outside")

    assert not contents(FolderInPlace(top, Patterns(["."]), progress))


def test_a_link_that_appears_after_the_walk_is_not_followed(top):
    folder = FolderInPlace(top, Patterns(["."]), go_on)
    swap_for_a_link(top / "in", top.parent / "outside")
    with pytest.raises(InvalidInput, match="changed"):
        contents(folder)


# -- archives


class Archive:
    def __init__(self, **files):
        self.opened = 0
        self.files = files

    def open(self):
        self.opened += 1
        data = io.BytesIO()
        with tarfile.open(fileobj=data, mode="w") as tar:
            for name, content in self.files.items():
                member = tarfile.TarInfo(f"./{name}")
                member.size = len(content)
                tar.addfile(member, io.BytesIO(content))
        return io.BytesIO(data.getvalue())


@pytest.mark.slow
def test_an_archive_is_read_once_more_unless_a_request_goes_far_back(monkeypatch):
    monkeypatch.setattr(in_place, "_RECENT_BYTES", 2 * MIB)
    archive = Archive(other=b"x", model=random.Random(1).randbytes(5 * MIB))
    folder = ArchiveInPlace(archive.open, Patterns(["model"]), go_on)
    (entry,) = folder.packed.entries
    steps = iter([True, True])

    def interrupt():
        if not next(steps, False):
            raise Busy("later")

    with pytest.raises(Busy):
        folder.read(entry.chunks[1], interrupt)
    for index, opened in ((1, 2), (0, 2), (2, 2), (4, 2), (3, 2), (0, 3)):
        assert (
            folder.read(entry.chunks[index], go_on) == archive.files["model"][index * MIB :][:MIB]
        )
        assert archive.opened == opened
    with pytest.raises(NotFound):
        folder.read(digest_of(b"x"), go_on)


@pytest.mark.parametrize("later", [{"a": b"2"}, {"b": b"1"}])
def test_an_archive_that_has_changed_is_not_served(later):
    archive = Archive(a=b"1")
    folder = ArchiveInPlace(archive.open, Patterns(["."]), go_on)
    archive.files = later
    with pytest.raises(Corrupt, match="changed"):
        contents(folder)
