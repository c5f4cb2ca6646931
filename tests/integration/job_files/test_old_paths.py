"""A job that writes to an earlier run's path gets a notice, and keeps those files."""

from __future__ import annotations

import re
import shlex

import pytest

from tests.integration.job_files.conftest import succeeded
from tests.integration.job_files.project import Project
from tests.integration.node_process import until

pytestmark = [pytest.mark.shares_node, pytest.mark.sampled]

# Like MLflow, it stores an absolute path in a file that comes back and is sent again.
_TRACK = """
test -e root || echo "$PWD/runs" > root
mkdir -p runs "$(cat root)"
echo $1 > "$(cat root)/$1"
touch -d 2020-01-01 "$(cat root)/$1"
"""


@pytest.fixture
def project(node, tmp_path):
    made = Project(node, tmp_path)
    made.write({"track.sh": _TRACK})
    return made


def track(project, flags, name):
    """Run the script, and return the notices about old paths."""
    project.jobctl(f"run {flags} --get root --get runs -- sh track.sh {name}")
    return notices_of(project, project.newest_job())


def notices_of(project, job_id):
    notices = project.node.job(job_id)["notices"]
    return [notice for notice in notices if notice["code"] == "written_to_old_path"]


def fetched_as_advised(project, notice):
    (line,) = re.findall("`jobctl (.*?)`", notice["remedy"])
    project.jobctl(line)
    found = project.folder.glob(f"{shlex.split(line)[-1]}/**/runs/*")
    return {file.name: file.read_text() for file in found}


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("--project . --resumable", "--project . --resumable"),  # its folder has been renamed
        ("--project .", "--project ."),  # its folder has been deleted
        ("--send .", "--workspace ."),
    ],
)
def test_each_run_keeps_its_own_files_at_the_old_path(project, first, second):
    assert not track(project, first, "one")
    first_id = project.newest_job()
    until(lambda: not list(project.node.data.glob(f"work/{first_id}.*[0-9]")))
    for name in ("two", "three"):
        (notice,) = track(project, second, name)
        assert f"runs/{name} " in notice["text"] and first_id in notice["text"]
        assert ("--workspace" in notice["remedy"]) != ("--workspace" in second)
        assert fetched_as_advised(project, notice) == {name: f"{name}\n"}
    project.jobctl("run --send . --get root -- touch root")
    assert not notices_of(project, project.newest_job())


def test_another_project_that_runs_meanwhile_is_not_blamed(project, tmp_path):
    track(project, "--project . --resumable", "one")
    other, gate = Project(project.node, tmp_path / "other"), tmp_path / "gate"
    waiting = f"touch {gate}; while test -e {gate}; do sleep 0.05; done; touch out"
    bystander = other.run(f"-d --get out '{waiting}'").text.strip()
    until(gate.exists)
    assert track(project, "--project . --resumable", "two")
    gate.unlink()
    assert not notices_of(project, succeeded(project.node, bystander))

    other.write({"track.sh": _TRACK, "root": (project.folder / "root").read_text()})
    assert track(other, "--project .", "three")
