"""The routes of topics, their records and the tail, over the real actors and files."""

from __future__ import annotations

import json
import random
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import count, islice
from typing import Any

import pytest
from msgspec.structs import replace

from actors import addresses, limits
from actors.core.security.audit import AuditDraft
from actors.core.store.script_write import ScriptWrite
from actors.core.store.txn import Txn
from actors.core.topic import batch
from actors.core.topic.batch import Record
from actors.core.topic.json_form import CAUSE_HEADER
from actors.errors import Busy
from actors.model import keys
from actors.model.codec import encode
from actors.topics.router import TopicRouter
from jobd.api.base.audit import Origin
from jobd.api.routing.call import Reply
from jobd.api.routing.principal import LOCAL
from jobd.api.routing.route import Request, perform
from jobd.api.table import operations
from jobd.node.wiring.actors import PinnedActors
from tests.integration.node_process import until
from tests.unit.http.facade import Answer, Facade, facade
from tests.unit.memory.topics import topics_of

OCTETS = {"Content-Type": "application/octet-stream"}
NAMES = (f"topic.{number:03d}" for number in count())
Frames = Iterator[tuple[str, str, Any]]


class Topic:
    """A new topic of the shared node."""

    def __init__(self, served: Facade, **settings: Any) -> None:
        self.served, self.name = served, next(NAMES)
        self.path = f"/streams/{self.name}"
        made = served.api("PUT", self.path, {"partitions": 3} | settings)
        assert made.status == 201, made.body
        self.id = made.json["id"]

    def post(self, *records: dict[str, Any], key: str = "", **more: Any) -> Answer:
        headers = more.pop("headers", {}) | ({"Idempotency-Key": key} if key else {})
        body = {"records": records}
        return self.served.api("POST", f"{self.path}/records", body, headers=headers, **more)

    def put(self, partition: int, *values: Any, **fields: Any) -> None:
        records = [{"partition": partition, "data": value} | fields for value in values]
        assert self.post(*records).status == 201

    def post_batch(self, body: bytes, query: str = "", **headers: str) -> Answer:
        path = f"{self.path}/batches?{query}"
        return self.served.api("POST", path, body, headers=OCTETS | headers)

    def page(self, partition: int | str = 0, query: str = "") -> Answer:
        return self.served.api("GET", f"{self.path}/partitions/{partition}/records?{query}")

    def data(self, partition: int = 0, query: str = "") -> list[Any]:
        return [item["data"] for item in self.page(partition, query).json["items"]]

    @property
    def shown(self) -> Any:
        return self.served.api("GET", self.path).json


@pytest.fixture(scope="module")
def shared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Facade, PinnedActors]]:
    with facade() as one, topics_of(one, tmp_path_factory.mktemp("topics")) as actors:
        yield one, actors


@pytest.fixture
def served(shared: tuple[Facade, PinnedActors]) -> Facade:
    return shared[0]


@pytest.fixture
def topic(served: Facade) -> Topic:
    return Topic(served)


def records_of(frames: Frames, number: int) -> list[tuple[str, Any]]:
    return list(islice(((id_, d["data"]) for kind, id_, d in frames if kind == "record"), number))


def data_of(frames: Frames, number: int) -> list[Any]:
    return [data for _, data in records_of(frames, number)]


# -- topics


def test_a_put_changes_only_what_it_names(served: Facade) -> None:
    topic = Topic(served, retention="36h", allow_loops=True)
    changed = served.api("PUT", topic.path, {"retention_size": "1KiB", "partitions": 3})
    assert changed.status == 200
    wanted = {"retention_ms": 36 * 3_600_000, "retention_bytes": 1024, "allow_loops": True}
    assert topic.shown.items() >= wanted.items()
    assert served.api("PUT", topic.path, {}).json["revision"] == changed.json["revision"]
    assert served.api("PUT", topic.path, {"retention": "unlimited"}).json["retention_ms"] is None
    assert served.api("PUT", topic.path, {"partitions": 4}).status == 409
    assert served.api("PUT", topic.path, {}, headers={"If-None-Match": "*"}).status == 412
    assert served.api("DELETE", topic.path, headers={"If-Match": '"1"'}).status == 412


