"""The inputs that `jobctl pipeline trigger` sends, and the steps that `jobctl runs` shows."""

from __future__ import annotations

import re
from typing import Any

import pytest

from actors.core.job.finish import Ending
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import Level
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade
from tests.unit.pipelines.over_http import YAML, advance
from tests.unit.rules.work import on_terminal, open_tasks

SPEC = b"""
name: p
inputs:
  properties:
    text: {type: string}
    number: {type: number}
    any: {}
    maybe: {type: [string, "null"]}
    choice: {enum: ["3", "4"]}
jobs: {a: {type: command, cmd: 'true'}}
"""


@pytest.mark.parametrize(
    ("given", "value"),
    [
        ("text=1.10", "1.10"),
        ("text=7", "7"),
        ("text=null", "null"),
        ('text="quoted"', "quoted"),
        ("number=1.10", 1.1),
        ("any=1.10", "1.10"),
        ("any=7", 7),
        ("any=[1.10]", [1.1]),
        ("any=word", "word"),
        ("maybe=1.10", "1.10"),
        ("maybe=7", "7"),
        ("maybe=null", None),
        ("choice=3", "3"),
    ],
)
def test_an_input_is_read_by_its_type(
    served: Facade, jobctl: InProcess, given: str, value: Any
) -> None:
    served.api("PUT", "/pipelines/p", SPEC, headers=YAML)
    ran = jobctl("pipeline", "trigger", "p", "--input", given, code=0)
    run = served.api("GET", f"/runs/{ran.text.strip()}").json
    assert run["inputs"] == {given.partition("=")[0]: value}


def test_a_step_says_that_its_job_is_still_waiting(served, jobctl):
    served.api("PUT", "/pipelines/p", SPEC, headers=YAML)
    run = jobctl("pipeline", "trigger", "p").text.strip()
    served.do(advance, served, run)
    for command in ("get", "graph"):
        assert b"its job is queued" in jobctl("runs", command, run).out
    jobctl("job", "hold", served.api("GET", f"/runs/{run}").json["graph"][0]["job"])
    assert b"its job is on hold" in jobctl("runs", "get", run).out


def test_warnings_are_printed_and_change_no_exit_code(served, jobctl):
    served.do(served.node.commit, Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    step = {"type": "command", "cmd": "true", "if": "inputs.n > 0"}
    spec = {"name": "p", "inputs": {"properties": {"n": {}}}, "jobs": {"a": step}}
    served.api("PUT", "/pipelines/p", spec)
    run = jobctl("pipeline", "trigger", "p").text.strip()
    served.do(advance, served, run)
    warning = "warning: step a: `>` can't compare inputs.n (null) with 0"
    assert warning in jobctl("runs", "wait", run, code=0).err
    for command in (("runs", "get"), ("runs", "graph"), ("why", "run")):
        text = jobctl(*command, run, code=0).text
        assert warning in text and "(inputs.n is null)" in text


def test_the_log_of_each_step_ends_with_a_newline(served, jobctl):
    jobs = {name: {"type": "command", "cmd": "true"} for name in "ab"}
    served.api("PUT", "/pipelines/p", {"name": "p", "jobs": jobs})
    run = jobctl("pipeline", "trigger", "p").text.strip()
    served.do(advance, served, run)
    a, b = served.api("GET", f"/runs/{run}").json["graph"]
    served.do(served.node.run, a["job"], out=b"open", err=b"too")
    served.do(served.node.run, b["job"], out=b"whole\n")
    ran = jobctl("runs", "logs", run, code=0)
    assert ran.out == b"open\nwhole\n" and "too\n==> p/b" in ran.err


@pytest.mark.parametrize(
    ("step", "remedy"),
    [
        ({"depends": ["a"]}, "list the steps in `needs`"),
        ({"args": ["${inputs.webhook}"]}, "declare it with `inputs: {properties: {webhook: {}}}`"),
    ],
)
def test_a_common_mistake_has_a_remedy(served, step, remedy):
    job = {"type": "command", "cmd": "true"}
    answer = served.api("PUT", "/pipelines/p", {"name": "p", "jobs": {"a": job, "b": job | step}})
    assert remedy in str(answer.json)


def test_a_run_names_its_successful_rerun(served, jobctl):
    served.api(
        "PUT",
        "/pipelines/p",
        {"name": "p", "jobs": {"a": {"type": "command", "cmd": "true", "if": "false"}}},
    )
    first = last = jobctl("pipeline", "trigger", "p").text.strip()
    for _ in range(2):
        served.api("POST", f"/runs/{last}/cancel", {})
        served.do(advance, served, last)
        last = served.api("POST", f"/runs/{last}/rerun", {}).json["run_id"]
    served.do(advance, served, last)
    assert f"{last} (succeeded)" in jobctl("runs", "get", first, code=0).text


@pytest.mark.parametrize("given", ["number=1.10", '{"number": 1.10}'])
def test_a_number_reaches_a_step_as_it_was_typed(served, jobctl, given):
    served.api("PUT", "/pipelines/p", SPEC.replace(b"'true'", b"'v${inputs.number}'"), headers=YAML)
    run = jobctl("start", "p", "--input", given, code=0).text.strip()
    served.do(advance, served, run)
    job = served.api("GET", f"/runs/{run}").json["graph"][0]["job"]
    assert served.api("GET", f"/jobs/{job}").json["spec"]["argv"] == ["v1.10"]


def test_a_rerun_after_a_finally_is_a_question(served, jobctl, monkeypatch):
    def finished(run, *outcomes):
        for outcome in outcomes:
            served.do(advance, served, run)
            served.do(end_open_job, outcome)
        served.do(advance, served, run)
        return run

    def end_open_job(outcome):
        (task,) = open_tasks(served.node)
        served.node.end(served.node.start(*task), Ending(outcome, "exit"))

    step = {"type": "command", "cmd": "true"}
    jobs = {"stop": step, "copy": step | {"needs": "stop"}}
    served.api("PUT", "/pipelines/p", {"name": "p", "jobs": jobs, "finally": {"start": step}})
    run = finished(jobctl("start", "p").text.strip(), "succeeded", "failed", "succeeded")
    assert served.api("POST", f"/runs/{run}/rerun", {}).status == 409
    for said in (
        jobctl("retry", run).err,
        jobctl("wait", run).err,
        on_terminal(jobctl, "get", run),
    ):
        assert re.findall(r"jobctl retry \w+ --from (\w+)", said) == ["start", "copy"]
    monkeypatch.setattr("jobd.cli.pipelines.rerun.is_attended", lambda: True)
    monkeypatch.setattr("click.termui.visible_prompt_func", lambda _: "copy")
    again = jobctl("retry", run, code=0).text.strip()
    assert served.api("GET", f"/runs/{again}").json["rerun_from"] == "copy"


def test_no_retry_is_offered_for_a_missing_value(served, jobctl):
    served.api("PUT", "/pipelines/p", SPEC.replace(b"'true'", b"'v${inputs.text}'"), headers=YAML)
    run = jobctl("start", "p").text.strip()
    served.do(advance, served, run)
    said = jobctl("wait", run, code=1).err
    assert "inputs.text is missing" in said and "jobctl retry" not in said
