"""The files of attempts on a node that is short of file sets, threads or disk space."""

import asyncio
import os
import threading
from functools import partial

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core.files.listing import FileEntry, digest_of
from actors.core.files.references import put_times
from actors.core.files.times import encode_times
from actors.core.files.work_port import ARCHIVE, FOR_WORKER
from actors.core.job.kept_files.artifacts import Collected
from actors.core.python.variables import GUARDED_FILES
from actors.core.store.txn import Txn
from actors.execution.inputs import file_errors
from actors.folders.archives import TAR_END, tar_header
from actors.folders.packing import Packed, pack
from actors.folders.walking import walk
from actors.model import keys
from actors.model.codec import encode
from actors.model.job_files import Artifacts, Changes, FileSource
from actors.model.spec import Checkpoint, JobSpec, Placement
from tests.support.small_disk import shrink_disk
from tests.support.tables import table
from tests.support.waiting import eventually
from tests.unit.files.nodes import MIB, cluster, damage, on_loop, pass_time
from tests.unit.files.working_directories import LEAVES, UPLOADS, attempt, bench
from tests.unit.retention.records import artifact_record, used_by


def needing(**source):
    return JobSpec(name="j", type="command", files=(FileSource(**source),))


def repeated(path, data, times):
    return FileEntry(path, "file", len(data) * times, (digest_of(data),) * times)


# -- damage


@pytest.mark.slow
@pytest.mark.limits("FILE_REREAD_BYTES", "FILE_REREAD_FILES")
@pytest.mark.parametrize("limit", ["FILE_REREAD_BYTES", "FILE_REREAD_FILES"])
@on_loop
async def test_one_upload_repairs_a_large_set_after_a_job_has_found_damage(
    tmp_path, monkeypatch, limit
):
    monkeypatch.setattr(limits, limit, 1)
    (folder := tmp_path / "sent").mkdir()
    for name in "ab":
        (folder / name).write_text(name * 100_000)
    packed = pack(walk(folder))
    spec = needing(set=packed.summary.digest)
    async with bench(tmp_path) as it:
        await it.node.upload(packed)
        for entry in packed.entries:
            damage(it.node, *entry.chunks)
        assert await it.node.upload(packed) == 0, "a large set isn't read again"
        problem = await it.prepare(0, spec)
        assert "no node has an intact copy" in problem
        assert "Upload the files again" in problem
        await it.node.upload(packed)
        assert await it.prepare(1, spec) == ""


@on_loop
async def test_a_listing_that_is_lost_here_is_fetched_again():
    async with cluster(2) as (node, _):
        await node.upload(packed := Packed([FileEntry("empty")], [], {}))
        with node.files.store._locked() as db, db:
            db.execute("UPDATE small SET data = x'00'")
        entries = await node.files.fetch_entries(packed.summary.digest, is_sent=False)
        assert entries == packed.entries


# -- the tasks of a fan-out


@on_loop
async def test_attempts_get_the_present_times_of_their_set_and_keep_it_in_use(tmp_path):
    async with bench(tmp_path) as it:
        digest, other = await it.store(FileEntry("a")), await it.store(FileEntry("b"))
        await it.files.fetch_entries(other, is_sent=False)
        for time_ns in (5, 7):
            it.node.commit(put_times(it.node.state, digest, encode_times([time_ns]), 1))
            sent = await it.files.fetch_entries(digest, is_sent=True)
            assert sent == [FileEntry("a", modified_ns=time_ns)]
            assert await it.files.fetch_entries(digest, is_sent=False) == [FileEntry("a")]
        pass_time([it.node], 60)
        await it.files.fetch_entries(digest, is_sent=False)
        used_ms = it.files.store.marked()
        assert used_ms[digest] - used_ms[other] >= 60_000


@on_loop
async def test_a_later_task_reads_no_chunk_but_its_script(tmp_path, monkeypatch):
    async with bench(tmp_path) as it:
        clock, read, chunks = it.node.host.clock, it.files.store.read, []
        monkeypatch.setattr(clock, "now_ms", partial(int, clock.now_ms()))
        digest = await it.store(repeated("script", b"true", 1), data=b"true")
        spec = replace(LEAVES, files=(FileSource(set=digest),))
        await it.run(0, spec)
        monkeypatch.setattr(it.files.store, "read", lambda key: chunks.append(key) or read(key))
        assert (await it.run(1, spec)).artifacts.files == 1
        assert chunks == [digest_of(b"true")]


# -- too many file sets


@pytest.mark.limits(FILE_SETS=2)
@on_loop
async def test_finished_work_waits_until_an_idle_set_has_made_room(tmp_path, monkeypatch, caplog):
    monkeypatch.setattr(file_errors, "_BUSY_PAUSE_S", 0.01)
    async with bench(tmp_path) as it:
        oldest = (await it.run(0)).artifacts.set
        it.node.refer(used := (await it.run(1)).artifacts.set, sent=False)
        collecting = asyncio.ensure_future(it.run(2))
        downloading = asyncio.ensure_future(it.prepare(3, needing(url="https://host/a")))
        await eventually(lambda: collecting.done() or caplog.text.count("(FILE_SETS)") == 2)
        assert not collecting.done() and not downloading.done()
        downloading.cancel()
        pass_time([it.node], limits.FILE_PIN_S)
        it.node.open_session()  # wakes the controller, whose timer knows nothing of the jump
        assert (await collecting).problem == ""
        assert (it.node.holders(oldest), it.node.holders(used)) == (set(), {"n1"})


