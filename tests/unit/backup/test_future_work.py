"""The backup worker has the files that future work needs (`core/retention/future_work.py`)."""

import asyncio
import random

import pytest

from actors import limits
from actors.core.cluster.node_state import drain
from actors.core.cluster.session import end_session
from actors.core.files.references import gain
from actors.core.retention.future_work import backup_worker, essential_sets
from actors.core.retention.recoverability import lacking_sets, recoverability
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.certificate import Authority, CertificateRequest, NodeCertificate, Recovery
from actors.model.codec import encode
from actors.model.dataset import Dataset
from actors.model.job import Job
from actors.model.job_files import FileSource
from actors.model.spec import JobSpec
from jobd.node.doctor.recovery import _judge_workers
from tests.cluster.files import make_files
from tests.unit.files.nodes import cluster, on_loop, pass_time, upkeep

WITH_KEY = Authority(b"ca", (), Recovery(b"seal", b"verify"))


@pytest.fixture
def packed(tmp_path):
    return make_files(tmp_path / "folder", random.Random(1), 200_000)


def put(node, records):
    node.commit(Txn((), tuple((key, encode(record)) for key, record in records.items())))


def job(digest, state):
    spec = JobSpec(name="train", type="command", files=(FileSource(set=digest),))
    record = Job(state=state, since_ms=1, name="train", type="command", submitted_ms=1)
    return {keys.job("j"): record, keys.spec("j"): spec}


async def use(voter, packed, owner, records=()):
    await voter.upload(packed)
    put(voter, {keys.AUTHORITY: WITH_KEY, **dict(records)})
    voter.commit(Txn(*gain(voter.state, owner, [packed.summary.digest])))


async def settle(node):
    await upkeep(node)
    await asyncio.gather(*node.host.cells["/files"].actor._upkeep._repairs.values())


def verdict(node):
    return _judge_workers(recoverability(node.state, ["n1"])).message


@pytest.mark.slow
@pytest.mark.parametrize(
    ("owner", "records", "name"),
    [
        ("spec/j", lambda digest: job(digest, "pending"), "job j (train)"),
        ("spec/j", lambda digest: job(digest, "succeeded"), ""),
    ],
)
@on_loop
async def test_one_worker_copies_what_future_work_needs(packed, owner, records, name):
    digest = packed.summary.digest
    async with cluster(1, 2) as (voter, pc, other):
        pc.knows(["n1"], ["n1", "n2"])
        await use(voter, packed, owner, records(digest))
        if name:
            assert verdict(pc) == f"a restore from n2 would lack the files of {name}"
            (lacking,) = lacking_sets(pc.state, ())
            assert lacking.startswith(f"the files of {name} are missing: ")
        await settle(pc)
        await settle(other)
        assert voter.holders(digest) == ({"n1", "n2"} if name else {"n1"})
        assert verdict(pc).endswith("can be restored from n2" + ("" if name else " or n3"))
        assert essential_sets(pc.state, "n2") == ({digest} if name else set())


@on_loop
async def test_nothing_is_copied_without_a_recovery_key(packed):
    async with cluster(1, 1) as (voter, pc):
        await use(voter, packed, "app/shop", {keys.AUTHORITY: Authority(b"ca", ())})
        await settle(pc)
        assert not pc.used_bytes()


@on_loop
async def test_a_worker_that_the_laptop_can_reach_comes_first_unless_it_is_drained():
    async with cluster(1, 2) as (voter, *_):
        local = NodeCertificate(CertificateRequest(b"", (), (), ("192.168.1.2:8444",)))
        put(voter, {keys.AUTHORITY: WITH_KEY, keys.certificate("n3"): local})
        assert backup_worker(voter.state, ["n1"]) == "n3"
        voter.commit(drain(voter.state, "n3", "finish", by_ms=0, now_ms=1))
        assert backup_worker(voter.state, ["n1"]) == "n2"


@pytest.mark.slow
@on_loop
async def test_a_copy_outlasts_a_cleanup_but_makes_room_for_a_job(packed, monkeypatch):
    digest = packed.summary.digest
    async with cluster(1, 1) as nodes:
        voter, pc = nodes
        await use(voter, packed, "app/shop")
        await settle(pc)
        pass_time(nodes, limits.FILE_PIN_S + 1)
        assert await pc.files.holdings.evict(limits.FILE_SET_BYTES) == 0

        usage, budget = pc.files.store.usage, pc.used_bytes() - 1000
        monkeypatch.setattr(pc.files.store, "usage", lambda: usage()._replace(budget_bytes=budget))
        await pc.files.holdings.make_room(1000)
        await settle(pc)
        assert voter.holders(digest) == {"n1"}
        assert "would lack the files of app shop" in verdict(pc)


@on_loop
async def test_a_lost_dataset_is_named_and_other_sets_are_counted(packed):
    digest = packed.summary.digest
    async with cluster(1) as (voter,):
        await use(voter, packed, "cache/c")
        assert lacking_sets(voter.state, ()) == [
            "missing file sets of finished work, such as artifacts: 1"
        ]
        voter.commit(Txn(*gain(voter.state, keys.dataset("photos"), [digest])))
        assert "run `jobctl dataset push photos FOLDER`" in lacking_sets(voter.state, ())[0]


@on_loop
async def test_the_doctor_names_the_datasets_that_no_worker_has(packed):
    summary = packed.summary
    photos = Dataset(summary.digest, summary.files, summary.size_bytes, "n1", 1)
    async with cluster(1, 1) as (voter, pc):
        await use(voter, packed, key := keys.dataset("photos"), {key: photos})
        assert verdict(pc).endswith("can be restored from n2, but without the dataset photos")


@on_loop
async def test_the_doctor_names_the_work_that_an_offline_worker_has_missed():
    spec = JobSpec(name="report", type="command")
    async with cluster(1, 1) as (voter, _):
        put(voter, {keys.AUTHORITY: WITH_KEY, keys.template("old"): spec})
        voter.commit(end_session(voter.state, "n2", "lost", 5))
        assert verdict(voter).endswith("can be restored from n2")
        put(voter, {keys.template("new"): spec, **job("", "pending")})
        assert verdict(voter) == (
            "n2 is offline, so a restore from it would lack the latest job j (train), template new"
        )
