"""`trigger: manual` saves a job, and every definition can be run, paused and retried by name."""

import json

from actors.model import keys
from actors.model.codec import encode

JOB = {"name": "ship", "type": "command", "cmd": "echo", "args": ["old"], "trigger": "manual"}


def jobs(served):
    return served.api("GET", "/jobs").json["items"]


def test_apply_saves_a_manual_job_without_running_it(jobctl, served, tmp_path):
    file = tmp_path / "ship.yaml"
    needs_input = {"input_schema": {"type": "object", "required": ["order"]}}
    file.write_text(json.dumps(JOB | needs_input))
    assert "created" in jobctl("apply", "-f", str(file), code=0).text
    assert "unchanged" in jobctl("apply", "-f", str(file), code=0).text
    jobctl("diff", "-f", str(file), code=0)
    assert jobs(served) == []
    assert served.api("GET", "/triggers/ship").json["manual"]
    assert "manual" in jobctl("trigger", "list", code=0).text
    assert encode(served.node.state.get(keys.trigger("ship")).noun)[0] == 9


def test_a_pipeline_with_a_manual_trigger_has_no_trigger(served):
    step = {"type": "command", "cmd": "true"}
    served.api("PUT", "/pipelines/p", {"name": "p", "trigger": "manual", "jobs": {"a": step}})
    assert served.api("GET", "/pipelines/p").status == 200
    assert served.api("GET", "/triggers").json["items"] == []


def test_a_misspelled_manual_gets_a_suggestion(served):
    assert "did you mean" in str(served.api("POST", "/jobs", JOB | {"trigger": "manul"}).json)