@pytest.mark.limits(FILE_SETS=1, FILE_BUSY_WAIT_S=0)
@on_loop
async def test_the_wait_for_room_among_the_sets_ends(tmp_path):
    async with bench(tmp_path) as it:
        await it.run(0)
        problem = (await it.run(1)).problem
        assert "already has 1 file sets (FILE_SETS)" in problem
        assert "FILE_BUSY_WAIT_S" in problem
        assert problem.endswith("`jobctl job download a` gets them from its node")
        assert (it.directories.path(attempt(1)) / "files/out").read_text() == "1"
        pass_time([it.node], limits.FILE_PIN_S)
        it.node.open_session()  # wakes the controller
        await eventually(lambda: not it.node.state.count("fileset"))
        assert (await it.run(2)).artifacts.files == 1


# -- artifacts that a job supervisor copies


@on_loop
async def test_the_archive_from_a_pool_is_looked_for_in_a_thread(tmp_path, monkeypatch):
    spec = replace(LEAVES, placement=replace(LEAVES.placement, pool="p"))
    async with bench(tmp_path) as it:
        threads, has_archive = [], it.directories.has_archive

        def watched(name):
            threads.append(threading.current_thread())
            return has_archive(name)

        monkeypatch.setattr(it.directories, "has_archive", watched)
        collect = partial(
            it.service.artifacts.collect,
            attempt(0),
            spec,
            True,
            it.files,
            is_stopping=lambda: False,
        )
        assert await it.prepare(0, spec) == ""
        assert await collect() == Collected()
        archive = it.directories.path(attempt(0)) / ARCHIVE
        archive.write_bytes(tar_header(FileEntry("out")) + TAR_END)
        assert (await collect()).artifacts.files == 1
        assert threads and threading.current_thread() not in threads


# -- slow transfers


@pytest.mark.slow
@pytest.mark.limits("FILE_DOWNLOADS", "FILE_THREADS")
@on_loop
async def test_slow_downloads_delay_only_other_downloads(tmp_path):
    async with bench(tmp_path) as it:
        specs = [needing(url=f"https://host/{number}") for number in range(17)]
        slow = asyncio.gather(*(it.prepare(number, spec) for number, spec in enumerate(specs, 1)))
        await eventually(lambda: len(it.network.waiting) >= limits.FILE_DOWNLOADS)
        assert (await it.run(0)).artifacts.files == 1
        assert await it.prepare(99, UPLOADS) == ""
        await it.service.discard(attempt(0), False, it.files)
        assert len(it.network.waiting) == limits.FILE_DOWNLOADS
        it.network.is_open.set()
        assert set(await slow) == {""}


@pytest.mark.slow
@pytest.mark.limits("FILE_UPLOADS")
@on_loop
async def test_slow_uploads_delay_only_other_uploads(tmp_path):
    async with bench(tmp_path) as it:
        slow = asyncio.gather(*(it.run(number, UPLOADS) for number in range(1, 18)))
        await eventually(lambda: len(it.files.holdings.marked) == 17)
        assert (await it.run(0)).artifacts.files == 1
        assert await it.prepare(99, UPLOADS) == ""
        await eventually(lambda: len(it.network.waiting) == limits.FILE_UPLOADS)
        it.network.is_open.set()
        assert {each.problem for each in await slow} == {""}


# -- a small disk


@pytest.mark.slow
@pytest.mark.limits("DISK_PERCENT")
@on_loop
async def test_files_that_would_fill_the_disk_are_refused_before_any_is_written(
    tmp_path, monkeypatch
):
    async with bench(tmp_path) as it:
        digest = await it.store(repeated("zeros", bytes(MIB), 10), data=bytes(MIB))
        seen = shrink_disk(monkeypatch, tmp_path, 10 * MIB)
        problem = await it.prepare(0, needing(set=digest))
        assert "another 10.0 MiB" in problem and "min_free" in problem
        assert max(seen) == 0
        shrink_disk(monkeypatch, tmp_path, 20 * MIB)
        assert await it.prepare(1, needing(set=digest)) == ""


@pytest.mark.slow
@on_loop
async def test_spare_sets_make_room_for_a_working_directory(tmp_path, monkeypatch):
    async with bench(tmp_path) as it:
        spare = await it.store(repeated("a", b"a" * MIB, 1), data=b"a" * MIB)
        pass_time([it.node], limits.FILE_PIN_S + 1)
        digest = await it.store(repeated("zeros", bytes(MIB), 8), data=bytes(MIB))
        shrink_disk(monkeypatch, it.files.store._directory / "chunks", 10 * MIB)
        assert await it.prepare(0, needing(set=digest)) == ""
        assert not it.node.holders(spare)


