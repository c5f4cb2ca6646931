"""Stream triggers on one real node, with commands and scripts."""

from __future__ import annotations

import base64
import json
import re
import shlex
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from actors import limits
from actors.core.topic import batch
from actors.errors import NotFound
from jobd.client import Client, Producer
from jobd.client.endpoints import Ops
from tests.integration.consumers.stream_triggers import (
    FAILS_ON_BAD,
    consume,
    events,
    jobs,
    processed,
    produce,
)
from tests.integration.node_process import NodeProcess, Refused, running, until
from tests.integration.scripts.jobs import ended, fires, lines, output, outputs
from tests.support.first_examples import ORDER_PROCESSOR
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.sampled


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with running(tmp_path_factory.mktemp("node") / "data", "--slots=4") as node:
        yield node


def records(node: NodeProcess, topic: str) -> list[dict[str, Any]]:
    items: list[dict[str, Any]] = node.call("GET", f"/streams/{topic}/partitions/0/records")[
        "items"
    ]
    return items


def refusal(node: NodeProcess, method: str, path: str, body: Any = None) -> str:
    with pytest.raises(Refused) as refused:
        node.call(method, path, body)
    return json.dumps(refused.value.body)


@pytest.mark.quick
def test_the_order_processor_runs_as_written(node: NodeProcess) -> None:
    produce(node, "orders.created", {"orderId": "before"})
    assert ended(node, ORDER_PROCESSOR)["state"] == "succeeded"
    produce(node, "orders.created", *[{"orderId": f"o{i}"} for i in range(20)])
    assert outputs(node, "order-processor", 2) == [{"processed": 10}] * 2
    first, second = fires(node, "order-processor", 2)
    assert lines(node, first) + lines(node, second) == [
        f"Processing: o{i} @ 0:{i + 1}" for i in range(20)
    ]
    where = {"topic": "orders.created", "group": "processors", "partition": 0}
    assert (first["batch"], first["cause"]) == (where | {"offset": 1, "end": 11}, None)
    assert node.call("GET", f"/events?subject=job/{first['id']}")["items"] == []
    trigger = node.call("GET", "/triggers/order-processor")
    assert (trigger["kind"], trigger["fires"], trigger["stream"]["waits"]) == ("event", 2, None)
    assert "only its consumer group" in refusal(node, "POST", f"/jobs/{first['id']}/retry")
    assert output(node, "return jobd.deregister('order-processor')") is True
    consume(node, "heir", {"topic": "orders.created", "group": "processors"}, code=FAILS_ON_BAD)
    produce(node, "orders.created", "after")
    assert processed(node, "heir", 1) == ["after"]


def _by_json(node: NodeProcess, topic: str) -> None:
    node.call("POST", f"/streams/{topic}/records", {"records": [{"data": 7}]})


def _by_batch(node: NodeProcess, topic: str) -> None:
    with Client(node.url, token=node.token) as client:
        client.call(Ops.produce_batch(topic, body=batch.encode([batch.Record(0, 0, None, b"7")])))


def _by_producer(node: NodeProcess, topic: str) -> None:
    with Client(node.url, token=node.token) as client, Producer(client, topic) as producer:
        producer.send(7)


def _by_script(node: NodeProcess, topic: str) -> None:
    output(node, f"return jobd.streams.produce('{topic}', {{data: 7}})")


@pytest.mark.parametrize("send", [_by_json, _by_batch, _by_producer, _by_script])
def test_the_first_record_creates_the_topic_that_a_trigger_waits_for(
    node: NodeProcess, send: Callable[[NodeProcess, str], None]
) -> None:
    name = f"first{send.__name__}"
    consume(node, name, {"start_from": "latest"}, code=FAILS_ON_BAD)
    send(node, name)
    assert processed(node, name, 1) == [7]


def test_no_topic_is_created_by_a_typo_or_by_rejected_records(node: NodeProcess) -> None:
    consume(node, "awaited", {}, code=FAILS_ON_BAD)
    with pytest.raises(NotFound):
        _by_producer(node, "await")
    for topic, said in (("await", "no topic"), ("awaited", "no partition 1")):
        body = {"records": [{"data": 7, "partition": 1}]}
        assert said in refusal(node, "POST", f"/streams/{topic}/records", body)
    assert node.call("GET", "/streams?prefix=await")["items"] == []


