"""File sets on nodes with real chunk stores: uploads, transfers, durability, room and damage."""

import asyncio
import errno
import io
import random
import shutil
import tarfile
import threading
from contextlib import closing

import pytest
from msgspec.structs import replace

from actors import addresses, limits
from actors.backends.chunk_store import DiskChunks, store
from actors.core.disk.usage import DiskUsage
from actors.core.files import references
from actors.core.files.bundle import bundle
from actors.core.files.listing import FileEntry, digest_of
from actors.core.files.times import encode_times
from actors.core.store.txn import Txn
from actors.errors import (
    Cancelled,
    Conflict,
    Corrupt,
    InvalidInput,
    NodeUnreachable,
    NoQuorum,
    NotFound,
    ReadOnly,
    TooLarge,
)
from actors.files import peer_chunks
from actors.files.keeper import RunFileTask
from actors.files.messages import ChunkData
from actors.files.spare_sets import SpareSets
from actors.folders.archives import tar_pieces, tar_size
from actors.folders.packing import Packed, pack
from actors.folders.unpacking import unpack
from actors.folders.walking import walk
from actors.model import keys
from tests.support.waiting import eventually
from tests.unit.files.nodes import MIB, cluster, damage, on_loop, pass_time, upkeep

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def short_pauses(monkeypatch):
    monkeypatch.setattr(peer_chunks, "_AGAIN_S", 0.01)


@pytest.fixture
def make(tmp_path):
    """Make a folder with one large file and some small ones, and return its set."""

    def make(seed=0, large_bytes=3 * MIB + 5, small=20):
        rng, folder = random.Random(seed), tmp_path / f"folder{seed}"
        folder.mkdir(exist_ok=True)
        (folder / "large").write_bytes(rng.randbytes(large_bytes))
        for number in range(small):
            (folder / f"small{number}").write_bytes(rng.randbytes(500))
        return pack(walk(folder))

    return make


def limit_disk(node, budget_bytes):
    total = budget_bytes * 100 // limits.FILES_DISK_PERCENT
    node.files.store._disk = lambda _: DiskUsage(0, total)


async def unpacked(node, packed, directory):
    await node.files.fetch(packed.summary.digest)
    unpack(await node.files.entries(packed.summary.digest), directory, node.files.store.read)
    return pack(walk(directory)).summary


# -- uploads


@on_loop
async def test_an_upload_resumes_and_a_second_one_sends_only_the_change(make, tmp_path):
    async with cluster(1) as (node,):
        packed = make(small=2000)
        first = await node.upload(packed, at_most=3)
        assert first > MIB
        assert first + await node.upload(packed) < packed.summary.size_bytes + 300_000
        assert await node.upload(packed) == 0
        (tmp_path / "folder0/small7").write_text("changed")
        changed = pack(walk(tmp_path / "folder0"))
        assert 0 < await node.upload(changed) < 60_000
        assert await unpacked(node, changed, tmp_path / "out") == changed.summary


@on_loop
async def test_a_set_can_be_named_only_once_it_is_stored(make):
    async with cluster() as (node, *_):
        packed = make()
        await node.upload(packed, at_most=2)
        with pytest.raises(NotFound, match="there is no file set"):
            node.refer(packed.summary.digest)
        await node.upload(packed)
        node.refer(packed.summary.digest)


@on_loop
async def test_a_first_request_stores_only_what_its_set_lacks():
    async with cluster(1) as (node,):
        packed = Packed([FileEntry("a", "file", 1, (digest_of(b"x"),))], [], {})
        own = [(digest_of(b"x"), b"x"), *packed.listing.items()]

        async def send(times):
            body = bundle([*own, *((digest_of(data), data) for data in (b"stray", times))])
            query = (("times", digest_of(times)),)
            asked = node.ask("send_file_set", body, digest=packed.summary.digest, query=query)
            return (await asked).value

        state = await send(times := encode_times([5]))
        assert (state.state, state.times) == ("stored", digest_of(times))
        assert state.added_bytes == len(bundle(own))
        assert (await send(encode_times([6]))).added_bytes == 0
        assert (await node.files.fetch_entries(state.set, is_sent=True))[0].modified_ns == 6
        with pytest.raises(NotFound):
            node.files.store.read(digest_of(b"stray"))
        with pytest.raises(TooLarge, match="FILE_TIMES_BYTES"):
            await send(times.ljust(limits.FILE_TIMES_BYTES + 1))


