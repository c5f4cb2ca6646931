"""A real node hands jobs to a real Ray cluster."""

from __future__ import annotations

import hashlib
import os
import signal
import subprocess
import venv
import zipfile
from pathlib import Path

import pytest

from jobd.cli.base.status_line import ERASE
from tests.environments.pools import ray_app, scenarios, takeover
from tests.environments.pools.engine import started
from tests.environments.pools.pool_node import POOL, pool_node
from tests.environments.pools.ray_engine import SCRIPT, Ray
from tests.integration.job_files.conftest import succeeded, upload
from tests.integration.node_process import until
from tests.integration.screens.pseudo_terminal import on_terminal
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.timeout(600)  # the first test installs Ray

SQUARE = """
import jobd, ray

@jobd.job
def square(x: int) -> dict:
    print("squaring", x)
    return {"square": 1 / x and x * x, "ray": ray.__version__}
"""


@pytest.fixture(scope="module")
def ray():
    with started(Ray(cpus=4)) as engine:
        yield engine


@pytest.fixture(scope="module")
def node(ray, tmp_path_factory):
    with pool_node(tmp_path_factory.mktemp("node") / "data", ray) as running:
        yield running


def python_job(node, code, **keys):
    return node.submit(type="python", code=code, placement={"pool": POOL}, **keys)


def test_the_script_starts_no_ray_whose_requests_it_cannot_disable(tmp_path):
    lock = (Path(SCRIPT).parent / "locks/requirements-ray.lock").read_text()
    python = (Path(SCRIPT).parents[1] / ".venv/bin/python").resolve()
    digest = hashlib.sha256(f"{lock}{python}\n".encode()).hexdigest()
    empty = tmp_path / f"jobd/ray-{digest[:12]}"
    venv.create(empty)
    (empty / "installed").touch()
    command, variables = [SCRIPT, "start", tmp_path / "cluster"], {"XDG_CACHE_HOME": str(tmp_path)}
    refused = subprocess.run(command, env=os.environ | variables, capture_output=True, check=False)
    assert (refused.returncode, b"can't be disabled" in refused.stderr) == (1, True)
    assert not (tmp_path / "cluster").exists()


