"""Calls by name through the API, with the real controllers."""

from __future__ import annotations

from contextlib import closing

import pytest

from tests.integration.node_process import Refused
from tests.unit.limits.node import ControlledNode

NAMED = {"type": "python", "deployed": "shop/f"}


@pytest.fixture
def node():
    with closing(ControlledNode()) as node:
        deploy(node, "old")
        yield node


def deploy(node, code, name="f"):
    base = {"name": "f", "type": "python", "module": "a.py", "code": code, "function": "f"}
    base["labels"] = {"jobd.app": "shop"}
    node.call("PUT", "/apps/shop", {"bases": [base], "functions": {name: {"parameters": ["x"]}}})
    node.pass_time(0)


def call(node, **body):
    return node.call("POST", "/apps/shop/functions/f", body)["id"]


def code_of(node, job_id):
    return node.call("GET", f"/jobs/{job_id}")["spec"]["backend"]["code"]


def test_a_deploy_updates_queued_calls_at_once_and_later_calls_when_they_are_due(node):
    queued, later = call(node), call(node, delay="1h")
    deploy(node, "new")
    assert (code_of(node, queued), code_of(node, later)) == ("new", "old")
    node.pass_time(3600)
    assert code_of(node, later) == "new"


def test_a_repeat_goes_by_name_without_a_warning(node):
    node.run(first := call(node, args=[1], priority=60), code=1)
    deploy(node, "new")
    retried = node.call("POST", f"/jobs/{first}/retry")
    assert "warnings" not in retried and code_of(node, retried["id"]) == "new"
    text = node.call("GET", f"/jobs/{first}/source")["source"].encode()
    again = node.call("POST", "/jobs", text, headers={"Content-Type": "application/yaml"})["id"]
    job = node.call("GET", f"/jobs/{again}")
    assert (code_of(node, again), job["spec"]["input"], job["priority"]) == ("new", {"x": 1}, 60)


def test_a_step_and_a_schedule_can_call_by_name(node):
    node.call("PUT", "/pipelines/p", {"name": "p", "jobs": {"a": NAMED | {"input": {"x": 1}}}})
    node.call("POST", "/jobs", NAMED | {"name": "s", "trigger": {"every": "1h"}})
    deploy(node, "new")
    node.call("POST", "/pipelines/p/trigger", {})
    node.pass_time(3600)
    assert [code_of(node, job_id) for job_id in node.stored("job")] == ["new", "new"]
    with pytest.raises(Refused, match="still has schedules: s"):
        node.call("DELETE", "/apps/shop")


@pytest.mark.parametrize("has_local_call", [False, True])
def test_deleting_an_app_takes_its_failed_calls_by_name_out_of_the_status(node, has_local_call):
    def listed():
        node.pass_time(60)
        return [
            (each["name"], each["failures"]) for each in node.call("GET", "/attention")["items"]
        ]

    if has_local_call:
        local = {"name": "g", "type": "python", "code": "pass", "function": "g"}
        local["labels"] = {"jobd.app": "shop"}
        node.run(node.call("POST", "/jobs", local)["id"], code=1)
    node.run(call(node, args=[1]), code=1)
    assert listed() == [("shop", 1 + has_local_call)]
    node.call("DELETE", "/apps/shop")
    assert listed() == [("shop", 1)] * has_local_call


def test_a_schedule_whose_function_is_gone_fails_its_job(node):
    node.call("POST", "/jobs", NAMED | {"name": "s", "trigger": {"every": "1h"}})
    deploy(node, "new", name="g")
    node.pass_time(3600)
    (job,) = node.call("GET", "/jobs")["items"]
    assert (job["state"], job["reason"]) == ("failed", "version")


def test_an_app_says_that_its_token_has_ended(node):
    made = node.call("POST", "/tokens", {"name": "ci", "scopes": ["run", "write"]})
    assert not node.call("PUT", "/apps/a", {"bases": [], "functions": {}}, token=made["token"])[
        "warning"
    ]
    node.call("DELETE", f"/tokens/{made['id']}")
    assert "its token has ended" in node.call("GET", "/apps/a")["warning"]


def test_a_call_that_fits_only_a_waiting_version_is_queued_until_a_rollback(node):
    node.do(node.node.record_profile)
    base = {"name": "f", "type": "python", "code": "new", "function": "f", "resources": {"gpu": 8}}
    version = {"bases": [base], "functions": {"f": {"parameters": ["x", "y"]}}, "commit": "a1"}
    node.call("PUT", "/apps/shop/deploy", version)
    node.pass_time(0)
    deploy = node.call("GET", "/apps/shop")["deploy"]
    assert (deploy["state"], deploy["version"]["commit"]) == ("waiting", "a1")
    assert deploy["problem"].startswith("no known node can run f (")
    old, new = call(node, args=[1]), call(node, args=[1, 2])
    assert (code_of(node, old), code_of(node, new)) == ("old", "new")
    with pytest.raises(Refused, match="can't take 3 positional"):
        call(node, args=[1, 2, 3])
    node.call("POST", "/apps/shop/rollback", {"version": 1})
    node.pass_time(0)
    assert node.call("GET", "/apps/shop/deploy")["state"] == "done"
    assert code_of(node, new) == "old"