@on_loop
async def test_wrong_and_unwanted_chunks_and_false_listings_are_rejected(make):
    async with cluster(1) as (node,):
        digest = make().summary.digest
        with pytest.raises(InvalidInput, match="doesn't match"):
            await node.ask("add_chunks", bundle([(digest, b"x")]), digest=digest)
        with pytest.raises(Conflict, match="hasn't asked"):
            await node.ask("add_chunks", bundle([(digest_of(b"x"), b"x")]), digest=digest)
        with pytest.raises(InvalidInput, match="hexadecimal"):
            await node.ask("put_file_set", digest="../x")
        lying = Packed([FileEntry("a", "file", 9, (digest_of(b"x"),))], [], {})
        lying.listing[digest_of(b"x")] = b"x"
        with pytest.raises(InvalidInput, match="don't match its size"):
            await node.upload(lying)
        await node.files.holdings.sweep()
        assert node.used_bytes() == 0


@on_loop
async def test_an_archive_becomes_the_same_set_and_a_broken_one_leaves_nothing(make):
    async with cluster(1) as (node,):
        packed = make(large_bytes=6 * MIB)
        archive = b"".join(tar_pieces(packed.entries, packed.read))
        with pytest.raises(InvalidInput, match="complete tar"):
            await node.ask("upload_archive", archive[: 5 * MIB])
        assert node.used_bytes() > 0
        await node.files.holdings.sweep()
        assert node.used_bytes() == 0
        assert (await node.ask("upload_archive", archive)).value.set == packed.summary.digest


@on_loop
async def test_a_sweep_returns_only_when_an_earlier_one_has_freed_the_space(make, monkeypatch):
    async with cluster(1) as (node,):
        await node.upload(packed := make(), at_most=1)
        store, has_begun, may_go_on = node.files.store, threading.Event(), threading.Event()
        delete = store._delete_garbage

        def delete_later():
            has_begun.set()
            may_go_on.wait(60)
            delete()

        async def sweep():
            await node.files.holdings.sweep()
            return node.used_bytes()

        await sweep()
        monkeypatch.setattr(store, "_delete_garbage", delete_later)
        store.unpin(packed.summary.digest)
        first = asyncio.ensure_future(sweep())
        await eventually(has_begun.is_set)
        await asyncio.wait([second := asyncio.ensure_future(sweep())], timeout=0.05)
        may_go_on.set()
        assert await asyncio.gather(first, second) == [0, 0]


# -- several nodes


@on_loop
async def test_a_stored_set_is_on_two_of_three_voters_even_if_a_worker_received_it(make, tmp_path):
    async with cluster(3, 1) as (*voters, worker):
        packed = make()
        await worker.upload(packed)
        holders = worker.holders(packed.summary.digest)
        assert len(holders - {worker.name}) == 2
        (other,) = [node for node in voters if node.name not in holders]
        assert await other.upload(packed) == 0
        worker.link.is_cut = next(v for v in voters if v is not other).link.is_cut = True
        assert await unpacked(other, packed, tmp_path / "out") == packed.summary


@on_loop
async def test_a_voter_that_is_away_or_full_is_passed_over_until_too_few_are_left(make):
    async with cluster() as (a, b, c):
        limit_disk(b, MIB)
        await a.upload(first := make(1))
        assert a.holders(first.summary.digest) == {"n1", "n3"}
        c.link.is_cut = True
        sizes = r"need [\d.]+ MiB, but node n2 keeps at most 1\.0 MiB of files, which is their"
        with pytest.raises(TooLarge, match=sizes):
            await a.upload(second := make(2))
        b.link.is_cut = True
        with pytest.raises(NoQuorum):
            await a.upload(second)
        c.link.is_cut = False
        assert await a.upload(second) == 0


