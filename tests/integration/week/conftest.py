"""The fixtures of a voter, a worker, and a laptop with an empty project."""

import os
from contextlib import nullcontext

import pytest

from tests.cluster.cluster import DEFAULTS, running
from tests.support.jobctl import InProcess
from tests.support.small_disk import mounted_disk


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    top = tmp_path_factory.mktemp("machines")
    may_mount = os.geteuid() == 0
    with (
        mounted_disk(top / "rented", 256) if may_mount else nullcontext(),
        running([top / "pc"], environment=DEFAULTS | {"HOME": str(top / "pc-home")}) as cluster,
        cluster.worker("rented", environment={"HOME": str(top / "rented-home")}) as rented,
    ):
        yield cluster.nodes[0], rented


@pytest.fixture
def jobctl(nodes, tmp_path, monkeypatch, capfdbinary):
    (folder := tmp_path / "laptop").mkdir()
    monkeypatch.setenv("JOBD_DATA", str(nodes[0].data))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(folder)
    yield InProcess(capfdbinary)
    for job in nodes[0].call("GET", "/jobs?state=pending&state=running")["items"]:
        nodes[0].call("POST", f"/jobs/{job['id']}/cancel")  # a failed test has left it
