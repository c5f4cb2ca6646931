"""Steps that wait for a time, an event, a webhook or a person, on a node with its controllers."""

from __future__ import annotations

from typing import Any

import msgspec
import pytest

from actors.core import dag
from actors.core.dag.values import iso
from actors.core.dag.wait import take_event
from actors.core.pipeline_spec import pipeline_from_mapping, written_form
from actors.core.store.txn import Txn
from actors.errors import InvalidSpec
from actors.model import keys
from actors.model.codec import decode
from actors.model.event import Event, EventDraft
from tests.integration.node_process import Refused
from tests.support.jobctl import InProcess
from tests.unit.pipelines.shop import PAID, Shop
from tests.unit.pipelines.world import JOB, World

SIGNED = {"path": "pay", "auth": {"scheme": "github", "secret": "key"}}
CALLBACK = {"webhook": SIGNED | {"filter": {"body.order": "${inputs.order}"}}}


@pytest.fixture
def shop(node) -> Shop:
    return Shop(node)


def test_each_run_gets_its_own_event_once(shop):
    shop.define({"b": JOB | {"trigger": PAID, "input": {"own": 1}}})
    shop.emit(42, n=0)  # before the run
    first, second = shop.start(42), shop.start(43)
    assert shop.step(first)["waits_for"] == "event order:paid with order = 42"
    assert not shop.run(first)["gates"]
    shop.emit(42, n=1)
    shop.emit(42, n=2)
    given = shop.input(first)
    assert (given["own"], given["event"]["data"]) == (1, {"order": 42, "n": 1})
    assert shop.step(second)["state"] == "waiting"
    shop.work()
    assert shop.run(first)["state"] == "succeeded"
    assert (len(shop.node.stored("job")), len(shop.node.stored("wait"))) == (1, 1)


def test_a_step_gets_an_event_that_came_before_its_needs_were_met(shop):
    ship = JOB | {"input": "${steps.paid.output.data.sum}"}
    shop.define({"a": JOB, "paid": {"needs": "a", "trigger": PAID}, "b": ship})
    run = shop.start()
    shop.emit(sum=7)
    assert shop.step(run, "paid")["state"] == "pending"
    shop.work()
    assert shop.input(run) == 7


def test_a_run_that_an_event_started_gets_the_very_next_event(shop):
    wait = {"event": "order:*", "filter": {"order": "${inputs.event.data.order}"}}
    inputs = {"properties": {"event": {}}}
    shop.define({"b": JOB | {"trigger": wait}}, inputs=inputs, trigger={"event": "order:made"})
    both = tuple(EventDraft(f"order:{word}", "s", {"order": 1}) for word in ("made", "paid"))
    shop.node.do(shop.node.node.commit, Txn((), (), both))
    shop.node.pass_time(0)
    assert shop.input(*shop.node.stored("run"))["event"]["type"] == "order:paid"


def test_the_items_of_a_map_and_a_sub_run_get_the_payload(shop):
    shop.define({"x": JOB}, "child", inputs={"properties": {"event": {}}})
    each = JOB | {"trigger": PAID, "map": {"over": [{"n": 1}, {"n": 2}]}}
    shop.define({"each": each, "b": {"pipeline": "child", "trigger": PAID}})
    run = shop.start()
    shop.emit()
    assert shop.run(shop.step(run)["run"])["inputs"]["event"]["type"] == "order:paid"
    jobs = shop.node.call("GET", f"/jobs?run={run}")["items"]
    inputs = [shop.node.call("GET", f"/jobs/{job['id']}")["spec"]["input"] for job in jobs]
    assert sorted((each["n"], each["event"]["data"]["order"]) for each in inputs) == [
        (1, 42),
        (2, 42),
    ]


def test_only_a_signed_webhook_continues_its_run(shop):
    shop.define({"a": JOB, "b": JOB | {"needs": "a", "trigger": CALLBACK}})
    early, late = shop.start(1), shop.start(2)
    assert shop.send(1) == 202
    shop.work()
    given = shop.input(early)["webhook"]
    assert given["body"] == {"order": 1} and "x-hub-signature-256" not in given["headers"]
    assert shop.send(2, b"wrong") == 401
    assert shop.send(2, **{"X-GitHub-Event": "ping"}) == 200
    with pytest.raises(Refused):
        shop.emit(type_="jobd:webhook:received", pipeline="p", path="pay", body={"order": 2})
    assert shop.step(late)["waits_for"] == "webhook pay with body.order = 2"
    assert shop.send(2) == 202
    assert shop.step(late)["state"] == "running"


