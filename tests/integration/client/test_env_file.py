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
