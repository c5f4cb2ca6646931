"""JobD saves no spec that it knows can't do what it says, but it never refuses accepted work."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

import jobd
from actors.core.spec.unexpanded_values import unexpanded_values
from actors.errors import InvalidInput
from actors.model.labels import COPY_OF
from actors.model.notice import Notice, Refusal
from jobd.client import Client
from tests.unit.rules.specs import FUNCTION, HOOK, JOB, KINDS, PIPELINE, TRIGGER, pipeline

FUTILE = {"retry": {"delay": "1s"}}
COPY = {"labels": {COPY_OF: "gone"}}
ORIGIN = {"JobD-Origin": "folder=/src"}
IGNORE = {"ignore": ["retry_without_attempts"]}
NEEDS_DAY = {"inputs": {"properties": {"day": {}}, "required": ["day"]}}
POETRY = {"pyproject.toml": "[project]\nname = 'a'\nversion = '1'", "poetry.lock": ""}
CR_LF = {"a.sh": "#!/bin/sh\r\ntouch done\r\n"}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("JOBD_JOB_ID", raising=False)


def _cases():
    for kind, (route, embed) in KINDS.items():
        yield pytest.param(
            route.request, lambda more, embed=embed: embed(JOB | FUTILE | more), id=kind
        )
    yield "POST /jobs/batch", lambda more: {"jobs": [JOB | FUTILE | more]}
    yield "POST /jobs/plan", lambda more: JOB | FUTILE | more
    yield "POST /jobs", lambda more: JOB | FUTILE | {"trigger": "manual"} | more
    yield (
        "PUT /apps/shop/deploy",
        lambda more: {"bases": [FUNCTION | FUTILE | more], "functions": {"f": {}}, "now": True},
    )
    yield TRIGGER.request, lambda more: {"pipeline": "b", "event": "a"} | more
    yield TRIGGER.request, lambda more: {"pipeline": "c", "event": "jobd:job:faild"} | more
    for request in (HOOK.request, "PUT /definitions/a"):
        yield request, lambda more: {"name": "a", "pipeline": "b", "on": "a"} | more
    yield PIPELINE.request, lambda more: pipeline(schedule="@daily", **NEEDS_DAY) | more


@pytest.mark.parametrize(("request_", "body"), list(_cases()))
def test_each_route_refuses_until_the_spec_has_the_printed_ignore(served, request_, body):
    served.api("PUT", "/pipelines/b", pipeline(name="b", **NEEDS_DAY))
    served.api("PUT", "/pipelines/c", pipeline(name="c"))
    revision = served.node.state.revision
    refusal = served.api(*request_.split(), body({}))
    assert refusal.status == 422, refusal.json
    assert served.node.state.revision == revision
    (problem,) = refusal.json["errors"]
    ignore = yaml.safe_load(problem["message"].split("`")[-2])
    assert served.api(*request_.split(), body(ignore)).status < 300


def test_accepted_work_can_be_repeated_and_can_submit_jobs(served, jobctl):
    old = served.api("POST", "/jobs", JOB | FUTILE | COPY, headers=ORIGIN).json["id"]
    assert served.api("POST", "/jobs", JOB | FUTILE, headers={"JobD-Job": old}).status == 202
    served.do(lambda: served.node.run(old, code=1))
    assert served.api("POST", f"/jobs?retry_of={old}", JOB | FUTILE).status == 202
    Path("copy.yaml").write_text(jobctl("get", old, "--spec", code=0).text)
    for line in (f"retry {old}", "validate -f copy.yaml", "run -d -f copy.yaml"):
        jobctl(*line.split(), code=0)


def test_the_output_of_an_importer_is_accepted(jobctl):
    container = {"name": "a", "image": "alpine", "args": ["ls", "~/a"]}
    pod = {"template": {"spec": {"containers": [container]}}}
    spec = {"schedule": "@daily", "jobTemplate": {"spec": pod}}
    cron_job = {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "a"}}
    Path("cron.yaml").write_text(yaml.safe_dump(cron_job | {"spec": spec}))
    imported = jobctl("import", "k8s-cronjob", "cron.yaml", code=0)
    assert "~ is not expanded" in imported.err
    Path("a.yaml").write_text(imported.text)
    jobctl("validate", "-f", "a.yaml", code=0)


def plain(): ...


def test_only_some_functions_need_to_use_the_retry_settings_of_their_app():
    app = jobd.App("shop", retry_for=OSError)
    assert app.job(plain)._keys["ignore"] == IGNORE["ignore"]
    assert "ignore" not in app.job(retry_for=KeyError)(plain)._keys


@pytest.mark.parametrize(
    ("files", "keys", "code"),
    [
        (CR_LF, {"cmd": "./a.sh", "files": ["a.sh"]}, "windows_line_endings"),
        (CR_LF, {"shell": "date && bash -e a.sh", "files": ["."]}, "windows_line_endings"),
        (CR_LF, {"cmd": "sh", "args": ["a.sh"], "project": "."}, "windows_line_endings"),
        (CR_LF, {"shell": "dos2unix a.sh; ./a.sh", "files": ["."]}, ""),
        (CR_LF, {"shell": "tar -cf a.tar a.sh", "files": ["."]}, ""),
        (POETRY, {"shell": "python a.py", "project": "."}, "lock_not_used"),
        (POETRY, {"shell": "poetry install; poetry run a", "project": "."}, ""),
    ],
)
def test_a_client_refuses_files_that_can_t_work(served, jobctl, files, keys, code):
    for name, text in ({"pyproject.toml": POETRY["pyproject.toml"]} | files).items():
        Path(name).write_bytes(text.encode())
    spec = {"name": "a", "type": "command"} | keys
    with Client(served.url, token=served.token) as client:
        if code:
            Path("a.yaml").write_text(yaml.safe_dump(spec))
            assert f"ignore: [{code}]" in jobctl("run", "-d", "-f", "a.yaml").err
            with pytest.raises(InvalidInput):
                client.submit(spec)
            assert not served.api("GET", "/jobs").json["items"]
        client.submit(spec | {"ignore": [code]} if code else spec)


def test_a_line_that_a_script_gets_as_an_argument_may_be_code():
    job = {"cmd": "sh", "args": ["-c", 'eval "$0"', "echo $JOBD_JOB_ID"]}
    assert [type(notice) for _, notice in unexpanded_values(job)] == [Notice]
    job["args"][-1] = "dump-$JOBD_DATE.sql"
    assert [type(notice) for _, notice in unexpanded_values(job)] == [Refusal]
