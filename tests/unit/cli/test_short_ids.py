"""The last six characters of an id, which the admin UI shows, work in place of the id."""

from __future__ import annotations

import asyncio

import pytest

from actors.model.ids import make_id
from jobd.cli.mcp.call import Calls
from jobd.cli.mcp.targets import find
from jobd.client import Client
from jobd.discovery.choice import Given
from tests.unit.pipelines.over_http import DEMO, YAML, advance, trigger


def created(jobctl, *words):
    return jobctl(*words, "--", "true", code=0).text.strip()


def named(jobctl, *words):
    ran = jobctl(*words, "-o", "name", code=0)
    return ran.text.strip().partition("/")[2]


@pytest.fixture
def run(served):
    served.api("PUT", "/pipelines/demo", DEMO, headers=YAML)
    run_id, _ = trigger(served), trigger(served)
    advance(served, run_id)
    return run_id


@pytest.mark.slow
def test_a_job_is_not_confused_with_a_name_that_contains_its_short_id(jobctl):
    job = created(jobctl, "job", "create", "a")
    created(jobctl, "job", "create", f"copy-of-{job[-6:]}")
    jobctl("job", "cancel", job[-6:], code=0)
    jobctl("logs", f"job/{job[-6:]}", code=0)
    assert named(jobctl, "job", "get", job[-6:]) == job
    jobctl("job", "get", "zzzzzz", code=66)


def test_a_name_comes_first(jobctl):
    short = created(jobctl, "job", "create", "a")[-6:]
    assert created(jobctl, "job", "create", short) == named(jobctl, "job", "get", short)


def test_two_jobs_with_one_short_id_are_listed_and_left_alone(served, jobctl):
    ids = [make_id(served.node.clock.time_ms, number << 40) for number in (1, 2)]
    assert ids == [created(jobctl, "job", "create", "a", "--idempotency-key", key) for key in ids]
    ran = jobctl("job", "cancel", "000000")
    assert ran.code == 64 and all(each in ran.err for each in ids)


def test_a_run_and_its_steps(jobctl, run):
    assert named(jobctl, "runs", "get", run[-6:]) == run
    step = named(jobctl, "job", "get", f"{run[-6:]}/list")
    assert step == named(jobctl, "job", "list", "--run", run[-6:])


@pytest.mark.slow
def test_a_broadcast_a_node_and_a_token(served, jobctl):
    broadcast, _ = (created(jobctl, "broadcast", "run") for _ in range(2))
    assert named(jobctl, "broadcast", "get", broadcast[-6:]) == broadcast
    (node,) = served.api("GET", "/nodes").json["items"]
    assert named(jobctl, "node", "get", node["id"][-6:]) == node["name"]
    token = named(jobctl, "token", "create", "ci", "--scope", "read")
    assert f"token/{token} revoked" in jobctl("token", "revoke", token[-6:]).err


def test_an_assistant_finds_a_run_and_a_job(served, run):
    def ids(call):
        job = find(call, f"{run[-6:]}/list").id
        return find(call, run[-6:]).id == run and find(call, job[-6:]).id == job

    assert asyncio.run(Calls(Given(served.url, served.token)).run(ids))


def test_a_subject_and_a_filter(served, jobctl, run):
    short = run[-6:]
    assert run.encode() in jobctl("event", "list", "--subject", f"run/{short}").out
    with Client(served.url, token=served.token) as client:
        assert next(client.events(subject=f"run/{short}", follow=False)).subject == f"run/{run}"
        assert [job.run for job in client.list_jobs(run=short)] == [run]
