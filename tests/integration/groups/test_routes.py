"""The routes of groups and their members, and the commands that use them."""

from __future__ import annotations

import json
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any

import pytest

from jobd.client import Client
from tests.integration.groups.conftest import Topic
from tests.integration.node_process import NodeProcess, Refused, until
from tests.support.jobctl import Jobctl


def join(topic: Topic, member: str, **body: Any) -> Any:
    return topic.call("PUT", f"/members/{member}", {"timeout_ms": 600_000, **body})


def beat(topic: Topic, member: str, generation: int, wait: str = "0") -> Any:
    return topic.call(
        "POST", f"/members/{member}/heartbeat?wait={wait}", {"generation": generation}
    )


def commit(topic: Topic, member: str, generation: int, offsets: dict[int, int]) -> None:
    listed = [{"partition": number, "offset": offset} for number, offset in offsets.items()]
    topic.call("POST", f"/members/{member}/commit", {"generation": generation, "offsets": listed})


def shares(assignment: Any) -> dict[int, int]:
    return {share["partition"]: share["offset"] for share in assignment["partitions"]}


@pytest.mark.parametrize(
    ("start_from", "offsets"),
    [
        ("earliest", [0, 0]),
        ("latest", [5, 5]),
        ("1970-01-01T00:00:02Z", [2, 2]),
        ({"0": 3}, [3, 5]),
        ({"0": 99, "1": 1}, [5, 1]),
    ],
)
def test_a_start_is_resolved_once(topic: Topic, start_from: Any, offsets: list[int]) -> None:
    topic.produce(2, timestamp=1_000)
    topic.produce(3, timestamp=2_000)
    assert list(shares(join(topic, "a", start_from=start_from)).values()) == offsets
    topic.call("DELETE", "/members/a")
    topic.produce(1)
    assert list(shares(join(topic, "b")).values()) == offsets


def test_a_partition_changes_hands_when_it_is_given_up(topic: Topic) -> None:
    topic.produce(5)
    first = join(topic, "a", start_from="earliest")["generation"]
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(beat, topic, "a", first, "60s")
        joined = join(topic, "b")
        told = waiting.result(30)
    assert (shares(joined), shares(told), told["giving_up"]) == ({}, {0: 0}, [1])
    assert topic.call("GET")["state"] == "rebalancing"
    commit(topic, "a", first, {0: 1, 1: 2})
    assert shares(beat(topic, "b", joined["generation"])) == {}

    beat(topic, "a", told["generation"])
    assert shares(beat(topic, "b", joined["generation"])) == {1: 2}
    with pytest.raises(Refused, match=r"409.*partition 1"):
        commit(topic, "a", first, {0: 5, 1: 5})
    commit(topic, "a", first, {0: 3})
    commit(topic, "a", first, {0: 2})
    assert topic.offsets() == [3, 2]
    told = topic.told("rebalanced")
    assert [(each["reason"], each["members"], each["moved"]) for each in told] == [
        ("joined", ["a"], 2),
        ("joined", ["b"], 1),
    ]


def test_a_member_that_joins_again_fences_its_earlier_life(topic: Topic) -> None:
    topic.produce(1)
    old = join(topic, "a", start_from="earliest")["generation"]
    assert shares(join(topic, "a")) == {0: 0, 1: 0}
    with pytest.raises(Refused, match="409"):
        beat(topic, "a", old)
    with pytest.raises(Refused, match="409"):
        commit(topic, "a", old, {0: 1})


def test_many_members_may_join_at_once(topic: Topic) -> None:
    with ThreadPoolExecutor(30) as pool:
        list(pool.map(lambda n: join(topic, f"m{n}"), range(30)))
    assert topic.call("GET")["member_count"] == 30


def test_a_reset_fences_commits_and_a_dry_run_changes_nothing(topic: Topic) -> None:
    topic.produce(5)
    generation = join(topic, "a", start_from="latest")["generation"]
    moves = [{"partition": 1, "before": 5, "after": 2}]
    assert topic.call("PUT", body={"start_from": {"1": 2}, "dry_run": True})["partitions"] == moves
    for when, offset in (("1h30m", 0), ("0s", 5), ("99999d", 0), ("2001-01-01T00:00:00Z", 0)):
        moved = topic.call("PUT", body={"start_from": when, "dry_run": True})["partitions"]
        assert [move["after"] for move in moved] == [offset, offset]
    assert topic.offsets() == [5, 5] and not topic.told("group_reset")
    assert topic.call("PUT", body={"start_from": {"1": 2}})["partitions"] == moves
    with pytest.raises(Refused, match="409"):
        commit(topic, "a", generation, {1: 5})
    commit(topic, "a", generation, {0: 5})
    assert shares(beat(topic, "a", generation)) == {0: 5, 1: 2}
    shown = topic.call("GET")
    assert [each["lag_records"] for each in shown["partitions"]] == [0, 3]
    assert shown["lag_records"] == 3 and shown["lag_seconds"] > 0


def test_a_skip_ends_at_the_end(topic: Topic, client: Client) -> None:
    topic.produce(3)
    assert client.groups.reset(topic.name, "g", "earliest").created
    assert client.groups.skip(topic.name, "g", 1, dry_run=True).partitions[0].after == 1
    assert client.groups.skip(topic.name, "g", 1, 99).partitions[0].before == 0
    with pytest.raises(Refused, match=r"409.*nothing to skip"):
        topic.call("POST", "/skip", {"partition": 1})
    assert [(g.name, g.lag_records) for g in client.groups.list(topic.name)] == [("g", 3)]


