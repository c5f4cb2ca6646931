"""A rerun with the latest definition keeps the steps that the fix doesn't concern."""

import pytest

from actors.core import dag
from actors.core.dag.reused_steps import Reuse
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import Level
from tests.unit.jobs.file_sets import A, B, store
from tests.unit.pipelines.world import JOB, World

UPLOAD = JOB | {"needs": ["train"]}
STEPS = {"train": JOB, "upload": UPLOAD}
FIXED = UPLOAD | {"cmd": "rclone"}


def failed(steps=STEPS, **more):
    """Return a world whose run has failed in its last step."""
    world = World(steps, **more)
    fail_last(world, *steps)
    return world


def fail_last(world, *names):
    for name in names:
        world.go_on()
        if world.step(name).job:
            world.end_job(name, "failed" if name == names[-1] else "succeeded")
    world.go_on()
    assert world.run.state == "failed"


def fix(world, steps, since="failed", **more):
    """Rerun with a new definition. Return the kept steps, and all reasons."""
    world.define("p", steps, **more)
    world.run_again(since, latest=True)
    reuse = Reuse(world.state, world.run, dag.plan_of(world.state, world.run.definition).graph)
    assert {name for name, step in world.standing.steps.items() if step.reused} == {*reuse.kept}
    return sorted(reuse.kept), reuse.reasons


def test_only_the_latest_definition_has_the_fix():
    world = failed()
    trained = world.step("train").job
    world.define("p", STEPS | {"upload": FIXED})
    world.run_again()
    assert "rclone" not in repr(world.spec_of("upload"))
    fail_last(world, "upload")
    world.run_again(latest=True)
    assert "rclone" in repr(world.spec_of("upload"))
    assert world.step("train").job == trained


@pytest.mark.parametrize(
    ("train", "reason"),
    [
        (JOB | {"input": 1, "timeout": "9h", "priority": 3}, "succeeded, and unchanged"),
        (JOB | {"input": 1, "args": ["-v"]}, "`args` changed"),
        (JOB | {"input": True}, "`input` changed"),
        (JOB | {"input": 1, "map": {"over": [1]}}, "the step is new"),
        ({"gate": {}}, "the step is new"),
    ],
)
def test_a_step_runs_again_if_its_result_could_differ(train, reason):
    world = failed(STEPS | {"train": JOB | {"input": 1}})
    kept, reasons = fix(world, STEPS | {"train": train})
    assert (reasons["train"], bool(kept)) == (reason, "unchanged" in reason)


def test_a_new_gate_is_never_passed_over():
    steps = {"ask": {"gate": {}}, "train": JOB | {"needs": ["ask"]}, "upload": UPLOAD}
    assert fix(failed(), steps, "upload")[0] == []


@pytest.mark.parametrize(("since", "kept"), [("failed", []), ("upload", ["beside", "train"])])
def test_a_fix_in_shared_files_need_not_repeat_the_training(since, kept):
    steps = {"beside": JOB, "edited": JOB} | STEPS
    world = World(steps, files=[{"set": A}])
    store(world, A)
    store(world, B)
    fail_last(world, *steps)
    steps["edited"] = JOB | {"args": ["-v"]}
    assert fix(world, steps, since, files=[{"set": B}])[0] == kept


@pytest.mark.parametrize("use", [{"input": "${inputs.lr}"}, {"if": "inputs.lr != 3"}, {}])
def test_a_new_default_repeats_the_steps_that_read_it(use):
    steps = STEPS | {"train": JOB | use}
    world = failed(steps, inputs={"properties": {"lr": {}, "old": {}}}, given={"old": 1})
    kept, _ = fix(world, steps, inputs={"properties": {"lr": {"default": 2}}})
    assert (world.run.inputs, kept) == ({"lr": 2}, [] if use else ["train"])


def test_inputs_that_no_longer_fit_and_a_deleted_pipeline_are_refused():
    def refusal():
        new = world.new_id()
        return dag.rerun(
            world.state, world.run_id, run_id=new, since="failed", now_ms=0, latest=True
        )

    world = failed()
    world.define("p", STEPS, inputs={"properties": {"to": {}}, "required": ["to"]})
    assert "give each new input a default" in refusal().detail
    world.commit(Txn((), ((keys.pipeline("p"), None),)))
    assert "has been deleted" in refusal().detail


def failed_map(**more):
    world = World({"each": JOB | more | {"map": {"over": ["a", "b"]}}})
    world.go_on()
    world.end_job("each", index=0)
    world.end_job("each", "failed", index=1)
    world.go_on()
    return world


@pytest.mark.parametrize(
    ("change", "is_kept"),
    [
        ({"map": {"over": ["a", "b"], "parallelism": 1, "min_success": 1}}, True),
        ({"map": {"over": ["b", "a"]}}, False),
        ({"map": {"over": ["a", "b"]}, "args": ["-v"]}, False),
    ],
)
def test_a_map_keeps_its_items_only_if_they_are_the_same_work(change, is_kept):
    world = failed_map()
    fix(world, {"each": JOB | change})
    assert bool(world.step("each", 0).reused) == is_kept


def test_a_checkpoint_never_goes_to_another_item():
    world = failed_map(checkpoint={})
    world.define("p", {"each": JOB | {"checkpoint": {}, "map": {"over": ["b", "a"]}}})
    world.run_again(latest=True, resume=True)
    assert "another item" in world.step("each", 1).detail


def test_a_resumed_step_gets_its_longer_timeout():
    world = failed({"train": JOB | {"checkpoint": {}, "timeout": "1s"}})
    world.define("p", {"train": JOB | {"checkpoint": {}, "timeout": "9s"}})
    world.run_again(latest=True, resume=True)
    assert world.spec_of("train").timeout_ms == 9000


def with_sub_run(outcome):
    world = World({"inner": {"pipeline": "child"}})
    world.define("child", STEPS)
    world.go_on()
    outer, world.run_id = world.run_id, world.step("inner").run
    for name, end in (("train", "succeeded"), ("upload", outcome)):
        world.go_on()
        world.end_job(name, end)
    world.go_on()
    world.run_id = outer
    world.go_on()
    world.define("child", STEPS | {"upload": FIXED})
    return world


@pytest.mark.parametrize(
    ("outcome", "asked", "is_kept"),
    [
        ("failed", {}, True),
        ("succeeded", {"latest": True}, True),
        ("failed", {"since": "inner"}, False),
    ],
)
def test_a_sub_pipeline_keeps_its_unchanged_steps(outcome, asked, is_kept):
    world = with_sub_run(outcome)
    world.run_again(**asked)
    world.run_id = world.step("inner").run
    world.go_on()
    assert bool(world.step("train").reused) == is_kept
    assert not is_kept or "rclone" in repr(world.spec_of("upload"))


@pytest.mark.parametrize(("change", "is_kept"), [({}, True), ({"args": ["-v"]}, False)])
def test_ignoring_a_warning_repeats_neither_a_step_nor_a_sub_run(change, is_kept):
    steps = {"train": JOB, "inner": {"pipeline": "child"}, "upload": UPLOAD}
    world, ignore = World(steps), {"ignore": ["unused_gpu"]}
    world.commit(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    world.define("child", {"train": JOB})
    world.go_on()
    outer, world.run_id = world.run_id, world.step("inner").run
    world.go_on()
    world.end_job("train")
    world.go_on()
    world.run_id = outer
    fail_last(world, "train", "upload")
    world.define("child", {"train": JOB | ignore | change}, **ignore)
    kept, _ = fix(world, {name: step | ignore for name, step in steps.items()}, **ignore)
    assert kept == ["inner"] * is_kept + ["train"]
