"""Records that are damaged on the only copy, and dead letters that are written twice."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest

from actors.errors import Corrupt
from jobd.client import Client, Consumer
from tests.integration.client.conftest import cluster_of
from tests.integration.consumers.stream_triggers import (
    FAILS_ON_BAD,
    consume,
    events,
    processed,
    produce,
)
from tests.integration.node_process import NodeProcess, running, until
from tests.support.jobctl import Jobctl


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with running(tmp_path_factory.mktemp("node") / "data", "--slots=4") as node:
        yield node


def produce_with_damage(node: NodeProcess, topic: str) -> None:
    """Produce the numbers 0 to 99 in batches of ten, and damage 40 to 59 on the disk."""
    for first in range(0, 100, 10):
        produce(node, topic, *[f"<{number}>" for number in range(first, first + 10)])
    topic_id = node.call("GET", f"/streams/{topic}")["id"]
    (path,) = node.data.glob(f"topics/{topic_id}-000/*.log")
    with path.open("r+b") as file:
        data = file.read()
        for value in (b"<45>", b"<55>"):
            file.seek(data.index(value))
            file.write(b"?")


def values(*ranges: range) -> list[str]:
    return [f"<{number}>" for numbers in ranges for number in numbers]


def test_a_trigger_processes_up_to_the_damage_and_names_its_range(node: NodeProcess) -> None:
    produce_with_damage(node, "jobs")
    consume(node, "jobs", {"batch_size": 50}, code=FAILS_ON_BAD)
    (paused,) = events(node, "paused", "jobs")
    assert node.call("GET", "/streams/jobs/groups/jobs")["partitions"][0]["offset"] == 40
    assert "offsets 40 to 59" in paused["detail"]
    assert "jobctl stream skip jobs jobs --partition 0 --count 20" in paused["detail"]
    node.call("POST", "/streams/jobs/groups/jobs/skip", {"partition": 0, "count": 20})
    assert processed(node, "jobs", 80) == values(range(40), range(60, 100))


def test_a_consumer_gets_every_record_before_the_damage(node: NodeProcess) -> None:
    produce_with_damage(node, "clients")
    got = []
    with (
        Client(cluster_of(node), token=node.token) as client,
        Consumer(client, "clients", "g", start_from="earliest") as consumer,
    ):
        until(lambda: node.call("GET", "/streams/clients")["partitions"][0]["damaged"])
        with pytest.raises(Corrupt, match="offsets 40 to 59") as raised:
            got.extend(record.data for record in consumer.records(idle_s=60))
        assert got == values(range(40))
        assert "--count 20" in raised.value.remedy
        until(lambda: client.groups.get("clients", "g").partitions[0].offset == 40)


def test_damage_that_stops_compaction_is_shown(node: NodeProcess) -> None:
    produce_with_damage(node, "compacted")
    produce(node, "compacted", compact=True)
    found = until(lambda: node.call("GET", "/streams/compacted")["partitions"][0]["damaged"])
    assert node.call("GET", "/streams?prefix=compacted")["items"][0]["damaged"] == 1
    assert [(each["start"], each["end"]) for each in found] == [(40, 60)]
    jobctl = Jobctl(node.data)
    assert "`jobctl stream get TOPIC`" in " ".join(jobctl("status").err.split())
    warning = jobctl("stream", "get", "compacted").err
    assert "offsets 40 to 59 of partition 0" in warning
    assert "is not being compacted" in warning
    assert "[damaged_records]" in warning
    assert "compacted/0" in jobctl("status").err
    assert "compacted/0" in json.loads(jobctl("status", "-o", "json").out)["damaged_partitions"]
    node.call("DELETE", "/streams/compacted")
    until(lambda: "compacted/0" not in node.call("GET", "/status")["damaged_partitions"])


def test_a_record_that_fails_again_after_a_reset_is_a_new_dead_letter(node: NodeProcess) -> None:
    produce(node, "twice", "bad")
    consume(node, "twice", {}, code=FAILS_ON_BAD)
    events(node, "dead_lettered", "twice")
    node.call("PUT", "/streams/twice/groups/twice", {"start_from": "earliest"})
    events(node, "dead_lettered", "twice", 2)
    assert node.call("GET", "/streams/twice.dlq.twice")["records"] == 2
