"""Push datasets through the voter n1 to the worker n2, with real chunk stores and trees."""

import asyncio
import os
import random
import shutil
from contextlib import suppress
from functools import wraps

import msgspec
import pytest

from actors import limits
from actors.backends.job_folders.tree_directories import TreeDirectories
from actors.core.disk.usage import DiskUsage
from actors.core.files import holders, references
from actors.core.store.txn import Txn
from actors.errors import Busy, Conflict, Corrupt, InvalidInput, NodeUnreachable, NotFound, TooLarge
from actors.execution.inputs.trees import Trees
from actors.files.pushes import UnfinishedPushes
from actors.folders.dataset_reading import LocalPack
from actors.folders.packing import FileChanged, pack
from actors.folders.walking import walk
from actors.model import keys
from actors.model.codec import decode, encode
from actors.model.job_files import ArtifactRecord, FileSource
from jobd.files.dataset_push import push
from tests.unit.files.nodes import cluster, pass_time
from tests.unit.limits.reaching import refused_later

pytestmark = pytest.mark.slow

MIB = 1 << 20
FIRST, SECOND = (f"attempt/{'0' * 26}/0/{n}" for n in (1, 2))


class World:
    follows_links = False

    def __init__(self, place):
        self.place, self.folder = place, place / "photos"
        (self.folder / "small/empty").mkdir(parents=True)
        rng = random.Random(1)
        for name, size in {"large": 3 * MIB, **{f"small/{n}": n * 999 for n in range(40)}}.items():
            (self.folder / name).write_bytes(rng.randbytes(size))
            os.utime(self.folder / name, (1, 1))
        (self.folder / "small/1").chmod(0o755)
        (self.folder / "small.link").symlink_to("small/2")

    async def push(self, name="photos", node="n2", **before):
        """`before` has a coroutine function to run once before the first request of a step."""
        loop = asyncio.get_running_loop()

        async def ask(step, node, body):
            if step in before:
                await before.pop(step)()
            return msgspec.to_builtins(
                (await self.voter.ask(step, body, name=name, node=node)).value
            )

        def request(*args):
            return asyncio.run_coroutine_threadsafe(ask(*args), loop).result()

        return await asyncio.to_thread(
            push, request, self.folder, node, follow_links=self.follows_links
        )

    async def shown(self):
        return (await self.voter.ask("get_dataset", name="photos")).value

    async def enter(self, attempt=FIRST):
        """Give the dataset to an attempt, and check that it has the files of the folder."""
        source = FileSource(dataset="photos", set=(await self.shown()).set)
        await self.trees.enter(attempt, source, may_write=True)
        tree = self.trees.store.path(source.set)
        assert pack(walk(tree)).entries == pack(walk(self.folder)).entries
        return tree


@pytest.fixture
def world(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return World(tmp_path)


def on_two_nodes(test):
    async def run(world, **arguments):
        async with cluster(voters=1, workers=1) as (world.voter, pc):
            store = TreeDirectories(world.place / "trees")
            world.pc, world.trees = pc, Trees(store, pc.state, pc.name, pc.files)
            await test(world, **arguments)

    return wraps(test)(lambda **arguments: asyncio.run(run(**arguments)))


async def interrupt():
    raise InterruptedError


@on_two_nodes
async def test_a_push_can_follow_links(world):
    (blobs := world.place / "blobs").mkdir()
    (blobs / "1").write_text("weights")
    (world.folder / "model").symlink_to("../blobs/1")
    (world.folder / "more").symlink_to(blobs)
    with pytest.raises(InvalidInput) as refused:
        await world.push()
    assert "--follow-links" in refused.value.remedy
    world.follows_links = True
    await world.push()
    (blobs / "loop").symlink_to(world.folder)
    with pytest.raises(InvalidInput, match="'more/loop' leads to a folder that contains it"):
        await world.push()
    (blobs / "loop").unlink()
    world.folder = shutil.copytree(world.folder, world.place / "copy")
    assert (await world.enter() / "model").read_text() == "weights"


def overwrite(file):
    """Change a file, and restore everything that a program can restore."""
    before = file.stat()
    file.chmod(0o644)
    file.write_bytes(bytes(before.st_size))
    file.chmod(before.st_mode)
    os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))


@on_two_nodes
async def test_a_dataset_passes_through_the_voter_once(world, monkeypatch):
    os.mkfifo(world.folder / "pipe")
    pushed, shown = await world.push(), await world.shown()
    assert (shown.files, shown.size_bytes, shown.nodes) == (42, pushed.size_bytes, ["n2"])
    assert (pushed.left_out, world.voter.used_bytes()) == (["pipe"], 0)
    old = await world.enter()
    with monkeypatch.context() as patch:
        patch.setattr(LocalPack, "read", lambda *_: pytest.fail("an unchanged file was read"))
        assert (await world.push(node="")).sent_bytes == 0
    (world.folder / "large").rename(world.folder / "renamed")
    overwrite(world.folder / "small/5")
    assert 0 < (await world.push()).sent_bytes < MIB
    await world.enter()
    assert not old.exists()


