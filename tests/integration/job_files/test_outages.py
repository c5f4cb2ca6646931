"""A command or a Python job that is lost with its machine or its supervisor keeps its files."""

from __future__ import annotations

import pytest

from jobd.dev.free_port import free_port
from tests.integration.job_files import outages
from tests.integration.job_files.conftest import kept_files
from tests.integration.node_process import running, until

PYTHON_TRAINING = """
import pathlib, time

def run():
    pathlib.Path("ck").mkdir()
    pathlib.Path("ck/best.pt").write_text("weights\\n")
    try:
        print("up", flush=True)
        time.sleep(600)
    finally:
        pathlib.Path("ck/last.pt").write_text("saved\\n")
"""
COMMAND = {"shell": outages.TRAINING}
FUNCTION = {"type": "python", "code": PYTHON_TRAINING, "function": "run"}


@pytest.fixture(scope="module")
def pc(tmp_path_factory):
    with outages.gaming_pc(tmp_path_factory.mktemp("outages")) as node:
        yield node


@pytest.mark.sampled
@pytest.mark.parametrize("outage", [outages.shut_down, outages.cut_power, outages.kill_supervisors])
def test_the_files_of_a_long_job_outlast_an_outage(pc, outage):
    specs = [program | keys for program in (COMMAND, FUNCTION) for keys in outages.variants(pc)]
    jobs = outages.start_training(pc, specs)
    outage(pc)
    if outage is not outages.kill_supervisors:
        pc.start()
    names = ["best.pt", "last.pt"] if outage is outages.shut_down else ["best.pt"]
    for job_id, spec in jobs.items():
        outages.check_download(pc, job_id, spec, names)
        outages.check_date(pc, job_id)


@pytest.fixture(scope="module")
def cloud_and_pc(tmp_path_factory):
    folder, address = tmp_path_factory.mktemp("cluster"), f"127.0.0.1:{free_port()}"
    with running(folder / "cloud", f"--cluster={address}") as cloud:
        token = cloud.call("POST", "/cluster/join-tokens", {})["token"]
        joining = (f"--cluster=127.0.0.1:{free_port()}", "--join", address, "--join-token", token)
        role = {"JOBD_CFG_CLUSTER__ROLE": "worker"}
        with outages.gaming_pc(folder, *joining, environment=role) as pc:
            yield cloud, pc


def test_the_files_stay_although_the_cluster_has_given_the_job_up(cloud_and_pc):
    cloud, pc = cloud_and_pc
    impatient = COMMAND | {"placement": {"node": "pc"}, "node_lost": "fail"}
    jobs = outages.start_training(cloud, [impatient | keys for keys in outages.variants(cloud)])
    outages.cut_power(pc)
    for job_id in jobs:
        cloud.ended(job_id)
    pc.start()
    until(lambda: not any(pc.data.glob("spool/[!.]*")))
    for job_id, spec in jobs.items():
        outages.check_download(cloud, job_id, spec, ["best.pt"])


def test_jobs_follow_their_policy_while_the_machine_is_off(cloud_and_pc):
    cloud, pc = cloud_and_pc
    spec = COMMAND | {"placement": {"node": "pc"}}
    plain, idempotent = outages.start_training(cloud, [spec, spec | {"idempotent": True}])
    outages.shut_down(pc)
    assert cloud.ended(plain)["reason"] == "node_lost"
    until(lambda: cloud.job(idempotent)["state"] == "pending")
    pc.start()
    until(lambda: cloud.job(idempotent)["state"] == "running")
    assert kept_files(cloud, idempotent, "attempt=1")["ck/last.pt"] == b"saved\n"