@on_loop
async def test_a_spare_dataset_is_not_evicted_to_make_room_for_its_own_tree(tmp_path, monkeypatch):
    async with bench(tmp_path) as it:
        digest = await it.store(repeated("zeros", bytes(MIB), 9), data=bytes(MIB))
        pass_time([it.node], limits.FILE_PIN_S + 1)
        shrink_disk(monkeypatch, it.files.store._directory / "chunks", 10 * MIB)
        assert "min_free" in await it.prepare(0, needing(dataset="photos", set=digest))
        assert it.node.holders(digest)


# -- cancelling


@pytest.mark.slow
@pytest.mark.parametrize("step", ["fill", "collect", "discard"])
@on_loop
async def test_work_on_many_empty_files_stops_when_it_is_cancelled(tmp_path, monkeypatch, step):
    async with bench(tmp_path) as it:
        digest = await it.store(*(FileEntry(f"out/{number}/a") for number in range(50)))
        spec = JobSpec(
            name="j", type="command", files=(FileSource(set=digest),), artifacts=LEAVES.artifacts
        )
        if step != "fill":
            await it.prepare(0, spec)
        work, call = {
            "fill": (lambda: it.prepare(0, spec), "mkdir"),
            "collect": (
                lambda: it.service.artifacts.collect(
                    attempt(0), spec, True, it.files, is_stopping=lambda: False
                ),
                "scandir",
            ),
            "discard": (lambda: it.service.discard(attempt(0), False, it.files), "unlink"),
        }[step]
        calls, is_cancelled, original = [], threading.Event(), getattr(os, call)

        def held_at_the_tenth(*arguments, **options):
            calls.append(arguments)
            if len(calls) == 10:
                is_cancelled.wait(60)
            return original(*arguments, **options)

        monkeypatch.setattr(os, call, held_at_the_tenth)
        task = asyncio.ensure_future(work())
        await eventually(lambda: len(calls) == 10)
        task.cancel()
        await asyncio.sleep(0)
        is_cancelled.set()
        await asyncio.wait([task])
        assert len(calls) < 15


@on_loop
async def test_an_internal_error_is_logged_without_the_names_of_a_job_s_files(tmp_path, caplog):
    name = "a-secret-value"

    def pack_directory(*_):
        raise ValueError(name)

    async with bench(tmp_path) as it:
        it.directories.pack_directory = pack_directory
        assert "an internal error" in (await it.run(0)).problem
    assert "ValueError" in caplog.text and "in pack_directory" in caplog.text
    assert name not in caplog.text


@on_loop
async def test_only_aged_artifacts_make_way_for_a_cache(tmp_path):
    async with bench(tmp_path) as it:
        sets = [await it.store(FileEntry(name)) for name in ("aged", "young")]
        pass_time([it.node], 2 * limits.FILE_PIN_S)
        for digest, created_ms in zip(sets, (1, it.node.host.clock.now_ms()), strict=True):
            key, record = (
                keys.artifacts(digest[:4], 0),
                artifact_record(set=digest, created_ms=created_ms),
            )
            records = {key: record} | used_by(key, digest)
            it.node.commit(Txn((), tuple((key, encode(each)) for key, each in records.items())))
        assert await it.files.holdings._aged_sets() == sets[:1]


# -- what a process or a container is given


@on_loop
async def test_a_new_worker_gets_its_files_and_the_list_that_guards_them(tmp_path):
    async with bench(tmp_path) as it:
        sent = FileSource(set=await it.store(repeated("a", b"sent", 1), data=b"sent"))
        spec = JobSpec(name="j", type="python", backend={"function": "run"}, files=(sent,))
        await it.service.prepare_worker(attempt(0), spec, it.files)
        top = it.directories.path(attempt(0)) / FOR_WORKER
        assert (top / "a").read_text() == "sent" and (top / GUARDED_FILES).exists()


RESUMABLE = {"checkpoint": Checkpoint(folder=True)}
VOLUME = Artifacts((), changes=(Changes("/out", "out"),))


@table(
    {
        "no files": ({}, None),
        "a resumable job has its folder mounted": (RESUMABLE, None),
        "it starts in that folder": (RESUMABLE | {"files": (FileSource(set="a"),)}, ((), ())),
        "its folder travels to a pool": (RESUMABLE | {"placement": Placement(pool="p")}, ((), ())),
        "a file at an absolute path": ({"files": (FileSource(set="a", target="/in"),)}, ((), ())),
        "a result outside its folder": (
            RESUMABLE | {"artifacts": Artifacts(("/model",))},
            (("/model",), ()),
        ),
        "a relative volume": (RESUMABLE | {"artifacts": VOLUME}, ((), (("/out", "out"),))),
    }
)
@on_loop
async def test_what_is_copied_out_of_a_container(fields, copied, tmp_path):
    async with bench(tmp_path) as it:
        work = it.service._work_of(tmp_path, JobSpec(name="j", type="container", **fields))
    assert (work and (work.artifacts, work.changes)) == copied
