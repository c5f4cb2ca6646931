"""A step that runs a pipeline has the abilities of a job."""

from __future__ import annotations

import copy
from typing import Any

import msgspec
import pytest

from actors.core import dag
from actors.core.dag.reuses import Reuses
from actors.core.files.layout import lay_out
from actors.core.files.listing import FileEntry
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.retention.artifacts import result_of
from actors.core.store.txn import Txn
from actors.core.worth import Worth, worth_of
from actors.errors import InvalidSpec, NotFound
from actors.model import keys
from actors.model.codec import SCHEMA, decode, encode
from actors.model.level import Level
from actors.model.run import Step
from tests.unit.jobs.file_sets import A, B, leave, store
from tests.unit.pipelines.world import JOB, World

SUB = {"pipeline": "child"}
TWICE = {"max_attempts": 2, "delay": "1s", "jitter": "none"}


def parent(child: dict[str, Any], sub: dict[str, Any], **steps: Any) -> World:
    world = World({"sub": SUB | sub, **steps})
    world.define("child", child)
    world.go_on()
    return world


def inside(world: World, index: int | None = None) -> World:
    """Return the same store, as the world of the current sub-run."""
    world.minted += 1_000
    child = copy.copy(world)
    child.run_id = world.step("sub", index).run
    world.minted += 1_000
    child.go_on()
    return child


def end_sub_run(world: World, outcome: str, index: int | None = None) -> None:
    child = inside(world, index)
    child.end_job("a", outcome)
    child.go_on()
    world.go_on()


def read(**step: Any):
    return pipeline_from_mapping({"name": "p", "jobs": {"sub": SUB | step}}, now_ms=0)


@pytest.mark.parametrize("last", ["succeeded", "failed"])
def test_a_failed_sub_run_is_retried_after_the_delay(last: str) -> None:
    world = parent({"a": JOB}, {"retry": TWICE})
    first = world.step("sub").run
    end_sub_run(world, "failed")
    assert (world.step("sub").state, world.step("sub").run) == ("running", first)
    assert dag.step_due_at(world.state, keys.step(world.run_id, "sub")) == world.now + 1_000
    world.now += 1_000
    world.go_on()
    assert world.step("sub").run != first
    end_sub_run(world, last)
    assert world.run.state == last
    assert ("after 2 attempts" in world.run.detail) == (last == "failed")


def test_a_retried_item_gets_its_own_input_again() -> None:
    retry = {"max_attempts": "${item.n}", "delay": "0s"}
    world = World({"sub": SUB | {"map": {"over": [{"n": 1}, {"n": 2}]}, "retry": retry}})
    world.define("child", {"a": JOB}, inputs={"properties": {"n": {}}})
    world.go_on()
    for index in (1, 0):
        end_sub_run(world, "failed", index)
    assert [world.step("sub", index).state for index in (0, 1)] == ["failed", "running"]
    assert inside(world, 1).run.inputs == {"n": 2}


def test_the_step_that_failed_decides_whether_to_retry() -> None:
    world = parent({"a": JOB}, {"retry": TWICE | {"retry_on": ["timeout"]}})
    end_sub_run(world, "failed")
    assert world.run.state == "failed"


def test_a_rejection_is_not_retried() -> None:
    world = parent({"a": {"gate": {}}}, {"retry": TWICE})
    child = inside(world)
    answer = {"approve": False, "by": "", "comment": "", "now_ms": world.now}
    world.commit(dag.answer_gate(world.state, child.run_id, "a", **answer))
    child.go_on()
    world.go_on()
    assert world.run.state == "failed"


def test_a_stop_ends_the_wait_for_a_retry() -> None:
    world = parent({"a": JOB}, {"retry": TWICE})
    end_sub_run(world, "failed")
    world.commit(dag.stop(world.state, world.run_id, "enough", world.now))
    world.go_on()
    assert (world.run.state, world.step("sub").due_ms) == ("cancelled", 0)


@pytest.mark.parametrize(("own", "of_step"), [("1h", "1m"), ("1m", "1h"), (None, "1m")])
def test_the_shorter_timeout_ends_a_sub_run(own: str | None, of_step: str) -> None:
    world = World({"sub": SUB | {"timeout": of_step}})
    world.define("child", {"a": {"gate": {}}}, timeout=own)
    world.go_on()
    child = inside(world)
    child.now += 60_000
    assert dag.run_due_at(world.state, child.run_id) == child.now
    assert dag.run_due_at(world.state, "deleted") is None
    child.go_on()
    world.go_on()
    assert (world.run.state, world.step("sub").reason) == ("failed", "timeout")
    assert "timeout of 1m" in world.run.detail