class TestJobs(scenarios.Jobs):
    def test_output_is_exact_to_the_byte(self, node):
        data = bytes(range(256)) * 3000 + b"\r\nno newline"
        job = node.run("cat data; cat data >&2", files=[upload(node, {"data": data})])
        succeeded(node, job)
        assert node.written(job) == node.written(job, "stderr") == data

    def test_ray_grants_the_resources(self, node, ray):
        resources = {"gpu": 2, "cpu": 1.5, "memory": "64MiB"}
        job = succeeded(
            node,
            node.run("echo $CUDA_VISIBLE_DEVICES; echo $OMP_NUM_THREADS >&2", resources=resources),
        )
        assert sorted(node.written(job).strip().split(b",")) == [b"0", b"1"]
        assert node.written(job, "stderr") == b"2\n"
        chosen = node.run("echo $OMP_NUM_THREADS", environment={"OMP_NUM_THREADS": "5"})
        assert node.written(succeeded(node, chosen)) == b"5\n"

        def task():
            tasks = ray.api("/api/v0/tasks?detail=true")["data"]["result"]["result"]
            return next((each for each in tasks if job in each["name"]), None)

        assert until(task)["required_resources"] == {"GPU": 2, "CPU": 2, "memory": 2**26}

    @pytest.mark.thorough
    def test_the_autoscaler_sees_the_demand(self, node, ray):
        job = node.run("true", resources={"gpu": 8})
        until(lambda: "no Ray node has 1 CPU and 8 GPUs" in node.why(job))
        status = "/api/cluster_status?format=1"
        until(lambda: "'GPU': 8.0" in ray.api(status)["data"]["clusterStatus"])
        node.call("POST", f"/jobs/{job}/cancel", {})
        assert node.ended(job)["state"] == "cancelled"

    def test_a_python_function_runs_with_the_clusters_packages(self, node):
        good, bad = (python_job(node, SQUARE, function="square", input={"x": x}) for x in (4, 0))
        succeeded(node, good)
        version = node.call("GET", f"/pools/{POOL}")["version"].removeprefix("Ray ")
        assert node.call("GET", f"/jobs/{good}/output") == {"square": 16, "ray": version}
        assert node.written(good) == b"squaring 4\n"
        assert node.ended(bad)["detail"] == "ZeroDivisionError: division by zero"

    @pytest.mark.thorough
    def test_uv_installs_dependencies_on_the_worker(self, node, ray):
        about = "Metadata-Version: 2.1\nName: tiny\nVersion: 1\n"
        with zipfile.ZipFile(ray.shared / "tiny-1-py3-none-any.whl", "w") as wheel:
            wheel.writestr("tiny.py", "ANSWER = 42\n")
            wheel.writestr("tiny-1.dist-info/METADATA", about)
            wheel.writestr("tiny-1.dist-info/WHEEL", "Wheel-Version: 1.0\nTag: py3-none-any\n")
            wheel.writestr("tiny-1.dist-info/RECORD", "")
        offline = {"environment": {"UV_OFFLINE": "1", "UV_FIND_LINKS": str(ray.shared)}}
        code = "import jobd, tiny; print(tiny.ANSWER)"
        good = python_job(node, code, dependencies=["tiny"], **offline)
        bad = python_job(node, code, dependencies=["tiny==2"], **offline)
        assert node.written(succeeded(node, good)) == b"42\n"
        assert (node.ended(bad)["reason"], node.job(bad)["detail"][:9]) == ("install", "uv failed")
        assert "jobd: installed 1 package for Python" in Jobctl(node.data)("logs", good).both
        for ran in (
            on_terminal(node, f"retry {bad} --follow", 500, code=1),
            Jobctl(node.data)("retry", bad, "--follow", code=1),
        ):
            lasting = [row.rpartition(ERASE)[2] for row in ran.err.split("\n")]
            assert "".join(lasting).count("No solution found") == 1, ran.err
        script = "uv run python -c 'import tiny; print(tiny.ANSWER)'"
        assert (
            node.written(succeeded(node, node.run(script, dependencies=["tiny"], **offline)))
            == b"42\n"
        )

    @pytest.mark.thorough
    def test_a_worker_keeps_a_dataset_until_a_job_changes_it(self, node, tmp_path):
        (tmp_path / "part").mkdir()
        (tmp_path / "part/a").write_text("one\n")
        (tmp_path / "large").write_bytes(large := os.urandom(5_000_001))
        (tmp_path / "link").symlink_to("part/a")
        with node.client() as client:
            client.datasets.push("texts", tmp_path)

        def run(script, **keys):
            return node.run(script, files=[{"dataset": "texts", **keys}])

        read = "cat texts/link; sha256sum < texts/large; stat -c %z texts/large"
        (first,) = {node.written(succeeded(node, job)) for job in [run(read), run(read)]}
        assert first.startswith(f"one\n{hashlib.sha256(large).hexdigest()}".encode())
        succeeded(node, run("echo two > texts/part/a", copy=True))
        assert node.written(succeeded(node, run(read))) == first
        assert "needs `copy: true`" in node.ended(run("echo two > texts/part/a"))["detail"]
        assert node.written(succeeded(node, run("cat texts/link"))) == b"one\n"

    def test_a_job_can_ask_for_the_clusters_address_and_token(self, node):
        script = 'echo $RAY_ADDRESS $(cat "$RAY_AUTH_TOKEN_PATH")'
        job = node.run(script, environment={"RAY_ADDRESS": "auto"}, resources={"gpu": 1})
        assert node.written(succeeded(node, job)) == b"127.0.0.1:6379 ***\n"
        assert [each["code"] for each in node.job(job)["notices"]] == ["ray_driver_holds_gpu"]

    def test_an_output_with_rays_token_is_refused(self, node, ray):
        script = 'echo "\\"$(cat "$RAY_AUTH_TOKEN_PATH")\\"" >"$JOBD_OUTPUT"'
        job = node.ended(node.run(script, environment={"RAY_ADDRESS": "auto"}))
        assert (job["state"], job["reason"]) == ("failed", "output")
        assert ray.secrets()["ray"] not in str(job)

    def test_ray_never_sees_a_secret(self, node, ray):
        node.put_secret("api", "never-in-ray-4711")
        job = node.run("head -20000 < <(yes $KEY)", environment={"KEY": {"secret": "api"}})
        assert node.written(succeeded(node, job)) == b"***\n" * 20000
        until(lambda: job in str(ray.api("/api/v0/tasks?detail=true")))
        for path in ("/api/jobs/", "/api/v0/tasks?detail=true", "/api/v0/runtime_envs?detail=true"):
            assert "never-in-ray" not in str(ray.api(path))
        search = ["grep", "-rlD", "skip", "never-in-ray", ray.directory]
        assert subprocess.run(search, capture_output=True, check=False).stdout == b""