@pytest.mark.thorough
def test_a_command_reads_a_late_topic_from_its_beginning(node: NodeProcess, tmp_path: Path) -> None:
    shell = f'cat "$JOBD_INPUT" >> {tmp_path}/$JOBD_STREAM_PARTITION'
    consume(node, "late", {"start_from": "latest", "batch_size": 3}, shell=shell)
    assert node.call("GET", "/triggers/late")["stream"]["waits"] == "there is no topic late yet"
    produce(node, "late", partitions=2)
    sent = [{"data": i, "partition": i % 2} for i in range(20)]
    node.call("POST", "/streams/late/records", {"records": sent})
    until(lambda: len(jobs(node, "late", "succeeded")) == 8)
    for number in (0, 1):
        got = [json.loads(line) for line in (tmp_path / str(number)).read_text().splitlines()]
        assert [(each["offset"], each["data"]) for each in got] == [
            (i, 2 * i + number) for i in range(10)
        ]


def test_a_batch_waits_until_it_is_full_or_overdue(node: NodeProcess) -> None:
    produce(node, "waits", 0)
    consume(node, "waits", {"batch_size": 3, "batch_timeout": "1h"}, code=FAILS_ON_BAD)
    assert processed(node, "waits", 1) == [0]  # it may have waited for long
    for value in (1, 2, 3, 4):
        produce(node, "waits", value)
    assert outputs(node, "waits", 2) == [[0], [1, 2, 3]]
    consume(node, "waits", {"batch_size": 3, "batch_timeout": "300ms"}, code=FAILS_ON_BAD)
    assert outputs(node, "waits", 3)[2] == [4]


def test_a_bad_record_is_a_dead_letter_until_it_is_redriven(node: NodeProcess) -> None:
    produce(node, "dead", 0, 1, "bad", 3, 4)
    consume(node, "dead", {}, code=FAILS_ON_BAD)
    consume(node, "other", {"topic": "dead"}, code="export const run = (c) => c.input.events")
    assert processed(node, "dead", 4) == [0, 1, 3, 4]
    tried = [(j["batch"]["offset"], j["batch"]["end"], j["attempt"]) for j in jobs(node, "dead")]
    assert tried == [(0, 5, 2), (0, 3, 1), (0, 2, 1), (2, 3, 2), (3, 5, 1)]
    (told,) = events(node, "dead_lettered", "dead")
    (letter,) = records(node, "dead.dlq.dead")
    said = {name.removeprefix("jobd-dlq-"): value for name, value in letter["headers"].items()}
    assert "it is bad" in said.pop("detail")
    origin = {"topic": "dead", "partition": "0", "offset": "2", "group": "dead"}
    assert said == origin | {"reason": "exit", "job": told["job"], "attempts": "2"}

    with Client(node.url, token=node.token) as client:
        assert client.groups.redrive("dead", "dead").records == 1
    events(node, "dead_lettered", "dead.dlq.dead")
    again = records(node, "dead.dlq.dead")[1]["headers"]
    assert (again["jobd-dlq-topic"], again["jobd-dlq-offset"]) == ("dead", "2")
    node.call("PUT", "/kv/fixed/dead", True)
    for _ in range(2):
        node.call("POST", "/streams/dead/groups/dead/redrive")
    assert processed(node, "dead", 5)[4:] == ["bad"]
    until(lambda: node.call("POST", "/streams/dead/groups/dead/redrive")["records"] == 0)
    assert len(jobs(node, "dead")) == 7
    assert len(processed(node, "other", 5)) == len(records(node, "dead")) == 5


def test_a_redrive_exits_with_0_only_if_its_records_succeed(node: NodeProcess) -> None:
    def redrive(flag: str) -> tuple[int, bytes]:
        ran = Jobctl(node.data)("stream", "redrive", "again", "again", flag)
        return ran.code, ran.out

    produce(node, "again", "bad", "bad")
    logging = FAILS_ON_BAD.replace("return values", "console.log(values.join()); return values")
    consume(node, "again", {}, code=logging, retry={"max_attempts": 1})
    events(node, "dead_lettered", "again", 2)
    assert redrive("--wait") == (1, b"")
    assert len(records(node, "again.dlq.again")) == 4
    node.call("PUT", "/kv/fixed/again", True)
    node.call("POST", "/triggers/again/pause")
    assert redrive("--wait") == (76, b"")
    node.call("POST", "/triggers/again/resume")
    processed(node, "again", 2)
    node.call("DELETE", "/kv/fixed/again")
    produce(node, "again", "bad", "bad")
    events(node, "dead_lettered", "again", 4)
    singly = logging.replace('!isFixed && values.includes("bad")', "values.length > 1")
    consume(node, "again", {}, code=singly, retry={"max_attempts": 1})
    assert redrive("--follow") == (0, b"bad\nbad\n")  # although their first batch has failed


