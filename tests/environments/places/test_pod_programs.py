"""Commands and functions in Pods: other images, large values, and jobs that can't start."""

import re
import socket
import time

import pytest

from tests.environments.places.stories import kubernetes_with_python, offline
from tests.environments.pools.pool_node import POOL, pool_node
from tests.integration.node_process import until
from tests.support.jobctl import Laptop

pytestmark = pytest.mark.timeout(900)

MINUTE_S = 60
PODS_HOST = "172.31.250.1"  # the cluster's own bridge
REVERSE = "def reverse(data: bytes) -> bytes:\n    return data[::-1] * 2\n"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with kubernetes_with_python(tmp_path_factory.mktemp("images")) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def node(cluster, tmp_path_factory):
    with pool_node(tmp_path_factory.mktemp("node") / "data", cluster) as node:
        yield node


def with_image(cluster, folder, image):
    section = cluster.settings()["kubernetes"] | {"image": image}
    return pool_node(folder / "data", cluster, kubernetes=section)


def python_job(node, code, **keys):
    return node.submit(type="python", module="m.py", code=code, placement={"pool": POOL}, **keys)


def failure(node, **keys):
    """Return a job that has failed within a minute."""
    began = time.monotonic()
    job = node.ended(python_job(node, "1", **keys))
    assert job["state"] == "failed" and time.monotonic() - began < MINUTE_S, job
    return job


def test_a_command_gets_its_input_and_its_umask(node):
    keys = {"input": [1], "stdin": "input", "umask": "027", "placement": {"pool": POOL}}
    job = node.submit(type="command", shell="cat; echo; umask; pwd", **keys)
    assert node.ended(job)["state"] == "succeeded"
    assert node.written(job) == b"[1]\n0027\n/jobd/work\n"


def test_large_values_and_exceptions_travel(node, tmp_path, monkeypatch):
    (tmp_path / "values.py").write_text(f"import jobd\n@jobd.job\n{REVERSE}")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("JOBD_URL", node.url)
    monkeypatch.setenv("JOBD_TOKEN", node.token)
    reverse = __import__("values").reverse.options(placement={"pool": POOL})
    assert reverse.submit(b"abc" * 10**6).result() == b"cba" * 2 * 10**6
    assert node.ended(python_job(node, "1 / 0"))["detail"] == "ZeroDivisionError: division by zero"


def test_a_resume_can_leave_its_pool_and_its_gpu(node, tmp_path):
    jobctl, script = (
        Laptop(node, tmp_path),
        "[ -e last ] || { echo saved >last; exit 1; }; cat last",
    )
    jobctl("run", "--pool", POOL, "--gpu", "1", "--resumable", "--name", "t", script, code=1)
    (here,) = node.call("GET", "/nodes")["items"]
    ran = jobctl("run", "--resume", "t", "--node", here["name"], "--gpu", "0", code=0)
    assert ran.text == "saved\n" and "placement.pool" not in ran.err


def test_an_image_without_uv_needs_no_other_image(cluster, tmp_path):
    with with_image(cluster, tmp_path, "python:test") as node:
        keys = {"dependencies": ["tiny"], "environment": offline(cluster.shared), "python": ">=3"}
        job = python_job(node, "import tiny; print(tiny.ANSWER)", **keys)
        assert node.ended(job)["state"] == "succeeded", node.job(job)["detail"]
        assert re.search(rb"jobd: installed 1 package .*\n42\n$", node.written(job))


def test_a_project_runs_without_root(cluster, tmp_path):
    section = cluster.settings()["kubernetes"]
    section["pod_template"]["spec"]["securityContext"] = {"runAsUser": 1000}
    (project := tmp_path / "project").mkdir()
    (project / "requirements.txt").write_text("tiny")
    flags = [f"-e{name}={value}" for name, value in offline(cluster.shared).items()]
    with pool_node(tmp_path / "data", cluster, kubernetes=section) as node:
        line = ("--pool", POOL, "--project", ".", "--get", "out", *flags)
        Laptop(node, project)("run", *line, "python -c 'import tiny' && id -u >out", code=0)
    assert (project / "out").read_text() == "1000\n"


@pytest.fixture
def silent_server(node):
    """Return the URL of a port whose queue is full, so that it drops packets like a firewall."""
    node.ended(node.run("true"))  # the first Pod creates the bridge
    server = socket.create_server((PODS_HOST, 0), backlog=0)
    with server, socket.create_connection(server.getsockname()):
        yield f"http://{PODS_HOST}:{server.getsockname()[1]}"


def test_an_image_without_python_is_named(cluster, silent_server, tmp_path):
    with with_image(cluster, tmp_path, "shell:test") as node:
        job = failure(node, environment={"UV_PYTHON_INSTALL_MIRROR": silent_server})
        assert job["reason"] == "install" and "set the pool's `image`" in job["detail"]
        command = node.submit(type="command", cmd="true", placement={"pool": POOL})
        assert node.ended(command)["state"] == "succeeded"


def test_packages_that_cannot_be_reached_are_named(node, silent_server):
    index = {"UV_DEFAULT_INDEX": silent_server}
    job = failure(node, dependencies=["tiny"], environment=index, timeout="2s")  # it hasn't begun
    assert job["reason"] == "install" and silent_server in job["detail"], job["detail"]
    assert "UV_DEFAULT_INDEX" in job["detail"]
    assert silent_server in Laptop(node, node.data.parent)("logs", job["id"]).both


def test_an_image_that_cannot_be_pulled_is_named_with_its_setting(cluster, tmp_path):
    with with_image(cluster, tmp_path, "127.0.0.1:9/absent:1") as node:
        began = time.monotonic()
        with Laptop(node, tmp_path).start("run", "--pool", POOL, "--", "true", text=True) as run:
            next(line for line in run.stderr if "127.0.0.1:9/absent" in line)
            assert time.monotonic() - began < MINUTE_S
            assert "the pool's `image`" in run.stderr.read()


def test_gpus_that_no_machine_has_differ_from_busy_gpus(node, tmp_path):
    jobctl = Laptop(node, tmp_path)
    with jobctl.start("run", "--pool", POOL, "--gpu", "3", "--", "true", text=True) as absent:
        began = time.monotonic()
        said = next(line for line in absent.stderr if "GPU" in line or "gpu" in line)
        absent.send_signal(2)
    assert "no machine of the cluster has" in said and time.monotonic() - began < MINUTE_S
    first = node.run("echo ready; sleep 600", resources={"gpu": 2})
    node.await_line(first, b"ready")
    second = node.run("true", resources={"gpu": 1})
    until(lambda: "Insufficient nvidia.com/gpu" in node.why(second), MINUTE_S)
    jobctl("cancel", first, second, code=0)
