"""The description of a gate, and the name of whoever decided it."""

from __future__ import annotations

from actors.core import dag
from actors.core.pipeline_spec import pipeline_from_mapping
from tests.unit.pipelines.over_http import advance

DIGEST_IN_0_1_0 = "a87aa9ca8cce531e9df86f0c22ec3522"


def pipeline(**gate):
    return {"name": "p", "jobs": {"ask": {"gate": gate}}}


def digest_of(**gate):
    return dag.define(pipeline_from_mapping(pipeline(**gate), now_ms=0).spec)[0]


def test_only_a_description_changes_the_stored_form():
    assert digest_of() == DIGEST_IN_0_1_0 != digest_of(description="Deploys")


def test_a_run_shows_its_own_description_and_who_decided(served):
    served.api("PUT", "/pipelines/p", pipeline(description="Deploys"))
    spec = served.api("GET", "/pipelines/p").json["spec"]
    assert spec["jobs"]["ask"]["gate"]["description"] == "Deploys"
    run = served.api("POST", "/pipelines/p/trigger", {}).json["run_id"]
    served.do(advance, served, run)
    served.api("PUT", "/pipelines/p", pipeline(description="Changed"))
    ada = served.api("POST", "/tokens", {"name": "ada", "scopes": ["read", "run"]}).json
    answer = served.api("POST", f"/runs/{run}/gates/ask", {"approve": True}, token=ada["token"])
    (step,) = answer.json["graph"]
    assert (step["description"], step["answered_by_name"]) == ("Deploys", "ada")

    served.api("DELETE", f"/tokens/{ada['id']}")
    (step,) = served.api("GET", f"/runs/{run}").json["graph"]
    assert (step["answered_by"], step["answered_by_name"]) == (ada["id"], "")


def test_a_pipeline_and_every_kind_of_step_have_a_description(served):
    kinds = {"a": {"type": "command", "cmd": "a"}, "b": {"gate": {}}, "c": {"pipeline": "q"}}
    jobs = {name: step | {"description": name.upper()} for name, step in kinds.items()}
    served.api("PUT", "/pipelines/p", {"name": "p", "description": "P", "jobs": jobs})
    assert served.api("GET", "/pipelines").json["items"][0]["description"] == "P"
    assert served.api("GET", "/pipelines/p").json["spec"]["description"] == "P"
    run = served.api("POST", "/pipelines/p/trigger", {}).json["run_id"]
    graph = served.api("GET", f"/runs/{run}").json["graph"]
    assert [step["description"] for step in graph] == ["A", "B", "C"]