def test_a_webhook_is_stored_and_deleted_with_its_pipeline(shop):
    jobs = {"b": {"trigger": CALLBACK}}
    assert shop.define(jobs)["revision"] == shop.define(jobs)["revision"]
    with pytest.raises(Refused, match="belongs to the pipeline p"):
        shop.define(jobs, "other")
    run = shop.start()
    shop.define({"b": JOB})
    assert shop.send(42) == 404 and "no longer exists" in shop.step(run)["detail"]
    shop.define(jobs, "other")
    assert shop.send(42) == 202 and shop.step(run)["state"] == "waiting"
    shop.node.call("DELETE", "/pipelines/other")
    assert not shop.node.stored("trigger") and not shop.node.stored("webhook")
    with pytest.raises(Refused, match="nope"):
        shop.define(
            {
                "b": {
                    "trigger": {
                        "webhook": SIGNED | {"auth": {"scheme": "github", "secret": "nope"}}
                    }
                }
            }
        )


def test_a_step_waits_for_the_next_cron_time_after_its_needs(shop):
    clock = shop.node.node.clock
    shop.node.pass_time(-clock.time_ms % 3_600_000 / 1000 + 3_000)  # ten minutes before the hour
    shop.define({"a": JOB, "b": JOB | {"needs": "a", "trigger": {"cron": "0 * * * *"}}})
    run = shop.start()
    shop.node.pass_time(1_200)
    shop.work()
    assert ":00:00.000" in shop.step(run)["waits_for"]
    shop.node.pass_time(2_990)
    assert shop.step(run)["state"] == "waiting"
    shop.node.pass_time(11)
    assert shop.step(run)["state"] == "running"


@pytest.mark.parametrize(
    "trigger",
    [
        {"delay": "1m"},
        {"delayed": "1m"},
        {"at": "${inputs.order}"},
        {"scheduled": "${inputs.order}"},
    ],
)
def test_a_step_waits_for_one_time(shop, trigger):
    shop.define({"b": {"trigger": trigger}, "job": JOB | {"trigger": trigger}})
    run = shop.start(iso(shop.node.node.clock.time_ms + 60_000))
    assert shop.step(run)["state"] == "waiting"
    assert shop.node.call("GET", f"/jobs/{shop.step(run, 'job')['job']}")["state"] == "scheduled"
    shop.node.pass_time(61)
    assert shop.step(run)["state"] == "succeeded"


@pytest.mark.parametrize(("on_timeout", "state"), [("reject", "failed"), ("approve", "running")])
def test_a_gate_limits_the_wait(shop, on_timeout, state):
    gate = {"timeout": "1m", "on_timeout": on_timeout}
    shop.define({"b": {"cmd": "true", "trigger": PAID, "gate": gate}}, defaults={"type": "command"})
    run = shop.start()
    shop.node.pass_time(61)
    shop.emit()
    assert shop.step(run)["state"] == state and not shop.node.stored("wait")
    if state == "failed":
        assert "waited for the event order:paid" in shop.run(run)["detail"]
    else:
        assert shop.input(run) is None


@pytest.mark.parametrize("on_timeout", ["reject", "approve"])
def test_a_timeout_waits_for_the_search_through_earlier_events(on_timeout):
    gate = {"timeout": "1s", "on_timeout": on_timeout}
    world = World({"b": JOB | {"trigger": {"event": "x"}, "gate": gate}})
    world.go_on()
    event = Event(world.state.revision, 0, world.now, "x", "s")
    world.now += 60_000  # the node was down, and hasn't examined the event
    world.go_on()
    assert world.step("b").state == "waiting"
    world.commit(take_event(world.state, keys.wait(world.run_id, "b"), [event], world.now))
    world.go_on()
    assert (world.step("b").state, world.step("b").wait.payload_name) == ("running", "event")


@pytest.mark.parametrize("trigger", ["manual", PAID])
def test_a_person_with_the_scope_run_continues_a_step(shop, trigger):
    shop.define({"b": JOB | {"trigger": trigger}})
    run = shop.start()
    assert bool(shop.run(run)["gates"]) is (trigger == "manual")
    shop.post(f"/runs/{run}/gates/b", {"approve": True, "comment": "paid in cash"})
    assert shop.input(run)["approval"]["comment"] == "paid in cash"
    assert not shop.node.stored("wait")


def test_a_narrow_token_neither_continues_its_run_nor_sees_the_filter(shop):
    shop.define({"b": {"trigger": PAID}})
    token = shop.node.call("POST", "/tokens", {"name": "app", "only": ["pipeline/p"]})["token"]

    def ask(method: str, path: str, body: Any = None) -> Any:
        return shop.node.api(method, path, body, headers={"Authorization": f"Bearer {token}"})

    run = ask("POST", "/pipelines/p/trigger", {"inputs": {"order": 42}}).json["run_id"]
    shop.node.pass_time(0)
    assert ask("GET", f"/runs/{run}").json["graph"][0]["waits_for"] == "event order:paid"
    assert ask("POST", f"/runs/{run}/gates/b", {"approve": True}).status == 403
    assert ask("POST", "/events", {"type": "order:paid", "data": {"order": 42}}).status == 403


