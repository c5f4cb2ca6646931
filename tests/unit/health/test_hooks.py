"""Hooks have health."""

from __future__ import annotations

from typing import Any

import msgspec
import pytest

from actors.core import dag
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.store.txn import Txn
from actors.core.trigger import Sent, sent
from actors.core.trigger.deliveries import RETRIES_MS, OwnMessage, enqueue, enqueue_own
from actors.core.trigger.firing import SearchResult, fire
from actors.core.trigger.health_subject import subject_of
from actors.model import keys
from actors.model.codec import SCHEMA, decode, encode
from actors.model.event import Event
from actors.model.hook import HookRecord, Sending
from actors.model.ids import make_id
from actors.model.pipeline import Pipeline
from actors.model.target import Target
from actors.model.trigger import EventSource, TriggerRecord
from jobd.api.view_builders.health import health_view
from tests.unit.health.watched import Alerted
from tests.unit.schedule.scheduled import NAME

HOOK, PIPELINE = keys.hook("clean"), keys.pipeline("p")


def put(world: Alerted, **action: Any) -> None:
    events = EventSource(("disk:full",))
    hook = HookRecord(principal="t", created_ms=1, updated_ms=1, events=events, **action)
    world.commit(Txn((), ((HOOK, encode(hook)),)))


def emit(world: Alerted, key: Any, *revisions: int) -> str:
    """Let a trigger or a hook see these events, and return the id of what it starts."""
    events = [Event(each, 0, world.now, "disk:full", "s", {}) for each in revisions]
    found, new_id = SearchResult(events, (revisions[-1], 0)), make_id(world.now, revisions[0])
    world.commit(fire(world.state, key, found, new_id=lambda: new_id, now_ms=world.now))
    return new_id


def news(world: Alerted, key: str) -> list[str]:
    world.look(subject_of(world.state, key))
    return [line for message in world.deliver() for line in message.lines]


def test_the_failure_of_a_hooks_job_is_reported() -> None:
    world = Alerted()
    put(world, target=Target("job", NAME))
    world.finish(world.claim(emit(world, HOOK, 7)), "failed", exit_code=3)
    assert world.look(HOOK).failures == 1
    assert world.deliver()[0].lines == ["Hook clean failed for event 7-0 on pc: exit code 3."]


def test_a_failure_from_before_the_upgrade_is_shown_but_is_no_news() -> None:
    world = Alerted()
    put(world, target=Target("job", NAME))
    world.finish(world.claim(emit(world, HOOK, 7)), "failed", exit_code=3)
    world.set_level(SCHEMA)  # the upgrade
    assert (news(world, HOOK), world.look(HOOK).failures) == ([], 1)
    world.finish(world.claim(emit(world, HOOK, 8)), "failed", exit_code=4)
    assert news(world, HOOK) == ["Hook clean failed for event 8-0 on pc: exit code 4."]


def define(world: Alerted) -> None:
    """Store the pipeline p, which no event can start."""
    inputs = {"properties": {"id": {}}, "required": ["id"]}
    written = {"name": "p", "inputs": inputs, "jobs": {"a": {"gate": {}}}}
    digest, ops = dag.define(pipeline_from_mapping(written, now_ms=world.now).spec)
    pipeline = Pipeline(definition=digest, steps=1, updated_ms=0)
    world.commit(Txn((), (*ops, (PIPELINE, encode(pipeline)))))


def with_starter(key: str) -> Alerted:
    world = Alerted()
    define(world)
    more: dict[str, Any] = {
        "events": EventSource(("disk:full",)),
        "target": Target("pipeline", "p"),
    }
    kind = HookRecord if key == HOOK else TriggerRecord
    world.commit(Txn((), ((key, encode(kind(principal="t", created_ms=1, updated_ms=1, **more))),)))
    return world


STARTERS = pytest.mark.parametrize("key", [HOOK, keys.trigger("clean")])
REFUSED = "an event could not start a run"