def test_a_compacted_topic_keeps_its_keys_by_default(served: Facade) -> None:
    assert Topic(served, compact=True).shown["retention_ms"] is None
    assert Topic(served).shown["retention_ms"] == 7 * 86_400_000


@pytest.mark.parametrize(
    ("name", "body"),
    [
        ("-orders", {}),
        ("a" * 201, {}),
        ("a", {"partitions": limits.TOPIC_PARTITIONS + 1}),
        ("a", {"retention": "0s"}),
        ("a", {"retention": "soon"}),
        ("a", {"retention_size": "99999999TB"}),
    ],
)
def test_a_wrong_topic_is_refused(served: Facade, name: str, body: dict[str, Any]) -> None:
    assert served.api("PUT", f"/streams/{name}", body).status == 400


def test_views_show_what_the_partitions_hold(served: Facade, topic: Topic) -> None:
    topic.put(1, "a", "b")
    second = topic.shown["partitions"][1]
    assert (second["start"], second["end"], second["records"]) == (0, 2, 2)
    assert (second["owner"], second["copies"], second["in_sync"]) == ("n1", ["n1"], ["n1"])
    (listed,) = served.api("GET", f"/streams?prefix={topic.name}").json["items"]
    assert (listed["records"], listed["size_bytes"]) == (2, second["size_bytes"])


def test_a_topic_of_the_same_name_is_another(served: Facade, topic: Topic) -> None:
    topic.put(0, "old")
    assert served.api("DELETE", topic.path).status == 204
    assert topic.post({"data": 1}).status == topic.page().status == 404
    served.api("PUT", topic.path, {})
    assert topic.data() == []
    one = batch.encode([Record(0, 5, None, b"1")])
    assert topic.post_batch(one, f"topic_id={topic.id}").status == 404


# -- producing


def test_keys_go_by_murmur2_and_the_rest_stays_together(topic: Topic) -> None:
    names = [f"key-{number % 7}" for number in range(20)]
    sent = [{"key": name, "data": at} for at, name in enumerate(names)] + [{"data": -1}] * 5
    placed = topic.post(*sent).json["items"]
    partitions = [each["partition"] for each in placed]
    assert partitions[:20] == [batch.partition_of(name.encode(), 3) for name in names]
    assert len(set(partitions[20:])) == 1
    stored = [topic.data(number) for number in range(3)]
    assert [stored[at["partition"]][at["offset"]] for at in placed] == [r["data"] for r in sent]


def test_a_repeat_is_known_by_its_key_and_its_token(served: Facade, topic: Topic) -> None:
    sent = [{"data": 1}, *[{"partition": number, "data": 2} for number in range(3)]]
    first = topic.post(*sent, key="once")
    served.node.clock.time_ms += 1_000  # the node's timestamps are no part of the request
    again = topic.post(*sent, key="once")
    assert (first.status, again.status, again.json) == (201, 200, first.json)
    assert topic.post(*sent, {"data": 3}, key="once").status == 422
    assert topic.shown["records"] == 4
    assert topic.post(*sent, key="once", token=served.do(served.node.mint)).status == 201


def test_the_key_that_the_door_made_up_repeats_the_request(topic: Topic) -> None:
    first = topic.post({"data": 1})
    assert topic.post({"data": 1}, key=first.headers["Idempotency-Key"]).status == 200
    assert topic.post({"data": 1}).status == 201


@pytest.mark.slow
@pytest.mark.parametrize(
    ("record", "status", "told"),
    [
        ({"key": "a"}, 400, "record 1: a record has exactly one of"),
        ({"data": 1, "partition": 3}, 400, "record 1: the topic has no partition 3"),
        ({"value": 1}, 400, "unknown field `value`"),
        ({"text": "x" * limits.TOPIC_BATCH_BYTES, "partition": 1}, 413, "TOPIC_BATCH_BYTES"),
        ({"data": 1, "headers": {"h": [""] * 50_001}}, 400, "50001 headers"),
    ],
    ids=["no value", "partition", "field", "size", "headers"],
)
def test_one_wrong_record_refuses_all(topic: Topic, record: Any, status: int, told: str) -> None:
    answer = topic.post({"data": 0, "partition": 0}, record)
    assert (answer.status, told in answer.json["detail"]) == (status, True)
    assert topic.shown["records"] == 0


