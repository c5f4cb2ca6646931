"""The Java client, kafka-go and Sarama produce, consume in groups and administer."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest

from jobd.node.kafka.wire.admin import DescribeGroupsRequest
from tests.integration.node_process import Refused, until

pytestmark = pytest.mark.timeout(1200)  # the first test of a language installs its clients


@pytest.mark.parametrize("name", ["java", "kafkago", "sarama"])
def test_a_client_produces_consumes_and_administers(broker, topic, name, request):
    client = request.getfixturevalue(name)
    client("produce", topic)
    assert sorted(client("consume", topic)) == ["gzip", "lz4", "none", "snappy", "zstd"]
    nodes, state, committed = client("admin", topic)
    assert (nodes, state, committed) == ("1", "Empty", "5")
    assert broker.stored(f"{topic}-new", 2) == []
    with pytest.raises(Refused):
        broker.stored(topic)


def test_the_three_clients_share_a_group(broker, java, kafkago, sarama):
    topic = broker.new_topic(partitions=3)
    group = f"readers-{topic}"
    broker.node.call("PUT", f"/streams/{topic}/groups/{group}", {"start_from": "earliest"})

    def is_shared():
        with broker.connect() as wire:
            (found,) = wire.call(DescribeGroupsRequest(names=[group])).groups
        return (found.state, len(found.members)) == ("Stable", 3)

    with ThreadPoolExecutor() as pool:
        running = [pool.submit(client, "consume", topic) for client in (java, kafkago, sarama)]
        until(is_shared)
        records = [{"partition": n % 3, "key": str(n % 3), "data": n} for n in range(15)]
        broker.node.call("POST", f"/streams/{topic}/records", {"records": records})
        assert sorted("".join(each.result()) for each in running) == ["00000", "11111", "22222"]


def test_java_commits_a_partition_that_has_moved_away(broker, java, topic):
    broker.put(topic, 0, "a")
    broker.put(topic, 1, "b")
    broker.node.call("PUT", f"/streams/{topic}/groups/readers-{topic}", {"start_from": "earliest"})
    java("commit-all", topic)
    assert broker.group(topic, f"readers-{topic}")["lag_records"] == 0


@pytest.mark.parametrize("strategy", ["RoundRobin", "Sticky", "CooperativeSticky"])
def test_java_members_share_topics_of_one_partition(broker, java, strategy):
    topics = [broker.new_topic() for _ in range(6)]
    shares = java("share", ",".join(topics), strategy)
    assert sorted(shares) == sorted(f"{topic}-0" for topic in topics)


def test_java_members_get_equal_partitions_with_range(broker, java):
    topics = [broker.new_topic(partitions=3) for _ in range(2)]
    numbers = [each[-1] for each in java("share", ",".join(topics), "Range")]
    assert numbers[::2] == numbers[1::2] and sorted(numbers[::2]) == ["0", "1", "2"]


def test_java_sends_batches_with_very_many_records(broker, java):
    assert java("large-batches", broker.new_topic()) == [str(n) for n in range(40_000)]


def test_kafkago_sends_batches_whose_header_lacks_the_latest_time(kafkago, topic):
    assert kafkago("times", topic) == ["0", "82"]
