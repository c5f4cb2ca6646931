"""The client library against real nodes that are killed, stopped, restarted, left for others."""

from __future__ import annotations

import asyncio
import os
import signal
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import aclosing

import pytest

from actors.errors import ActorUnavailable, Unauthenticated
from jobd.api.views.event_views import EventView
from jobd.api.views.log_views import LogLine
from jobd.client import AsyncClient, Client
from tests.integration.client.conftest import Start, cluster_of
from tests.integration.node_process import NodeProcess

LATER = {"type": "command", "cmd": "true", "trigger": {"delay": "10h"}}
COUNT = "i=0; while [ $i -lt 30 ]; do echo line $i; i=$((i+1)); sleep 0.1; done"


@pytest.fixture(params=["zeromq", "http"])
def place_of(request):
    return cluster_of if request.param == "zeromq" else lambda node: node.url


@pytest.mark.sampled
def test_a_submission_is_neither_lost_nor_doubled(place_of, start: Start) -> None:
    node = start()
    submitted: list[str] = []

    def submit(client: Client, writer: int) -> None:
        names = (f"w{writer}-{i}" for i in range(60))
        submitted.extend(client.submit({**LATER, "name": name}).id for name in names)

    with Client(place_of(node), token=node.token, timeout_s=60) as client:
        client.status()
        writers = [threading.Thread(target=submit, args=(client, n)) for n in range(4)]
        for writer in writers:
            writer.start()
        for _ in range(3):
            time.sleep(0.15)
            node.kill()
            node.start()
        for writer in writers:
            writer.join()
        names = Counter(job.name for job in client.list_jobs())
        ids = {job.id for job in client.list_jobs()}
    assert names == Counter(f"w{n}-{i}" for n in range(4) for i in range(60))
    assert ids == set(submitted)


@pytest.mark.thorough
def test_a_log_is_followed_across_a_kill(place_of, start: Start) -> None:
    node = start()
    with Client(place_of(node), token=node.token, timeout_s=60) as client:
        job = client.submit({"name": "count", "type": "command", "shell": COUNT})
        written = b""
        for line in client.logs(job, follow=True):
            assert isinstance(line, LogLine)
            if b"line 9\n" in line.data:
                node.kill()
                node.start()
            written += line.data
        assert written == b"".join(b"line %d\n" % i for i in range(30))
        assert client.get_job(job).attempt == 1


@pytest.mark.thorough
def test_events_are_followed_across_a_kill(place_of, start: Start) -> None:
    node = start()

    async def follow() -> None:
        address = place_of(node)
        async with AsyncClient(address, token=node.token, timeout_s=60) as client:

            async def read() -> list[int]:
                seen: list[int] = []
                async with aclosing(client.events("n")) as events:
                    async for event in events:
                        assert isinstance(event, EventView)
                        seen.append(event.data["n"])
                        if len(seen) == 30:
                            break
                return seen

            reading = asyncio.ensure_future(read())
            await asyncio.sleep(0.3)
            for i in range(30):
                await client.emit("n", {"n": i})
                if i == 12:
                    await asyncio.to_thread(node.kill)
                    await asyncio.to_thread(node.start)
            assert await asyncio.wait_for(reading, 60) == list(range(30))

    asyncio.run(follow())


@pytest.mark.thorough
def test_a_node_that_is_stopped_is_waited_for(place_of, start: Start) -> None:
    node = start()
    with Client(place_of(node), token=node.token, timeout_s=30) as client:
        job = client.submit({"name": "s", "type": "command", "shell": "sleep 1; echo done"})
        waited: list[str] = []
        waiter = threading.Thread(target=lambda: waited.append(client.wait(job).state))
        waiter.start()
        time.sleep(0.2)
        assert node.stop() == 0
        node.start()
        waiter.join(30)
        assert waited == ["succeeded"]


