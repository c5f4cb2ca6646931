"""Topics, their records and their consumer groups."""

from __future__ import annotations

import shutil
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import ExitStack

import pytest

from actors import addresses, limits
from actors.backends.topic_log import TopicFiles
from actors.core.topic import batch
from actors.core.topic.batch import Record
from tests.integration.node_process import Refused, until
from tests.unit.limits.lowering import lowered
from tests.unit.limits.node import ControlledNode
from tests.unit.limits.reaching import is_refused, reach, refused
from tests.unit.memory.topics import topics_of


@pytest.fixture
def node(node, tmp_path) -> Iterator[ControlledNode]:
    """A node with the topic `t`."""
    with topics_of(node, tmp_path):
        node.call("PUT", "/streams/t", {"partitions": 1})
        yield node


def produce(node, *records: dict) -> None:
    node.call("POST", "/streams/t/records", {"records": records or [{"data": 1}]})


def create_group(node, name: str) -> None:
    node.call("PUT", f"/streams/t/groups/{name}", {"start_from": "earliest"})


def join(node, member: str, timeout_ms: int = 60_000) -> None:
    node.call("PUT", f"/streams/t/groups/g/members/{member}", {"timeout_ms": timeout_ms})


@pytest.mark.limits(PARTITIONS=3)
def test_partitions(node) -> None:
    full = refused("PARTITIONS", lambda: node.call("PUT", "/streams/u", {"partitions": 3}))
    with full.remedy("delete a topic"):
        node.call("DELETE", "/streams/t")


@pytest.mark.parametrize(
    "name",
    [
        pytest.param("GROUPS", marks=pytest.mark.limits(GROUPS=2)),
        pytest.param("CURSORS", marks=pytest.mark.limits(CURSORS=2)),
    ],
)
def test_groups(node, name) -> None:
    with reach(name, lambda n: create_group(node, f"g{n}")).remedy("delete a group"):
        node.call("DELETE", "/streams/t/groups/g0")


@pytest.mark.limits(GROUPS=1)
def test_the_groups_of_a_deleted_topic_make_room(node) -> None:
    with reach("GROUPS", lambda n: create_group(node, f"g{n}")).remedy(""):
        node.call("DELETE", "/streams/t")
        node.call("PUT", "/streams/t", {"partitions": 1})


@pytest.mark.limits("GROUP_IDLE_S", GROUPS=1)
def test_an_idle_group_makes_room(node) -> None:
    full = reach("GROUPS", lambda n: create_group(node, f"g{n}"))
    node.pass_time(limits.GROUP_IDLE_S - 1)
    with full.remedy(""):
        node.pass_time(1)


@pytest.mark.slow
@pytest.mark.limits(GROUP_MEMBERS=2)
def test_members(node) -> None:
    full = reach("GROUP_MEMBERS", lambda n: join(node, f"m{n}"))
    join(node, "m1")
    with full.remedy("stop a member"):
        node.call("DELETE", "/streams/t/groups/g/members/m0")
    with refused("GROUP_MEMBERS", lambda: join(node, "late")).remedy("its lease"):
        for _ in range(130):  # a node that stood still doesn't count that time against a lease
            node.pass_time(0.5)


@pytest.mark.limits("MEMBER_TIMEOUT_S")
def test_the_lease_of_a_member(node) -> None:
    most_ms = limits.MEMBER_TIMEOUT_S * 1000
    refused("MEMBER_TIMEOUT_S", lambda: join(node, "m", most_ms + 1))
    join(node, "m", most_ms)


@pytest.mark.limits("TOPIC_PAGE_RECORDS")
def test_a_page(node) -> None:
    path, most = "/streams/t/partitions/0/records?limit=", limits.TOPIC_PAGE_RECORDS
    refused("TOPIC_PAGE_RECORDS", lambda: node.call("GET", f"{path}{most + 1}"))
    node.call("GET", f"{path}{most}")


def send_batch(node, count: int, size: int, headers: int = 0, *, gzip: bool = False) -> None:
    record = Record(0, 0, None, b"x" * size, (("h", b""),) * headers)
    node.call("POST", "/streams/t/batches?partition=0", batch.encode([record] * count, gzip=gzip))


@pytest.mark.parametrize(
    ("name", "each"),
    [
        pytest.param(name, each, id=name, marks=pytest.mark.limits(**{name: value}))
        for name, value, each in (
            ("TOPIC_BATCH_RECORDS", 2, {"size": 1}),
            ("TOPIC_BATCH_HEADERS", 4, {"size": 1, "headers": 2}),
            ("TOPIC_BATCH_BYTES", 2500, {"size": 1000}),
            ("TOPIC_UNPACKED_BYTES", 2500, {"size": 1000, "gzip": True}),
        )
    ],
)
def test_a_batch(node, name, each) -> None:
    refused(name, lambda: send_batch(node, 3, **each)).advises("smaller batches")
    send_batch(node, 2, **each)


