"""A node that dies between an attempt's exit and its finish loses no artifacts."""

from __future__ import annotations

import random
import time

from tests.integration.job_files.conftest import (
    artifacts,
    kept_files,
    succeeded,
    upload,
    work_directories,
)
from tests.integration.node_process import until


def exit_while_the_node_is_down(node, tmp_path):
    wait = f"echo up; until [ -e {tmp_path}/go ]; do sleep 0.02; done"
    job_id = node.submit(shell=f"{wait}; echo w > model", artifacts=["model"], node_lost="fail")
    until(lambda: node.logs(job_id))
    node.kill()
    (tmp_path / "go").touch()
    (directory,) = work_directories(node, job_id)
    until((directory / "files" / "model").exists)
    return job_id, directory


def test_the_next_node_process_collects_the_artifacts(node, tmp_path):
    job_id, directory = exit_while_the_node_is_down(node, tmp_path)
    node.start()
    assert artifacts(node, succeeded(node, job_id)) == {"model": b"w\n"}
    until(lambda: not directory.exists())


def test_files_from_before_a_restart_of_the_machine_are_kept_but_not_trusted(node, tmp_path):
    job_id, directory = exit_while_the_node_is_down(node, tmp_path)
    (directory / "ready").write_text("the id of an earlier boot")
    node.start()
    job = node.ended(job_id)
    assert (job["state"], job["reason"]) == ("failed", "node_lost")
    assert f"jobctl job download {job_id}" in job["detail"]
    assert not node.call("GET", f"/jobs/{job_id}/results")["items"]
    (folder,) = node.call("GET", f"/jobs/{job_id}/folders?uncollected=true")["items"]
    assert folder["was_lost"]
    assert kept_files(node, job_id, "artifacts=true") == {"model": b"w\n"}


def test_kills_at_random_moments_lose_no_artifact_and_repeat_no_job(node, tmp_path):
    rng, jobs = random.Random(31), []
    shell = (
        f"head -c 3000000 /dev/urandom > model; cp model {tmp_path}/$JOBD_JOB_ID.$JOBD_ATTEMPT; "
        "for i in $(seq 100); do echo $i > $i.txt; done"
    )
    for _ in range(8):
        jobs += [node.submit(shell=shell, artifacts=["."]) for _ in range(3)]
        time.sleep(rng.uniform(0, 0.3))
        node.kill()
        node.start()
    for job_id in jobs:
        left = artifacts(node, succeeded(node, job_id))
        (copy,) = tmp_path.glob(f"{job_id}.*")
        assert (len(left), left["model"]) == (101, copy.read_bytes())


def test_kills_at_random_moments_of_resumes_lose_no_written_file(node):
    rng, last = random.Random(32), {True: "", False: ""}
    shell = "cat code >>$JOBD_CHECKPOINT/epochs; cp code model/$(cat code)"
    for epoch in range(4):
        sent = upload(node, {"code": b"%d" % epoch, "model/0": b"sent"})
        spec = {
            "name": "t",
            "type": "command",
            "shell": shell,
            "files": [sent],
            "artifacts": ["model"],
        }
        for folder, old in last.items():
            path = f"/jobs?resume={old}" if old else "/jobs"
            last[folder] = node.call("POST", path, spec | {"checkpoint": {"folder": folder}})["id"]
        time.sleep(rng.uniform(0, 0.15))
        node.kill()
        node.start()
        for job_id in last.values():
            written = {f"model/{each}": b"%d" % each for each in range(epoch + 1)}
            assert artifacts(node, succeeded(node, job_id)) == written
            assert kept_files(node, job_id, "checkpoint=true") == {"epochs": b"0123"[: epoch + 1]}
