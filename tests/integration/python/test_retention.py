"""An installation deletes old environments, but never one in which a job is running."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import time

import pytest

from actors import limits
from actors.runners.python import READY
from actors.runners.python.environments.retention import make_room
from tests.integration.node_process import until

DAY_S = 24 * 3600


def last_used(environment, ago_s):
    os.utime(environment / READY, (time.time() - ago_s,) * 2)


def test_an_environment_stays_while_a_job_runs_in_it(node, index):
    def start(code, *dependencies):
        return node.submit(type="python", code=code, dependencies=dependencies, environment=index)

    service = start("import sys, time; print(sys.prefix); time.sleep(600)", "pool")
    until(lambda: [each for each in node.logs(service) if each["stream"] == "stdout"])
    (environment,) = node.data.glob("python/environments/*/*/pyvenv.cfg")
    last_used(environment.parent, limits.PYTHON_ENVIRONMENT_KEEP_S + DAY_S)
    assert node.ended(start("pass", "greeting"))["state"] == "succeeded"
    prune = f"/nodes/{node.call('GET', '/status')['node']}/prune"
    assert node.call("POST", prune, {})["items"], "uv's cache goes"
    assert environment.exists()
    node.call("POST", f"/jobs/{service}/cancel")


@pytest.fixture
def environment(tmp_path, monkeypatch):
    """Return a function that makes an environment of 100 kB."""
    monkeypatch.setenv("UV_CACHE_DIR", str(tmp_path / "cache"))

    def make(name, ago_s):
        (path := tmp_path / name).mkdir()
        (path / "pyvenv.cfg").write_bytes(os.urandom(100_000))
        (path / READY).touch()
        last_used(path, ago_s)
        return path

    return make


def left_after_cleaning(folder):
    make_room(folder)
    return sorted(path.parent.name for path in folder.glob("*/pyvenv.cfg"))


@pytest.mark.limits(PYTHON_ENVIRONMENTS_BYTES=250_000, PYTHON_ENVIRONMENTS_DISK_PERCENT=0)
def test_the_least_recently_used_environments_make_room(tmp_path, environment):
    for name, days in {"a": 3, "b": 1, "c": 4, "d": 2}.items():
        environment(name, days * DAY_S)
    assert left_after_cleaning(tmp_path) == ["b", "d"]


@pytest.mark.thorough
@pytest.mark.limits(PYTHON_ENVIRONMENTS_BYTES=0, PYTHON_ENVIRONMENTS_DISK_PERCENT=1)
def test_a_large_disk_has_room_for_more(tmp_path, environment):
    for name, days in {"a": 1, "b": 2, "c": 3}.items():
        sparse = environment(name, days * DAY_S) / "pyvenv.cfg"
        os.truncate(sparse, shutil.disk_usage(tmp_path).total // 250)
    assert left_after_cleaning(tmp_path) == ["a", "b"]


@pytest.mark.thorough
@pytest.mark.limits(PYTHON_ENVIRONMENTS_BYTES=150_000, PYTHON_ENVIRONMENTS_DISK_PERCENT=0)
def test_shared_packages_count_once(tmp_path, environment):
    first, second = environment("a", DAY_S), environment("b", 2 * DAY_S)
    (second / "pyvenv.cfg").unlink()
    (second / "pyvenv.cfg").hardlink_to(first / "pyvenv.cfg")
    assert left_after_cleaning(tmp_path) == ["a", "b"]


@pytest.mark.thorough
@pytest.mark.limits(PYTHON_ENVIRONMENTS_BYTES=50_000, PYTHON_ENVIRONMENTS_DISK_PERCENT=0)
def test_downloads_count_too(tmp_path, environment):
    (tmp_path / "cache").mkdir()
    (tmp_path / "cache/download").write_bytes(os.urandom(100_000))
    make_room(tmp_path)
    assert not (tmp_path / "cache/download").exists()


@pytest.mark.thorough
@pytest.mark.limits(PYTHON_ENVIRONMENTS_BYTES=0, PYTHON_ENVIRONMENTS_DISK_PERCENT=0)
def test_environments_in_use_stay_beyond_the_limit(tmp_path, environment):
    environment("unused", DAY_S)
    environment("about-to-start", 1)
    held = environment("held", DAY_S)
    holds = f"import sys; sys.prefix = {str(held)!r}\n"
    holds += "from actors.runners.python import hold_environment; hold_environment()\n"
    holds += "print(flush=True); input()"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", holds], **pipes) as job:
        job.stdout.readline()
        assert left_after_cleaning(tmp_path) == ["about-to-start", "held"]
        job.communicate(b"\n")
    assert left_after_cleaning(tmp_path) == ["about-to-start"]


@pytest.mark.thorough
@pytest.mark.limits(PYTHON_ENVIRONMENT_KEEP_S=2 * DAY_S)
def test_an_environment_that_has_long_been_unused_is_deleted(tmp_path, environment):
    environment("recent", DAY_S)
    environment("old", 3 * DAY_S)
    assert left_after_cleaning(tmp_path) == ["recent"]
