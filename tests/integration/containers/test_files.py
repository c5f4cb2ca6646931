"""A container gets its `files` in a volume of the engine, and leaves its `artifacts` there."""

from __future__ import annotations

import os
import random
import shutil
import signal

import pytest

from tests.integration.containers.jobs import lines, submit
from tests.integration.containers.kills import kill_node_and_supervisor, running_job
from tests.integration.job_files.conftest import (
    artifacts,
    kept_files,
    succeeded,
    upload,
    work_directories,
)
from tests.integration.node_process import until

LARGE = random.Random(1).randbytes(2_500_000)


def is_cleared(engine, node, job_id):
    left = engine.things() | {each.name for each in node.data.glob("containers/mounts/*")}
    return not any(job_id in name for name in left) and not work_directories(node, job_id)


def test_any_user_can_work_with_the_files_and_nothing_is_left_behind(engine, node):
    script = b"#!/bin/sh\nset -e; mkdir model; mv data/raw/in model/w; pwd > a.csv; : > data/no"
    files = [upload(node, {"train": script}), upload(node, {"in": LARGE}) | {"target": "data/raw"}]
    job_id = submit(node, "./train", user="1234", files=files, artifacts=["model/", "*.csv", "x/y"])
    assert node.ended(job_id)["detail"].startswith("no artifact matches x/y; the job wrote data/no")
    assert artifacts(node, job_id) == {"a.csv": b"/jobd/work\n", "model/w": LARGE}
    assert kept_files(node, job_id, "path=data") == {"data/no": b""}
    node.call("DELETE", f"/jobs/{job_id}")
    until(lambda: is_cleared(engine, node, job_id))


def test_the_folder_of_a_failed_container_is_kept_without_the_container(engine, node):
    script = (
        "mkdir a; mv in a/w; echo 1 > a.txt; ln -s /bin bin; ln -s ../../bin/busybox up; exit 3"
    )
    job_id = submit(node, script, files=[upload(node, {"in": LARGE})])
    assert node.ended(job_id)["state"] == "failed"
    assert kept_files(node, job_id) == {"a/w": LARGE, "a.txt": b"1\n"}
    outside = "path=bin&path=bin/busybox&path=up&path=../../bin"
    assert kept_files(node, job_id, f"path=a.txt&{outside}") == {"a.txt": b"1\n"}
    until(lambda: all(n.endswith(".folder") for n in engine.containers() if job_id in n))
    (directory,) = work_directories(node, job_id)
    shutil.rmtree(directory)  # as if the node had deleted it while the engine was away
    kill_node_and_supervisor(node)
    until(lambda: is_cleared(engine, node, job_id))


def test_a_failed_container_leaves_its_artifacts_but_no_link_is_followed(node):
    script = (
        "mkdir -p out/deep; echo 1 > out/deep/a; ln -s /bin bin; ln -s /bin/busybox far; "
        "echo 2 > 0; ln 0 hard.txt; echo 3 > a.txt; ln a.txt b.txt; exit 3"
    )
    job_id = submit(node, script, artifacts=["out/deep", "bin/busybox", "far"])
    hard = submit(node, script, artifacts=["*.txt"])
    assert node.ended(job_id)["state"] == node.ended(hard)["state"] == "failed"
    assert artifacts(node, job_id) == {"out/deep/a": b"1\n"}
    assert artifacts(node, hard) == {"a.txt": b"3\n", "b.txt": b"3\n", "hard.txt": b"2\n"}


