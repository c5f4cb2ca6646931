"""A command's named volume lasts on its node, where an admin can find and delete it."""

from __future__ import annotations

import shlex

import pytest

from tests.integration.isolation.conftest import need_isolation
from tests.integration.node_process import running, until
from tests.support.jobctl import Jobctl

_DOWNLOAD = "'test -e data/x || { echo download; mkdir -p data; touch data/x; }'"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    home = tmp_path_factory.mktemp("home")
    with running(home / "data", "--name=pc", environment={"HOME": str(home)}) as started:
        yield started


@pytest.fixture
def jobctl(node, tmp_path):
    call = Jobctl(node.data, tmp_path)
    return lambda line, code=0: call(*shlex.split(line), code=code)


def test_data_is_downloaded_once_for_all_jobs_with_the_volume(jobctl, tmp_path):
    assert jobctl(f"run -v once:data {_DOWNLOAD}").text == "download\n"
    again = jobctl(f"run --resumable -v once:./data/ {_DOWNLOAD}")
    assert again.text == ""
    assert "keeps" not in again.err, "the link is no file that the job wrote"
    (tmp_path / "look.py").write_text("import os; print(os.listdir('a/b'))")
    assert jobctl("run -t python -v once:a/b look.py").text == "['x']\n"


def test_an_isolated_job_has_the_volume_in_its_own_home(jobctl):
    need_isolation()
    jobctl(f"run -v apart:data {_DOWNLOAD}")
    assert jobctl(f"run --isolated -v apart:data {_DOWNLOAD}").text == "download\n"
    assert jobctl(f"run --isolated -v apart:data {_DOWNLOAD}").text == ""
    assert "isolated/jobd-volume-apart" in jobctl("node disk pc").text


def test_placeholders_become_folders_of_the_volume_and_other_files_are_refused(jobctl, tmp_path):
    (tmp_path / "data/raw").mkdir(parents=True)
    (tmp_path / "data/.gitkeep").touch()
    (tmp_path / "data/raw/.gitkeep").touch()
    jobctl("run --send . -v tree:data -- touch data/raw/x")
    assert jobctl("run -v tree:data -- ls data/raw").text == "x\n"
    (tmp_path / "data/raw/y").touch()
    refused = jobctl("run --send . -v tree:data -- true", code=None)
    assert refused.code != 0
    assert "already contain data/raw/y" in refused.err and "the volume tree" in refused.err


def test_a_resume_follows_a_pruned_or_another_volume(jobctl):
    jobctl(f"run --name fit --resumable -v first:data {_DOWNLOAD}")
    assert jobctl("run --resume fit").text == ""
    jobctl("node prune pc --cache home/jobd-volume-first")
    assert jobctl("run --resume fit").text == "download\n"
    assert jobctl("run --resume fit -v second:data").text == "download\n"
    assert jobctl("run -v first:data -- ls data").text == "x\n"


def test_a_volume_is_not_pruned_while_its_job_runs(node, jobctl):
    job_id = node.submit(shell="echo started; sleep 600", volumes=["busy:data"])
    until(lambda: node.logs(job_id))
    refused = jobctl("node prune pc --cache home/jobd-volume-busy", code=None)
    assert f"in use by job {job_id}" in refused.both
    jobctl(f"cancel {job_id}")
