"""A job's files stay within reach after a failure, a mistyped `--get` or a failed collection."""

from __future__ import annotations

import hashlib
import json
import shutil
from functools import partial

import pytest

from actors.core.text.sizes import size_text
from actors.errors import Forbidden, NotFound
from jobd.client import Client
from tests.integration.faults.full_disk import fill
from tests.integration.job_files.conftest import fetch, kept_files, succeeded, work_directories
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Laptop

pytestmark = pytest.mark.shares_node


def client_of(node, token=None):
    return Client(
        json.loads((node.data / "run/node.json").read_text())["cluster"], token=token or node.token
    )


def test_a_mistyped_get_prints_the_commands_that_fetch_the_results(node, tmp_path):
    jobctl = Laptop(node, tmp_path)
    ran = jobctl("run", "--get", "modle/", "--", "sh", "-c", "mkdir model; echo w > model/w")
    (listing,) = (line.split()[1:] for line in ran.err.splitlines() if "--folder" in line)
    assert ran.code == 1 and b"model/w" in jobctl(*listing).out
    assert " ".join(listing) in jobctl(*listing[:-1]).err  # there are no artifacts to list
    jobctl(*jobctl(*listing[:-1]).err.splitlines()[-1].split()[1:], code=0)
    assert (tmp_path / "model/w").read_text() == "w\n"


def test_the_library_reads_the_folder_of_each_failed_attempt(node, tmp_path):
    retry = {"max_attempts": 2, "delay": "1ms"}
    job_id = node.submit(
        shell="echo $JOBD_ATTEMPT > n; : > a; exit 1", artifacts=["a"], retry=retry
    )
    node.ended(job_id)
    with client_of(node) as client:
        assert [each.attempt for each in client.folders(job_id)] == [1, 2]
        assert [each.path for each in client.list_files(job_id, folder=True)] == ["a", "n"]
        client.download_files(job_id, "n", to=tmp_path / "last", folder=True)
        client.download_files(job_id, to=tmp_path / "first", folder=True, attempt=1)
        with pytest.raises(NotFound, match="no node keeps a folder of attempt 3"):
            client.download_files(job_id, to=tmp_path, folder=True, attempt=3)
    assert [(tmp_path / each / "n").read_text() for each in ("first", "last")] == ["1\n", "2\n"]
    node.call("DELETE", f"/jobs/{job_id}")
    until(lambda: not work_directories(node, job_id))


def test_a_failed_command_without_artifacts_keeps_its_folder_unless_that_is_empty(node):
    job_id, empty = node.submit(shell="echo 1 > core; exit 1"), node.submit(cmd="false")
    assert node.ended(job_id)["state"] == node.ended(empty)["state"] == "failed"
    assert kept_files(node, job_id) == {"core": b"1\n"}
    assert not work_directories(node, empty)


def test_a_success_keeps_no_folder(node):
    job_id = succeeded(node, node.submit(shell=": > a", artifacts=["a"]))
    until(lambda: not work_directories(node, job_id))
    status, _, body = fetch(node, f"/jobs/{job_id}/folder")
    assert status == 404 and b"only after a failure" in body


@pytest.mark.parametrize("limit", ["timeout", "total_timeout"])
def test_a_timeout_keeps_the_folder(node, limit):
    job_id = node.submit(shell=": > a; sleep 600", artifacts=["b"], **{limit: "3s"})
    assert node.ended(job_id)["state"] == "failed"
    assert kept_files(node, job_id) == {"a": b""}


def test_the_failed_tasks_of_a_fan_out_download_into_numbered_folders(node, tmp_path):
    shell = ": > a; [ $JOBD_TASK_INDEX = 0 ] || ! : > b"
    job_id = node.submit(shell=shell, artifacts=["a"], tasks=3, fail_fast=False)
    node.ended(job_id)
    ran = Laptop(node, tmp_path)("job", "download", job_id, "--folder", "b")
    assert sorted(tmp_path.glob("*/*")) == [tmp_path / "1/b", tmp_path / "2/b"], ran.err
    hint = Laptop(node, tmp_path)("job", "download", job_id, "b").err
    assert f"job files {job_id} --folder --task 1" in hint  # task 0 has no folder