@STARTERS
def test_each_refused_event_is_reported_for_the_pipeline(key: str) -> None:
    world = with_starter(key)
    emit(world, key, 7)
    [line] = news(world, key)
    assert line.startswith(f"Pipeline p missed a run for event 7-0: {REFUSED} (inputs: ")
    emit(world, key, 8, 9)
    emit(world, key, 10)
    head, *rows = news(world, key)
    assert head == "Pipeline p: 3 runs failed since the last message."
    assert [row.partition(":")[0] for row in rows] == [
        f"- Missed for event {each}-0" for each in (8, 9, 10)
    ]
    emit(world, key, *range(20, 35))
    head, *rows = news(world, key)
    assert head.endswith("15 runs failed since the last message. These are the last 10.")
    assert not news(world, key)


@STARTERS
def test_the_starter_of_a_deleted_pipeline_has_its_own_health(key: str) -> None:
    world = with_starter(key)
    emit(world, key, 7)
    news(world, key)
    for revision in (8, 9):
        world.commit(Txn((), ((PIPELINE, None),)))
        assert not news(world, key)
        emit(world, key, revision)
        broken, line = news(world, key)
        assert " clean is incomplete: there is no pipeline p." in broken
        assert f" clean missed a run for event {revision}-0: {REFUSED} (pipeline: " in line
        assert getattr(health_view(world.state, key), "state", "") == "incomplete"
        define(world)
        assert world.look(key).problem is None
        assert " clean has recovered." in world.deliver()[0].lines[0]


def test_records_of_an_earlier_release_have_no_failed_events() -> None:
    old = ["t", 1, 1, [["x"], []], None, None, [0, 0], "", 0, 2, "", 0, {}, None]
    hook = decode("hook", b"\x01" + msgspec.msgpack.encode(old))
    assert (hook.refused, hook.failed_events) == (2, None)
    old = ["t", 1, 1, None, "", [["x"], []], None, [0, 0], 0, 2, "", 0, {}, "why", 5]
    trigger = decode(
        "trigger", b"\x01" + msgspec.msgpack.encode([*old, None, False, None, False, 0])
    )
    assert (trigger.refused_ms, trigger.failed_events) == (5, None)


def deliver(world: Alerted, revision: int, *statuses: int) -> None:
    event = Event(revision, 0, world.now, "disk:full", "s", {})
    world.commit(enqueue(world.state, "clean", [event], event.place, now_ms=world.now))
    for status in statuses:
        result = Sent(status, f"status {status}", 1)
        key = keys.delivery("clean", revision, 0)
        world.commit(sent(world.state, key, result, now_ms=world.now))


def test_a_delivery_is_reported_when_it_is_given_up() -> None:
    world = Alerted()
    put(world, sends=Sending(url="https://example.org"))
    deliver(world, 7, *[503] * len(RETRIES_MS), 200)
    assert not news(world, HOOK)
    deliver(world, 8, *[503] * len(RETRIES_MS), 500)
    assert news(world, HOOK) == [
        "Hook clean failed for event 8-0: its delivery was given up (status 500)."
    ]
    assert world.look(HOOK).problem is not None
    world.now += 1
    deliver(world, 9, 200)
    assert (news(world, HOOK), world.look(HOOK).problem) == ([], None)


def test_a_failed_test_of_a_webhook_is_no_news() -> None:
    world = Alerted()
    put(world, sends=Sending(url="https://example.org"))
    test = OwnMessage("test", HOOK, {}, 0, is_retried=False)
    world.commit(enqueue_own(world.state, "clean", [test], world.now))
    world.fail_delivery()
    assert not news(world, HOOK)


def test_a_disabled_webhook_is_reported() -> None:
    world = Alerted()
    put(world, sends=Sending(url="https://example.org"))
    world.commit(enqueue_own(world.state, "clean", [OwnMessage("a", "s", {}, 0)], world.now))
    key, _ = next(world.state.scan(keys.deliveries_of("clean")))
    world.commit(sent(world.state, key, Sent(410, "", 1), now_ms=world.now))
    problem = world.look(HOOK).problem
    [message] = world.deliver()
    assert message.lines == ["Hook clean is disabled: its receiver responded with 410 Gone."]
    assert (message.page, world.look(HOOK).problem) == ("/hook?name=clean", problem)
    put(world, sends=Sending(url="https://example.org"))
    world.look(HOOK)
    assert world.deliver()[0].title == "Hook clean has recovered"
