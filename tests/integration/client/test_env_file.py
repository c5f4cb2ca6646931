"""The client library reads env files as jobctl does."""

from __future__ import annotations

import json

import pytest

from jobd.client import Client


def test_steps_get_the_defaults_with_their_values_as_written(node, tmp_path):
    (tmp_path / "a.env").write_text("A=a")
    file = tmp_path / "p.yaml"
    file.write_text(
        "name: with-env\ndefaults: {type: command, env_file: a.env}\n"
        "jobs: {a: {cmd: a, environment: {V: 1.10}}}"
    )
    with Client(node.url, token=node.token) as client:
        client.pipelines.put("with-env", file)
    step = node.call("GET", "/pipelines/with-env")["spec"]["jobs"]["a"]
    assert step["environment"] == {"A": "a", "V": "1.10"}


@pytest.mark.parametrize("has_file", [False, True])
def test_an_ignored_default_gets_one_warning(node, tmp_path, has_file):
    (env := tmp_path / "a.env").write_text("A=a")
    step = {"type": "command", "cmd": "a"} | ({"env_file": str(env)} if has_file else {})
    spec = {"name": "p", "defaults": {"timeout": "1h"}, "jobs": {"a": step, "b": {"gate": {}}}}
    with Client(node.url, token=node.token) as client:
        for form in (spec, json.dumps(spec)):
            for read in (client.pipelines.validate(form), client.pipelines.put("p", form)):
                assert [each.path for each in read.warnings] == ["$.defaults.timeout"]


_ASKS_ITS_NODE = """
import json, os, jobd.client
def ask():
    with jobd.client.Client() as client:
        client.get_job(os.environ["JOBD_JOB_ID"])
    return [os.environ["A"], json.loads(os.environ["JOBD_ENV_FILE"])]
"""


@pytest.mark.parametrize("reuse", [False, True])
def test_a_function_that_an_older_client_has_stored_calls_its_own_node(node, reuse):
    of_file = {"A": "1", "JOBD_CONTEXT": "service", "JOBD_TOKEN": "narrow"}
    listed = {"JOBD_ENV_FILE": json.dumps([[".env"], sorted(of_file)])}
    spec = {"name": "old", "type": "python", "module": "old.py", "code": _ASKS_ITS_NODE}
    spec |= {"function": "ask", "reuse": reuse, "environment": of_file | listed}
    with Client(node.url, token=node.token) as client:
        job = client.submit(spec, wait=True)
    assert node.call("GET", f"/jobs/{job.id}/outcome")["result"] == ["1", [[".env"], ["A"]]]
    (notice,) = job.notices
    assert notice.code == "connection_in_env_file"
    assert "JOBD_CONTEXT, JOBD_TOKEN from .env" in notice.text
