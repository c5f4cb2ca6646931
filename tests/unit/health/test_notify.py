"""A run can notify, also when a gate waits for approval."""

from __future__ import annotations

from typing import Any

import pytest

from actors.core import dag
from actors.core.alert.announce import announce
from actors.core.alert.message import AlertMessage
from actors.core.dag.gate import answer_gate
from actors.core.health.assess import assess
from actors.core.health.gates import assess_gate, gates_of
from actors.core.health.work_index import WorkIndex
from actors.core.pipeline_spec import pipeline_from_mapping, written_form
from actors.errors import InvalidSpec
from actors.model import keys
from actors.model.health import HealthRecord
from tests.unit.health.watched import WithAlert
from tests.unit.pipelines.world import JOB, World

GATE = {"gate": {"description": "Publishes the report"}}
DIGEST_IN_0_4_0 = "6f4d53f67b7929c2057ed52be616d231"


class Notified(World, WithAlert):
    def __init__(self, jobs: dict[str, Any], **more: Any) -> None:
        super().__init__(jobs, **more)
        self.add_alert()

    def news(self) -> list[AlertMessage]:
        """Advance the run, and assess everything as a voter does when it takes over."""
        self.go_on()
        index, found = WorkIndex(self.state), dict[str, HealthRecord | None]()
        subjects = [each for key, _ in self.state.scan(keys.RUNS) for each in index.read(key)]
        for subject in subjects:
            found[subject] = assess(self.state, [], subject, index.work_of(subject), self.now)
        for key, entry in self.state.scan(keys.RUNS):
            for gate in gates_of(self.state, keys.last(key), entry.record):
                found[gate] = assess_gate(self.state, gate)
        if txn := announce(self.state, found, self.now):
            self.commit(txn)
        return self.deliver()

    def titles(self) -> list[str]:
        return [each.title for each in self.news()]


@pytest.mark.parametrize(
    ("notify", "outcome", "titles"),
    [
        (True, "succeeded", ["Run p succeeded"]),
        (True, "failed", ["Pipeline p failed"]),
        (False, "succeeded", []),
    ],
)
def test_the_end_of_a_run_is_reported_once(notify: bool, outcome: str, titles: list[str]) -> None:
    world = Notified({"a": JOB | {"map": {"over": [1, 2]}}}, notify=notify)
    assert not world.titles()
    for index in (0, 1):
        world.end_job("a", outcome, index)
    assert (world.titles(), world.titles()) == (titles, [])


def test_each_gate_is_reported_once_while_it_waits() -> None:
    world = Notified({"a": GATE, "b": {"gate": {}, "needs": "a"}}, notify=True)
    [message] = world.news()
    assert message.lines == [
        "Run p waits for approval (a): Publishes the report. "
        f"To approve, run `jobctl runs approve {world.run_id}/a`."
    ]
    assert (message.tone, message.page, world.news()) == ("info", f"/run?id={world.run_id}", [])
    more: dict[str, Any] = {"approve": True, "by": "", "comment": "", "now_ms": world.now}
    world.commit(answer_gate(world.state, world.run_id, "a", **more))
    assert world.titles() == ["Run p waits for approval (b)"]
    assert world.state.get(keys.health(keys.step(world.run_id, "a"))) is None


def test_a_gates_question_gets_no_full_stop() -> None:
    [message] = Notified({"a": {"gate": {"description": "Ship it?"}}}, notify=True).news()
    assert "(a): Ship it? To approve" in message.lines[0]


@pytest.mark.parametrize("notify", [True, False])
def test_the_notify_of_a_gate_wins(notify: bool) -> None:
    assert len(Notified({"a": GATE | {"notify": notify}}, notify=not notify).news()) == notify


def test_the_gate_of_a_sub_run_is_reported() -> None:
    world = Notified({"sub": {"pipeline": "q"}}, notify=True)
    world.define("q", {"a": GATE})
    world.go_on()
    world.run_id = world.step("sub").run
    assert world.titles() == ["Run q waits for approval (a)"]


def test_a_second_failure_of_a_pipeline_is_reported_though_it_is_broken() -> None:
    world = Notified({"a": JOB})
    for _ in range(2):
        world.go_on()
        world.end_job("a", "failed")
        assert world.titles() == ["Pipeline p failed"]
        world.run_again(latest=True)


def stored(**more: Any) -> str:
    written = {"name": "p", "jobs": {"a": {"gate": {}}}} | more
    spec = pipeline_from_mapping(written, now_ms=0).spec
    assert pipeline_from_mapping(written_form(spec), now_ms=0).spec == spec
    return dag.define(spec)[0]


def test_only_notify_changes_the_stored_form() -> None:
    assert stored(description="P") == DIGEST_IN_0_4_0
    assert stored(description="P", notify=True) != DIGEST_IN_0_4_0
    with pytest.raises(InvalidSpec):
        stored(jobs={"a": GATE | {"notify": "me"}})