@pytest.mark.parametrize(
    ("policy", "command"),
    [
        ("dead_letter", "stream redrive {0} {0}"),
        ("skip", "stream reset {0} {0} --to PARTITION=OFFSET"),
        ("pause", "resume trigger/{0}"),
    ],
)
def test_a_retry_names_the_command_that_repeats_records(node, policy, command) -> None:
    name, jobctl = f"retry-{policy}", Jobctl(node.data)
    produce(node, name, partitions=2)
    node.call("POST", f"/streams/{name}/records", {"records": [{"data": "bad", "partition": 0}]})
    consume(node, name, {"on_failure": policy}, code=FAILS_ON_BAD, retry={"max_attempts": 1})
    until(lambda: (node.call("GET", f"/triggers/{name}")["health"] or {}).get("failed_work"))
    node.call("POST", f"/streams/{name}/records", {"records": [{"data": 1, "partition": 1}]})
    processed(node, name, 1)
    command = command.format(name)
    assert f"`jobctl {command}`" in jobctl("retry", f"trigger/{name}", code=64).err
    node.call("PUT", f"/kv/fixed/{name}", True)
    jobctl(*command.replace("PARTITION=OFFSET", "0=0").split(), code=0)
    assert processed(node, name, 2) == [1, "bad"]


def test_a_bad_record_is_skipped_or_pauses_its_partition(node: NodeProcess) -> None:
    produce(node, "skips", 0, "bad", 2)
    consume(node, "skips", {"on_failure": "skip"}, code=FAILS_ON_BAD)
    consume(node, "pauses", {"topic": "skips", "on_failure": "pause"}, code=FAILS_ON_BAD)
    assert processed(node, "skips", 2) == [0, 2]
    assert [each["offset"] for each in events(node, "skipped", "skips")] == [1]
    events(node, "paused", "skips")
    why = node.call("GET", "/triggers/pauses")["stream"]["paused_partitions"]["skips/0"]
    assert why.startswith("the record at offset 1 has failed: Error: it is bad")
    assert processed(node, "pauses", 1) == [0]
    node.call("POST", "/streams/skips/groups/pauses/skip", {"partition": 0})
    produce(node, "skips", "bad")
    events(node, "paused", "skips", 2)
    node.call("PUT", "/kv/fixed/pauses", True)
    node.call("POST", "/triggers/pauses/resume")
    assert processed(node, "pauses", 3) == [0, 2, "bad"]


def test_a_paused_trigger_starts_nothing(node: NodeProcess) -> None:
    produce(node, "held")
    for name in ("held", "free"):
        consume(node, name, {"topic": "held"}, code=FAILS_ON_BAD)
    node.call("POST", "/triggers/held/pause")
    consume(node, "held", {"batch_size": 5}, code=FAILS_ON_BAD)
    produce(node, "held", 1)
    processed(node, "free", 1)
    assert jobs(node, "held") == []
    group = node.call("GET", "/streams/held/groups/held")
    assert (group["state"], group["trigger"], group["lag_records"]) == ("paused", "held", 1)
    node.call("POST", "/triggers/held/resume")
    assert processed(node, "held", 1) == [1]


def test_committed_records_do_not_come_again(node: NodeProcess) -> None:
    code = """
    export async function run(ctx) {
      if (ctx.job.attempt > 1) return [ctx.streams.token, ...ctx.input.events.map((e) => e.data)];
      await ctx.streams.commit(ctx.input.events[1]);
      throw new Error("the rest later");
    }"""
    produce(node, "part", 0, 1, 2, 3)
    consume(node, "part", {}, code=code)
    token, *rest = processed(node, "part", 1)
    (job,) = jobs(node, "part")
    assert (token, rest) == (f"{job['id']}:2", [2, 3])
    assert "is not running" in refusal(node, "POST", f"/jobs/{job['id']}/commit", {"token": token})
    plain = ended(node, "export const run = (ctx) => ctx.streams.commit()")
    assert "nothing to commit" in plain["detail"]