def test_a_cancel_ends_the_wait_and_a_rerun_finds_the_late_event(shop):
    shop.define({"b": JOB | {"trigger": PAID}})
    run = shop.start()
    shop.post(f"/runs/{run}/cancel", {})
    shop.emit()
    assert shop.run(run)["state"] == "cancelled"
    assert not shop.node.stored("wait") and not shop.node.stored("job")
    again = shop.post(f"/runs/{run}/rerun", {})["run_id"]
    assert shop.input(again)["event"]["data"] == {"order": 42}


@pytest.mark.slow
def test_a_rerun_keeps_the_payload_unless_it_starts_over(shop):
    shop.define({"b": JOB | {"trigger": PAID}})
    run = shop.start()
    shop.emit(text="x" * 30_000)
    shop.work(code=1)
    again = shop.post(f"/runs/{run}/rerun", {})["run_id"]
    assert shop.step(again)["state"] == "running"
    anew = shop.post(f"/runs/{run}/rerun", {"from": "start"})["run_id"]
    assert shop.step(anew)["state"] == "waiting"
    shop.work()
    shop.node.pass_time(60)
    for each in (run, again):
        assert shop.node.stored("content")
        shop.node.call("DELETE", f"/runs/{each}")
    assert not [key for key, _ in shop.node.node.state.scan("reference/") if "/step/" in key]


def test_a_filter_without_a_value_fails_its_step(shop):
    shop.define({"b": {"trigger": PAID}})
    step = shop.step(shop.start(None))
    assert step["state"] == "failed" and "trigger.filter.order" in step["detail"]


def test_jobctl_says_what_a_step_waits_for(shop, monkeypatch, capfdbinary):
    monkeypatch.setenv("JOBD_URL", shop.node.url)
    monkeypatch.setenv("JOBD_TOKEN", shop.node.token)
    jobctl = InProcess(capfdbinary)
    shop.define({"b": {"trigger": PAID, "description": "The payment"}})
    run = shop.start()
    for command in (("runs", "get"), ("runs", "graph"), ("why", "run")):
        assert "waits for the event order:paid with order = 42" in jobctl(*command, run).text
    assert "add the step's name" in jobctl("runs", "approve", run).err
    jobctl("runs", "approve", run, "b", code=0)


def test_only_one_of_an_event_and_a_timeout_counts():
    world = World({"b": JOB | {"trigger": {"event": "x"}, "gate": {"timeout": "1s"}}})
    world.go_on()
    event = Event(world.state.revision, 0, world.now, "x", "s")
    taken = take_event(world.state, keys.wait(world.run_id, "b"), [event], world.now)
    world.now += 1_000
    timed_out = world.advance()
    world.commit(taken)
    assert world.conflicts(timed_out) and world.conflicts(taken)
    world.commit(dag.stop(world.state, world.run_id, "please", world.now))
    world.go_on()
    assert (world.step("b").state, world.step("b").job) == ("cancelled", "")


@pytest.mark.parametrize(
    ("step", "message"),
    [
        ({"trigger": {"cron": "nope"}}, "character"),
        ({"trigger": {"cron": "* * * * *", "overlap": "skip"}}, "waits only once"),
        (JOB | {"trigger": {"stream": {"topic": "t"}}}, "waits only once"),
        ({"trigger": {"webhook": SIGNED | {"path": "${run.id}"}}}, "only in a filter's values"),
        ({"trigger": {"webhook": SIGNED | {"wait": "1s"}}}, "responds at once"),
        ({"trigger": {"webhook": {"path": "pay", "auth": {"scheme": "none"}}}}, "the same auth"),
        ({"trigger": {"webhook": SIGNED | {"path": "start"}}}, "starts the runs"),
        (JOB | {"map": {"over": [1]}, "trigger": {"event": "${item}"}}, "before `map`"),
        ({"trigger": {}}, "a step needs shell"),
        ({"trigger": {"event": "x", "filter": {"a": "${steps.no.output}"}}}, "no step"),
    ],
)
def test_a_trigger_that_no_step_can_have_is_rejected(step, message):
    jobs = {"a": {"trigger": {"webhook": SIGNED}}, "b": step}
    spec = {"name": "p", "jobs": jobs, "trigger": {"webhook": SIGNED | {"path": "start"}}}
    with pytest.raises(InvalidSpec) as raised:
        pipeline_from_mapping(spec, now_ms=0)
    assert [message in each.message for each in raised.value.problems] == [True]


def test_a_definition_reads_back():
    done = {"event": "jobd:job:completed", "filter": {"job": "${steps.a.job}"}}
    jobs = {"a": JOB, "b": JOB | {"trigger": done, "gate": {"timeout": "1h"}}}
    read = pipeline_from_mapping({"name": "p", "jobs": jobs}, now_ms=0)
    assert not read.warnings
    assert pipeline_from_mapping(written_form(read.spec), now_ms=0).spec == read.spec


def test_a_run_of_0_5_0_opens():
    run = decode("run", b"\x01" + msgspec.msgpack.encode(["running", 1, "p", "digest", 1, 1]))
    assert run.after is None