@on_loop
async def test_files_are_read_from_a_holder_without_keeping_them(make):
    async with cluster(1, 1) as (voter, worker):
        await voter.upload(packed := make())
        entries = await worker.files.entries(packed.summary.digest)
        data = b"".join([piece async for piece in worker.files.tar(packed.summary.digest, entries)])
        with tarfile.open(fileobj=io.BytesIO(data)) as archive:
            assert len(archive.extractfile("large").read()) == 3 * MIB + 5
        assert (len(data), worker.used_bytes()) == (tar_size(packed.entries), 0)
        voter.link.is_cut = True
        with pytest.raises(NodeUnreachable):
            await worker.files.entries(packed.summary.digest)
        with pytest.raises(NotFound):
            await worker.files.fetch("0" * 64)


@on_loop
async def test_a_fetch_waits_for_its_holder_and_is_shared(make):
    async with cluster(1, 1) as (voter, worker):
        await voter.upload(packed := make())
        voter.link.is_cut, seen = True, []
        digest, size_bytes = packed.summary.digest, packed.summary.size_bytes
        left = asyncio.ensure_future(worker.files.fetch(digest))
        stays = asyncio.ensure_future(worker.files.fetch(digest, lambda *now: seen.append(now)))
        await eventually(lambda: worker.files.others._holders["n1"].failed_s > 0)
        left.cancel()
        voter.link.is_cut = False
        await stays
        assert seen[-1] == (size_bytes, size_bytes)
        assert worker.files.others.received_bytes < size_bytes + 10_000


@on_loop
async def test_a_slow_link_gets_small_requests(make, monkeypatch):
    monkeypatch.setattr(peer_chunks, "_REQUEST_S", 1e-9)
    async with cluster(1, 1) as (voter, worker):
        await voter.upload(packed := make())
        sizes = []
        voter.link.change = lambda answer: sizes.append(len(answer.data)) or answer
        await worker.files.fetch(packed.summary.digest)
        assert max(sizes) == 128 * 1024


@on_loop
async def test_a_holder_that_sends_wrong_bytes_is_passed_over(make, tmp_path):
    async with cluster(2, 1) as (a, _, worker):
        await a.upload(packed := make())
        a.link.change = lambda d: replace(d, data=bytes(len(d.data))) if type(d) is ChunkData else d
        assert await unpacked(worker, packed, tmp_path / "out") == packed.summary


@on_loop
async def test_a_removed_holder_is_replaced(make):
    async with cluster() as nodes:
        await nodes[0].upload(packed := make())
        digest = packed.summary.digest
        nodes[0].refer(digest)
        for node in nodes:
            node.knows(["n2", "n3"], ["n2", "n3"])
        nodes[0].link.is_cut = True
        nodes[1].commit(Txn((), ((keys.node("n1"), None), (keys.session("n1"), None))))
        await eventually(lambda: nodes[1].holders(digest) == {"n2", "n3"})


@on_loop
async def test_a_result_is_copied_to_one_voter_once_it_has_a_reference(make, tmp_path):
    async with cluster(3, 1) as (*_, worker):
        make()
        packed = await worker.files.take(lambda s: pack(walk(tmp_path / "folder0"), store=s), "one")
        worker.refer(packed.summary.digest, sent=False)
        await eventually(lambda: len(worker.holders(packed.summary.digest)) == 2)
        assert worker.stays_awake.is_set()
        worker.files._copied_bytes = MIB
        make(1)
        large = await worker.files.take(lambda s: pack(walk(tmp_path / "folder1"), store=s), "one")
        assert worker.state.get(keys.file_set(large.summary.digest)).record.copies == "none"


@on_loop
async def test_a_worker_stays_awake_while_its_result_waits_for_a_voter(make, tmp_path):
    async with cluster(3, 1) as (*_, worker):
        make()
        worker.link.is_cut = True
        packed = await worker.files.take(lambda s: pack(walk(tmp_path / "folder0"), store=s), "one")
        worker.refer(packed.summary.digest, sent=False)
        await eventually(worker.stays_awake.is_set)


# -- damage