@pytest.mark.thorough
def test_a_node_without_a_named_address_is_found_where_it_comes_back(
    start: Start, monkeypatch: pytest.MonkeyPatch
) -> None:
    node = start("node", "--cluster=127.0.0.1:0")
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    with Client() as client:
        client.status()
        before = client.address
        node.kill()
        node.start()
        assert client.status().node
        assert client.address != before


@pytest.mark.sampled
def test_the_next_address_takes_over(place_of, start: Start) -> None:
    first, second = (start(name, "--insecure-no-auth") for name in ("one", "two"))
    addresses = [place_of(first), place_of(second)]
    with Client(addresses, token="", timeout_s=20) as client:
        one = client.status().node
        first.kill()
        two = client.status().node
        assert two != one
        first.start()
        assert client.status().node == two  # what works is kept


@pytest.mark.thorough
def test_a_wedged_node_is_left(place_of, start: Start) -> None:
    first, second = (start(name, "--insecure-no-auth") for name in ("one", "two"))
    with Client([place_of(first), place_of(second)], token="", timeout_s=30) as client:
        one = client.status().node
        os.kill(first.pid, signal.SIGSTOP)
        try:
            assert client.status().node != one
        finally:
            os.kill(first.pid, signal.SIGCONT)


@pytest.mark.thorough
def test_a_node_that_stays_away_is_an_error_in_time(place_of, start: Start) -> None:
    node = start()
    with Client(place_of(node), token=node.token, timeout_s=1) as client:
        client.status()
        node.kill()
        with pytest.raises(ActorUnavailable, match="no node reachable"):
            client.status()


def test_a_revoked_token_ends_what_it_began(place_of, node: NodeProcess) -> None:
    with Client(place_of(node), token=node.token) as admin:
        minted = admin.tokens.create("guest", ["read", "write"])
        with Client(place_of(node), token=minted.token) as guest:
            guest.status()
            events = guest.events("x")
            timer = threading.Timer(0.3, admin.tokens.revoke, (minted.id,))
            timer.start()
            with pytest.raises(Unauthenticated):
                next(events)
            with pytest.raises(Unauthenticated):
                guest.status()
            timer.join()


@pytest.mark.sampled
def test_threads(place_of, node: NodeProcess) -> None:
    done: list[int] = []

    def work(client: Client) -> None:
        done.extend(client.status().revision for _ in range(200))

    with Client(place_of(node), token=node.token) as client:
        threads = [threading.Thread(target=work, args=(client,)) for _ in range(8)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    assert len(done) == 1_600


@pytest.mark.thorough
def test_a_connection_that_was_idle_is_replaced(place_of, node: NodeProcess) -> None:
    with Client(place_of(node), token=node.token) as client:
        events = client.events("idle")
        timer = threading.Timer(0.3, node.call, ("POST", "/events", {"type": "idle"}))
        timer.start()
        assert isinstance(next(events), EventView)
        timer.join()
        time.sleep(7)  # the node has given both links up
        client.emit("idle", {"second": True})
        second = next(events)
        assert isinstance(second, EventView)
        assert second.data == {"second": True}
        assert client.status().node


@pytest.mark.thorough
def test_waits_outlast_the_default_timeout(place_of, start: Start, monkeypatch, tmp_path) -> None:
    monkeypatch.setattr("jobd.client.retry._TIMEOUT_S", 3.0)
    monkeypatch.setattr("jobd.client.flow._WAIT_S", 0.5)
    node, gate = start(), tmp_path / "gate"
    job_id = node.submit(shell=f"echo a; until test -e {gate}; do sleep 0.1; done; echo b")
    with Client(place_of(node), token=node.token) as client, ThreadPoolExecutor() as threads:
        lines = client.logs(job_id, follow=True)
        assert next(lines).data == b"a\n"
        node.kill()
        ended, rest = threads.submit(client.wait, job_id), threads.submit(list, lines)
        wait([ended, rest], timeout=5)
        gate.touch()
        node.start()
        assert ended.result().state == "succeeded"
        assert [line.data for line in rest.result()] == [b"b\n"]
