"""Nodes and consumers are killed under Kafka's clients: no record is lost, doubled or overtaken."""

from __future__ import annotations

import time
from collections import defaultdict
from contextlib import ExitStack, closing

import pytest

from jobd.dev.free_port import free_port
from jobd.node.kafka.brokers import chosen
from tests.cluster.cluster import TIMEOUT_S, Cluster
from tests.integration.kafka.environments import python_clients
from tests.integration.kafka.running import PATIENCE_S, Program
from tests.integration.node_process import Refused, until
from tests.support.progress import Progress

pytestmark = pytest.mark.timeout(600)  # of a busy machine
PARTITIONS = 6
BIND = "JOBD_CFG_STREAMS__KAFKA__BIND"


def go_on(programs, more_bytes=1_000):
    """Wait until each program has produced or consumed some more records."""
    for program, size in [(each, each.size()) for each in programs]:
        until(lambda: program.size() > size + more_bytes, PATIENCE_S)  # noqa: B023


def stored(node):
    """Return (key, number, partition, offset) of all records, in the order of the log."""
    found = []
    for partition in range(PARTITIONS):
        path, offset = f"/streams/orders/partitions/{partition}/records?limit=2000", 0
        while items := (page := node.call("GET", f"{path}&offset={offset}"))["items"]:
            found += [(each["key"], each["data"], partition, each["offset"]) for each in items]
            offset = page["next_offset"]
    return found


def group_is(node, **wanted):
    try:
        group = node.call("GET", "/streams/orders/groups/readers")
    except Refused:
        return False
    return all(group[field] == value for field, value in wanted.items())


@pytest.fixture(scope="module")
def python(tmp_path_factory):
    return python_clients(tmp_path_factory.mktemp("kafka"))


@pytest.fixture
def cluster(tmp_path):
    cluster = Cluster([tmp_path / f"n{number}" for number in (1, 2, 3)])
    try:
        for node in cluster.nodes:
            node.environment[BIND] = f"127.0.0.1:{free_port()}"
        cluster.start()
        cluster.nodes[0].call("PUT", "/streams/orders", {"partitions": PARTITIONS})
        yield cluster
    finally:
        cluster.end()


@pytest.fixture
def progress(cluster):
    return Progress(cluster.nodes[0], "orders", "readers")


@pytest.fixture
def start(python, cluster, progress, tmp_path):
    addresses = ",".join(node.environment[BIND] for node in cluster.nodes)
    with ExitStack() as stack:

        def start(name, program, argument):
            command = [*python, program, addresses, cluster.token, "orders", argument]
            started = stack.enter_context(closing(Program(command, tmp_path / f"{name}.out")))
            progress.clients.append(started)
            return started

        yield start


@pytest.mark.thorough
def test_a_consumer_gets_its_offset_elsewhere_when_its_node_is_cut_off(cluster, start, progress):
    with progress.reporting():
        go_on([start("a", "produce", "a")])
        consumer = start("c", "resume_later", "readers")
        until(consumer.size, PATIENCE_S)
        nodes = {node.call("GET", "/status")["node"]: node for node in cluster.nodes}
        cluster.cut_off(nodes[chosen("readers", nodes)])
        consumer.stop()
        assert consumer.said() == [["committed"], ["1"]]
        start("d", "consume", "cooperative-sticky")
        cluster.recover()
        progress.check(PATIENCE_S)


def test_idempotent_producers_and_a_group_survive_the_death_of_nodes_and_consumers(
    cluster, start, progress
):
    first = cluster.nodes[0]
    producers = {name: start(name, "produce", name) for name in "ab"}
    strategies = ["range", "cooperative-sticky", "roundrobin"]
    consumers = [start(f"c{n}", "consume", each) for n, each in enumerate(strategies)]

    def settle():
        until(lambda: group_is(first, state="stable", member_count=3), PATIENCE_S)
        progress.check(PATIENCE_S)

    def survive(more_bytes=1_000):
        go_on([*producers.values(), *consumers[-3:]], more_bytes)
        cluster.recover()
        settle()

    with progress.reporting():
        go_on([*producers.values(), *consumers])
        settle()
        for number, node in enumerate(cluster.nodes):
            node.kill()
            consumers[number].close()
            consumers.append(start(f"c{number + 3}", "consume", strategies[number]))
            survive()
        cluster.cut_off(cluster.nodes[1])  # its clients can still reach it
        time.sleep(TIMEOUT_S)  # until it knows that it is cut off
        survive()
        cluster.cut_off(cluster.nodes[1])
        survive(5_000)
        for producer in producers.values():
            producer.stop()
        until(lambda: group_is(first, lag_records=0), PATIENCE_S)
        for consumer in consumers[-3:]:
            consumer.stop()
    log = stored(first)
    assert not any("a Kafka request" in node.log() for node in cluster.nodes), cluster.log()

    reports = [(name, *each) for name, producer in producers.items() for each in producer.said()]
    acknowledged = [(f"{name}{n % 16}", n, *place) for name, n, *place in reports]
    assert sorted(log) == sorted(acknowledged)
    by_key = defaultdict(list)
    for key, number, *_ in log:
        by_key[key].append(number)
    assert all(numbers == sorted(set(numbers)) for numbers in by_key.values())

    assert {tuple(each) for consumer in consumers for each in consumer.said()} == set(log)