@pytest.mark.limits(DATASET_PUSH_KEEP_S=3 * 86_400)
@pytest.mark.parametrize(("days", "resumes"), [(2, True), (4, False)])
@on_two_nodes
async def test_an_interrupted_push_is_kept_for_days_even_under_pressure(world, days, resumes):
    with pytest.raises(InterruptedError):
        await world.push(finish_push=interrupt)
    with pytest.raises(NotFound):
        await world.shown()
    pass_time([world.pc], days * 86_400)
    await world.pc.files.holdings.evict(limits.FILE_SET_BYTES)
    assert ((await world.push()).sent_bytes == 0) == resumes


@on_two_nodes
async def test_chunks_that_the_node_loses_during_a_push_are_sent_again(world):
    pushes = UnfinishedPushes(world.pc.files, world.pc.host.clock)

    async def prune():
        assert (await pushes.items())[0].kept_for
        pass_time([world.pc], 3600)
        (item,) = await pushes.items()
        assert not item.kept_for
        assert (item.name, item.size_bytes) == ("photos", world.pc.used_bytes())
        await pushes.delete(item, 0)

    pushed = await world.push(finish_push=prune)
    assert pushed.sent_bytes > 2 * pushed.size_bytes
    assert await pushes.items() == []
    await world.enter()


@pytest.mark.parametrize("is_swept", [False, True])
@on_two_nodes
async def test_the_slower_of_two_pushes_is_refused(world, is_swept):
    async def overtake():
        (world.folder / "new").touch()
        await world.push()
        if is_swept:
            await world.pc.files.holdings.sweep()
        world.pc.files.uploaded_bytes = 0

    with pytest.raises(Conflict, match="was replaced during"):
        await world.push(finish_push=overtake)
    assert world.pc.files.uploaded_bytes == 0
    await world.enter()


@on_two_nodes
async def test_a_file_that_changes_during_a_push_is_named(world):
    async def edit():
        (world.folder / "large").write_text("short")

    await world.push()
    with pytest.raises(FileChanged, match="large changed"):
        await world.push(node="n1", offer_chunks=edit)


@on_two_nodes
async def test_an_unsuitable_node_is_refused_before_anything_is_sent(world, monkeypatch):
    with pytest.raises(InvalidInput, match="several nodes"):
        await world.push(node="")
    with pytest.raises(NotFound, match="no node 'n9'"):
        await world.push(node="n9")
    monkeypatch.setattr(world.pc.files.store, "_disk", lambda _: DiskUsage(94 * MIB, 100 * MIB, 0))
    with pytest.raises(TooLarge, match="and its unpacked copy need"):
        await world.push()
    world.pc.link.is_cut = True
    with pytest.raises(NodeUnreachable, match="node n2 can't be reached"):
        await world.push()
    assert world.pc.used_bytes() == 0


@on_two_nodes
async def test_no_copy_of_a_dataset_is_evicted(world):
    await world.push()
    await world.push(node="n1")
    pass_time([world.pc], 86_400)
    assert await world.pc.files.holdings.evict(limits.FILE_SET_BYTES) == 0


@on_two_nodes
async def test_a_dataset_is_lost_with_its_node_until_it_is_pushed_again(world):
    await world.push()
    world.voter.commit(Txn((), ((keys.node("n2"), None), (keys.session("n2"), None))))
    assert (await world.shown()).lost
    with pytest.raises(NotFound, match="photos is lost"):
        await world.enter()
    await world.push(node="")
    assert (await world.shown()).nodes == ["n1"]


@on_two_nodes
async def test_one_push_repairs_all_damaged_chunks(world):
    await world.push()
    chunks = world.pc.files.store._directory.glob("chunks/*/*")
    for chunk in [each for each in chunks if each.stat().st_size == MIB][:2]:
        overwrite(chunk)
    with pytest.raises(Corrupt, match="photos is damaged"):
        await world.enter()
    assert (await world.push()).sent_bytes // MIB == 2
    await world.enter()


@on_two_nodes
async def test_a_change_by_an_attempt_that_was_lost_is_undone_before_the_next_start(world):
    digest = (await world.push()).set
    overwrite(await world.enter(FIRST) / "small/7")
    await world.enter(SECOND)
    assert await world.trees.was_changed(FIRST, digest)
    assert not await world.trees.was_changed(SECOND, digest)


