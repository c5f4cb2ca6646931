"""Hooks have health."""

from __future__ import annotations

from typing import Any

import msgspec

from actors.core import dag
from actors.core.health.subjects import subject_of
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.store.txn import Txn
from actors.core.trigger import Sent, sent
from actors.core.trigger.deliveries import OwnMessage, enqueue_own
from actors.core.trigger.firing import SearchResult, fire
from actors.model import keys
from actors.model.codec import decode, encode
from actors.model.event import Event
from actors.model.hook import HookRecord, Sending
from actors.model.ids import make_id
from actors.model.pipeline import Pipeline
from actors.model.target import Target
from actors.model.trigger import EventSource, TriggerRecord
from tests.unit.health.watched import Alerted
from tests.unit.schedule.scheduled import NAME

HOOK = keys.hook("clean")


def put(world: Alerted, **action: Any) -> None:
    events = EventSource(("disk:full",))
    hook = HookRecord(principal="t", created_ms=1, updated_ms=1, events=events, **action)
    world.commit(Txn((), ((HOOK, encode(hook)),)))


def test_the_failure_of_a_hooks_job_is_reported() -> None:
    world = Alerted()
    put(world, target=Target("job", NAME))
    found = SearchResult([Event(7, 0, world.now, "disk:full", "s", {})], (7, 0))
    job_id = make_id(world.now, 1)
    world.commit(fire(world.state, HOOK, found, new_id=lambda: job_id, now_ms=world.now))
    world.finish(world.claim(job_id), "failed", exit_code=3)
    assert world.look(HOOK).failures == 1
    assert world.deliver()[0].lines == ["Hook clean failed for event 7-0 on pc: exit code 3."]


def test_a_hook_shares_the_health_of_its_pipeline() -> None:
    world = Alerted()
    put(world, target=Target("pipeline", "p"))
    assert subject_of(world.state, HOOK) == keys.pipeline("p")


def refused(world: Alerted, key: Any) -> list[str]:
    """Send an event that can't start the pipeline p, and return the lines of the alert."""
    inputs = {"properties": {"id": {}}, "required": ["id"]}
    written = {"name": "p", "inputs": inputs, "jobs": {"a": {"gate": {}}}}
    digest, ops = dag.define(pipeline_from_mapping(written, now_ms=world.now).spec)
    pipeline = Pipeline(definition=digest, steps=1, updated_ms=0)
    world.commit(Txn((), (*ops, (keys.pipeline("p"), encode(pipeline)))))
    found = SearchResult([Event(7, 0, world.now, "disk:full", "s", {})], (7, 0))
    world.commit(fire(world.state, key, found, new_id=lambda: "unused", now_ms=world.now))
    world.look(keys.pipeline("p"))
    return [line for message in world.deliver() for line in message.lines]


def test_an_event_that_a_standalone_trigger_refuses_is_reported() -> None:
    world, key = Alerted(), keys.trigger("other")
    more: dict[str, Any] = {
        "events": EventSource(("disk:full",)),
        "target": Target("pipeline", "p"),
    }
    record = TriggerRecord(principal="t", created_ms=1, updated_ms=1, **more)
    world.commit(Txn((), ((key, encode(record)),)))
    [line] = refused(world, key)
    assert line.startswith("Pipeline p missed a run: an event could not start a run (inputs: ")


def test_an_event_that_a_hook_refuses_is_reported() -> None:
    world = Alerted()
    put(world, target=Target("pipeline", "p"))
    [line] = refused(world, HOOK)
    assert line.startswith("Pipeline p missed a run: an event could not start a run (inputs: ")


def test_a_hook_of_an_earlier_release_has_no_refusal() -> None:
    old = ["t", 1, 1, [["x"], []], None, None, [0, 0], "", 0, 2, "", 0, {}, None]
    hook = decode("hook", b"\x01" + msgspec.msgpack.encode(old))
    assert (hook.refused, hook.refusal, hook.refused_ms) == (2, "", 0)


def test_a_disabled_webhook_is_reported_once_all_nodes_are_upgraded() -> None:
    world = Alerted()
    put(world, sends=Sending(url="https://example.org"))
    world.commit(enqueue_own(world.state, "clean", [OwnMessage("a", "s", {}, 0)], world.now))
    key, _ = next(world.state.scan(keys.deliveries_of("clean")))
    world.commit(sent(world.state, key, Sent(410, "", 1), now_ms=world.now))
    world.set_level(7)
    assert world.look(HOOK).problem is None
    world.set_level(8)
    problem = world.look(HOOK).problem
    [message] = world.deliver()
    assert message.lines == ["Hook clean is disabled: its receiver responded with 410 Gone."]
    assert (message.page, world.look(HOOK).problem) == ("/hook?name=clean", problem)
    put(world, sends=Sending(url="https://example.org"))
    world.look(HOOK)
    assert world.deliver()[0].title == "Hook clean has recovered"