@on_loop
async def test_a_damaged_chunk_is_never_used_and_is_fetched_again(make, tmp_path):
    async with cluster(2) as (a, b):
        await a.upload(packed := make())
        digest, (first, second, third, _) = packed.summary.digest, packed.entries[0].chunks
        a.refer(digest)
        damage(a, first)
        with pytest.raises(Corrupt):
            a.files.store.read(first)
        assert await unpacked(a, packed, tmp_path / "out") == packed.summary
        damage(a, second)
        assert [digest_of(data) async for data in a.files.read(digest, [second])] == [second]
        await upkeep(a)
        await eventually(lambda: a.files.holdings.is_held(digest) and not a.files.fetches)
        assert digest_of(a.files.store.read(second)) == second
        damage(a, third)
        damage(b, third)
        with pytest.raises(Corrupt):
            a.files.store.read(third)
        with pytest.raises(Corrupt, match="no node has an intact copy"):
            await unpacked(a, packed, tmp_path / "again")
        assert 0 < await a.upload(packed) < MIB + 100


@on_loop
@pytest.mark.parametrize("is_changed", [False, True])
async def test_the_first_upload_after_damage_repairs_it(make, tmp_path, is_changed):
    async with cluster(1) as (node,):
        await node.upload(packed := make(small=1))
        for chunk in packed.entries[0].chunks[:2]:
            damage(node, chunk)
        packed = make(small=2) if is_changed else packed
        assert 2 * MIB < await node.upload(packed) < 3 * MIB
        with closing(DiskChunks(node.files.store._directory)) as after_a_crash:
            assert not after_a_crash.missing(packed.summary.digest, 1).digests
        assert await unpacked(node, packed, tmp_path / "out") == packed.summary


@on_loop
async def test_a_holder_whose_directory_was_deleted_copies_its_sets_again(make):
    async with cluster(2) as (a, b):
        await a.upload(packed := make())
        a.refer(packed.summary.digest)
        b.files.store.close()
        shutil.rmtree(b.files.store._directory)
        b.files.holdings.marked.clear()  # as after a restart
        await upkeep(b)
        await eventually(lambda: b.files.holdings.is_held(packed.summary.digest))
        assert b.files.store.missing(packed.summary.digest, 1).digests == []


# -- room and expiry


@on_loop
async def test_a_bundle_is_stored_only_once_there_is_room_for_it(make):
    async with cluster(1) as (node,):
        old, new = make(1), make(2)
        await node.upload(old)
        await node.upload(new, at_most=2)  # the listing
        limit_disk(node, 4 * MIB)
        chunk = new.entries[0].chunks[0]
        body = bundle([(chunk, new.read(chunk))])
        with pytest.raises(ReadOnly, match="has room for only"):
            await node.files.add(new.summary.digest, body)
        pass_time([node], limits.FILE_PIN_S + 1)
        await node.files.holdings.pin(new.summary.digest)
        await node.files.add(new.summary.digest, body)
        assert node.files.store.read(chunk) == new.read(chunk)
        assert not node.holders(old.summary.digest)


@on_loop
@pytest.mark.limits("FILES_DISK_PERCENT", "FILE_PIN_S")
async def test_the_least_recently_used_idle_set_makes_room_and_sets_in_use_stay(make):
    async with cluster(1) as (node,):
        limit_disk(node, 10 * MIB)
        used, old, recent, new, last = (make(seed) for seed in range(5))
        for packed in (used, old, recent):
            await node.upload(packed)
            pass_time([node], 60)
        node.refer(used.summary.digest)
        with pytest.raises(ReadOnly, match="has room for only"):
            await node.upload(new)
        pass_time([node], limits.FILE_PIN_S)
        await node.upload(new)
        kept = [bool(node.holders(each.summary.digest)) for each in (used, old, recent, new)]
        assert kept == [True, False, True, True]
        with node.files.using(recent.summary.digest), pytest.raises(ReadOnly):
            await node.upload(last)


