"""Cached jobs and steps on a real node, through jobctl, the client library and `@jobd.job`."""

from __future__ import annotations

import json
import os
import subprocess
import sys

import pytest

from tests.integration.job_files.conftest import artifacts, fetch, succeeded, upload
from tests.integration.node_process import until
from tests.support.forking.commands import forked
from tests.support.jobctl import Jobctl

RANDOM = "od -An -N6 -tu8 /dev/urandom"
PROGRAM = """
import random
import jobd

@jobd.job(cache="1h")
def draw(n: int) -> float:
    return n + random.random()

if __name__ == "__main__":
    print(len({draw.submit(n).result() for n in (1, 2, 1, 2)}))
"""


def cached(shell, **more):
    return {"type": "command", "shell": shell, "cache": "1h", **more}


def python(node, folder, *arguments):
    environment = os.environ | {"JOBD_DATA": str(node.data)}
    command = forked([sys.executable, *arguments], environment)
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)


def steps_that_ran(node, run_id):
    run = node.call("GET", f"/runs/{run_id}?wait=60s")
    assert run["state"] == "succeeded", run
    return {step["name"] for step in run["graph"] if step["reason"] != "cached"}


def test_a_changed_byte_reruns_only_the_steps_whose_inputs_changed(node):
    def run(data, **body):
        jobs = {
            "copy": cached("cp in a", files=[upload(node, {"in": data})], artifacts=["a"]),
            "count": cached("wc -c <a >$JOBD_OUTPUT", files=[{"step": "copy"}]),
            "report": cached("test $N = 3", environment={"N": "${steps.count.output}"}),
            "each": cached("true", map={"over": [1, 2]}),
            "daily": cached("true", cwd="/", cache={"ttl": "1h", "version": "${inputs.day}"}),
        }
        inputs = {"type": "object", "properties": {"day": {"type": "integer", "default": 1}}}
        node.call("PUT", "/pipelines/p", {"name": "p", "inputs": inputs, "jobs": jobs})
        return node.call("POST", "/pipelines/p/trigger", body)["run_id"]

    assert len(steps_that_ran(node, run(b"abc"))) == 5
    repeated = run(b"abc")
    assert steps_that_ran(node, repeated) == set()
    assert steps_that_ran(node, run(b"abd")) == {"copy", "count"}
    assert steps_that_ran(node, run(b"abc", inputs={"day": 2})) == {"daily"}
    assert len(steps_that_ran(node, run(b"abc", no_cache=True))) == 5
    rerun = node.call("POST", f"/runs/{repeated}/rerun", {"from": "count"})["run_id"]
    assert steps_that_ran(node, rerun) == {"count"}


def test_a_hit_has_a_large_output_and_artifacts_even_after_a_crash(node):
    spec = cached(f"{RANDOM} >n; echo [$(seq -s, 20000)] >$JOBD_OUTPUT", artifacts=["n"])
    first = succeeded(node, node.submit(**spec))
    node.kill()
    node.start()
    hit = node.submit(**spec)
    assert node.job(hit)["reason"] == "cached"
    assert artifacts(node, hit) == artifacts(node, first)
    for path in ("output", "artifacts/output"):
        assert len(json.loads(fetch(node, f"/jobs/{hit}/{path}")[2])) == 20000


def test_a_hit_keeps_its_large_output_when_the_original_job_is_gone(node):
    spec = cached("echo [$(seq -s, 20000)] >$JOBD_OUTPUT")
    first = succeeded(node, node.submit(**spec))
    hit = node.submit(**spec)
    node.call("DELETE", f"/jobs/{first}")
    assert len(json.loads(fetch(node, f"/jobs/{hit}/artifacts/output")[2])) == 20000


def test_the_controller_deletes_an_expired_result(node):
    succeeded(node, node.submit(**cached("true", name="brief", cache="1ms")))

    def why():
        job_id = node.submit(**cached("false", name="brief"))
        return node.call("GET", f"/jobs/{job_id}/explain")["reasons"][-1]["message"]

    until(lambda: "had no result" in why())


