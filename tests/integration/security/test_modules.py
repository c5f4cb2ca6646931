"""A token without the scope `run` can't choose the code that another token's jobs execute."""

from __future__ import annotations

import pytest

from tests.unit.http.facade import facade

pytestmark = pytest.mark.quick

PATH = "/modules/a.js"
OLD, NEW = {"code": "export const run = () => 1"}, {"code": "export const run = () => 2"}
STEP = {"type": "js", "module": "a.js"}
JOB = {"name": "x"} | STEP
DEFINITIONS = {
    "schedule": ("PUT", "/schedules/x", JOB | {"trigger": {"every": "1h"}}),
    "trigger": ("POST", "/jobs", JOB | {"trigger": {"event": "x"}}),
    "hook": ("PUT", "/hooks/x", {"on": "x", "js": "a.js"}),
    "pipeline": ("PUT", "/pipelines/x", {"name": "x", "jobs": {"a": STEP}}),
    "pipeline that takes the name from its input": (
        "PUT",
        "/pipelines/x",
        {
            "name": "x",
            "inputs": {"properties": {"m": {}}},
            "jobs": {"a": STEP | {"module": "${inputs.m}"}},
        },
    ),
    "broadcast": ("POST", "/broadcast?wait=0", JOB),
}


@pytest.fixture
def served():
    with facade() as one:
        yield one


@pytest.fixture
def writer(served):
    return served.do(served.node.mint, "write")


def test_replacing_or_deleting_a_module_needs_run(served, writer):
    """No definition has to name the module: a script can submit it as a job."""
    assert served.api("PUT", PATH, OLD).status == 200
    assert served.api("PUT", PATH, NEW, token=writer).status == 403
    assert served.api("DELETE", PATH, token=writer).status == 403
    assert served.api("GET", PATH).json["code"] == OLD["code"]
    both = served.do(served.node.mint, "run", "write")
    assert served.api("PUT", PATH, NEW, token=both).status == 200
    assert served.api("DELETE", PATH, token=both).status == 204


@pytest.mark.parametrize("kind", DEFINITIONS)
def test_supplying_the_missing_module_of_a_definition_needs_run(served, writer, kind):
    defined = served.api(*DEFINITIONS[kind])
    assert defined.status < 300, defined.body
    assert served.api("PUT", PATH, NEW, token=writer).status == 403
    assert served.api("GET", PATH).status == 404


def test_write_is_enough_for_a_new_module_and_for_the_same_code_again(served, writer):
    assert served.api("PUT", "/hooks/x", {"on": "x", "js": "other.js"}).status == 200
    assert served.api("PUT", PATH, OLD, token=writer).status == 200
    assert served.api(*DEFINITIONS["pipeline"]).status == 200
    assert served.api("PUT", PATH, OLD, token=writer).status == 200
