"""Pipelines share a concurrency key only if they say so."""

from __future__ import annotations

import pytest

from actors.core import dag
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.model import keys
from tests.unit.pipelines.over_http import advance, end

DIGEST_IN_0_3_0 = "b534dc6722a06cd8ddcc25a45148116f"


def pipeline(name, jobs=None, **limit):
    jobs = jobs or {"s": {"type": "command", "cmd": "true"}}
    return {"name": name, "jobs": jobs, "concurrency": {"max": 1, "key": "disk", **limit}}


def put(served, name, **settings):
    answer = served.api("PUT", f"/pipelines/{name}", pipeline(name, **settings))
    assert answer.status == 200, answer.json
    return " ".join(each["message"] for each in answer.json["warnings"])


def start(served, name):
    return served.api("POST", f"/pipelines/{name}/trigger", {}).json["run_id"]


def states(served, *runs):
    for run in runs:
        served.do(advance, served, run)
    return [served.api("GET", f"/runs/{run}").json["state"] for run in runs]


def test_only_the_pipelines_that_share_a_key_wait_for_each_other(served):
    for name in "abc":
        put(served, name, shared=name != "c")
    runs = [start(served, name) for name in "abc"]
    assert states(served, *runs) == ["running", "pending", "running"]
    end(served, runs[0], "s")
    assert states(served, *runs) == ["succeeded", "running", "running"]
    assert served.api("GET", "/pipelines/a").json["spec"]["concurrency"]["shared"]


def test_nested_runs_take_turns_within_the_run_that_holds_their_key(served):
    put(served, "child", shared=True)
    put(served, "parent", shared=True, jobs={name: {"pipeline": "child"} for name in "xy"})
    parent = start(served, "parent")
    assert states(served, parent, start(served, "child")) == ["running", "pending"]
    nested = [served.node.state.get(keys.step(parent, name)).record.run for name in "xy"]
    assert states(served, *nested) == ["running", "pending"]


def test_a_nested_run_waits_for_a_key_that_its_parent_does_not_hold(served):
    put(served, "child", shared=True)
    put(served, "parent", shared=True, key="gpu", jobs={"x": {"pipeline": "child"}})
    holder, parent = start(served, "child"), start(served, "parent")
    assert states(served, holder, parent) == ["running", "running"]
    assert states(served, served.node.state.get(keys.step(parent, "x")).record.run) == ["pending"]


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ({}, {}, "set `shared: true` in both"),
        ({}, {"shared": True}, "set `shared: true` in both"),
        ({"shared": True}, {"shared": True, "max": 2}, "the same max"),
        ({"shared": True}, {"shared": True}, ""),
        ({}, {"key": "other"}, ""),
        ({"key": None}, {"key": None}, ""),
    ],
)
def test_a_key_that_only_looks_shared_gets_a_warning(served, first, second, expected):
    assert not put(served, "a", **first)
    warning = put(served, "b", **second)
    assert expected in warning if expected else not warning


def test_sharing_needs_a_key(served):
    answer = served.api("PUT", "/pipelines/a", pipeline("a", key=None, shared=True))
    assert [each["path"] for each in answer.json["errors"]] == ["$.concurrency.key"]


def test_only_sharing_changes_the_stored_form():
    def digest_of(**limit):
        spec = pipeline_from_mapping(pipeline("a", **limit), now_ms=0).spec
        return dag.define(spec, keeps_defaults=True)[0]

    assert digest_of() == DIGEST_IN_0_3_0 != digest_of(shared=True)
