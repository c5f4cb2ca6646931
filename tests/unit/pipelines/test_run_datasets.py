"""A run fixes the contents of its datasets when it begins."""

import pytest

from actors.core.files import datasets
from actors.model.dataset import Dataset
from tests.unit.jobs.file_sets import A, B, store
from tests.unit.pipelines.world import JOB, World

INPUTS = {"properties": {"kind": {}}}


def reading(name):
    return JOB | {"files": [{"dataset": name}]}


def push(given, digest):
    store(given, digest, copies="none")
    given.commit(datasets.put(given.state, "photos", Dataset(digest, 1, 1, "n1", given.now)))


def push_during_a_run(given, inputs=None):
    push(given, A)
    given.begin(inputs)
    push(given, B)
    given.go_on()


def test_sub_runs_share_contents_that_their_parent_does_not_use():
    given = World({"a": {"pipeline": "child"}})
    given.define("child", {"a": {"pipeline": "grandchild"}})
    unusable = {name: {"pipeline": name, "needs": ["a"]} for name in ("child", "missing")}
    given.define("grandchild", {"a": reading("photos"), **unusable})
    push_during_a_run(given)
    for _ in range(2):
        given.run_id = given.step("a").run
        given.go_on()
    assert given.spec_of("a").datasets[0].set == A


def test_a_name_from_an_input_keeps_its_contents_in_a_rerun_too():
    later = reading("${item}") | {"map": {"over": ["photos"]}, "needs": ["a"]}
    given = World({"a": reading("${inputs.kind}s"), "b": later}, inputs=INPUTS)
    push_during_a_run(given, {"kind": "photo"})
    assert given.spec_of("a").datasets[0].set == A
    given.end_job("a", "failed")
    given.go_on()
    given.run_again()
    assert given.spec_of("a").datasets[0].set == A


@pytest.mark.parametrize("kind", [["photos"], {}, 1, "x" * 900_000], ids=lambda v: type(v).__name__)
def test_an_input_that_is_no_name_fails_its_step(kind):
    steps = {"a": reading("${inputs.kind}"), "b": reading("${inputs.kind}" * 3)}
    given = World(steps, inputs=INPUTS)
    push_during_a_run(given, {"kind": kind})
    assert given.step("a").state == "failed"


@pytest.mark.parametrize(("count", "kept"), [(32, {"photos": A}), (33, {})])
def test_the_search_of_other_pipelines_is_bounded(count, kept):
    given = World({f"s{n:02}": {"pipeline": f"p{n}"} for n in range(count)})
    given.define(f"p{count - 1}", {"a": reading("photos")})
    push_during_a_run(given)
    assert given.run.datasets == kept


def test_the_latest_definition_comes_with_the_latest_contents():
    given = World({"a": reading("photos"), "b": JOB})
    push_during_a_run(given)
    given.end_job("a")
    given.end_job("b")
    given.go_on()
    given.run_again(latest=True)
    assert given.spec_of("a").datasets[0].set == B
    assert given.step("b").reused