@pytest.mark.limits(BODY_BYTES=100)
def test_a_body_of_records(node) -> None:
    refused("BODY_BYTES", lambda: produce(node, *[{"data": 1}] * 20)).advises("several requests")


@pytest.mark.parametrize(
    "name",
    [
        pytest.param(
            "PARTITION_WAITING_READS", marks=pytest.mark.limits(PARTITION_WAITING_READS=1)
        ),
        pytest.param("TOPIC_REQUESTS", marks=pytest.mark.limits(TOPIC_REQUESTS=1)),
    ],
)
def test_waiting_reads(node, name) -> None:
    def read(wait: str = "60s") -> None:
        node.call("GET", f"/streams/t/partitions/0/records?offset=1&wait={wait}")

    produce(node)
    with ThreadPoolExecutor() as pool:
        first = next(as_completed([pool.submit(read), pool.submit(read)]))
        refused(name, first.result).advises("try again")
        node.pass_time(60)
    read("1ms")


def retain_briefly(node) -> None:
    node.call("PUT", "/streams/t", {"retention": "1s"})


def delete_topic(node) -> None:
    node.call("DELETE", "/streams/t")


@pytest.mark.slow
@pytest.mark.limits("TOPICS_DISK_PERCENT")
@pytest.mark.parametrize(
    ("words", "remedy"),
    [("shorten the retention", retain_briefly), ("delete a topic", delete_topic)],
)
def test_the_share_of_the_disk(node, tmp_path, words, remedy) -> None:
    def produce_elsewhere() -> None:
        node.pass_time(limits.TOPIC_UPKEEP_S)
        node.call("POST", "/streams/u/records", {"records": [{"data": 1}]})

    node.call("PUT", "/streams/u", {"partitions": 1})
    produce(node, {"data": "x" * 200_000})
    with lowered(TOPICS_DISK_PERCENT=100 * 100_000 / shutil.disk_usage(tmp_path).total):
        until(lambda: is_refused(produce_elsewhere))
        with refused("TOPICS_DISK_PERCENT", produce_elsewhere).remedy(words):
            remedy(node)
        node.call("GET", "/streams/u/partitions/0/records")


@pytest.mark.parametrize(
    "name",
    [
        pytest.param(
            "PARTITION_PENDING_BYTES", marks=pytest.mark.limits(PARTITION_PENDING_BYTES=10)
        ),
        pytest.param("TOPICS_PENDING_BYTES", marks=pytest.mark.limits(TOPICS_PENDING_BYTES=10)),
    ],
)
def test_records_that_wait_for_the_disk(node, monkeypatch, name) -> None:
    def write_slowly(*args):
        writing.set()
        go.wait(60)
        return write(*args)

    produce(node)
    writing, go, write = threading.Event(), threading.Event(), TopicFiles.write
    monkeypatch.setattr(TopicFiles, "write", write_slowly)
    with ThreadPoolExecutor() as pool, ExitStack() as stack:
        stack.callback(go.set)
        first = pool.submit(produce, node)
        assert writing.wait(60)
        with refused(name, lambda: produce(node)).remedy("try again"):
            go.set()
            first.result()


@pytest.mark.limits(TAILED_PARTITIONS=1)
def test_tails(node) -> None:
    node.call("PUT", "/streams/u", {"partitions": 2})
    refused("TAILED_PARTITIONS", lambda: node.call("GET", "/streams/u/tail")).advises("fewer")
    with node.stream("/streams/u/tail?partition=0"):
        pass


@pytest.mark.limits("TOPIC_REQUEST_S")
def test_an_owner_that_does_not_respond(node, monkeypatch) -> None:
    def deliver(address, letter) -> None:
        if not address.startswith(addresses.partition("")):
            really_deliver(address, letter)

    def produce_once() -> None:
        body, key = {"records": [{"data": 1}]}, {"Idempotency-Key": "k"}
        node.call("POST", "/streams/t/records", body, headers=key)

    really_deliver = node.node.host.deliver
    with monkeypatch.context() as silent, lowered(TOPIC_REQUEST_S=0.05):
        silent.setattr(node.node.host, "deliver", deliver)
        with pytest.raises(Refused, match="partition 0 of t is not responding") as raised:
            produce_once()
    assert (raised.value.status, raised.value.body["idempotency_key"]) == (503, "k")
    produce_once()