def test_deleting_a_job_deletes_its_cached_result(node):
    spec = cached("true", name="deleted")
    node.call("DELETE", f"/jobs/{succeeded(node, node.submit(**spec))}")
    assert node.ended(node.submit(**spec))["attempt"] == 1


@pytest.mark.thorough
def test_jobctl_downloads_the_files_of_a_hit_and_says_where_its_log_is(node, tmp_path):
    jobctl = Jobctl(node.data, tmp_path)
    flags = ("--name=copy", "--cache=1h", "--send=in", "--get=out", "--get=absent")
    flags += ("--set=ignore=[unmatched_artifacts]",)
    for text in "aba":
        (tmp_path / "in").write_text(text)
        jobctl("run", *flags, "--", "cp", "in", "out", code=0)
        assert (tmp_path / "out").read_text() == text
    said = jobctl("job", "logs", "copy", code=0).both
    assert "no log, because it reused the cached result of job" in said


@pytest.mark.thorough
def test_no_cache_replaces_the_result_of_a_spec_file(node, tmp_path):
    jobctl = Jobctl(node.data, tmp_path)
    spec = cached(f"{RANDOM} >$JOBD_OUTPUT", name="draw")
    (tmp_path / "job.json").write_text(json.dumps(spec))

    def drawn(*flags):
        jobctl("run", "-f", "job.json", *flags, code=0)
        return jobctl("job", "output", "draw", code=0).both.strip().splitlines()[0]

    assert drawn() != drawn("--no-cache") == drawn()


@pytest.mark.thorough
def test_jobctl_sends_the_program_of_a_cached_step_and_marks_the_hit(node, tmp_path):
    jobctl = Jobctl(node.data, tmp_path)
    step = {"type": "command", "cmd": "./check.sh", "cache": "1h"}
    (tmp_path / "q.json").write_text(json.dumps({"name": "q", "jobs": {"check": step}}))
    (tmp_path / "check.sh").touch(0o755)
    for line in ("true", "echo"):
        (tmp_path / "check.sh").write_text(f"#!/bin/sh\n{line}")
        jobctl("apply", "-f", "q.json", code=0)
        run_id = jobctl("pipeline", "trigger", "q", code=0).text.strip()
        assert steps_that_ran(node, run_id) == {"check"}
    run_id = jobctl("pipeline", "trigger", "q", code=0).text.strip()
    assert not steps_that_ran(node, run_id)
    assert "check succeeded (cached)" in jobctl("runs", "graph", run_id, code=0).both
    run_id = jobctl("runs", "rerun", run_id, "--from=start", "--no-cache", code=0).both.strip()
    assert steps_that_ran(node, run_id)
    node.call("PUT", "/pipelines/outer", {"name": "outer", "jobs": {"q": {"pipeline": "q"}}})
    jobctl("pipeline", "trigger", "outer", "--no-cache", "--wait", code=0)
    assert node.call("GET", "/jobs?name=check")["items"][0]["attempt"] == 1


def test_a_function_runs_once_for_each_argument(node, tmp_path):
    (tmp_path / "program.py").write_text(PROGRAM)
    done = python(node, tmp_path, "program.py")
    assert done.stdout == "2\n", done.stderr


def test_the_key_covers_the_contents_of_a_dataset(node, tmp_path):
    jobctl = Jobctl(node.data, tmp_path)
    spec = cached("head photos/a", name="look", files=[{"dataset": "photos"}])
    (tmp_path / "job.json").write_text(json.dumps(spec))
    (tmp_path / "photos").mkdir()
    for text, said in (("cat", "cat"), ("cut", "cut"), ("cat", "reused the cached result")):
        (tmp_path / "photos" / "a").write_text(text)
        jobctl("dataset", "push", "photos", "photos", code=0)
        assert said in jobctl("run", "-f", "job.json", code=0).both
