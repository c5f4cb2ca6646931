"""The fixtures of a voter, a worker, and a laptop with an empty project."""

import os
from contextlib import nullcontext

import pytest

from actors.core.text import named_paths
from jobd.files import sizes
from tests.cluster.cluster import DEFAULTS, running
from tests.integration.week.workspace_week import WorkspaceWeek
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


@pytest.fixture
def new_week(nodes, jobctl, tmp_path, monkeypatch):
    """Make a week in a workspace, whose messages name every path. It leaves the file `diary`."""
    monkeypatch.setattr(named_paths, "NAMED_PATHS", 100)
    monkeypatch.setattr(sizes, "_NAMED", 100)

    def make(seed, **options):
        weeks.append(WorkspaceWeek(seed, tmp_path, nodes, jobctl, **options))
        return weeks[-1]

    weeks = []
    yield make
    for week in weeks:
        (tmp_path / "diary").write_text("\n".join([*week.diary, f"stops: {dict(week.stops)}"]))
