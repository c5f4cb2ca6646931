"""jobctl and the API show pools, and what jobs are waiting for in them."""

from __future__ import annotations

import json
import re

import pytest
from msgspec.structs import replace

from actors.core.job.task_set import advance
from actors.core.supervisor.pools.waits import why_waiting
from jobd.cli.base.session import LISTED
from tests.docs.screens import shows
from tests.docs.session import commands
from tests.environments.recipes.reader import example
from tests.unit.cli.pools import BIG, lease
from tests.unit.memory.node import NOW_MS


@pytest.fixture(autouse=True)
def pool(served):
    served.node.pools["big"] = BIG
    lease(served, served.node.name)


def test_the_list_has_the_counts_and_each_problem(served, jobctl):
    head, row = jobctl("pool", "list").text.splitlines()
    shown = dict(zip(head.split(), row.split(), strict=True))
    assert [shown[key] for key in ("STATE", "SLOTS", "RUNNING", "WAITING")] == [
        "ready",
        "3/10",
        "2",
        "1",
    ]
    served.node.pools["big"] = replace(BIG, problem="credential", detail="store another token")
    listed = jobctl("pool", "list")
    assert b" credential " in listed.out
    assert "pool big: store another token" in listed.err


def test_a_new_pool_is_listed_as_its_guide_shows(served, jobctl, monkeypatch):
    served.node.pools["big"] = replace(BIG, kind="ray", slots=1000, used=0, waiting=0)
    monkeypatch.setattr("jobd.cli.base.stdio._Outlet.isatty", lambda _: True)
    monkeypatch.setenv("NO_COLOR", "1")
    (command,) = commands(example("docs/guides/pools.md", "$ jobctl pool list"))
    screen = jobctl("pool", "list").text.replace(f" {served.node.name} ", " vm ")
    assert shows(command.prints, screen), screen


def test_a_pool_whose_holder_is_gone_is_still_listed(served, jobctl):
    served.node.pools.clear()
    lease(served, "gone")
    (shown,) = json.loads(jobctl("pool", "list", "-o", "json").out)["items"]
    assert (shown["holder"], shown["kind"], shown["problem"]["code"]) == (None, None, "no_holder")
    jobctl("job", "create", "late", "--pool", "big", "--", "true")
    assert b"its holder, node gone, is down; start a node" in jobctl("job", "why", "late").out


def test_a_job_for_an_unknown_pool_is_accepted_with_a_warning(jobctl):
    made = jobctl("job", "create", "j", "--pool", "bgi", "--", "true", code=0)
    assert "no node has a pool bgi" in made.err
    assert b"no node has a pool bgi" in jobctl("job", "why", "j").out


def test_work_that_a_known_pool_can_never_run_is_refused(served, jobctl, tmp_path):
    large = jobctl("job", "create", "j", "--pool", "big", "--cpu", "9", "--", "true")
    assert (large.code != 0, "the pool's `largest` allows 8" in large.err) == (True, True)
    served.node.pools.clear()
    lease(served, "gone")
    step = {"type": "container", "image": "busybox", "placement": {"pool": "big"}}
    for spec in (step, step | {"trigger": {"every": "1h"}}, {"jobs": {"a": step}}):
        (file := tmp_path / "spec.json").write_text(json.dumps(spec | {"name": "j"}))
        applied = jobctl("apply", "-f", str(file))
        assert (applied.code != 0, "Ray runs no containers" in applied.err) == (True, True)


def test_the_gpus_of_nodes_do_not_matter_in_a_pool(served, jobctl):
    assert not jobctl("job", "create", "j", "--pool", "big", "--gpu", "8", "--", "true").err
    spec = {"name": "j", "type": "command", "cmd": "true", "placement": {"pool": "big"}}
    for cpu, fits in ((8, True), (9, False)):
        plan = served.ask("POST", "/api/v1/jobs/plan", spec | {"resources": {"cpu": cpu}}).json
        assert plan["fits"] is fits


def test_a_job_that_waits_in_its_pool_says_why_until_it_starts(served, jobctl):
    job_id = jobctl("job", "create", "j", "--pool", "big", "--", "true").text.strip()
    served.node.pool_waits[served.do(served.node.start, job_id)] = "no machine has a GPU"
    assert b"waiting in pool big: no machine has a GPU" in jobctl("job", "why", "j").out
    assert b"waiting in pool big" in jobctl("job", "list").out
    assert b"no machine has a GPU" in jobctl("pool", "get", "big").out
    shown = served.ask("GET", f"/api/v1/jobs/{job_id}").json
    assert (shown["pool"], shown["pool_wait"]) == ("big", "no machine has a GPU")
    assert shown["awaits_start"]

    served.node.pool_waits.clear()
    shown = served.ask("GET", f"/api/v1/jobs/{job_id}").json
    assert (shown["pool_wait"], shown["awaits_start"]) == (None, False)
    assert served.ask("GET", f"/api/v1/jobs/{job_id}/explain").json["reasons"] == []
    assert re.search("pool/big .* running in pool big", jobctl("ps").text)