@pytest.mark.slow
def test_damaged_bodies_are_refused_or_stored_readably(served: Facade, topic: Topic) -> None:
    dice = random.Random(1)
    sound = json.dumps({"records": [{"key": "k", "data": {"a": "b"}, "headers": {"h": ["v"]}}]})
    for _ in range(100):
        body = bytearray(sound.encode())
        body[dice.randrange(len(body))] = dice.choice(b'\xff\x00"\\[]{}0,x')
        json_type = {"Content-Type": "application/json"}
        answer = served.api("POST", f"{topic.path}/records", bytes(body), headers=json_type)
        assert answer.status in (201, 400)
    assert [data for number in range(3) for data in topic.data(number)]


def test_produces_are_counted_in_the_audit_trail(
    topic: Topic, monkeypatch: pytest.MonkeyPatch
) -> None:
    counted: list[AuditDraft] = []
    monkeypatch.setattr(topic.served.node.audit, "count", counted.append)
    topic.put(0, 1)
    topic.post_batch(b"wrong")
    found = [(draft.operation, draft.outcome) for draft in counted]
    assert found == [("produce_records", "ok"), ("produce_batch", "invalid_input")]


@pytest.mark.slow
def test_many_records_in_one_request(topic: Topic) -> None:
    sent = [{"partition": 0, "data": at} for at in range(limits.TOPIC_BATCH_RECORDS)]
    assert topic.post(*sent).json["items"][-1]["offset"] == len(sent) - 1
    assert topic.data(0, "offset=9998") == [9998, 9999]
    assert topic.post(*sent, {"data": 1}).status == 400


@pytest.mark.parametrize("gzip", [False, True])
def test_a_batch_is_stored_as_it_came(served: Facade, topic: Topic, gzip: bool) -> None:
    records = [Record(at, 5 + at, b"k", b"\xff" * at, (("h", None),)) for at in range(3)]
    sent = batch.encode(records, gzip=gzip)
    assert topic.post_batch(sent, "partition=2").json == {"partition": 2, "offset": 0, "end": 3}
    got = served.api("GET", f"{topic.path}/batches?partition=2&offset=1")
    assert got.body[batch.HEADER_BYTES :] == sent[batch.HEADER_BYTES :]
    assert batch.header(got.body).id >= 0
    assert [got.headers[f"X-JobD-{at}-Offset"] for at in ("From", "Next", "End")] == list("133")
    assert topic.post_batch(sent[:-1]).status == topic.post_batch(b"x").status == 400


@pytest.mark.parametrize("gzip", [False, True])
def test_no_cause_comes_from_outside(topic: Topic, gzip: bool) -> None:
    topic.put(0, 1, headers={CAUSE_HEADER: "{}", "a": "b"})
    headers = (CAUSE_HEADER, b"{}"), ("a", b"b")
    topic.post_batch(batch.encode([Record(0, 5, None, b"1", headers)], gzip=gzip))
    assert [item["headers"] for item in topic.page().json["items"]] == [{"a": "b"}] * 2


def test_records_of_a_job_carry_its_cause_and_a_script_produces_once(topic: Topic) -> None:
    served = topic.served
    job = served.api("POST", "/jobs", {"name": "j", "type": "command", "cmd": "true"}).json["id"]
    body = json.dumps({"records": [{"partition": 0, "data": 1}]}).encode()

    def call(number: int) -> int | None:
        params, script = {"topic": topic.name}, ScriptWrite(f"attempt/{job}/0/1", 9, number, 0)
        request = Request(LOCAL, params, (), {"JobD-Job": job}, body, Origin("job"), script)
        route, node = operations()["produce_records"], served.node
        answer = served.wait(perform(route, node.gateway, node.clock.now_ms, request))
        assert isinstance(answer, Reply)
        return answer.status

    assert [call(1), call(1), call(2)] == [None, 200, None]
    topic.post_batch(batch.encode([Record(0, 5, None, b"1")]), **{"JobD-Job": job})
    causes = [json.loads(item["headers"][CAUSE_HEADER]) for item in topic.page().json["items"]]
    assert [(cause["kind"], cause["id"]) for cause in causes] == [("job", job)] * 3


