"""A read that asks for lost events or records gets the rest, and then fails."""

from __future__ import annotations

import json

import pytest

from actors import limits
from actors.errors import Incomplete
from jobd.client import Client, Gap
from tests.integration.node_process import until
from tests.unit.memory.topics import topics_of

JOB = {"name": "j", "type": "command", "cmd": "true"}


@pytest.fixture
def client(served):
    with Client(served.url, token=served.token) as client:
        yield client


def drop_events(served, *, are_in_history=False):
    node = served.node
    if are_in_history:
        node.past.kept.extend(served.do(lambda: list(node._events)))
    served.do(node.drop_events, node.state.revision)


def types_in(ran):
    return [event["type"] for event in json.loads(ran.out)["items"]]


def test_a_list_of_events_fails_only_if_it_starts_among_lost_ones(served, jobctl, client):
    first = client.emit("a").id
    client.emit("b")
    drop_events(served)
    client.emit("c")
    ran = jobctl("event", "list", "--after", first, "-o", "json", code=66)
    assert types_in(ran) == ["c"] and "no longer kept" in ran.err
    events = client.events(after=first, follow=False)
    assert isinstance(next(events), Gap) and next(events).type == "c"
    with pytest.raises(Incomplete):
        next(events)
    assert types_in(jobctl("event", "list", "-o", "json", code=0)) == ["c"]
    for oldest in (None, "0"):
        assert list(client.events(after=oldest, follow=False))[-1].type == "c"


@pytest.mark.parametrize("wanted", ["b", "c", "none"])
def test_events_that_the_history_has_are_not_lost(served, client, wanted):
    first = client.emit("a").id
    client.emit("b"), client.emit("other")
    drop_events(served, are_in_history=True)
    client.emit("c")
    found = [event.type for event in client.events(wanted, after=first, follow=False)]
    assert found == ([] if wanted == "none" else [wanted])


def test_events_that_the_history_has_not_reached_are_lost(served, jobctl, client):
    first = client.emit("a").id
    client.emit("b")
    drop_events(served, are_in_history=True)
    client.emit("c")
    drop_events(served)
    assert types_in(jobctl("event", "list", "--after", first, "-o", "json", code=66)) == ["b"]


@pytest.mark.parametrize("wanted", ["c", "none"])
def test_events_from_before_the_history_are_lost(served, jobctl, client, wanted):
    first = client.emit("a").id
    client.emit("b"), client.emit("c")
    drop_events(served, are_in_history=True)
    del served.node.past.kept[:-1]
    jobctl("event", "list", "--type", wanted, "--after", first, "-o", "json", code=66)


def test_only_work_that_is_older_than_the_kept_events_lacks_some(served, jobctl, client):
    old = served.api("POST", "/jobs", JOB).json["id"]
    drop_events(served)
    new = served.api("POST", "/jobs", JOB).json["id"]
    client.cancel(old)
    assert types_in(jobctl("job", "events", old, "-o", "json", code=66))
    with pytest.raises(Incomplete):
        list(client.job_events(old))
    assert not jobctl("job", "events", new, "-o", "json", code=0).err
    assert not jobctl("job", "events", new, "--after", "1-0", code=0).err
    assert [event.type for event in client.job_events(new)] == ["jobd:job:submitted"]
    client.pipelines.put("p", {"name": "p", "jobs": {"a": {"type": "js", "code": "1"}}})
    run = client.pipelines.trigger("p")
    assert not jobctl("runs", "events", run.run_id, "-o", "json", code=0).err


def test_a_job_lacks_the_events_between_the_history_and_the_kept_ones(served, jobctl, client):
    client.emit("a")
    job = served.api("POST", "/jobs", JOB).json["id"]
    drop_events(served, are_in_history=True)
    assert not jobctl("job", "events", job, "-o", "json", code=0).err
    client.cancel(job)
    drop_events(served)
    assert types_in(jobctl("job", "events", job, "-o", "json", code=66)) == ["jobd:job:submitted"]