def test_the_library_commits_for_a_running_job(node: NodeProcess) -> None:
    produce(node, "lib", 0, 1, 2)
    consume(node, "lib", {}, shell="sleep 600")
    (job,) = until(lambda: jobs(node, "lib", "running"))
    with Client(node.url, token=node.token) as client:
        for offset, lag in ((0, 2), (None, 0)):
            client.groups.commit(f"{job['id']}:1", offset)
            assert node.call("GET", "/streams/lib/groups/lib")["lag_records"] == lag
        client.cancel(job["id"])


def test_a_command_commits_and_is_not_tried_again(node: NodeProcess) -> None:
    jobctl = f"JOBD_DATA={node.data} {shlex.quote(sys.executable)} -m jobd.cli"
    produce(node, "whole", 0, 1)
    retry = {"max_attempts": 2, "delay": "1h", "jitter": "none"}
    consume(node, "whole", {}, shell=f"{jobctl} stream commit && exit 3", retry=retry)
    (job,) = until(lambda: jobs(node, "whole", "cancelled"))
    assert (job["attempt"], job["exit_code"]) == (1, 3)


def test_a_cancelled_batch_has_failed(node: NodeProcess) -> None:
    produce(node, "cancelled", 0)
    consume(node, "cancelled", {}, shell="sleep 600")
    (job,) = until(lambda: jobs(node, "cancelled", "running"))
    node.call("POST", f"/jobs/{job['id']}/cancel", {})
    assert events(node, "dead_lettered", "cancelled")[0]["reason"] == "cancelled"


def test_a_reset_cancels_the_job_under_way(node: NodeProcess) -> None:
    produce(node, "reset", 0, 1)
    consume(node, "reset", {}, shell="sleep 600")
    (job,) = until(lambda: jobs(node, "reset", "running"))
    consume(node, "reset", {}, code=FAILS_ON_BAD)
    node.call("PUT", "/streams/reset/groups/reset", {"start_from": {"0": 1}})
    assert node.ended(job["id"])["state"] == "cancelled"
    assert processed(node, "reset", 1) == [1]


@pytest.mark.thorough
def test_more_at_a_time_until_the_topic_is_deleted(node: NodeProcess) -> None:
    produce(node, "many", *range(5))
    consume(node, "many", {"batch_size": 1, "concurrency": 3}, shell="sleep 600")
    until(lambda: len(jobs(node, "many", "running")) == 3)
    node.call("DELETE", "/streams/many")
    until(lambda: len(jobs(node, "many", "cancelled")) == 3)
    assert len(jobs(node, "many")) == 3
    consume(node, "many", {"start_from": "latest"}, code=FAILS_ON_BAD)
    produce(node, "many", "anew")
    assert processed(node, "many", 1) == ["anew"]


