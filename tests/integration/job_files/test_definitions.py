"""Pipelines, schedules, triggers and broadcasts keep their files and pass artifacts on."""

from __future__ import annotations

import json

import pytest

from tests.integration.job_files.conftest import artifacts, succeeded, upload
from tests.integration.job_files.pipelines import command, run
from tests.integration.node_process import Refused, until

pytestmark = pytest.mark.shares_node


def test_steps_get_the_files_of_the_pipeline_and_the_artifacts_of_other_steps(node):
    steps = run(
        node,
        "chain",
        files=[upload(node, {"validate.sh": b"#!/bin/sh\ncat base/w parts/*/p > report"})],
        jobs={
            "validate": {
                "type": "command",
                "cmd": "./validate.sh",
                "files": [
                    {"step": "train", "artifact": "model/", "target": "base/"},
                    {"step": "shards", "target": "parts"},
                ],
                "artifacts": ["report"],
            },
            "train": command(
                "mkdir model; echo w > model/w", artifacts={"paths": ["model"], "keep": "1ms"}
            ),
            "shards": command(
                "echo $N > p", map={"over": [7, 8]}, environment={"N": "${item}"}, artifacts=["p"]
            ),
            "script": {"type": "js", "code": "export function run() {}"},
        },
    )
    assert {step["state"] for step in steps.values()} == {"succeeded"}, steps
    assert artifacts(node, steps["validate"]["job"]) == {"report": b"w\n7\n8\n"}


def test_a_sub_pipeline_times_out_is_retried_and_passes_its_files_on(node, tmp_path):
    hangs_once = f"mkdir {tmp_path}/tried && sleep 60; echo w > model"
    train = command(hangs_once, artifacts={"paths": ["model"], "keep": "1ms"})
    node.call("PUT", "/pipelines/train", {"name": "train", "jobs": {"a": train}})
    retry = {"max_attempts": 5, "delay": "50ms"}
    jobs = {
        "sub": {"pipeline": "train", "timeout": "1s", "retry": retry},
        "use": command("cp model copy", files=[{"step": "sub"}], artifacts=["copy"]),
    }
    steps = run(node, "outer", jobs=jobs)
    assert artifacts(node, steps["use"]["job"]) == {"copy": b"w\n"}


def test_a_step_fails_if_the_step_that_it_names_has_left_nothing(node):
    jobs = {
        "train": command("true", artifacts=["model"], **{"if": "false"}),
        "test": command("true", files=[{"step": "train"}], depends="train.ended"),
    }
    test = run(node, "skipped", jobs=jobs)["test"]
    assert (test["state"], test["reason"]) == ("failed", "files")
    assert "train (skipped) has left no artifacts" in test["detail"]


def test_a_node_refuses_a_pipeline_with_paths_or_unknown_sets(node):
    for files, said in ((["."], "is a path on your machine"), ([{"set": "0" * 64}], "no file set")):
        with pytest.raises(Refused) as refused:
            run(node, "unsent", files=files, jobs={"a": command("true")})
        assert said in json.dumps(refused.value.body)


def only_job(node, name):
    (job,) = until(lambda: node.call("GET", f"/jobs?name={name}")["items"])
    return succeeded(node, job["id"])


def test_a_schedule_keeps_the_artifacts_of_a_job_whose_result_has_expired(node):
    earlier = node.submit(shell="echo 1 > a", artifacts={"paths": ["a"], "keep": "2s"})
    spec = command("true", files=[{"job": succeeded(node, earlier)}], artifacts=["a"])
    node.call("POST", "/jobs", {"name": "yearly", "trigger": {"cron": "0 0 1 1 *"}, **spec})
    until(lambda: not node.call("GET", f"/jobs/{earlier}/results")["items"])
    node.call("POST", "/schedules/yearly/fire", {})
    assert artifacts(node, only_job(node, "yearly")) == {"a": b"1\n"}


def test_the_jobs_of_a_trigger_get_its_files(node):
    spec = command("true", files=[upload(node, {"a": b"event"})], artifacts=["a"])
    node.call("POST", "/jobs", {"name": "on-go", "trigger": {"event": {"type": "go"}}, **spec})
    node.call("POST", "/events", {"type": "go"})
    assert artifacts(node, only_job(node, "on-go")) == {"a": b"event"}


def test_the_jobs_of_a_broadcast_get_its_files(node):
    spec = command("true", files=[upload(node, {"a": b"all"})], artifacts=["a"])
    node.call("POST", "/broadcast", {"name": "everywhere", "broadcast": {}, **spec})
    assert artifacts(node, only_job(node, "everywhere")) == {"a": b"all"}


def test_a_step_without_its_result_fails_its_run(node):
    typo = command(": > s.sql", artifacts=["s.sql", "x"])
    run(node, "inner", jobs={"a": typo})
    jobs = {
        "map": typo | {"map": {"over": [1, 2]}},
        "one": typo,
        "sub": {"pipeline": "inner"},
        "tasks": typo | {"tasks": 2},
    }
    for name, step in jobs.items():
        run(node, f"typo-{name}", jobs={"a": step, "b": command("true", needs=["a"])})
        (ended,) = node.call("GET", f"/runs?pipeline=typo-{name}")["items"]
        assert ended["state"] == "failed" and "no artifact matches x" in ended["detail"]


def test_a_pipeline_can_make_the_results_of_its_steps_optional(node):
    jobs = {"a": command("true", artifacts=["x"]), "b": command("true", files=[{"step": "a"}])}
    run(node, "optional", jobs=jobs, ignore=["unmatched_artifacts"])
    (ended,) = node.call("GET", "/runs?pipeline=optional")["items"]
    assert ended["state"] == "succeeded"
