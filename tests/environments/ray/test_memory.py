"""A greedy neighbor, on a Ray head in a memory cgroup that is far smaller than the machine."""

from __future__ import annotations

import json
import os
import re
import subprocess
from pathlib import Path
from types import MappingProxyType

import pytest

from actors.core.supervisor.pools.ray_memory import KILLED_WITH_OTHERS
from tests.environments.pools.engine import started
from tests.environments.pools.pool_node import pool_node
from tests.environments.pools.ray_engine import SCRIPT, Ray
from tests.integration.job_files.conftest import artifacts, succeeded
from tests.integration.node_process import until
from tests.support.parts import need

pytestmark = pytest.mark.timeout(900)

LIMIT_BYTES, THRESHOLD = 4 * 2**30, 0.7
CGROUPS = Path("/sys/fs/cgroup/memory")
GATEWAY = b"-m\0actors.runners.ray_gateway"
HOLDS = "import time; held = b'x' * {}; print('ready', flush=True); time.sleep(600)"
GREEDY = (
    "import time; held = [(b'x' * 10**7, time.sleep(0.01)) for _ in range(300)]; time.sleep(600)"
)
PLAIN_TASKS = f"""
import os, ray, sys, time

@ray.remote(max_retries=0)
def neighbor(n):
    open(f"{{folder}}/up{{n}}", "w").close()
    while not os.path.exists(f"{{folder}}/over"):
        time.sleep(0.1)

@ray.remote(max_retries=0)
def greedy():
    exec({GREEDY!r}, {{}})

def end_of(task):
    try:
        return ray.get(task) or "exit"
    except ray.exceptions.OutOfMemoryError:
        return "oom"

os.chdir(folder := sys.argv[1])
neighbors = [neighbor.remote(n) for n in range(3)]
while not all(os.path.exists(f"up{{n}}") for n in range(3)):
    time.sleep(0.1)
first = end_of(greedy.remote())
open("over", "w").close()
open("ends", "w").write(" ".join([first, *map(end_of, neighbors)]))
"""


class SmallRay(Ray):
    """A head with CPUs, which sees its cgroup as a container's."""

    config = MappingProxyType({"memory_usage_threshold": THRESHOLD})

    def start(self) -> None:
        own = re.search(r":memory:/(.*)", Path("/proc/self/cgroup").read_text())
        need("cgroup", bool(own) and os.access(CGROUPS, os.W_OK), "a memory cgroup of version 1")
        self.cgroup = CGROUPS / own[1] / self.directory.name
        self.cgroup.mkdir()
        (self.cgroup / "memory.limit_in_bytes").write_text(str(LIMIT_BYTES))
        super().start()

    def stop(self) -> None:
        super().stop()
        if hasattr(self, "cgroup"):
            until(lambda: not (self.cgroup / "cgroup.procs").read_text())
            self.cgroup.rmdir()

    def _add_worker(self) -> None:
        pass

    def inside(self, *command: object) -> list[object]:
        enter = f"echo $$ >{self.cgroup}/cgroup.procs && mount --bind {self.cgroup} {CGROUPS}"
        return ["unshare", "--mount", "sh", "-c", f'{enter} && exec "$@"', "sh", *command]

    def script(self, command: str, *arguments: str) -> str:
        if command != "start":
            return super().script(command, *arguments)
        config = "--system-config", json.dumps(dict(self.config))
        words = self.inside(SCRIPT, command, self.directory, *arguments, *config)
        return subprocess.check_output(words, text=True)

    def spare_bytes(self) -> int:
        """Return how much more memory it takes to make Ray act."""
        used = re.findall(r"total_(?:rss|shmem) (\d+)", (self.cgroup / "memory.stat").read_text())
        return int(LIMIT_BYTES * THRESHOLD) - sum(map(int, used))


@pytest.fixture(scope="module")
def ray():
    with started(SmallRay(cpus=4)) as engine:
        yield engine


@pytest.fixture
def node(ray, tmp_path):
    with pool_node(tmp_path / "data", ray) as running:
        yield running


