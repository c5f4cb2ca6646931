"""The inputs that `jobctl pipeline trigger` sends, and the steps that `jobctl runs` shows."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade
from tests.unit.pipelines.over_http import YAML, advance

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