# -- reading


def test_pages_go_by_offset_limit_and_time(topic: Topic) -> None:
    for at in range(3):
        topic.put(0, 2 * at, 2 * at + 1, timestamp=at * 1_000)
    page = topic.page(0, "offset=1&limit=2").json
    assert ([i["data"] for i in page["items"]], page["next_offset"], page["end"]) == ([1, 2], 3, 6)
    assert topic.data(0, "since=1970-01-01T00:00:01.5Z") == [4, 5]
    assert topic.data(0, "since=1h") == topic.data(0, "offset=99") == []
    assert topic.page(0, "offset=0&since=1h").status == 400
    assert topic.page(3).status == topic.page("x").status == 400


def test_a_page_of_compressed_batches_is_bounded(topic: Topic) -> None:
    for _ in range(3):
        topic.post_batch(batch.encode([Record(0, 5, None, b"x" * 600_000)], gzip=True))
    page = topic.page().json
    assert (len(page["items"]), page["next_offset"]) == (2, 2)


def test_a_read_waits_for_a_record(shared: tuple[Facade, PinnedActors], topic: Topic) -> None:
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(topic.data, 0, "wait=10s")
        until(lambda: asked_of(shared, topic))
        topic.put(0, "late")
        assert waiting.result() == ["late"]


# -- a partition that is away


def asked_of(shared: tuple[Facade, PinnedActors], topic: Topic) -> set[int]:
    """Return the partitions of which the router waits for an answer."""
    open_: list[str] = shared[0].do(list, shared[1].get(addresses.TOPIC_ROUTER, TopicRouter)._calls)
    return {int(partition[-3:]) for partition in open_ if partition.startswith(topic.id)}


def test_a_partition_that_is_away_holds_up_no_other(
    shared: tuple[Facade, PinnedActors], topic: Topic
) -> None:
    served, node = topic.served, topic.served.node
    topic.put(0, "first")
    until(lambda: not topic.shown["unavailable"])
    key = keys.partition(f"{topic.id}-001")
    entry = node.state.get(key)
    assert entry is not None
    away = replace(entry.record, owner="n2", epoch=99, copies=("n2",), next_copies=())
    served.do(node.commit, Txn((), ((key, encode(away)),)))

    def given_up(ask: Any) -> Any:
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(ask)
            until(lambda: asked_of(shared, topic) == {1})
            node.clock.monotonic_ms += 60_000
            return answer.result()

    shown = given_up(lambda: topic.shown)
    assert [each["available"] for each in shown["partitions"]] == [True, False, True]
    assert (shown["records"], shown["unavailable"]) == (1, 1)
    until(lambda: not asked_of(shared, topic))
    sent = [{"partition": number, "data": "second"} for number in (0, 1)]
    problem = given_up(lambda: topic.post(*sent, key="k")).json
    assert (problem["accepted"], problem["idempotency_key"]) == ("unknown", "k")
    with served.stream(f"{topic.path}/tail?since=1h") as frames:
        assert data_of(frames, 2) == ["first", "second"]


# -- the tail


@pytest.mark.slow
def test_a_tail_goes_on_where_it_was(served: Facade, topic: Topic) -> None:
    topic.put(0, "before")
    with served.stream(f"{topic.path}/tail") as frames:
        kind, begun, _ = next(frames)
        assert kind == "position"
        for partition in range(3):
            topic.put(partition, f"{partition}a", f"{partition}b")
        seen = records_of(frames, 6)
    assert sorted(data for _, data in seen) == ["0a", "0b", "1a", "1b", "2a", "2b"]
    for at, id_ in enumerate([begun, *[id_ for id_, _ in seen[:-1]]]):
        with served.stream(f"{topic.path}/tail?last=9", Last_Event_ID=id_) as frames:
            assert sorted(data_of(frames, 6 - at)) == sorted(data for _, data in seen[at:])


