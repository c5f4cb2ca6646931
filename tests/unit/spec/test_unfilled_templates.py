"""Another tool's template in a spec stays text, and a warning says so."""

from __future__ import annotations

import json

import pytest

from actors.core.pipeline_spec import parse_pipeline
from actors.core.spec import parse_job


def of_job(**keys):
    found = []
    parse_job(json.dumps({"name": "a", **keys}).encode(), now_ms=0, warnings=found)
    return found


def of_step(**keys):
    return parse_pipeline(
        json.dumps({"name": "a", "jobs": {"s": keys}}).encode(), now_ms=0
    ).warnings


@pytest.mark.parametrize("warnings_of", [of_job, of_step])
@pytest.mark.parametrize(
    "template",
    [
        "${{ secrets.TOKEN }}",
        "${{matrix.os}}",
        "{{ ds }}",
        "{{ params.day | upper }}",
        "{{ macros.ds_add(ds, 1) }}",
        "{{inputs.parameters.my-day}}",
        "{{ .Values.image }}",
        "{% if day %}",
        "$(params.day)",
        "$(POD_NAME)",
        "<< parameters.day >>",
    ],
)
def test_a_foreign_template_gets_a_warning(warnings_of, template):
    (warning,) = warnings_of(type="command", cmd="echo", args=["--day", f"is {template}!"])
    assert warning.path.endswith(".args[1]")
    assert warning.message.startswith(f"{template} looks like another tool's template")


@pytest.mark.parametrize("warnings_of", [of_job, of_step])
@pytest.mark.parametrize(
    "line",
    [
        "docker ps --format '{{.Names}} {{json .}} {{range .Mounts}}{{ .Name }}{{ end }}'",
        'echo $(date) $(cat x.txt) ${HOME} \'{"a":{"b":1}}\'',
        "awk '{{print $1}}' && cat <<END >>log",
        "printf '{%s}' x",
    ],
)
def test_the_braces_of_programs_get_none(warnings_of, line):
    assert not warnings_of(type="command", shell=line)


@pytest.mark.parametrize("warnings_of", [of_job, of_step])
def test_javascript_has_templates_of_its_own(warnings_of):
    code = "export const run = () => '{{ name }}';"
    assert not warnings_of(type="js", module="a.js", code=code, modules={"b.js": code})


def test_the_input_of_a_job_is_data_but_that_of_a_step_is_a_template():
    keys = {"type": "command", "cmd": "echo", "input": {"day": "{{ ds }}"}}
    assert not of_job(**keys)
    assert [warning.path for warning in of_step(**keys)] == ["$.jobs.s.input.day"]