@pytest.mark.parametrize("placement", [{}, {"pool": "big"}])
def test_a_fan_out_awaits_its_start_until_a_task_runs(served, placement):
    spec = {"name": "j", "type": "command", "cmd": "true", "tasks": 2, "placement": placement}
    job_id = served.api("POST", "/jobs", spec).json["id"]
    served.do(lambda: served.node.commit(advance(served.node.state, job_id, NOW_MS)))
    assert served.api("GET", f"/jobs/{job_id}").json["awaits_start"]
    served.do(served.node.start, job_id)
    assert not served.api("GET", f"/jobs/{job_id}").json["awaits_start"]


def test_a_relative_directory_does_not_pin_a_job_of_a_pool_to_this_node(jobctl):
    refused = jobctl("job", "create", "j", "--pool", "big", "--cwd", ".", "--", "true")
    assert "but the job runs in pool big" in refused.err


def test_an_unknown_pool_is_not_found(jobctl):
    assert "no pool 'small'" in jobctl("pool", "get", "small").err


def test_an_empty_list_of_output_files_points_to_the_artifacts(jobctl):
    jobctl("job", "create", "train", "--pool", "big", "--", "true")
    assert "`jobctl job files train`" in jobctl("job", "output-files", "train").err


def test_lists_and_counts_do_not_call_a_waiting_job_running(served, jobctl, monkeypatch):
    create = ("job", "create", "--pool", "big", "--name")
    ids = [jobctl(*create, name, "--", "true").text.strip() for name in ("old", "new", "huge")]
    _, waiting, unfit = (served.do(served.node.start, job_id) for job_id in ids)
    served.node.pool_waits[waiting] = why_waiting({"GPU": 1}, [{"GPU": 1}])
    served.node.pool_waits[unfit] = why_waiting({"GPU": 2}, [{"GPU": 1}])

    monkeypatch.setattr("jobd.cli.base.stdio._Outlet.isatty", lambda _: True)
    monkeypatch.setenv("NO_COLOR", "1")
    rows = [row.split()[1:4] for row in jobctl("ps").text.splitlines()[1:]]
    assert [(name, state) for name, _, state in rows] == [
        ("old", "running"),
        ("huge", "waiting"),
        ("new", "waiting"),
    ]
    shown = served.ask("GET", "/api/v1/jobs/overview?limit=1").json
    assert ([job["name"] for job in shown["items"]], shown["more"]) == (["old"], 2)

    served.node.job_counts = {"running": 3}
    status = " ".join(jobctl("status").text.split())
    assert "1 running, 2 waiting" in status
    assert re.findall(r"(\w+) \w+ cannot start", status) == ["huge"]

    screen = jobctl("get", "new").text
    assert "new is waiting, and was submitted" in screen
    assert (screen.count("waiting for a Ray worker"), "running" in screen) == (1, False)
    assert not re.search(r"Started  +\w+ \d", screen)


def test_a_comparison_does_not_call_a_waiting_job_running(served, jobctl, monkeypatch):
    create = ("job", "create", "--pool", "big", "--name")
    ids = [jobctl(*create, name, "--", "true").text.strip() for name in ("old", "new")]
    _, waiting = (served.do(served.node.start, job_id) for job_id in ids)
    served.node.pool_waits[waiting] = "no GPU is free"

    rows = json.loads(jobctl("job", "compare", *ids, "-o", "json").text)["items"]
    assert [row["state"] for row in rows] == ["running", "running"]
    monkeypatch.setattr("jobd.cli.base.stdio._Outlet.isatty", lambda _: True)
    monkeypatch.setenv("NO_COLOR", "1")
    lines = jobctl("job", "compare", *ids).text.splitlines()[1:]
    assert [line.split()[3] for line in lines] == ["running", "waiting"]


def test_the_advice_for_cancelling_a_sweep_reaches_the_jobs_that_wait_in_a_pool(served, jobctl):
    sweep = ("--sweep", f"n={','.join(map(str, range(LISTED + 1)))}")
    jobctl("run", "-d", "--pool", "big", "--name", "train", *sweep, "--", "echo", "{n}", code=0)
    jobs = [job["id"] for job in served.api("GET", "/jobs?limit=100").json["items"]]
    served.node.pool_waits[served.do(served.node.start, jobs[0])] = "no worker is free"
    refusal = " ".join(jobctl("cancel", "train", code=64).err.split())
    (listing,) = re.findall(r"`jobctl (.*)`", refusal)
    jobctl("cancel", *jobctl(*listing.split()).text.split(), code=0)
    assert all(served.api("GET", f"/jobs/{job}").json["cancel_requested"] for job in jobs)
