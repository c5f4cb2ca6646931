"""Real consumers, blocking and asyncio."""

from __future__ import annotations

import asyncio
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from itertools import islice

import pytest

from actors import limits
from actors.errors import Conflict, NotFound
from jobd.client import AsyncClient, AsyncConsumer, Client, Consumer
from tests.integration.client.conftest import cluster_of
from tests.integration.groups.conftest import Topic
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Jobctl
from tests.support.progress import Progress

# Takes one record, says so, and works on it until its input ends. Then it commits.
BUSY = """
import sys
from actors.errors import Conflict
from jobd.client import Client, Consumer

limit = int(sys.argv[4])
with Client(sys.argv[1], token=sys.argv[2]) as client:
    with Consumer(client, sys.argv[3], "g", start_from="earliest", timeout_s=limit) as consumer:
        next(iter(consumer))
        print("busy", flush=True)
        sys.stdin.read()
        try:
            consumer.commit()
        except Conflict:
            print("fenced")
"""


@contextmanager
def busy(node: NodeProcess, topic: Topic, timeout_s: int = 2) -> Iterator[subprocess.Popen[str]]:
    command = [sys.executable, "-c", BUSY, cluster_of(node), node.token, topic.name, str(timeout_s)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as run:
        try:
            assert run.stdout is not None and run.stdout.readline() == "busy\n"
            yield run
        finally:
            run.kill()


def places(consumer: Consumer, count: int) -> list[tuple[int, int]]:
    return [(r.partition, r.data) for r in islice(consumer.records(idle_s=60), count)]


def test_what_was_processed_is_committed_and_what_failed_is_not(
    topic: Topic, client: Client
) -> None:
    topic.produce(5)
    with pytest.raises(ZeroDivisionError):  # noqa: SIM117
        with Consumer(client, topic.name, "g", start_from={0: 0}) as consumer:
            for record in consumer:
                _ = 1 / (3 - record.data)
    assert topic.offsets() == [3, 5]
    with Consumer(client, topic.name, "g") as consumer:
        assert places(consumer, 1) == [(0, 3)]
        assert places(consumer, 1) == [(0, 4)]
        until(lambda: topic.offsets() == [4, 5])
    assert topic.offsets() == [5, 5]
    assert [each["reason"] for each in topic.told("rebalanced")] == ["joined", "left"] * 2


def test_by_hand_only_a_commit_counts(topic: Topic, client: Client) -> None:
    topic.produce(5)
    with Consumer(client, topic.name, "g", start_from={1: 0}, auto_commit=False) as consumer:
        batches = consumer.batches(2)
        assert [record.data for record in next(batches)] == [0, 1]
        consumer.commit()
        assert [len(batch) for batch in islice(batches, 2)] == [2, 1]
        assert not list(consumer.records(idle_s=0.2))
    assert topic.offsets() == [5, 2]


def test_a_consumer_follows_a_reset(topic: Topic, client: Client) -> None:
    topic.produce(2)
    with Consumer(client, topic.name, "g", start_from="earliest", auto_commit=False) as consumer:
        assert len(places(consumer, 4)) == 4
        client.groups.reset(topic.name, "g", {1: 1})
        with pytest.raises(Conflict, match="partition 1"):
            consumer.commit()
        assert topic.offsets() == [2, 1]
        assert places(consumer, 1) == [(1, 1)]
        consumer.commit()
    assert topic.offsets() == [2, 2]


def test_members_come_and_go_and_each_record_is_processed_once(
    topic: Topic, client: Client
) -> None:
    seen: list[tuple[int, int]] = []

    def work(consumer: Consumer, count: int) -> None:
        with consumer:
            for record in islice(consumer, count):
                time.sleep(0.001)
                seen.append((record.partition, record.data))

    stays = Consumer(client, topic.name, "g")
    with ThreadPoolExecutor() as pool:
        staying = pool.submit(work, stays, 10**9)
        try:
            for _ in range(4):
                topic.produce(50)
                guest = pool.submit(work, Consumer(client, topic.name, "g"), 10)
                topic.produce(10)
                while not guest.done():
                    topic.produce(1)
                guest.result()
            until(lambda: topic.call("GET")["lag_records"] == 0)
        finally:
            stays.close()
        staying.result()
    for number, end in enumerate(topic.offsets()):
        assert [data for partition, data in seen if partition == number] == list(range(end))


@pytest.mark.thorough
def test_a_slow_consumer_keeps_its_partitions_until_it_is_killed(
    topic: Topic, client: Client, node: NodeProcess
) -> None:
    topic.produce(3)
    with busy(node, topic) as slow, Consumer(client, topic.name, "g") as consumer:
        time.sleep(2.5)  # longer than its lease
        assert [each["reason"] for each in topic.told("rebalanced")] == ["joined", "joined"]
        slow.kill()
        assert sorted(places(consumer, 6)) == [(p, n) for p in (0, 1) for n in range(3)]
        assert consumer.partitions == [0, 1]
        assert topic.told("rebalanced")[-1]["reason"] == "expired"
    Progress(node, topic.name, "g").check()


@pytest.mark.thorough
def test_a_longer_timeout_outlasts_a_freeze(topic: Topic, node: NodeProcess, capfd) -> None:
    topic.produce(1)
    with busy(node, topic, timeout_s=60) as frozen:
        frozen.send_signal(signal.SIGSTOP)
        time.sleep(3)  # the timeout of the next test would pass
        frozen.send_signal(signal.SIGCONT)
        assert frozen.communicate(timeout=60)[0] == ""
    assert "[lost_membership]" not in capfd.readouterr().err


@pytest.mark.thorough
def test_a_consumer_that_was_frozen_is_fenced(
    topic: Topic, client: Client, node: NodeProcess, capfd
) -> None:
    topic.produce(1)
    with busy(node, topic) as frozen:
        frozen.send_signal(signal.SIGSTOP)
        until(lambda: topic.call("GET")["state"] == "empty")
        frozen.send_signal(signal.SIGCONT)
        until(lambda: topic.call("GET")["state"] == "stable")
        assert frozen.communicate(timeout=60)[0] == "fenced\n"
    assert topic.offsets() == [0, 0]
    assert "[lost_membership]" in capfd.readouterr().err
    with Consumer(client, topic.name, "g") as consumer:
        assert sorted(places(consumer, 2)) == [(0, 0), (1, 0)]
    Progress(node, topic.name, "g").check()


@pytest.mark.parametrize("in_python", [True, False])
def test_a_consumer_names_the_records_that_retention_has_removed(
    node, topic, client, caplog, in_python
):
    with Consumer(client, topic.name, "g", start_from="earliest"):
        pass
    topic.produce(3)
    client.streams.create(topic.name, retention="1s")
    until(lambda: topic.call("GET")["expired"] == 6)
    client.streams.create(topic.name, retention="1h")
    topic.produce(1)
    if in_python:
        with Consumer(client, topic.name, "g") as consumer:
            assert sorted(places(consumer, 2)) == [(0, 3), (1, 3)]
        said = caplog.text
    else:
        said = Jobctl(node.data)("stream", "consume", topic.name, "--group", "g", code=0).err
    assert "[records_removed]" in said


def test_a_new_group_skips_no_backlog_unasked(topic, client):
    Consumer(client, topic.name, "g").close()
    topic.produce(1)
    with pytest.raises(Conflict, match="would skip 2 records"):
        Consumer(client, topic.name, "late")
    with Consumer(client, topic.name, "g") as consumer:
        assert sorted(places(consumer, 2)) == [(0, 0), (1, 0)]


def test_prefetch_is_bounded(topic: Topic, client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "CONSUMER_PREFETCH_BYTES", 1_000)
    for _ in range(10):
        topic.produce(1, key="k" * 1_000)
    with Consumer(client, topic.name, "g", start_from="earliest") as consumer:
        for _ in range(20):
            assert len(places(consumer, 1)) == 1
            time.sleep(0.01)
            assert consumer._membership._prefetch._size_bytes < 2_500  # one fetch a partition


def test_a_consumer_ends_with_its_topic(topic: Topic, client: Client) -> None:
    threads = threading.active_count()
    with Consumer(client, topic.name, "g") as consumer:
        client.streams.delete(topic.name)
        with pytest.raises(NotFound):
            places(consumer, 1)
    with pytest.raises(NotFound, match="no topic"):
        Consumer(client, topic.name, "g")
    until(lambda: threading.active_count() <= threads)
    assert until(lambda: topic.told("group_deleted"))[0]["reason"] == "topic_deleted"


def test_asyncio(topic: Topic, node: NodeProcess) -> None:
    async def consume() -> None:
        async with (
            AsyncClient(cluster_of(node), token=node.token) as client,
            AsyncConsumer(client, topic.name, "g", start_from={0: 0}) as consumer,
        ):
            async for record in consumer:
                assert record.data == 0
                break
            await consumer.commit()
            assert topic.offsets() == [1, 5]
            async for batch in consumer.batches():
                assert [record.data for record in batch] == [1, 2, 3, 4]
                break

    topic.produce(5)
    asyncio.run(consume())
    assert topic.offsets() == [5, 5]
