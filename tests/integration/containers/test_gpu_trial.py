"""`jobctl gpu test` with a real engine, and with stand-ins for NVIDIA's libraries."""

from __future__ import annotations

import os
import shutil

import pytest

from actors.backends.machine.proc import sees_all_processes
from tests.integration.isolation.conftest import need_isolation
from tests.integration.node_process import running, until
from tests.support.nvml.cuda import with_cuda, write_cuda_image
from tests.support.nvml.machine import GPU, RTX_4090, Machine

TEST = ("gpu", "test", "--image", "cuda:test")


def card(node):
    return until(lambda: node.call("GET", "/gpus")["items"])[0]


@pytest.fixture(scope="module")
def node(engine, tmp_path_factory):
    need_isolation()
    folder, image = tmp_path_factory.mktemp("nvidia"), tmp_path_factory.mktemp("image")
    machine = Machine(folder)
    machine.set(RTX_4090)
    shared = folder / "shared"  # with isolated jobs
    shared.mkdir()
    python = shared / "python3"
    python.write_text(f'#!/bin/sh\nLD_LIBRARY_PATH={shared} exec /usr/bin/python3 "$@"')
    python.chmod(0o755)
    environment = machine.environment | {"PATH": f"{shared}:{os.environ['PATH']}"}
    environment["JOBD_CFG_EXECUTION__CONTAINER__VOLUME_ROOTS"] = str(shared)
    with (
        with_cuda(machine) as library,
        running(folder / "data", "--slots=2", environment=environment | engine.environment) as node,
    ):
        shutil.copy(library, shared)
        write_cuda_image(image, library)
        engine.build("cuda:test", image)
        until(lambda: "container" in node.call("GET", f"/nodes/{card(node)['node']}")["executors"])
        yield node


def test_all_checks_pass_and_leave_the_gpu_free(node, jobctl):
    other = node.submit(shell="sleep 600")
    ran = jobctl(*TEST)
    report = ran.text
    assert (ran.code, report.count("  ok ")) == (0, 15 if sees_all_processes() else 12), ran
    assert GPU not in report
    assert (card(node)["state"], card(node)["jobs"]) == ("ok", [])
    assert (node.job(other)["state"], node.job(other)["attempt"]) == ("running", 1)
    node.call("POST", f"/jobs/{other}/cancel")


@pytest.mark.thorough
def test_the_report_has_the_cause_of_a_failure(node, jobctl):
    (node.data.parent / "shared/libcuda.so.1").write_text("")
    ran = jobctl("gpu", "test", "--image", "busybox:test")
    assert (ran.code, ran.out.count(b"FAILED")) == (1, 3), ran
    assert b"libcuda.so.1: file too short" in ran.out


@pytest.mark.thorough
def test_another_job_and_the_owners_pause_are_left_alone(node, jobctl):
    node.submit(name="train", shell="sleep 600", resources={"gpu": {"memory": "1GiB"}})
    until(lambda: card(node)["jobs"])
    assert "the job train is using GPU 0" in jobctl(*TEST).err
    node.call("POST", f"/nodes/{card(node)['node']}/gpus/pause", {})
    until(lambda: not card(node)["jobs"])
    jobctl(*TEST, code=76)
    assert card(node)["paused"]