def test_a_policy_is_checked_like_that_of_a_job() -> None:
    with pytest.raises(InvalidSpec) as raised:
        read(timeout="soon")
    assert [each.path for each in raised.value.problems] == ["$.jobs.sub.timeout"]
    with pytest.raises(InvalidSpec, match="max_attempts"):
        read(retry={"delay": "1s"})


def test_a_step_of_an_earlier_release_has_no_retries() -> None:
    old = ["running", 1, 1, "", "r", "", "", 0, -1, False, "", ""]
    step = decode("step", b"\x01" + msgspec.msgpack.encode(old))
    assert step == Step(state="running", since_ms=1, started_ms=1, run="r")


MAKES = {"a": JOB | {"artifacts": ["model"]}, "b": JOB | {"artifacts": ["*.html"], "needs": "a"}}


def with_artifacts(entry: dict[str, str], **sub: Any) -> World:
    """Return a run whose step `use` has started, after sub-runs whose steps left A and B."""
    world = parent(MAKES, sub, use=JOB | {"files": [{"step": "sub", **entry}]})
    for index in (0, 1) if "map" in sub else (None,):
        child = inside(world, index)
        for name, digest in (("a", A), ("b", B)):
            leave(child, child.step(name).job, digest)
            child.go_on()
    world.go_on()
    return world


@pytest.mark.parametrize(
    ("entry", "sub", "placed"),
    [
        ({}, {}, [(A, ""), (B, "")]),
        ({"artifact": "report.html", "target": "r"}, {}, [(B, "r")]),
        ({"artifact": "model"}, {"map": {"over": [{}, {}]}}, [(A, "0/model"), (A, "1/model")]),
    ],
)
def test_a_sub_run_passes_on_the_artifacts_of_its_steps(entry, sub, placed) -> None:
    world = with_artifacts(entry, **sub)
    assert [(each.set, each.target) for each in world.spec_of("use").files] == placed


def test_an_artifact_comes_from_whichever_step_has_left_it(monkeypatch) -> None:
    monkeypatch.setitem(MAKES, "a", JOB | {"artifacts": ["*.html"]})
    first, second = with_artifacts({"artifact": "a.html"}).spec_of("use").files
    wanted, other = [FileEntry("a.html")], [FileEntry("b.html")]
    assert lay_out([(first, wanted), (second, other)]) == wanted
    assert lay_out([(first, other), (second, wanted)]) == wanted
    with pytest.raises(NotFound, match="of the step sub contain no a"):
        lay_out([(first, other), (second, other)])


def test_its_artifacts_stay_while_the_enclosing_run_may_need_them() -> None:
    world = with_artifacts({})
    key = keys.artifacts(inside(world).step("a").job, 0)

    def worth_next_year() -> Worth:
        now_ms = world.now + 365 * 24 * 3600 * 1000
        record = world.state.get(key).record
        return worth_of(result_of(world.state, key, record, Reuses(), now_ms), now_ms)

    assert worth_next_year() == Worth.NEEDED
    world.end_job("use")
    world.go_on()
    assert worth_next_year() == Worth.AGED


def test_a_rerun_repeats_a_sub_run_whose_artifacts_are_gone() -> None:
    world = with_artifacts({})
    world.commit(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    world.end_job("use", "failed")
    world.go_on()
    store(world, A, holders=())
    world.run_again()
    assert inside(world).step("a").state == "running"


def test_each_retry_of_a_sub_run_gets_the_whole_timeout() -> None:
    """See Netflix/conductor#1882."""
    world = parent({"a": JOB}, {"retry": TWICE, "timeout": "10s"})
    world.now += 9_000
    end_sub_run(world, "failed")
    world.now += 1_000
    world.go_on()
    world.now += 9_000
    end_sub_run(world, "succeeded")
    assert world.run.state == "succeeded"


def test_a_retried_item_keeps_its_place_among_the_parallel_items() -> None:
    """See argoproj/argo-workflows#10137."""
    world = parent({"a": JOB}, {"retry": TWICE, "map": {"over": [{}, {}], "parallelism": 1}})
    end_sub_run(world, "failed", 0)
    world.now += 1_000
    world.go_on()
    assert sum(entry.record.state == "running" for _, entry in world.state.scan(keys.RUNS)) <= 2
    for index in (0, 1):
        end_sub_run(world, "succeeded", index)
    assert world.run.state == "succeeded"
