"""A single node records its profile, and that record lasts through the rest of its life."""

import shutil

import pytest

from tests.integration.node_process import running, until
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import RTX_4090, Machine
from tests.support.parts import need

pytestmark = pytest.mark.thorough


def _gpu_run(jobctl):
    """Return the refusal of a run whose workspace's node has recorded no GPU, or else ""."""
    ran = jobctl("run", "-d", "--workspace", ".", "--gpu", "1", "--", "true")
    return ran.err if ran.code else ""


@pytest.fixture
def project(tmp_path):
    (folder := tmp_path / "project").mkdir()
    return folder


def test_a_gpu_that_appears_later_enters_the_profile(tmp_path, project):
    need("compiler", shutil.which("cc") is not None, "cc")
    (machine := Machine(tmp_path)).set()
    with running(tmp_path / "data", environment=machine.environment) as node:
        jobctl = Jobctl(node.data, project)
        jobctl("run", "--workspace", ".", "--", "true", code=0)
        assert "can never run this job" in _gpu_run(jobctl)
        machine.set(RTX_4090)
        until(lambda: not _gpu_run(jobctl))


def test_a_restored_node_inherits_the_labels_of_a_single_node(tmp_path, project):
    job = {"cmd": "true", "placement": {"labels": {"room": "study"}}}
    with running(tmp_path / "old", "--label=room=study") as node:
        assert node.ended(node.submit(**job))["state"] == "succeeded"
        Jobctl(node.data, project)("backup", "create", "saved", code=0)
    (backup,) = (project / "saved").iterdir()
    Jobctl(tmp_path / "new", project)("backup", "restore", "--no-hold", str(backup), code=0)
    with running(tmp_path / "new") as node:
        assert node.ended(node.submit(**job))["state"] == "succeeded"
        assert len(node.call("GET", "/nodes")["items"]) == 1
