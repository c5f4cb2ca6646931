"""A cluster with many file sets expires idle sets early, and checks its sets a few at a time."""

import asyncio

import pytest

from actors import addresses, limits
from actors.controllers.file_sets import FileSetHome
from actors.core.files import holders, references
from actors.core.files.listing import Summary, digest_of
from actors.core.store.txn import Txn
from actors.execution.results import uploads
from actors.model import keys
from actors.model.codec import encode
from actors.model.file_set import FileSet
from tests.support.waiting import eventually
from tests.unit.files.nodes import cluster, on_loop, pass_time, upkeep
from tests.unit.files.working_directories import UPLOADS, bench


def record(node, count):
    """Record idle sets, each a second younger than the one before, and return their digests."""
    digests = [digest_of(b"%d" % number) for number in range(count)]
    first_ms = node.host.clock.now_ms() - count * 1000
    for number, digest in enumerate(digests):
        idle = FileSet(1, 1, (), idle_since_ms=first_ms + number * 1000)
        node.commit(Txn((), ((keys.file_set(digest), encode(idle)),)))
    return digests


@pytest.mark.limits("FILE_SETS_CROWDED_PERCENT", FILE_SETS=20)
@on_loop
async def test_only_the_longest_idle_sets_expire_early():
    async with cluster() as nodes:
        node = nodes[0]
        digests = record(node, 20)
        node.refer(digests[0], sent=False)
        pass_time(nodes, limits.FILE_PIN_S)
        node.open_session()  # wakes the controllers, whose timers know nothing of the jump
        await eventually(lambda: node.state.count("fileset") <= 18)
        await upkeep(node)
        assert [each for each in digests if not holders.record_of(node.state, each)] == digests[1:3]


@on_loop
async def test_a_set_that_is_stored_again_has_time_to_get_its_reference():
    async with cluster(1) as (node,):
        (digest,) = record(node, 1)
        now_ms = node.host.clock.now_ms() + limits.FILE_PIN_S * 1000
        node.commit(holders.hold(node.state, Summary(digest, 1, 1), node.name, now_ms))
        assert holders.record_of(node.state, digest).idle_since_ms == now_ms


@on_loop
async def test_a_result_does_not_grow_old_during_its_upload(tmp_path, monkeypatch):
    monkeypatch.setattr(uploads, "_RENEW_S", 0.01)
    async with bench(tmp_path) as it:
        collecting = asyncio.ensure_future(it.run(0, UPLOADS))
        await eventually(lambda: it.network.waiting)
        (digest,) = it.files.holdings.marked
        pass_time([it.node], limits.FILE_PIN_S)
        now_ms = it.node.host.clock.now_ms()
        await eventually(lambda: references.earliest_expiry(it.node.state, digest) > now_ms)
        it.network.is_open.set()
        assert (await collecting).artifacts.set == digest


@pytest.mark.slow
@pytest.mark.parametrize("is_cut_off", [False, True])
@on_loop
async def test_the_upkeep_reads_few_records_in_one_turn_of_the_loop(monkeypatch, is_cut_off):
    async with cluster(1) as (node,):
        record(node, 400)
        await upkeep(node)
        monkeypatch.setattr(node.peers, "in_contact", not is_cut_off)
        turns, scan = [0], type(node.state).scan

        def counted(*arguments, **options):
            for row in scan(*arguments, **options):
                if asyncio.current_task() is checking:  # the node makes passes of its own
                    turns[-1] += row[0].startswith(keys.FILE_SETS)
                yield row

        monkeypatch.setattr(type(node.state), "scan", counted)
        checking = asyncio.ensure_future(upkeep(node))
        while not checking.done():
            turns.append(0)
            await asyncio.sleep(0)
        assert max(turns) < 200
        assert sum(turns) < 200 if is_cut_off else sum(turns) >= 400


@pytest.mark.slow
@pytest.mark.limits(FILE_SETS=1000)
@on_loop
async def test_a_controller_that_starts_reads_the_sets_in_pages_and_expires_the_oldest():
    async with cluster(1) as (node,):
        await node.host.stop(addresses.FILE_SETS)
        digests = record(node, 1000)
        pass_time([node], limits.FILE_PIN_S)
        home, turns = FileSetHome(node.state, node.peers), [0]

        def counted(key, update=home.update):
            turns[-1] += 1
            update(key)

        home.update = counted
        node.host.spawn(lambda: home, addresses.FILE_SETS)
        async with asyncio.timeout(60):
            while node.state.count("fileset") > 900:
                turns.append(0)
                await asyncio.sleep(0)
        assert max(turns) < 700
        assert all(holders.record_of(node.state, each) for each in digests[100:])
        assert home.repairs == 0
