"""A definition's newest successful artifacts don't age, whatever its later successes have left."""

from __future__ import annotations

import pytest

from actors.core.dag.reuses import Reuses
from actors.core.health.assess import assess
from actors.core.health.work_index import WorkIndex
from actors.core.job.work import put
from actors.core.retention.artifacts import result_of
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.job_files import ArtifactRecord, Artifacts
from actors.model.level import FLOOR
from tests.unit.health.watched import Watched
from tests.unit.jobs.given import NODE
from tests.unit.pipelines.world import JOB, World
from tests.unit.retention.records import SET, file_set

SAVES = JOB | {"artifacts": ["out"]}


def finish(world, job_id, files, outcome="succeeded"):
    world.now += 1000
    world.commit(Txn((), tuple(put(*each) for each in file_set(NODE).items())))
    record = ArtifactRecord(set=SET, files=files, size_bytes=files)
    world.finish(world.claim(job_id), outcome, artifacts=record)
    return job_id


def newest(world):
    return [
        keys.task_parts(key)[0]
        for key, entry in world.state.scan(keys.ARTIFACTS)
        if result_of(world.state, key, entry.record, Reuses(), world.now).is_newest
    ]


def nights(*files, level=SCHEMA):
    world = Watched({"artifacts": Artifacts(("out",)), "ignore": ("unmatched_artifacts",)})
    world.set_level(level)
    for count in files:
        world.wait(world.schedule.next_ms - world.now)
        finish(world, world.jobs[-1], count)
        world.look()
    return world


@pytest.mark.parametrize(("files", "night"), [((1, 1), 1), ((1, 0, 0), 0), ((1, 0, 1, 0), 2)])
def test_a_success_without_artifacts_replaces_none(files, night):
    world = nights(*files)
    assert newest(world) == [world.jobs[night]]


def test_an_older_node_can_read_the_health_until_all_are_upgraded():
    assert not nights(1, 0, level=FLOOR).look().artifacts_ms


class Runs(World):
    def end(self, **files):
        """End the steps in order, each with so many files, or with a failure for None."""
        for name, count in files.items():
            self.go_on()
            outcome = "failed" if count is None else "succeeded"
            finish(self, self.step(name).job, 1 if count is None else count, outcome)
        self.go_on()
        subject, index = keys.pipeline("p"), WorkIndex(self.state)
        index.read(keys.run(self.run_id))
        health = assess(self.state, [], subject, index.work_of(subject), self.now)
        self.commit(Txn((), (put(keys.health(subject), health),)))
        return [self.step(name).job for name in files]


@pytest.mark.parametrize("files", [0, 1])
def test_the_artifacts_of_a_reused_step_count_until_a_later_run_has_any(files):
    world = Runs({"a": SAVES, "b": SAVES | {"needs": ["a"]}}).upgraded()
    reused, _ = world.end(a=1, b=None)
    world.run_again()
    expected = {reused, *world.end(b=files)[:files]}
    assert set(newest(world)) == expected
    world.begin()
    world.end(a=0, b=0)
    assert set(newest(world)) == expected
    world.begin()
    assert world.end(a=0, b=1)[1:] == newest(world)


def test_the_artifacts_of_an_inner_pipeline_count():
    world = Runs({"a": SAVES}).upgraded()
    world.end(a=1)
    world.define("inner", {"a": SAVES})
    world.define("p", {"inner": {"pipeline": "inner"}})
    world.begin()
    world.go_on()
    outer, world.run_id = world.run_id, world.step("inner").run
    world.go_on()
    job_id = finish(world, world.step("a").job, 1)
    world.go_on()
    world.run_id = outer
    world.end()
    assert newest(world) == [job_id]


@pytest.mark.parametrize("is_reused", [False, True])
def test_the_artifacts_of_the_items_of_a_map_count(is_reused):
    world = Runs({"a": SAVES | {"map": {"over": [1]}}, "b": JOB | {"needs": ["a"]}}).upgraded()

    def end_item(files):
        world.go_on()
        return finish(world, world.step("a", 0).job, files)

    end_item(1)
    world.end(b=0)
    world.begin()
    item = end_item(1)
    if is_reused:
        world.end(b=None)
        world.run_again()
    world.end(b=0)
    assert [job for job in newest(world) if job != world.step("b").job] == [item]
