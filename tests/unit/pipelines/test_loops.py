"""Runs that start each other by their events end, and say so, whatever starts them."""

from __future__ import annotations

from collections import Counter
from itertools import count

import pytest

from actors import limits
from actors.core import dag
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.store.txn import Txn
from actors.core.trigger import SearchResult, fire, fires_for
from actors.core.trigger.start import Refused, start
from actors.model import keys
from actors.model.cause import Cause
from actors.model.codec import encode
from actors.model.event import Event
from actors.model.hook import HookRecord
from actors.model.ids import make_id
from actors.model.pipeline import Pipeline
from actors.model.run import RUN_TERMINAL
from actors.model.target import Target
from actors.model.trigger import EventSource, TriggerRecord
from tests.unit.jobs.given import Given

_SKIPPED = {"type": "command", "cmd": "true", "if": "run.pipeline == ''"}  # a run without a job


class World(Given):
    """Pipelines, what starts them, and all events so far."""

    def __init__(self, *names: str) -> None:
        super().__init__()
        self.ids = count(1)
        self.events: list[Event] = []
        for name in names:
            spec = pipeline_from_mapping({"name": name, "jobs": {"x": _SKIPPED}}, now_ms=0).spec
            digest, ops = dag.define(spec)
            record = Pipeline(definition=digest, steps=1, updated_ms=0)
            self.put(Txn((), (*ops, (keys.pipeline(name), encode(record)))))

    def put(self, txn: Txn) -> None:
        self.state.apply(txn)
        self.events += self.state.take_events()

    def new_id(self) -> str:
        return make_id(self.now, next(self.ids))

    def on(self, type_: str, target: str, *, of: str = "", hook: bool = False) -> None:
        """Have events start a pipeline, by a trigger or by a hook."""
        made = HookRecord if hook else TriggerRecord
        record = made(
            principal="p",
            created_ms=0,
            updated_ms=0,
            events=EventSource((type_,), (("pipeline", of),) if of else ()),
            target=Target("pipeline", target),
        )
        key = keys.hook(target) if hook else keys.trigger(target)
        self.put(Txn((), ((key, encode(record)),)))

    def begin(self, name: str) -> None:
        begun = dag.trigger(self.state, name, run_id=self.new_id(), inputs=None, now_ms=self.now)
        assert isinstance(begun, Txn)
        self.put(begun)

    def go_on(self) -> bool:
        """Advance each run, then let the events start what they do; False when all rests."""
        before = self.state.revision
        for key, entry in list(self.state.scan("run/")):
            if entry.record.state not in RUN_TERMINAL:
                txn = dag.advance(self.state, keys.last(key), now_ms=self.now, new_id=self.new_id)
                assert txn is not None
                self.put(txn)
        upto = (self.state.revision, 1 << 30)
        for kind in ("trigger/", "hook/"):
            for key, entry in list(self.state.scan(kind)):
                matched = [event for event in self.events if fires_for(entry.record, event)]
                looked = SearchResult(matched, upto)
                txn = fire(self.state, key, looked, new_id=self.new_id, now_ms=self.now)
                if txn is not None:
                    self.put(txn)
        return self.state.revision > before

    def rest(self) -> None:
        for _ in range(200):
            if not self.go_on():
                return
        pytest.fail(f"they go on: {self.state.count('run')} runs")

    @property
    def refusals(self) -> Counter[str]:
        return Counter(e.data["reason"] for e in self.events if e.type.endswith(":refused"))


@pytest.mark.parametrize("hook", [False, True])
def test_two_pipelines_that_start_each_other_end_and_say_so(hook: bool) -> None:
    world = World("a", "b")
    world.on("jobd:pipeline:completed", "b", of="a")
    world.on("jobd:pipeline:completed", "a", of="b", hook=hook)
    world.begin("a")
    world.rest()
    assert world.refusals == {"loop": 1}
    assert world.state.count("run") == 1 + 2 * limits.CAUSE_REPEATS


@pytest.mark.slow
@pytest.mark.parametrize("type_", ["*", "jobd:step:*", "jobd:pipeline:triggered"])
def test_a_pipeline_that_its_own_events_start_ends_and_says_so(type_: str) -> None:
    world = World("a")
    world.on(type_, "a")
    world.begin("a")
    world.rest()
    assert world.refusals["loop"]


def test_there_are_so_many_runs_whatever_begins_them(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "RUNS", 5)
    world = World("a")
    world.on("*", "a")
    world.begin("a")
    world.rest()
    assert world.refusals["busy"]
    assert world.state.count("run") == 5
    one_more = start(
        world.state,
        Target("pipeline", "a"),
        new_id=world.new_id(),
        cause=Cause("schedule", "s"),
        now_ms=world.now,
        principal="p",
    )
    assert isinstance(one_more, Refused)
    assert one_more.reason == "busy"