def test_a_group_is_deleted_only_without_members(topic: Topic, client: Client) -> None:
    join(topic, "a")
    with pytest.raises(Refused, match=r"409.*has members"):
        topic.call("DELETE")
    topic.call("DELETE", "/members/a")
    client.groups.delete(topic.name, "g")
    assert not list(client.groups.list(topic.name))


def test_a_group_of_jobs_is_skipped_and_reset_but_not_joined(topic: Topic, client: Client) -> None:
    """Its job hangs at the first record until that is skipped."""
    stream = {"topic": topic.name, "group": "g", "batch_size": 1}
    shell = """if grep -q '"offset":0,' "$JOBD_INPUT"; then sleep 60; fi"""
    spec = {"name": topic.name, "type": "command", "shell": shell, "trigger": {"stream": stream}}
    client.submit(spec)
    with pytest.raises(Refused, match=r"409.*belongs to a stream trigger"):
        join(topic, "a")
    with pytest.raises(Refused, match=r"409.*trigger"):
        topic.call("DELETE")

    def hanging() -> Any:
        return until(lambda: topic.call("GET")["partitions"][0]["job"])

    client.streams.produce(topic.name, [{"partition": 0, "data": n} for n in range(2)])
    first = hanging()
    assert topic.call("GET")["state"] == "running"
    client.groups.skip(topic.name, "g", 0)
    client.cancel(first)
    until(lambda: topic.offsets() == [2, 0])
    client.groups.reset(topic.name, "g", "earliest")
    second = hanging()
    assert second != first and topic.offsets() == [0, 0]
    client.triggers.delete(topic.name)
    topic.call("DELETE")
    client.cancel(second)


def test_what_is_wrong_is_refused(topic: Topic, node: NodeProcess) -> None:
    join(topic, "a")
    beyond = {"generation": 1, "offsets": [{"partition": 0, "offset": 1}]}
    for method, path, body, says in [
        ("PUT", "", {"start_from": "yesterday"}, "400.*not a place in the topic"),
        ("PUT", "/members/b", {"start_from": "1h"}, "400.*expected earliest"),
        ("PUT", "", {"start_from": {"2": 0}}, "400.*no partition 2"),
        ("PUT", "", {"start_from": {"0": -1}}, "400.*whole number"),
        ("PUT", "", {"start_from": {f"x{n}": 0 for n in range(300)}}, "400.*partition numbers"),
        ("PUT", "!", {"start_from": "latest"}, "400.*name of a group"),
        ("GET", "x", None, "404.*no group"),
        ("POST", "/skip", {"partition": 2}, "400.*no partition 2"),
        ("PUT", "/members/a!", {}, "400.*id of a member"),
        ("PUT", "/members/b", {"timeout_ms": 5}, "400.*timeout_ms"),
        ("POST", "/members/b/heartbeat", {"generation": 1}, "404.*no member"),
        ("POST", "/members/a/heartbeat", {"generation": 9}, "409.*is not valid for the member"),
        ("POST", "/members/a/commit", beyond, "400.*ends at offset 0"),
    ]:
        with pytest.raises(Refused, match=says):
            topic.call(method, path, body)


def test_a_group_that_retention_has_passed_is_told_once(
    topic: Topic, client: Client, node: NodeProcess
) -> None:
    generation = join(topic, "a")["generation"]
    topic.produce(3)
    client.streams.create(topic.name, retention="1s")
    until(lambda: topic.call("GET")["expired"] == 6)
    client.streams.create(topic.name, retention="1h")
    topic.produce(1)
    commit(topic, "a", generation, {0: 4})
    lost = {"partition": 0, "from": 0, "to": 3}
    assert lost in [each for told in topic.told("records_expired") for each in told["partitions"]]

    address = json.loads((node.data / "run" / "node.json").read_text())["metrics"]

    def is_measured() -> bool:
        with urllib.request.urlopen(f"http://{address}/metrics", timeout=10) as answer:
            line = f'jobd_stream_lag_records{{group="g",topic="{topic.name}"}} 1.0\n'
            return line in answer.read().decode() and len(told()) == 2

    def told() -> list[int]:
        events = topic.told("records_expired")
        return sorted(each["partition"] for event in events for each in event["partitions"])

    until(is_measured)
    assert told() == [0, 1]
    shown = topic.call("GET")
    assert shown["expired"] == 3 and shown["expired_at"]


def test_jobctl_commits_what_it_has_printed(topic: Topic, node: NodeProcess) -> None:
    stream = partial(Jobctl(node.data), "stream", code=0)

    topic.produce(3)
    assert len(stream("consume", topic.name, "--group", "g", "--limit", "4").text.splitlines()) == 4
    assert topic.offsets() == [3, 1]
    lines = stream("consume", topic.name, "--group", "g").text.splitlines()
    assert [json.loads(line)["data"] for line in lines] == [1, 2]
    lines = stream("reset", topic.name, "g", "--to", "1h").text.splitlines()
    assert lines[1].split() == ["0", "3", "0"]
    assert topic.call("GET")["state"] == "empty"
