"""`jobctl` shows the calls of each function of an app, and retries those that have failed."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import timedelta

import pytest

import jobd
from actors.model.codec import SCHEMA
from jobd.client import Client
from tests.integration.node_process import until
from tests.support.jobctl import InProcess
from tests.unit.http.members import set_level
from tests.unit.limits.node import ControlledNode

pytestmark = pytest.mark.slow
_BASE = {
    "name": "f",
    "type": "python",
    "code": "pass",
    "function": "f",
    "labels": {"jobd.app": "shop"},
}


@pytest.fixture
def node(monkeypatch):
    with closing(ControlledNode()) as made:
        set_level(made, SCHEMA)
        for i, app in enumerate(("shop", "shop", "other")):
            body = {"bases": [_BASE | {"code": str(i)}], "functions": {"embed": {}, "send": {}}}
            made.call("PUT", f"/apps/{app}", body)
        monkeypatch.setenv("JOBD_URL", made.url)
        monkeypatch.setenv("JOBD_TOKEN", made.token)
        yield made


@pytest.fixture
def jobctl(node, capsysbinary):
    return InProcess(capsysbinary)


def call(node, function, code=None, app="shop"):
    job_id = node.call("POST", f"/apps/{app}/functions/{function}", {})["id"]
    if code is not None:
        node.run(job_id, code)
    node.pass_time(1)
    return job_id


def counts(node, app="shop"):
    functions = node.call("GET", f"/apps/{app}/status")["functions"]
    return {each["name"]: (each["waiting"], each["failed"]) for each in functions}


def test_a_success_does_not_hide_the_failures_of_another_function(node, jobctl):
    failed = [call(node, "send", 1) for _ in range(2)]
    newest = call(node, "embed", 0)
    assert f"the newest call (job/{newest})" in jobctl("logs", "app/shop/embed", code=0).err
    waiting = call(node, "embed")
    assert "failed calls of send" in jobctl("app", "list", code=0).text
    rows = [line.split() for line in jobctl("get", "app/shop", code=0).text.splitlines()]
    assert ["embed", "1", "0", "0"] in rows and ["send", "0", "0", "2"] in rows
    calls = [row[:4] for row in rows]
    assert ["send", "last", "failed", failed[1]] in calls
    assert ["embed", "first", "waiting", waiting] in calls
    name = node.call("GET", "/tokens")["items"][0]["name"]
    assert [(row[0], row[-2]) for row in rows[-2:]] == [("2", name), ("1", name)]
    shown = json.loads(jobctl("app", "get", "shop", "-o", "json").text)
    assert [each["id"] for each in shown["status"]["calls"]] == [waiting, *failed[::-1]]
    assert f"failed call of send (job/{failed[1]})" in jobctl("logs", "app/shop", code=0).err
    assert "did you mean" in jobctl("app", "logs", "shop/sent", code=66).err


def deploy(node, code, **keys):
    body = {"bases": [_BASE | {"code": code} | keys], "functions": {"embed": {}, "new": {}}}
    number = node.call("PUT", "/apps/shop/deploy", body)["version"]["version"]
    node.pass_time(0)
    return number


def test_a_rollback_only_discards_a_waiting_version(node, jobctl):
    before = node.call("GET", "/apps/shop")["versions"]
    assert deploy(node, "bad", resources={"gpu": 8}) == 3
    said = jobctl("app", "rollback", "shop", code=0).err
    assert "discarded the deploy of version 3; version 2 stays current" in said
    assert node.call("GET", "/apps/shop")["versions"] == before
    assert "version 4 is current, a copy of version 1" in jobctl("app", "rollback", "shop").err


def test_each_rollback_goes_further_back(node, jobctl):
    def put(code):
        node.call("PUT", "/apps/shop", {"bases": [_BASE | {"code": code}], "functions": {}})

    def rollback(*number):
        with ThreadPoolExecutor(1) as thread:
            said = thread.submit(jobctl, "app", "rollback", "shop", *number)
            until(lambda: node.pass_time(0) or said.done())
        return said.result().err

    put("3")
    assert "version 4 is current, a copy of version 2" in rollback()
    assert "version 5 is current, a copy of version 1" in rollback()
    put("6")
    assert "version 7 is current, a copy of version 5" in rollback()
    assert "has no earlier version" in rollback()
    assert "6 (deployed unchecked) (rolled back)" in jobctl("app", "get", "shop").text
    assert "version 8 is current, a copy of version 3" in rollback("3")
    assert "version 9 is current, a copy of version 7" in rollback()


def test_a_call_that_has_not_started_says_why(node, jobctl):
    deploy(node, "new", resources={"gpu": 8})
    call(node, "new")
    assert "waiting for the check of version 3" in (shown := jobctl("app", "get", "shop").text)
    assert "no node can run jobs of type python" in shown.partition("first waiting")[2]
    jobctl("app", "rollback", "shop", code=0)
    node.pass_time(1)
    assert "has no function new" in jobctl("app", "logs", "shop", code=0).err


def test_each_failed_call_is_retried_once(node, jobctl):
    by_hand, *_ = [call(node, function, 1) for function in ("send", "send", "send", "embed")]
    call(node, "send", 1, app="other")
    node.call("POST", f"/jobs/{call(node, 'send')}/cancel")
    node.run(node.call("POST", f"/jobs/{by_hand}/retry")["id"])
    assert "retried 1 of 1" in jobctl("retry", "app/shop/embed", code=0).err
    with ThreadPoolExecutor() as threads:
        done = list(threads.map(lambda _: node.call("POST", "/apps/shop/retry"), range(3)))
    assert sum(len(each["retries"]) for each in done) == 2
    assert counts(node) == {"embed": (1, 0), "send": (2, 0)}
    node.run_pending(code=1)
    with ThreadPoolExecutor(1) as thread:
        thread.submit(lambda: until(lambda: counts(node)["send"][0] == 2) and node.run_pending(3))
        assert "retried 2 of 2" in jobctl("app", "retry", "shop/send", "--wait", code=3).err
    assert counts(node, "other")["send"] == (0, 1)


def test_a_rollback_finds_no_app_with_an_impossible_name(node):
    assert node.api("POST", "/apps/shop./rollback", {"version": 1}).status == 404


def states(node, *job_ids):
    return [node.call("GET", f"/jobs/{job_id}")["state"] for job_id in job_ids]


def test_cancel_drops_only_the_backlog(node, jobctl):
    node.do(node.node.start, running := call(node, "send"))
    delayed = node.call("POST", "/apps/shop/functions/send", {"delay": "1h"})["id"]
    others = [call(node, "send", 1), call(node, "embed"), call(node, "send", app="other")]
    backlog = [call(node, "send") for _ in range(3)]
    said = jobctl("app", "cancel", "shop/send", "--reason", "too late", code=0).err
    assert "cancelled 3 of 5 unfinished calls" in said
    assert states(node, *backlog) == ["cancelled"] * 3
    assert "too late" in node.call("GET", f"/jobs/{backlog[0]}")["detail"]
    assert states(node, delayed, *others) == ["scheduled", "failed", "pending", "pending"]
    assert not node.call("GET", f"/jobs/{running}")["cancel_requested"]
    assert "cancelled 1 of 3" in jobctl("cancel", "app/shop", code=0).err
    assert "did you mean" in jobctl("app", "cancel", "shop/sent", code=66).err
    jobctl("app", "cancel", "shoe", code=66)


def test_cancel_takes_no_empty_function_for_the_whole_app(node, jobctl):
    waiting = call(node, "send")
    jobctl("app", "cancel", "shop/", code=64)
    assert states(node, waiting) == ["pending"]


def test_the_name_of_several_calls_leads_to_their_backlog(node, jobctl):
    for _ in range(2):
        call(node, "send")
    assert "`jobctl app cancel shop/FUNCTION`" in jobctl("cancel", "f", code=64).err


def put_version(node, **keys):
    node.call("PUT", "/apps/shop", {"bases": [_BASE | keys], "functions": {"send": {}}})


def test_a_call_keeps_its_own_expiry_through_a_deploy(node):
    with Client(node.url, token=node.token) as client:
        send = jobd.get_function("shop", "send").options(client=client)
        usual, hurried = send.submit().id, send.options(expires=timedelta(minutes=1)).submit().id
    spec = {"name": "f", "type": "python", "deployed": "shop/send", "expires": "1m"}
    written = node.call("POST", "/jobs", spec)["id"]
    put_version(node, expires="1h")
    node.pass_time(1)
    assert "expires: 1m" in node.call("GET", f"/jobs/{hurried}/source")["source"]
    assert "expires" not in node.call("GET", f"/jobs/{usual}/source")["source"]
    node.pass_time(61)
    assert states(node, usual, hurried, written) == ["pending", "expired", "expired"]
    node.pass_time(3600)
    assert states(node, usual) == ["expired"]


def test_an_expiry_that_would_have_no_effect_is_refused(node):
    path = "/apps/shop/functions/send"
    assert "duration" in str(node.api("POST", path, {"expires": "soon"}).json)
    put_version(node, placement={"pool": "big"})
    assert "schedule_timeout" in node.api("POST", path, {"expires": "1m"}).json["remedy"]


def embed(): ...


@pytest.mark.parametrize(("prune", "fate"), [(False, "delete it with"), (True, "will be deleted")])
def test_a_deploy_that_waits_names_a_removed_schedule(node, capsys, prune, fate):
    node.do(node.node.record_profile)
    old, new = (jobd.App("studio", deployed=True) for _ in range(2))
    old.job(embed)
    old.schedule("nightly", {"type": "command", "cmd": "true"}, every="1d")
    old.deploy(now=True)
    new.job(resources={"gpu": 1})(embed)
    assert new.deploy(prune=prune) == []
    (line,) = (each for each in capsys.readouterr().err.splitlines() if "no longer" in each)
    assert "the schedule studio-nightly is no longer declared" in line and fate in line