def test_a_list_from_the_oldest_event_fails_while_the_history_is_down(served, jobctl, client):
    client.emit("a")
    served.node.past.is_down = True
    assert "a" in types_in(jobctl("event", "list", "-o", "json", code=0))
    drop_events(served, are_in_history=True)
    client.emit("b")
    for options in ((), ("--filter", "x=1")):
        assert "history is down" in jobctl("event", "list", *options, "-o", "json", code=66).err
    with pytest.raises(Incomplete):
        list(client.events(follow=False))
    served.node.past.is_down = False
    assert types_in(jobctl("event", "list", "-o", "json", code=0))[-2:] == ["a", "b"]


def test_a_list_from_the_oldest_event_fails_at_a_hole(served, jobctl, client):
    client.emit("a")
    drop_events(served, are_in_history=True)
    client.emit("b")
    drop_events(served)
    client.emit("c")
    assert types_in(jobctl("event", "list", "-o", "json", code=66))[-2:] == ["a", "c"]


@pytest.fixture
def topics(served, tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "TOPIC_UPKEEP_S", 0.01)
    with topics_of(served, tmp_path):
        yield


def test_a_read_of_a_topic_fails_only_if_it_starts_at_a_lost_offset(served, jobctl, client, topics):
    served.api("PUT", "/streams/t", {"partitions": 2, "retention_size": "1KiB"})
    for partition, value in ((0, "gone"), (0, "x" * 2_000), (1, "kept")):
        records = [{"partition": partition, "data": value}]
        served.api("POST", "/streams/t/records", {"records": records})
    until(lambda: client.streams.fetch("t").start == 1)
    for options, code, lines in (
        ("--offset 0", 66, 2),
        ("--offset 0 --limit 1", 66, 1),
        ("--offset 1", 0, 1),
        ("", 0, 2),
    ):
        ran = jobctl("stream", "consume", "t", *options.split(), code=code)
        assert len(ran.out.splitlines()) == lines
        assert ("offset 0 of partition 0" in ran.err) == bool(code)
    with pytest.raises(Incomplete) as raised:
        client.streams.fetch("t", 0, 0)
    assert raised.value.result == client.streams.fetch("t", 0, 1)
    assert raised.value.result == client.streams.fetch("t")


@pytest.mark.parametrize("kept", [0, 1])
def test_a_read_of_a_period_fails_only_if_that_has_lost_records(
    served, jobctl, client, topics, kept
):
    def produce(value):
        served.api("POST", "/streams/t/records", {"records": [{"data": value}]})

    served.api("PUT", "/streams/t", {"partitions": 1, "retention_size": "1KiB", "retention": "5h"})
    produce("gone")
    assert jobctl("stream", "consume", "t", "--since", "9d", code=0).out
    clock, later_ms = served.node.clock, (3 if kept else 6) * 3_600_000

    def wait():
        clock.time_ms += later_ms
        clock.monotonic_ms += later_ms

    served.do(wait)
    if kept:
        produce("x" * 2_000)
    until(lambda: client.streams.fetch("t").start == 1)
    assert len(jobctl("stream", "consume", "t", "--since", "2h", code=0).out.splitlines()) == kept
    assert len(client.streams.fetch("t", since="2h").records) == kept
    lossy = "4h" if kept else "7h"
    ran = jobctl("stream", "consume", "t", "--since", lossy, code=66)
    assert len(ran.out.splitlines()) == kept and "offset 0 of partition 0" in ran.err
    with pytest.raises(Incomplete) as raised:
        client.streams.fetch("t", since=lossy)
    assert raised.value.result == client.streams.fetch("t")
    if kept:
        jobctl("stream", "tail", "t", "--since", "2h", "--limit", "1", code=0)
        jobctl("stream", "tail", "t", "--since", lossy, "--limit", "1", code=66)
    served.api("PUT", "/streams/t", {"partitions": 1, "retention": "9d"})
    jobctl("stream", "consume", "t", "--since", lossy, code=66)