def waits_for(gate):
    return f"echo ready; until [ -e {gate} ]; do sleep 0.1; done"


def test_only_the_greedy_job_fails_as_with_plain_tasks(ray, node):
    (ray.shared / "plain.py").write_text(PLAIN_TASKS)
    ray.submit("python", f"{ray.shared}/plain.py", str(ray.shared))
    neighbors = [node.run(waits_for(ray.shared / "done")) for _ in range(3)]
    for job in neighbors:
        node.await_line(job, b"ready")
    first = node.ended(node.run(f'python -c "{GREEDY}"'))["reason"]
    (ray.shared / "done").touch()
    ends = [first, *(node.ended(job)["reason"] or "exit" for job in neighbors)]
    assert ends == (ray.shared / "ends").read_text().split() == ["oom", "exit", "exit", "exit"]
    assert [len(node.attempts(job)) for job in neighbors] == [1, 1, 1]


def test_the_advised_policy_spares_the_neighbor(tmp_path):
    # `scripts/ray` passes on no variables, and Ray reads the setting NAME from RAY_NAME.
    name, value = KILLED_WITH_OTHERS.remedy.partition(" RAY_")[2].split("=")
    advised = SmallRay(cpus=4)
    advised.config = advised.config | {name: json.loads(value)}
    with started(advised) as ray, pool_node(tmp_path / "data", ray) as node:
        node.await_line(small := node.run(waits_for(ray.shared / "go")), b"ready")
        node.await_line(large := node.run(f'python -c "{HOLDS.format(2 * 10**8)}"'), b"ready")
        stranger = HOLDS.format(ray.spare_bytes() + 10**8)
        with subprocess.Popen(ray.inside("python3", "-c", stranger)) as process:
            try:
                assert node.ended(large)["reason"] == "oom"
            finally:
                process.kill()
        (ray.shared / "go").touch()
        job = node.job(succeeded(node, small))
        assert (job["attempt"], job["notices"]) == (1, [])


def test_the_gateway_and_a_small_jobs_save_survive_when_ray_kills_everything(ray, node):
    (ray.shared / "go").unlink(missing_ok=True)
    saves = f"[ -e model ] || echo $JOBD_ATTEMPT >model; {waits_for(ray.shared / 'go')}"
    small = node.run(saves, checkpoint={"folder": True}, artifacts=["model"], idempotent=True)
    large = node.run(f'python -c "{HOLDS.format(2 * 10**8)}"')
    for job in (small, large):
        node.await_line(job, b"ready")
    gateways = ray.processes("cmdline", GATEWAY)
    stranger = HOLDS.format(ray.spare_bytes() + 10**8)  # no keeper kills a job to spare it
    with subprocess.Popen(ray.inside("python3", "-c", stranger)) as process:
        try:
            until(lambda: node.attempts(small)[-1]["reason"] or node.job(small)["attempt"] > 1, 120)
        finally:
            process.kill()
    assert node.ended(large)["reason"] == "oom"
    assert "[killed_for_neighbor]" in str(node.logs(small, attempt=1))
    name = node.pool["ray"]["gateway"].rpartition(":")[2]
    (job,) = (e for e in ray.api("/api/jobs/") if (e["metadata"] or {}).get("port") == name)
    until(lambda: ray.api(f"/api/jobs/{job['submission_id']}")["status"] == "FAILED")
    until(lambda: node.job(small)["attempt"] > 1)
    node.await_line(small, b"ready")
    attempt = node.job(small)["attempt"]
    connections = node.log().count("pool big is ready")
    node.kill_supervisor()  # its successor has to find the gateway without its Ray job
    until(lambda: node.log().count("pool big is ready") > connections)
    succeeded(node, node.run("true"))
    (ray.shared / "go").touch()
    assert artifacts(node, succeeded(node, small)) == {"model": b"1\n"}
    assert (node.job(small)["attempt"], ray.processes("cmdline", GATEWAY)) == (attempt, gateways)
    for pid in ray.processes("cmdline", b"raylet/raylet\0"):
        os.kill(pid, 9)
    until(lambda: not ray.processes("cmdline", GATEWAY))
