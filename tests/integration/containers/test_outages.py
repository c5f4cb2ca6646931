"""A container that is lost with its machine keeps its files, and outlives a dead supervisor."""

from __future__ import annotations

import os
import signal

import pytest

from tests.integration.containers.builds import project
from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.jobs import IMAGE
from tests.integration.containers.kills import running_job
from tests.integration.containers.variants import outside_ci
from tests.integration.job_files import outages
from tests.integration.job_files.conftest import kept_files, succeeded
from tests.integration.node.data_moves import move_to_another_disk
from tests.integration.node_process import running
from tests.integration.supervisor.node import is_alive

CONTAINER = {"type": "container", "image": IMAGE, "command": ["sh", "-c", outages.TRAINING]}


@pytest.fixture(scope="module")
def pc(engine, tmp_path_factory):
    with outages.gaming_pc(tmp_path_factory.mktemp("pc"), environment=engine.environment) as node:
        yield node


@pytest.fixture
def jobs(pc):
    """Running containers of each variant that has a folder."""
    variants = [keys for keys in outages.variants(pc) if keys.keys() & {"files", "artifacts"}]
    if ENGINE != "docker":  # only Docker uses the double of NVIDIA's hook
        variants = [keys for keys in variants if "resources" not in keys]
    return outages.start_training(pc, [CONTAINER | keys for keys in variants])


def cut_power(engine, pc, job_ids):
    outages.cut_power(pc)
    for name in engine.containers():
        if any(job_id in name for job_id in job_ids):
            os.kill(engine.process(name), signal.SIGKILL)


def check_loss_without_sent_files(pc, job_id, names):
    assert pc.ended(job_id)["reason"] == "node_lost"
    if ENGINE != "containerd":  # which can't read a container
        assert kept_files(pc, job_id).keys() >= {f"jobd-container/ck/{name}" for name in names}


def test_the_files_outlast_a_power_cut(engine, pc, jobs, tmp_path):
    if ENGINE != "containerd":  # which can't read the directory of an image
        instructions = 'WORKDIR /app\nCOPY train.sh .\nCMD ["sh", "train.sh"]'
        engine.build("trainer", project(tmp_path, instructions, {"train.sh": outages.TRAINING}))
        spec = next(spec for spec in jobs.values() if "artifacts" in spec)
        in_image = [spec | {"image": "trainer", "command": None}, spec | {"cwd": "/srv"}]
        jobs |= outages.start_training(pc, in_image)
    cut_power(engine, pc, jobs)
    pc.start()
    for job_id, spec in jobs.items():
        outages.check_download(pc, job_id, spec, ["best.pt"])
        outages.check_date(pc, job_id)


def test_a_container_outlives_its_supervisor_and_saves_at_a_shutdown(pc, jobs):
    outages.kill_supervisors(pc)
    assert pc.ended(pc.submit(**CONTAINER | {"command": ["true"]}, idempotent=True))
    assert {pc.job(job_id)["state"] for job_id in jobs} == {"running"}
    outages.shut_down(pc)
    pc.start()
    for job_id, spec in jobs.items():
        outages.check_download(pc, job_id, spec, ["best.pt", "last.pt"])
        outages.check_date(pc, job_id)


@pytest.mark.thorough
def test_a_container_without_sent_files_saves_at_a_shutdown(pc):
    (job_id,) = outages.start_training(pc, [CONTAINER])
    outages.shut_down(pc)
    pc.start()
    check_loss_without_sent_files(pc, job_id, ["best.pt", "last.pt"])


@outside_ci
def test_a_container_without_sent_files_keeps_its_own_after_a_power_cut(engine, pc):
    (job_id,) = outages.start_training(pc, [CONTAINER])
    cut_power(engine, pc, [job_id])
    pc.start()
    check_loss_without_sent_files(pc, job_id, ["best.pt"])


@pytest.mark.thorough
def test_a_resumable_container_does_not_run_twice_after_a_move_of_the_data(engine, tmp_path):
    with running(tmp_path / "data", environment=engine.environment) as node:
        script = f"test -e ck/best.pt && exit; {outages.TRAINING}"
        job_id = running_job(node, script, checkpoint={"folder": True}, node_lost="requeue")
        (pid,) = (engine.process(name) for name in engine.containers() if job_id in name)
        node.stop()
        with running(move_to_another_disk(node.data), environment=engine.environment) as moved:
            succeeded(moved, job_id)
            assert not is_alive(pid)
