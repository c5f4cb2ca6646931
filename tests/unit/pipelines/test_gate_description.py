"""The description of a gate, and the name of whoever decided it."""

from __future__ import annotations

import pytest

from actors.core import dag
from actors.core.dag.description import description_of
from actors.core.health.gates import assess_gate
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.errors import InvalidSpec
from actors.model import keys
from actors.model.pipeline import Gate, PipelineSpec, StepSpec
from jobd.api.view_builders.runs import run_view
from tests.unit.pipelines.over_http import advance
from tests.unit.pipelines.world import JOB, World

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


def test_templates_are_filled_in_as_far_as_they_have_values():
    asks = "Deploy ${inputs.commit} as ${steps.a.output}${inputs.note}, not $${run.id}?"
    gate = {"gate": {"description": asks}, "needs": "b", "notify": True}
    jobs = {"a": JOB, "b": JOB | {"needs": "a"}, "ask": gate}
    world = World(jobs, inputs={"properties": {"commit": {}, "note": {}}}, given={"commit": "c0"})
    world.play()
    filled = "Deploy c0 as 1${inputs.note}, not ${run.id}?"
    entry = world.state.get(keys.run(world.run_id))
    assert run_view(world.state, world.run_id, entry).gates[0].description == filled
    assert assess_gate(world.state, keys.step(world.run_id, "ask")).last.detail == filled
    for_narrow = description_of(world.state, world.run_id, world.run, "ask", shows_outputs=False)
    assert for_narrow.startswith("Deploy c0 as ${steps.a.output}")


@pytest.mark.parametrize("name", ["inputs.x", "steps.a.output", "steps.no.state", "item", "a.b"])
def test_a_template_that_never_has_a_value_is_refused_but_stops_no_stored_pipeline(name):
    with pytest.raises(InvalidSpec) as refused:
        World({"a": JOB, "ask": {"gate": {"description": f"${{{name}}}"}}})
    assert refused.value.problems[0].path == "$.jobs.ask.gate.description"
    world = World({"a": JOB})
    gate = StepSpec(name="ask", gate=Gate(description=f"${{{name}}}"))
    world.store(PipelineSpec(name="p", steps=(gate,)))
    world.begin()
    world.go_on()
    entry = world.state.get(keys.run(world.run_id))
    assert run_view(world.state, world.run_id, entry).gates[0].description == f"${{{name}}}"


def test_a_job_that_waits_for_approval_has_its_description_filled_in():
    world = World({"a": JOB | {"trigger": "manual", "description": "Run ${run.pipeline}?"}})
    assert description_of(world.state, world.run_id, world.run, "a", shows_outputs=True) == "Run p?"
