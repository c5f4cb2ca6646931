"""A service on another machine uses a pipeline with a narrow token, through both clients."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import actors
from actors.errors import Forbidden
from jobd.client import Client
from tests.integration.access.conftest import public_node, serving
from tests.integration.node_process import until

ECHO = {"type": "command", "cmd": "echo", "args": ["item ${item}"], "map": {"over": [1, 2]}}
EMBED = {
    "type": "command",
    "shell": 'echo "got $TEXT"; echo "$TEXT" > vectors; echo 3 > $JOBD_OUTPUT',
    "environment": {"TEXT": "${inputs.text}", "KEY": "hunter2"},
    "artifacts": ["vectors"],
}
PIPELINES = {
    "embed": {
        "inputs": {"type": "object", "properties": {"text": {"type": "string"}}},
        "jobs": {"embed": EMBED, "each": ECHO},
        "outputs": {"size": "${steps.embed.output}"},
    },
    "review": {"jobs": {"ask": {"gate": {}}}},
}


@pytest.fixture(scope="module")
def cloud(tmp_path_factory):
    node = public_node(tmp_path_factory.mktemp("narrow") / "cloud")
    node.lower(TERMINAL_KEEP_S=1, FINISHED_KEEP_S=1)
    yield from serving(node, PIPELINES)


@pytest.fixture(autouse=True)
def service(cloud, jobctl, laptop, monkeypatch):
    grants = ("--only", "pipeline/embed", "--only", "pipeline/review")
    for line in jobctl("--data", str(cloud.data), "context", "export", *grants).text.splitlines():
        monkeypatch.setenv(*line.split("=", 1))


def test_jobctl_runs_a_pipeline_and_gets_its_results(jobctl):
    ran = jobctl("pipeline", "trigger", "embed", "--input", "text=42", "--follow", "-o", "json")
    run = json.loads(ran.text)
    assert (ran.code, run["inputs"], run["outputs"]) == (0, {"text": "42"}, {"size": 3})
    assert "embed succeeded" in ran.err
    step = f"{run['id']}/embed"
    assert jobctl("job", "logs", "-f", step).text == "got 42\n"
    assert jobctl("job", "logs", f"{run['id']}/each/1").text == "item 2\n"
    assert jobctl("job", "output", step).text.strip() == "3"
    jobctl("job", "download", step, code=0)
    assert Path("vectors").read_text() == "42\n"
    for command in ("get", "attempts", "files", "output-files", "wait"):
        shown = jobctl("job", command, step)
        assert (shown.code, "hunter2" in shown.text) == (0, False), shown
    jobctl("runs", "get", run["id"], code=0)


def test_jobctl_cancels_and_watches_a_run_by_its_id(jobctl):
    run_id = jobctl("pipeline", "trigger", "review").text.strip()
    for refused in (jobctl("runs", "cancel", "review"), jobctl("runs", "approve", run_id, "ask")):
        assert (refused.code, "full ids" in refused.err) == (77, True)
    jobctl("runs", "cancel", run_id, code=0)
    assert '"cancelled"' in jobctl("runs", "graph", "-w", run_id).text


def test_the_client_library_runs_a_pipeline_and_gets_its_results():
    with Client() as client:
        run = client.runs.wait(client.pipelines.trigger("embed", {"text": "hi"}))
        job = run.graph[0].job
        assert (run.outputs, client.output(job)) == ({"size": 3}, 3)
        assert [line.text for line in client.logs(job, follow=True)] == ["got hi\n"]
        assert client.download_files(job).files == 1
        assert len(list(client.list_jobs(run=run.id))) == 3
        waiting = client.pipelines.trigger("review")
        client.runs.cancel(waiting)
        assert client.runs.wait(waiting).state == "cancelled"


def test_user_actors_are_forbidden():
    try:
        with Client() as client, pytest.raises(Forbidden):
            client.get_actor("counter")
    finally:
        actors.disconnect()


def test_an_administrator_creates_and_lists_narrow_tokens(cloud, jobctl, monkeypatch):
    monkeypatch.setenv("JOBD_TOKEN", cloud.token)
    made = jobctl("token", "create", "shop", "--only", "pipeline/embed", "--only", "trigger/llm")
    warning = "there is no trigger llm; create it, or correct the name [missing_reference]"
    assert (made.text[:5], made.err) == ("jobd_", f"jobctl: warning: {warning}\n")
    assert "pipeline/embed,trigger/llm" in jobctl("token", "list").text
    jobctl("token", "create", "both", "--only", "trigger/llm", "--scope", "run", code=64)
    with Client() as client:
        assert client.tokens.create("lib", only=["pipeline/embed"]).token
        assert client.tokens.list()[-1].only == ("pipeline/embed",)


def test_the_results_stay_available_in_the_history(cloud, jobctl):
    ran = jobctl("pipeline", "trigger", "embed", "--input", "text=old", "--wait", "-o", "json")
    run_id = json.loads(ran.text)["id"]
    until(lambda: not cloud.call("GET", "/status")["jobs"], 90)
    assert "moved to the history" in jobctl("--token", cloud.token, "runs", "rerun", run_id).err
    assert json.loads(jobctl("runs", "get", run_id, "-o", "json").text)["outputs"] == {"size": 3}
    assert jobctl("job", "logs", f"{run_id}/each/0").text == "item 1\n"
    assert jobctl("job", "output", f"{run_id}/embed").text.strip() == "3"
    assert "hunter2" not in jobctl("job", "get", f"{run_id}/embed", "-o", "json").text
    jobctl("job", "download", f"{run_id}/embed", code=0)
    assert Path("vectors").read_text() == "old\n"
    other = cloud.call("POST", "/tokens", {"name": "ci", "only": ["pipeline/embed"]})["token"]
    assert "there is no run" in jobctl("--token", other, "runs", "get", run_id).err


def test_an_invite_has_warnings_only_if_a_grant_needs_them(cloud):
    assert "warnings" not in cloud.call("POST", "/invites/nodes", {})
    assert cloud.call("POST", "/invites", {"name": "ann", "only": ["pipeline/none"]})["warnings"]