@pytest.mark.parametrize(
    "query", ["partition=1", "key=k", "header=h=v", "filter=order.total=12&filter=order.n=x"]
)
def test_a_tail_filters(served: Facade, topic: Topic, query: str) -> None:
    wanted = {"order": {"total": 12, "n": "x"}}
    topic.put(0, {"order": {"total": "12", "n": "x"}}, key="other", headers={"h": "w"})
    topic.post({"partition": 0, "base64": "/w=="}, {"partition": 0, "tombstone": True})
    topic.put(1 if "partition" in query else 0, wanted, key="k", headers={"h": ["u", "v"]})
    with served.stream(f"{topic.path}/tail?since=1h&{query}") as frames:
        assert data_of(frames, 1) == [wanted]


@pytest.mark.slow
def test_a_tail_comes_between_the_changes(served: Facade, topic: Topic) -> None:
    path = f"/changes?topic={topic.path.rpartition('/')[2]}&key=k&last=9"
    topic.put(0, "seen", "missed", key="k")
    topic.put(0, "other")
    topic.put(0, "last", key="k")
    with served.stream(path, Last_Event_ID=f"{topic.id}.1.0.0") as frames:
        assert data_of(frames, 2) == ["missed", "last"]
        assert "changes" in (kind for kind, _, _ in islice(frames, 3))
    assert served.api("GET", "/changes?topic=nothing").status == 404


def test_a_tail_begins_with_the_last_records_of_all_partitions(topic: Topic) -> None:
    for at, partition in enumerate((0, 1, 1, 2, 0, 1)):
        topic.put(partition, at, timestamp=at)
    with topic.served.stream(f"{topic.path}/tail?last=3") as frames:
        assert next(frames)[1] == f"{topic.id}.1.2.0"
        assert sorted(data_of(frames, 3)) == [3, 4, 5]


def test_a_tail_says_what_retention_has_taken(
    served: Facade, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "TOPIC_UPKEEP_S", 0.01)
    topic = Topic(served, partitions=1, retention_size="1KiB")
    for value in ("gone", "x" * 2_000):
        topic.put(0, value)
    until(lambda: topic.page().json["start"] == 1)
    with served.stream(f"{topic.path}/tail", Last_Event_ID=f"{topic.id}.0") as frames:
        _, (kind, _, gap), (_, _, record) = islice(frames, 3)
    assert (kind, gap, record["offset"]) == ("gap", {"partition": 0, "from": 0, "to": 1}, 1)


@pytest.mark.slow
def test_the_last_records_are_found_among_compacted_ones(
    served: Facade, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "TOPIC_UPKEEP_S", 0.01)
    topic = Topic(served, partitions=1, compact=True)
    topic.post(*[{"key": key, "data": key} for key in "ab" + "c" * 5_000 + "d"])
    until(lambda: topic.shown["records"] == 4)
    with served.stream(f"{topic.path}/tail?last=3") as frames:
        assert data_of(frames, 3) == ["b", "c", "d"]


def test_a_tail_ends_with_its_topic(served: Facade, topic: Topic) -> None:
    with served.stream(f"{topic.path}/tail") as frames:
        _, id_, _ = next(frames)
        served.api("DELETE", topic.path)
        assert [(kind, data["status"]) for kind, _, data in frames] == [("problem", 404)]
    served.api("PUT", topic.path, {"partitions": 3})
    for sent, status in ((id_, 404), ("7-0", 400), (f"{topic.shown['id']}.0", 400)):
        headers = {"Last-Event-ID": sent}
        assert served.api("GET", f"{topic.path}/tail", headers=headers).status == status


def test_a_tail_counts_until_its_fetches_are_over(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "TAILED_PARTITIONS", 5)
    with facade() as served:
        topic, topics = Topic(served), served.node.gateway.topics

        def listen(wait_s: float) -> None:
            with topics.tailing(3, wait_s), pytest.raises(Busy):
                topics.check_tail(3)

        served.do(listen, 0)
        until(lambda: not topics._tailed)
        served.do(listen, 600)
        assert served.api("GET", f"{topic.path}/tail").status == 429


def test_a_body_may_begin_with_a_byte_order_mark(served: Facade, topic: Topic) -> None:
    body = json.dumps({"records": [{"data": 1, "partition": 0}]}).encode("utf-8-sig")
    json_type = {"Content-Type": "application/json"}
    assert served.api("POST", f"{topic.path}/records", body, headers=json_type).status == 201
    assert topic.data(0) == [1]
