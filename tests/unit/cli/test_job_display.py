"""jobctl says how a job ended, names its node and shows its output."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from actors.core.job import Ending
from actors.model.codec import SCHEMA
from actors.model.job import Output
from actors.model.job_files import ArtifactRecord
from jobd.cli.jobs.left_files import left_files_fact
from tests.unit.cli.jobs import newest, spec_of, worker
from tests.unit.http.jobs import submit
from tests.unit.rules.work import set_level


def fields(ran):
    assert ran.code == 0, ran.err
    return dict(line.split(maxsplit=1) for line in ran.text.splitlines() if " " in line)


@pytest.fixture
def name(served, monkeypatch):
    """Give the node a name that is not its id."""
    (room,), now_ms = served.node._now()
    named = room._replace(capacity=room.capacity._replace(name="attic"))
    monkeypatch.setattr(served.node, "_now", lambda: ([named], now_ms))
    return "attic"


def test_waiting_for_a_job_that_fails_says_so(served, jobctl):
    with worker(served, lambda job: served.node.run(job, code=3)):
        created = jobctl("job", "create", "broken", "--wait", "--", "x")
    job = served.api("GET", "/jobs").json["items"][0]["id"]
    for ran in (created, jobctl("job", "wait", "broken")):
        assert ran.code == 3
        assert ran.err.splitlines() == [
            f"jobctl: job {job} failed: exit code 3",
            "jobctl: To see its log:",
            f"  jobctl logs {job}",
        ]


def test_following_a_job_adds_nothing_to_its_own_words(served, jobctl):
    with worker(served, lambda job: served.node.run(job, code=3, err=b"no\n")):
        ran = jobctl("run", "--", "x")
    assert (ran.code, ran.err) == (3, "no\n")


def test_tables_name_the_node_and_json_keeps_its_id(served, jobctl, name):
    job = submit(served)
    attempt = served.node.start(job)
    shown = fields(jobctl("job", "get", job, "-o", "wide"))
    assert (shown["node"], shown["home"]) == (name, name)
    served.node.end(attempt, Ending("succeeded", "exit", exit_code=0))
    assert fields(jobctl("job", "get", job))["node"] == name
    for command in (("job", "list", "-o", "wide"), ("job", "attempts", job)):
        assert name in jobctl(*command).text.split()
    assert json.loads(jobctl("job", "get", job, "-o", "json").out)["node"] == "n1"


@pytest.mark.parametrize(
    ("output", "shown"),
    [
        (None, None),
        (Output(b'{"rows":\n7}', 11), '{"rows": 7}'),
        (Output(b"false", 5), "false"),
        (Output(b'"%s"' % (b"x" * 5000), 5002), "5002 bytes; run `jobctl job output` to print it"),
        (Output(None, 10**7, "d" * 64), "10000000 bytes; run `jobctl job output` to print it"),
    ],
    ids=["none", "object", "false", "long", "artifact"],
)
def test_a_job_is_shown_with_its_output(served, jobctl, output, shown):
    job = submit(served)
    served.node.end(served.node.start(job), Ending("succeeded", "exit", 0, output=output))
    assert fields(jobctl("job", "get", job)).get("output") == shown


def test_ps_can_leave_out_older_jobs(jobctl):
    jobctl("run", "-d", "train")
    assert b"train" in jobctl("ps", "--since", "12h").out
    assert jobctl("ps", "--since", "2099-01-01T00:00:00Z", "-o", "name")[:2] == (0, b"")


def test_why_takes_a_job_s_name_and_explains_a_wait(jobctl):
    jobctl("run", "-d", "--gpu", "1", "train")
    ran = jobctl("why", "train")
    assert b"train pending" in ran.out
    assert "no node meets the job's requirements" in ran.err


def test_servers_have_a_list(served, jobctl, tmp_path):
    file = tmp_path / "llm.yaml"
    file.write_text("{name: llm, type: command, cmd: serve, trigger: {serve: {port: 8000}}}")
    jobctl("apply", "-f", str(file), code=0)
    assert jobctl("server", "list").out.splitlines()[1].startswith(b"llm ")


def test_ps_shows_the_exit_code_node_and_duration(served, jobctl):
    job_id = jobctl("run", "-d", "train", "--lr", "1").text.strip()
    served.do(lambda: served.node.run(job_id, code=3))
    assert b" ".join(jobctl("ps").out.split()).endswith(b"n1 0:00:00 failed: exit code 3")
    assert jobctl("ps", "-o", "wide").out.endswith(b"train --lr 1\n")


def test_an_unknown_cpu_time_is_not_shown_as_zero(served, jobctl):
    job = jobctl("job", "create", "j", "--", "true").text.strip()
    served.do(served.node.start, job)
    shown = jobctl("job", "attempts", job).text
    assert "running" in shown and "0.0s" not in shown


@pytest.mark.parametrize("state", ["succeeded", "failed"])
def test_only_a_success_leaves_its_files_to_the_advice_on_a_terminal(monkeypatch, state):
    monkeypatch.setattr("jobd.cli.jobs.left_files.is_watched", lambda: True)
    left = {"place": "folder", "paths": ["model"], "files": 1, "size_bytes": 1, "expires_at": None}
    left |= {"node": "n1", "attempt": 1}
    spec = {"checkpoint": {"folder": True}}
    job = {"state": state, "spec": spec, "left_files": [left], "notices": []}
    assert ("model" in left_files_fact(job)) is (state == "failed")


@pytest.mark.parametrize(("flags", "is_offered"), [((), True), (("--workspace", "."), False)])
def test_the_screen_of_a_failed_job_offers_no_retry_or_resume_in_a_workspace(
    served, jobctl, tmp_path, monkeypatch, flags, is_offered
):
    set_level(served, SCHEMA)
    monkeypatch.chdir(tmp_path)
    jobctl("run", "-d", *flags, "--", "false", code=0)
    served.do(served.node.run, newest(served), code=1)
    monkeypatch.setattr("jobd.cli.base.stdio._Outlet.isatty", lambda _: True)
    screen = jobctl("get", newest(served), code=0).text
    assert ("To run it again" in screen) is is_offered and "--resume" not in screen


def test_a_terminal_is_told_that_a_download_has_kept_your_changes(
    served, jobctl, tmp_path, monkeypatch
):
    def return_unchanged(job_id):
        (sent,) = spec_of(served, job_id)["files"]
        Path("notes").write_text("edited")
        record = ArtifactRecord(set=sent["set"], files=1, size_bytes=4)
        ending = Ending("succeeded", "exit", exit_code=0, artifacts=record)
        served.do(served.node.end, served.do(served.node.start, job_id), ending)

    set_level(served, SCHEMA)
    monkeypatch.chdir(tmp_path)
    Path("notes").write_text("sent")
    monkeypatch.setattr("jobd.cli.base.stdio._Outlet.isatty", lambda _: True)
    with worker(served, return_unchanged):
        ran = jobctl("run", "--send", ".", "--get", "notes", "--", "true", code=0)
    assert "Kept your changes to files that the job didn't change: notes." in ran.err