@pytest.mark.thorough
def test_a_link_to_a_file_that_is_no_artifact_gets_its_contents(node):
    script = (
        "mkdir -p hub/blobs hub/snap/r; echo w > hub/blobs/1; echo c > hub/blobs/2; cd hub/snap/r; "
        "ln -s ../../blobs/1 a; ln -s ../../blobs/1 b; ln -s ../../blobs/2 c; ln -s a alias; "
        "ln -s ../../blobs/3 broken; ln -s /bin/busybox ../../blobs/far; ln -s ../../blobs/far far"
    )
    every, one, far = (
        submit(node, script, artifacts=[f"hub/snap/{path}"]) for path in ("", "r/[c]", "r/far")
    )
    states = [node.ended(job_id)["state"] for job_id in (every, one, far)]
    assert states == ["succeeded", "succeeded", "failed"]
    files = {"hub/snap/r/a": b"w\n", "hub/snap/r/b": b"w\n", "hub/snap/r/c": b"c\n"}
    assert artifacts(node, every) == files
    assert (artifacts(node, one), artifacts(node, far)) == ({"hub/snap/r/c": b"c\n"}, {})
    (result,) = node.call("GET", f"/jobs/{every}/results")["items"]
    assert sorted(each.split(":")[0] for each in result["skipped"]) == [
        "hub/snap/r/broken",
        "hub/snap/r/far",
    ]


def test_an_absolute_target_is_a_folder_of_the_container(node):
    sent = upload(node, {"a": b"1"})
    files = [sent | {"target": "/srv/app"}, sent | {"target": "/bin"}]
    job_id = succeeded(
        node, submit(node, "pwd; stat -c %a /bin; cat a /bin/a", user="1234", files=files)
    )
    assert lines(node, node.job(job_id)) == ["/srv/app", "755", "11"]


@pytest.mark.thorough
def test_an_absolute_target_is_open_to_any_user(node):
    files = [upload(node, {"a": b"1"}) | {"target": "/srv/app"}]
    succeeded(node, submit(node, "mv a new", user="1234", files=files))


def test_artifacts_survive_the_death_of_the_node_and_its_job_supervisor(engine, node):
    files = [upload(node, {"count": b"0\n"})]
    job_id = running_job(node, "echo up; sleep 1; echo 1 >> count", files=files, artifacts=["."])
    kill_node_and_supervisor(node)
    assert artifacts(node, succeeded(node, job_id)) == {"count": b"0\n1\n"}
    until(lambda: is_cleared(engine, node, job_id))


def test_artifacts_that_cannot_be_copied_out_download_after_a_restart(
    engine, node, jobctl, tmp_path
):
    job_id = running_job(
        node, "echo w | tee model > other; echo up; sleep 600", artifacts=["model"]
    )
    (directory,) = work_directories(node, job_id)
    (directory / "artifacts.tar.part").symlink_to("/dev/full")
    (name,) = [name for name in engine.containers() if job_id in name]
    os.kill(engine.process(name), signal.SIGKILL)
    job = node.ended(job_id)
    assert (job["state"], job["reason"]) == ("failed", "artifacts")
    assert "No space left on device" in job["detail"]
    kill_node_and_supervisor(node)
    succeeded(node, submit(node, "true"))
    ran = jobctl(*job["detail"].split("`")[1].split()[1:], "--to", str(tmp_path))
    assert {each.name: each.read_text() for each in tmp_path.iterdir()} == {"model": "w\n"}, ran.err


def test_a_copy_that_fails_in_the_middle_of_a_large_file_ends_its_job(engine, node):
    script = "head -c 30000000 /dev/zero > model; echo up; sleep 600"
    job_id = running_job(node, script, artifacts=["model"])
    (directory,) = work_directories(node, job_id)
    (directory / "artifacts.tar.part").symlink_to("/dev/full")
    (name,) = [name for name in engine.containers() if job_id in name]
    os.kill(engine.process(name), signal.SIGKILL)
    assert "No space left on device" in node.ended(job_id)["detail"]


@pytest.mark.thorough
def test_a_hard_link_is_copied_although_a_large_file_follows_it(node):
    script = "echo 2 > 0; ln 0 a.txt; head -c 30000000 /dev/zero > z"
    job_id = succeeded(node, submit(node, script, artifacts=["*.txt"]))
    assert artifacts(node, job_id) == {"a.txt": b"2\n"}