def test_the_files_of_a_fan_out_get_one_sentence_and_one_command(node, tmp_path):
    jobctl = Laptop(node, tmp_path)
    ran = jobctl("run", "--tasks", "3", "--resumable", "echo >part-$JOBD_TASK_INDEX", code=0)
    for said in (ran.err, jobctl("get", "echo", code=0).err):
        assert said.count(" until ") == said.count("jobctl job download") == 1, said
        assert all(f"part-{task}" in said for task in range(3))
    jobctl(*said.splitlines()[-1].split()[1:], code=0)
    assert sorted(tmp_path.glob("*/*")) == [tmp_path / f"{task}/part-{task}" for task in range(3)]


def test_quick_failures_leave_the_models_of_long_trainings_alone(tmp_path):
    node = NodeProcess(tmp_path / "data").lower(COSTLY_WORK_S=3, KEPT_FOLDERS=1)
    try:
        node.start()
        train = partial(node.submit, name="train")
        shell = "echo weights >model.pt; sleep 3.1"
        models = [train(shell=f"{shell}; exit 1"), train(shell=shell, artifacts=["modle.pt"])]
        for job_id in models:
            node.ended(job_id)
        typos = [node.ended(train(shell=": >log.txt; exit 1"))["id"] for _ in range(4)]
        until(lambda: not all(work_directories(node, each) for each in typos))
        assert [kept_files(node, each) for each in models] == [{"model.pt": b"weights\n"}] * 2
    finally:
        node.end()


def test_a_download_from_the_voter_is_complete_while_the_pc_is_off(voter_and_worker, tmp_path):
    voter, worker = voter_and_worker
    (folder := tmp_path / "laptop").mkdir()
    keys = {"artifacts": ["model"], "checkpoint": {"folder": True}, "placement": {"node": "pc"}}
    job_id = voter.ended(voter.submit(shell="echo w >model; : >other", **keys))["id"]
    until(lambda: len(voter.job(job_id)["kept"][0]["nodes"]) == 2, 60)
    worker.end()
    said = Laptop(voter, folder)("job", "download", job_id, code=0).err
    assert (folder / "model").read_text() == "w\n" and "warning" not in said, said


def test_a_model_that_a_full_worker_cannot_collect_downloads_intact(voter_and_worker, tmp_path):
    voter, worker = voter_and_worker
    (folder := tmp_path / "laptop").mkdir()
    jobctl, size_bytes = Laptop(voter, folder), shutil.disk_usage(worker.data).free * 6 // 10
    shell = f": > other; head -c {size_bytes} /dev/urandom | tee model | sha256sum"
    job = voter.ended(voter.submit(shell=shell, artifacts=["model"], placement={"node": "pc"}))
    assert job["reason"] == "artifacts"
    assert f"of {size_text(size_bytes)} could not be kept" in job["detail"]
    log, download = voter.logs(job["id"]), job["detail"].split("`")[-2].split()[1:]
    worker.end()
    said = jobctl(*download).err
    assert "pc is unreachable" in said and "[incomplete_download]" in said
    worker.start()
    until(lambda: voter.call("GET", f"/jobs/{job['id']}/folders")["items"])
    fill(worker.data.parent)
    ran = jobctl(*download)
    assert [each.name for each in folder.iterdir()] == ["model"], ran.err
    assert hashlib.sha256((folder / "model").read_bytes()).hexdigest() in str(log)
    with client_of(voter) as client:
        assert client.download_files(job["id"], to=tmp_path / "again").size_bytes == size_bytes
    reader = voter.call("POST", "/tokens", {"name": "reader", "scopes": ["read"]})["token"]
    with client_of(voter, reader) as client, pytest.raises(Forbidden, match="need the scope run"):
        client.download_files(job["id"], to=tmp_path / "reader")