@on_loop
async def test_a_filling_disk_evicts_spare_copies_but_none_that_the_voters_need(make):
    async with cluster(3, 1) as nodes:
        await nodes[0].upload(packed := make())
        digest = packed.summary.digest
        nodes[0].refer(digest)
        for node in nodes:
            await node.files.fetch(digest)
        pass_time(nodes, limits.FILE_PIN_S + 1)
        freed = [await node.files.holdings.evict(MIB) for node in nodes]
        assert [each > 3 * MIB for each in freed] == [True, False, False, True]
        assert nodes[0].holders(digest) == {"n2", "n3"}


@on_loop
async def test_only_sets_that_can_be_evicted_are_listed_as_spare(make):
    async with cluster(1) as (node,):
        sets = SpareSets(node.state, node.files)
        for packed in (make(1), used := make(2)):
            await node.upload(packed)
        node.refer(used.summary.digest)
        assert [item.name for item in await sets.items()] == ["needed", "unused"]
        pass_time([node], limits.FILE_PIN_S + 1)
        spare, needed = await sets.items()
        assert spare.size_bytes // MIB == needed.size_bytes // MIB == 3
        await sets.delete(spare, spare.size_bytes)
        assert [item.name for item in await sets.items()] == ["needed"]


@on_loop
async def test_a_set_outlives_its_last_reference_by_a_day_and_then_leaves_nothing(make):
    async with cluster(1) as (node,):
        await node.upload(packed := make())
        await node.upload(make(1), at_most=3)
        digest, key = packed.summary.digest, keys.file_set(packed.summary.digest)
        node.refer(digest)
        pass_time([node], 2 * limits.FILE_SET_KEEP_S)
        node.commit(Txn((), references.drop(keys.job("j"), [digest])))
        await eventually(lambda: node.state.get(key).record.idle_since_ms)
        await upkeep(node)
        assert packed.summary.size_bytes < node.used_bytes() < packed.summary.size_bytes + 10_000
        pass_time([node], limits.FILE_SET_KEEP_S)
        node.host.cells[addresses.FILE_SETS].actor.rescan()
        node.open_session()  # wakes the controller, whose timer knows nothing of the jump
        await eventually(lambda: not node.files.holdings.marked)
        await upkeep(node)
        assert (node.state.get(key), node.used_bytes()) == (None, 0)
        assert not list(node.files.store._directory.glob("chunks/*/*"))


@on_loop
async def test_a_task_starts_only_after_the_thread_of_its_predecessor_has_stopped():
    async with cluster(1) as (node,):
        steps = []

        def endless(store):
            try:
                while True:
                    store(digest_of(b"x"), b"x")
                    steps[:] = ["running"]
            finally:
                steps.append("stopped")

        asked = node.host.ask(addresses.FILES, RunFileTask("t", lambda files: files.take(endless)))
        await eventually(lambda: steps)

        async def last_step(_):
            return steps[-1]

        node.host.tell(addresses.FILES, RunFileTask("t", last_step))
        assert await node.host.ask(addresses.FILES, RunFileTask("t", last_step)) == "stopped"
        with pytest.raises(Cancelled):
            await asked


# -- the store by itself


def send(chunks, packed):
    digest = packed.summary.digest
    chunks.pin(digest, 1)
    while missing := chunks.missing(digest, 100).digests:
        chunks.add(digest, [(each, packed.read(each)) for each in missing])


def test_after_a_crash_unsynced_chunks_are_missing_and_their_files_are_deleted(make, tmp_path):
    packed = make()
    send(DiskChunks(tmp_path / "files"), packed)
    reopened = DiskChunks(tmp_path / "files")
    assert reopened.mark(packed.summary.digest) is None
    assert reopened.missing(packed.summary.digest, 100).size_bytes == 3 * MIB
    reopened.sweep(0, ())
    assert not list(tmp_path.glob("files/chunks/*/*"))


def test_chunks_whose_sync_failed_are_missing_again(make, tmp_path, monkeypatch):
    packed, chunks = make(), DiskChunks(tmp_path / "files")
    send(chunks, packed)

    def full(_):
        raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr(store, "sync_path", full)
        with pytest.raises(ReadOnly):
            chunks.mark(packed.summary.digest)
    assert chunks.mark(packed.summary.digest) is None
    send(chunks, packed)
    assert chunks.mark(packed.summary.digest) == packed.summary