@on_two_nodes
async def test_a_file_beside_a_tree_is_a_change(world):
    digest = (await world.push()).set
    above = await world.enter(FIRST) / ".."  # where `photos/..` leads in a working directory
    above.chmod(0o755)
    (above / "labels.cache").touch()
    assert await world.trees.was_changed(FIRST, digest)
    await world.enter(SECOND)
    assert not (above / "labels.cache").exists()
    assert not above.stat().st_mode & 0o222


@pytest.mark.parametrize(("files", "message"), [(0, "no files"), (1, "are lost")])
@on_two_nodes
async def test_empty_or_lost_artifacts_do_not_replace_a_dataset(world, files, message):
    record = ArtifactRecord(set=(await world.push()).set, files=files, size_bytes=0)
    (world.folder / "new").touch()
    good = await world.push(node="n1")
    removal = (keys.node("n2"), None), (keys.session("n2"), None)
    world.voter.commit(Txn((), (*removal, (keys.artifacts("0" * 26, 0), encode(record)))))
    with pytest.raises(NotFound, match=message):
        await world.voter.ask("put_dataset", {"job": "0" * 26}, name="photos")
    assert (await world.shown()).set == good.set


@pytest.mark.parametrize("has_expired", [False, True])
@on_two_nodes
async def test_only_the_voters_copy_of_named_artifacts_is_spare(world, has_expired):
    voter, pc, key = world.voter, world.pc, keys.artifacts("0" * 26, 0)
    packed = await pc.files.take(lambda store: pack(walk(world.folder), store=store), "one")
    digest = packed.summary.digest
    await voter.files.fetch(digest)
    checks, ops = references.gain(voter.state, key, [digest])
    record = ArtifactRecord(set=digest, files=1, size_bytes=1, node="n2")
    voter.commit(Txn(checks, (*ops, (key, encode(record)))))
    await voter.ask("put_dataset", {"job": "0" * 26}, name="photos")
    if has_expired:
        voter.commit(Txn((), ((key, None), *references.drop(key, [digest]))))
    assert (await world.shown()).nodes == ["n1", "n2"]
    assert not await pc.files.holdings.release(digest, "room")
    assert await voter.files.holdings.release(digest, "room")
    assert not holders.awaits_copy(voter.state, digest, "n2", ["n1"])
    await world.enter()


@on_two_nodes
async def test_one_node_gathers_the_artifacts_of_a_fan_out(world):
    voter, photos, world.folder = world.voter, world.folder, world.place / "all"
    (world.folder / "0").mkdir(parents=True)
    (world.folder / "0/a").write_text("a")
    photos.rename(world.folder / "2")
    for task, node in (0, voter), (2, world.pc):
        found, key = walk(world.folder / str(task)), keys.artifacts("0" * 26, task)
        made = (await node.files.take(lambda store, found=found: pack(found, store=store))).summary
        record = ArtifactRecord(
            set=made.digest, files=made.files, size_bytes=made.size_bytes, node=node.name, tasks=3
        )
        checks, ops = references.gain(voter.state, key, [made.digest])
        voter.commit(Txn(checks, (*ops, (key, encode(record)))))
    shown = None
    while shown is None:
        with suppress(Busy):
            shown = (await voter.ask("put_dataset", {"job": "0" * 26}, name="photos")).value
    assert (shown.nodes, shown.missing_tasks) == (["n2"], 1)
    await world.enter()


@on_two_nodes
async def test_a_download_from_an_absent_node_names_the_dataset(world):
    digest = (await world.push()).set
    world.pc.link.is_cut = True
    body = {"set": digest, "digests": [digest]}
    with pytest.raises(NodeUnreachable, match="the dataset photos is on node n2"):
        await world.voter.ask("read_dataset_chunks", body, name="photos")


@on_two_nodes
async def test_a_pruned_tree_is_unpacked_again(world):
    await world.push()
    tree = await world.enter()
    (item,) = await world.trees.items()
    assert (item.name, item.kept_for) == ("photos", "")
    await world.trees.delete(item, 0)
    assert not tree.exists()
    await world.enter()


@pytest.mark.limits(DATASETS=1, DATASET_ENTRIES=44, DATASET_BUNDLES=1)
@on_two_nodes
async def test_limits(world):
    await world.push()
    (await refused_later("DATASETS", world.push("other"))).advises("dataset delete")
    await world.voter.ask("delete_dataset", name="photos")
    await world.push("other")
    (world.folder / "new").touch()
    (await refused_later("DATASET_ENTRIES", world.push("other"))).advises("Split it")


def test_records_from_before_datasets_have_none():
    source = msgspec.convert(["a" * 64, "code", ".", "", "", None, "", "", ""], FileSource)
    assert source == FileSource(set="a" * 64, target="code", source=".")
    assert (
        decode("run", b"\x01" + msgspec.msgpack.encode(["failed", 1, "p", "d", 1, 1])).datasets
        == {}
    )