class TestApps:
    @pytest.fixture
    def on(self, node):
        with node.client() as client:
            yield lambda function: function.options(client=client)

    def test_annotated_values_and_files_of_any_size_travel(self, on):
        point, sizes = ray_app.Point(1, os.urandom(2_000_000)), [1000, 2_000_000, 60_000_000]
        calls = [on(ray_app.model).submit(size) for size in sizes]
        assert on(ray_app.pair).submit(point).result(240) == (2_000_000, point)
        assert [Path(call.result(240)).stat().st_size for call in calls] == sizes

    @pytest.mark.thorough
    def test_a_durable_parent_stays_on_a_node(self, node, on):
        call = on(ray_app.parent).submit()
        assert call.result(240) == 2
        child, parent = node.call("GET", "/jobs?limit=2")["items"]
        assert (parent["id"], parent["pool"], child["pool"]) == (call.id, None, POOL)

    @pytest.mark.thorough
    def test_a_child_job_is_refused_in_plain_words(self, on):
        for failure in on(ray_app.caller).map([False, True], return_exceptions=True):
            assert "a job in a pool can't submit jobs" in str(failure)


class TestFaults(scenarios.Faults):
    def test_a_wrong_token_is_reported_and_keeps_running_jobs(self, node, ray):
        job = node.run(f"echo ready; until [ -e {ray.shared}/right ]; do sleep 0.1; done")
        node.await_line(job, b"ready")
        node.put_secret("ray", "wrong")
        until(lambda: (node.problem() or {}).get("code") == "credential")
        assert "jobctl secret put ray" in node.problem()["message"]
        (ray.shared / "right").touch()
        node.put_secret("ray", ray.secrets()["ray"])
        succeeded(node, job)

    @pytest.mark.thorough
    def test_a_job_whose_first_save_is_lost_has_no_checkpoint(self, node, ray):
        script = f"echo saved >model; echo ready; {scenarios.FOREVER}"
        job = node.run(script, checkpoint={"folder": True}, node_lost="fail")
        node.await_line(job, b"ready")
        ray.vanish()
        assert (node.ended(job)["reason"], node.job(job)["has_saved"]) == ("node_lost", False)

    @pytest.mark.thorough
    def test_a_new_gateway_replaces_a_dead_one(self, node, ray):
        running = node.run(f"echo ready; {scenarios.FOREVER}", resources={"cpu": 3})
        node.await_line(running, b"ready")
        waiting = node.run("true", resources={"cpu": 3})
        until(lambda: "3 CPUs free" in node.why(waiting))
        (gateway,) = ray.processes("cmdline", b"-m\0actors.runners.ray_gateway")
        os.kill(gateway, signal.SIGKILL)
        until(node.problem)
        until(lambda: "its gateway has ended" in node.why(running), 120)
        node.call("POST", f"/jobs/{running}/cancel", {})
        succeeded(node, waiting)
        assert {each["reason"] for each in node.attempts(waiting)} == {"not_started", "exit"}
        starts = [each for each in node.starts() if each[0] in (running, waiting)]
        assert starts == [(running, 1), (waiting, 2)]

    def test_the_script_starts_nothing_in_a_network_with_a_route(self, ray):
        route = ["192.0.2.0/24", "dev", "lo"]
        subprocess.run(["ip", "route", "add", *route], check=True)  # this thread is in that network
        try:
            command = [SCRIPT, "run", ray.directory, "true"]
            refused = subprocess.run(command, capture_output=True, text=True, check=False)
        finally:
            subprocess.run(["ip", "route", "del", *route], check=True)
        assert (refused.returncode, "more than loopback" in refused.stderr) == (1, True)


class TestTakeover(takeover.Takeover):
    @pytest.fixture
    def cluster(self, ray, tmp_path):
        with takeover.pool_cluster(tmp_path, ray) as running:
            yield running


class TestLeftovers(scenarios.Leftovers):
    pass