@pytest.mark.thorough
def test_the_largest_records_get_through_one_by_one(node: NodeProcess) -> None:
    size = limits.TOPIC_BATCH_BYTES - 72  # the frames of batch and record
    produce(node, "large")
    for byte in (b"a", b"\0", b"\xff"):
        record = {"base64": base64.b64encode(byte * size).decode()}
        node.call("POST", "/streams/large/records", {"records": [record]})
    code = "export const run = (c) => c.input.events.map((e) => (e.text ?? e.base64).length)"
    consume(node, "large", {}, code=code)
    assert outputs(node, "large", 3) == [[size], [-(-size // 3) * 4], [-(-size // 3) * 4]]
    consume(node, "fails", {"topic": "large", "start_from": {"0": 2}}, cmd="false")
    events(node, "dead_lettered", "large")
    assert records(node, "large.dlq.fails")[0]["base64"] == record["base64"]


@pytest.mark.thorough
@pytest.mark.parametrize("allow_loops", [False, True])
def test_a_loop_ends_unless_its_topic_allows_it(node: NodeProcess, allow_loops: bool) -> None:
    name = f"loop{allow_loops:d}"
    code = """
    export async function run(ctx) {
      const [{ data }] = ctx.input.events;
      if (data < 6) await jobd.streams.produce(ctx.job.name, { data: data + 1 });
      return [data];
    }"""
    produce(node, name, 1, allow_loops=allow_loops)
    consume(node, name, {}, code=code)
    if allow_loops:
        assert processed(node, name, 6) == [1, 2, 3, 4, 5, 6]
        return
    assert events(node, "dead_lettered", name)[0]["reason"] == "loop"
    assert processed(node, name, 3) == [1, 2, 3]
    chain = node.call("GET", f"/jobs/{jobs(node, name)[1]['id']}/why")["chain"]
    assert [(link["kind"], link.get("topic")) for link in chain] == [
        ("event", name),
        ("job", None),
    ] * 2
    until(lambda: node.call("GET", f"/triggers/{name}")["health"])
    until(lambda: node.call("GET", f"/triggers/{name}")["health"]["state"] == "unprocessed")
    (item,) = [each for each in node.call("GET", "/attention")["items"] if each["name"] == name]
    for command in re.findall("`jobctl (.+?)`", item["detail"]):
        Jobctl(node.data)(*command.split(), code=0)
    assert processed(node, name, 6) == [1, 2, 3, 4, 5, 6]


def test_a_script_produces_and_reads(node: NodeProcess) -> None:
    produce(node, "own")
    code = """
    const sent = [{ key: "k", data: 1 }, { text: "two" }];
    for (const _ of [1, 2]) await jobd.streams.produce("own", sent, { idempotencyKey: "once" });
    const waiting = jobd.streams.read("own", { offset: 2, wait: "60s" });
    const placed = await jobd.streams.produce("own", { data: 3 });
    const page = await jobd.streams.read("own", { limit: 2 });
    const missing = await jobd.streams.read("none").catch((error) => error.name);
    return [placed, page.events.map((e) => e.key), page.nextOffset, (await waiting).end, missing];
    """
    assert output(node, code) == [{"partition": 0, "offset": 2}, ["k", None], 2, 3, "NotFound"]


def test_a_script_fails_if_it_asks_for_removed_records(node: NodeProcess) -> None:
    node.call("PUT", "/streams/short", {"partitions": 1, "retention_size": "1KiB"})
    for data in ("gone", "x" * 2_000):
        node.call("POST", "/streams/short/records", {"records": [{"data": data}]})
    until(lambda: node.call("GET", "/streams/short/partitions/0/records")["start"])
    code = """
    const count = (options) =>
      jobd.streams.read("short", options).then((page) => page.events.length, (e) => e.message);
    return Promise.all([{}, { offset: 1 }, { offset: 0 }, { since: "1h" }].map(count));
    """
    whole, later, *refusals = output(node, code)
    assert (whole, later) == (1, 1)
    assert all("retention has removed" in str(refusal) for refusal in refusals)
    assert output(node, code, ignore=["records_removed"]) == [1, 1, 1, 1]


def test_a_group_has_one_trigger(node: NodeProcess) -> None:
    consume(node, "one", {"group": "shared"}, cmd="true")
    with pytest.raises(Refused, match="belongs to the trigger one"):
        consume(node, "two", {"topic": "one", "group": "shared"}, cmd="true")
    consume(node, "one", {"group": "another"}, cmd="true")
    consume(node, "two", {"topic": "one", "group": "shared"}, cmd="true")
    node.call("DELETE", "/triggers/two")
    consume(node, "three", {"topic": "one", "group": "shared"}, cmd="true")
    assert "no trigger reads" in refusal(node, "POST", "/streams/one/groups/none/redrive")
    produce(node, "one")
    node.call("PUT", "/streams/one/groups/outside", {"start_from": "latest"})
    with pytest.raises(Refused, match="a client group"):
        consume(node, "four", {"topic": "one", "group": "outside"}, cmd="true")


@pytest.mark.thorough
def test_the_same_file_again_changes_nothing(node: NodeProcess, tmp_path: Path) -> None:
    file, jobctl = tmp_path / "job.yaml", Jobctl(node.data)
    file.write_text("{name: file, type: command, cmd: x, trigger: {stream: {topic: t}}}")
    assert b"created" in jobctl("apply", "-f", str(file)).out
    assert b"unchanged" in jobctl("apply", "-f", str(file)).out


@pytest.mark.thorough
def test_a_trigger_on_a_misspelt_topic_gets_a_warning(node: NodeProcess, tmp_path: Path) -> None:
    produce(node, "orders", "first")
    code = 'await jobd.register({ name: "typo", function: "run", stream: { topic: "ordrs" } });'
    job = ended(node, f"export async function run() {{ {code} }}")
    assert "there is no topic ordrs yet" in job["notices"][0]["text"]
    spec = tmp_path / "typo.yaml"
    spec.write_text("{name: typo2, type: command, cmd: 'true', trigger: {stream: {topic: ordrs}}}")
    assert "there is no topic ordrs yet" in Jobctl(node.data)("apply", "-f", str(spec)).err
    for name in ("typo", "typo2"):
        node.call("DELETE", f"/triggers/{name}")
