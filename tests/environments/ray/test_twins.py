"""A job in a Ray pool gets what `ray job submit` would give it."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import sysconfig
from pathlib import Path

import pytest

from tests.docs.pages import ROOT, files
from tests.environments.pools import shared_files
from tests.environments.pools.engine import started
from tests.environments.pools.pool_node import POOL, PoolNode, pool_node
from tests.environments.pools.ray_engine import Ray
from tests.environments.recipes.reader import example
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.job_files.conftest import artifacts, kept_files, succeeded, upload
from tests.integration.node_process import until
from tests.support.jobctl import Laptop

pytestmark = pytest.mark.timeout(900)

GUIDE = "docs/guides/ray.md"
GATEWAY = b".ray_gateway\0"  # 0.9.0 has it in another package
TRAIN = b"mkdir ckpt; echo saved >ckpt/last.pt; sleep 600; mkdir model\n"
RESUMABLE = {"checkpoint": {"folder": True}, "resources": {"gpu": 1}}


@pytest.fixture(scope="module")
def ray():
    checkout_of("0.9.0")  # Ray's network has no package index
    with started(Ray(cpus=2)) as engine:
        yield engine


@pytest.fixture(scope="module")
def node(ray, tmp_path_factory):
    with pool_node(tmp_path_factory.mktemp("node") / "data", ray) as running:
        yield running


def gateway_of(ray, node):
    port = node.pool["ray"]["gateway"].rpartition(":")[2]
    return ray.processes("cmdline", GATEWAY + port.encode())


def test_a_job_that_times_out_leaves_its_saves(ray, node):
    (folder := ray.shared / "timeout").mkdir()
    (folder / "train.sh").write_bytes(TRAIN)
    ray.submit("sh", "-c", f"cd {folder}; timeout 3 sh train.sh; rm train.sh")
    left = {str(e.relative_to(folder)): e.read_bytes() for e in folder.rglob("*") if e.is_file()}
    sent = [upload(node, {"train.sh": TRAIN})]
    keys = {"artifacts": ["model/"], "timeout": "3s", "resources": {"gpu": 1}}
    assert node.ended(job := node.run("sh train.sh", files=sent, **keys))["reason"] == "timeout"
    assert kept_files(node, job) == left == {"ckpt/last.pt": b"saved\n"}


def test_the_script_of_the_guide_uses_the_whole_cluster(ray, node, tmp_path):
    for name, text in files((ROOT / GUIDE).read_text()).items():
        (tmp_path / name).write_text(text)
    plain = ray.submit("sh", "-c", f"cd {tmp_path} && python tune.py")
    _, *words = shlex.split(example(GUIDE, "--env RAY_ADDRESS=auto"))
    holder = node.run("true", environment={"RAY_ADDRESS": "auto"}, resources={"gpu": 1})
    (notice,) = node.ended(holder)["notices"]
    assert "leave out --gpu" in notice["remedy"] and "`num_gpus`" in notice["remedy"]
    ran = Laptop(node, tmp_path)(*words, code=0)
    results = [re.findall(r"(?m)^best.*", output) for output in (plain, ran.out.decode())]
    assert results[0] == results[1] != []
    assert "warning" not in ran.err


def test_sixteen_resumable_jobs_send_their_files_once(ray, node):
    def stored_bytes():
        (pid,) = gateway_of(ray, node)
        return int(re.search(r"wchar: (\d+)", Path(f"/proc/{pid}/io").read_text())[1])

    sent, before = [upload(node, {"data": os.urandom(30_000_000)})], stored_bytes()
    script = "wc -c <data >size"
    jobs = [node.run(script, files=sent, artifacts=["size"], **RESUMABLE) for _ in range(16)]
    for job in jobs:
        assert artifacts(node, succeeded(node, job)) == {"size": b"30000000\n"}
    assert 30_000_000 < stored_bytes() - before < 60_000_000


class TestSharedFiles(shared_files.SharedFiles):
    pass


def test_a_sweep_and_a_fan_out_of_jobctl_share_their_folder(node, tmp_path):
    (tmp_path / "data").write_bytes(os.urandom(10**6))
    run = "run", "--pool", POOL, "--resumable", "--send", "."
    before = shared_files.held_bytes(node)
    for many in ("--sweep", "n=1,2,3"), ("--set", "tasks=3"):
        Laptop(node, tmp_path)(*run, *many, "--", "sh", "-c", "echo $0 >saved", "{n}", code=0)
    assert (shared_files.held_bytes(node) - before) // 10**6 == 1


def test_ray_job_stop_ends_the_gateway(ray, node):
    (old,) = gateway_of(ray, node)
    (job,) = (e for e in ray.api("/api/jobs/") if e["status"] == "RUNNING" and e["submission_id"])
    ray.script("run", "ray", "job", "stop", job["submission_id"])
    until(lambda: old not in gateway_of(ray, node))
    succeeded(node, node.run("true", idempotent=True))


def test_a_shared_folder_outlives_its_file_set_and_the_other_folder(ray, tmp_path):
    with pool_node(tmp_path / "data", ray) as node:
        first, second = shared_files.unstarted(node, [upload(node, {"data": b"sent"})], 2)
        node.call("DELETE", f"/jobs/{first}")
        until(lambda: not list(node.data.glob(f"work/{first}*")))
        node.stop()
        shutil.rmtree(node.data / "files")
        node.start()
        Laptop(node, tmp_path)("job", "download", second, "--folder", "--to", "got", code=0)
    assert (tmp_path / "got/data").read_bytes() == b"sent"


@pytest.mark.parametrize("keeps_supervisor", [True, False])
def test_a_gateway_of_0_9_0_finishes_its_jobs(ray, tmp_path, keeps_supervisor):
    installation = Installation(tmp_path / "python", checkout_of("0.9.0"))
    (packages,) = tmp_path.glob("python/lib/*/site-packages")
    # On this Python, that release's lock file lacks a package that it uploads to Ray.
    (packages / "the-rest.pth").write_text(sysconfig.get_path("purelib"))
    node, gate = PoolNode(tmp_path / "data", ray, ray.settings()), tmp_path / "gate"
    node.use_python(installation.python)
    script = f"cp data model; echo ready; until [ -e {gate} ]; do sleep 0.1; done"
    try:
        node.start().put_secret("ray", ray.secrets()["ray"])
        keys = {"files": [upload(node, {"data": b"weights"})], "artifacts": ["model"]}
        stored = [node.run("cp data saved; exit 1", **keys, **RESUMABLE) for _ in range(2)]
        assert [node.ended(job)["exit_code"] for job in stored] == [1, 1]
        jobs = [node.run(script, **keys, **RESUMABLE) for _ in range(3)]  # one has to wait
        until(lambda: len({job for job, _ in node.starts()} & {*jobs}) == 2, 240)
        gateway = gateway_of(ray, node)
        node.stop()
        if not keeps_supervisor:
            node.kill_supervisor()
        installation.install(ROOT)
        keys["files"] = [upload(node.start(), {"data": b"weights"})]
        jobs.append(node.run(script, **keys, **RESUMABLE))
        unnamed = node.run(script, files=keys["files"], resources={"gpu": 1})
        gate.touch()
        for job in jobs:
            assert artifacts(node, succeeded(node, job)) == {"model": b"weights"}
            assert len(node.attempts(job)) == 1
        assert kept_files(node, succeeded(node, unnamed)) == {"model": b"weights"}
        assert not node.job(unnamed)["notices"]
        for job, placement in zip(stored, ({"pool": POOL}, {}), strict=True):
            spec = ray.spec("cat data saved >model") | keys | {"placement": placement}
            job = succeeded(node, shared_files.resumed(node, job, **spec))
            assert artifacts(node, job) == {"model": b"weightsweights"}
        sent, before = [upload(node, {"data": bytes(10**6)})], shared_files.held_bytes(node)
        (idle,) = shared_files.unstarted(node, sent, 1)
        succeeded(node, node.run("test -s data", files=sent, **RESUMABLE))
        job = succeeded(node, node.run("echo new >data", files=sent, **RESUMABLE))
        assert kept_files(node, job) == {"data": b"new\n"}
        assert kept_files(node, idle) == {"data": bytes(10**6)}
        copies = (shared_files.held_bytes(node) - before) // 10**6
        assert copies == 1
        assert gateway_of(ray, node) == gateway
    finally:
        node.end()
