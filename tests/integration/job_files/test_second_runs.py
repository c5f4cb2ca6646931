"""An earlier run of a project passes neither for this run's folder nor for a checkpoint."""

from __future__ import annotations

import random

import pytest

from jobd.cli.jobs.left_files import minute
from tests.integration.job_files.conftest import artifacts, kept_files, succeeded
from tests.integration.job_files.project import Project
from tests.integration.node_process import NodeProcess, running, until
from tests.support.small_disk import mounted_disk

_TRAIN = "print('epoch', file=open('model.txt', 'a'), flush=True); print(open('model.txt').read())"
_REMEMBER = 'test -e "$SETTINGS" || echo "$PWD/data" > "$SETTINGS"; data=$(cat "$SETTINGS")\n'


@pytest.fixture
def project(node, tmp_path):
    return Project(node, tmp_path)


@pytest.mark.parametrize("flag", ["--resumable", ""])
def test_a_remembered_path_does_not_lead_to_an_earlier_run(project, flag):
    project.write({"train.sh": _REMEMBER + 'ls "$data" && ls "$PWD/missing"'})
    first = project.run(f"{flag} -- sh train.sh", code=2)
    first_id = project.newest_job()
    assert first.text == "a\n"
    assert "earlier run" not in first.err
    second = project.run(f"{flag} -- sh train.sh", code=2)
    assert second.text == ""
    assert f"the folder of an earlier run, job {first_id}" in second.err
    assert "data/a" in kept_files(project.node, first_id)


def test_a_resume_gets_its_path_back_and_nothing_is_removed(project):
    save = 'mkdir -p "$data"; echo $1 > "$data/$1"; ln -sf "$data/$1" last'
    project.write({"train.sh": _REMEMBER + save})
    project.run("--resumable -- sh train.sh first")
    first_id = project.newest_job()
    project.run("--resumable -- sh train.sh second")
    assert kept_files(project.node, first_id)["last"] == b"first\n"
    resumed = project.run(f"--resume {first_id} 'cat last; ls data $PWD/missing'", code=2)
    assert resumed.text.split() == ["first", "data:", "a", "first"]
    assert "earlier run" not in resumed.err
    assert list(project.node.data.glob(f"work/{first_id}.*/stray-*/files/data/second"))


_CRASH_AFTER = """
import os
from actors.backends.job_folders.paths import FolderPaths
from actors.execution.folder_service import keeper
keeper._SWEEP_EVERY_S = 0.2
def crash_once_after(step):
    def crashing(self, name):
        before = self._work.path(name)
        step(self, name)
        marker = before.parents[2] / step.__name__
        if self._work.path(name) != before and not marker.exists():
            marker.touch()
            os._exit(9)
    setattr(FolderPaths, step.__name__, crashing)
crash_once_after(FolderPaths.retire)
crash_once_after(FolderPaths.restore)
"""


def test_a_node_may_crash_at_either_rename_and_catches_up_on_older_folders(tmp_path):
    node = NodeProcess(tmp_path / "data").patch(_CRASH_AFTER)
    try:
        project = Project(node.start(), tmp_path)
        first = "--name fit --resumable --get last 'pwd >> paths; ln -sf $PWD/paths last'"
        for line in (first, "--resume fit"):
            job_id = project.run(f"-d {line}").text.strip()
            assert node.exit_code() == 9
            succeeded(node.start(), job_id)
            paths = artifacts(node, job_id)["last"].decode().split()
        assert paths == [paths[0]] * 2

        (finished,) = node.data.glob("work/*.0000.finished")
        node.kill()
        finished.rename(finished.with_suffix(""))  # as release 0.6.0 leaves it
        node.start()
        until(finished.exists)
    finally:
        node.end()


@pytest.mark.thorough
def test_a_name_resumes_the_newest_job_that_has_saved_something(project):
    project.write({"train.py": _TRAIN + "; exit(1)"})
    for _ in range(2):
        trained = project.run("--resumable --get model.txt -- python train.py", code=1)
        (project.folder / "model.txt").unlink()
    saved_id = project.newest_job()
    assert "continue from the checkpoint" in trained.err
    assert project.jobctl("logs train").text.split() == ["epoch"]
    assert project.jobctl("run --from-job train -- cat model.txt").text == "epoch\n"
    for typo in ("import helper; print(typo)", "print(1, file=open('train.log', 'w')); typo"):
        project.write({"train.py": typo})
        assert "checkpoint" not in project.run("--resumable -- python train.py", code=1).err
    project.run("--name train.py --resumable -- pyhton train.py", code=None)

    assert f"resuming job {saved_id}" in project.run("--resume train", code=1).err
    project.write({"train.py": _TRAIN})
    assert project.run("--resume train").text.split() == ["epoch", "epoch"]


@pytest.mark.thorough
def test_typos_never_fill_the_disk_and_can_still_be_resumed(tmp_path):
    with mounted_disk(tmp_path / "disk", 400) as disk, running(disk / "data") as node:
        project = Project(node, tmp_path)
        (project.folder / "data/a").write_bytes(random.Random(0).randbytes(40 * 2**20))
        project.write({"train.py": _TRAIN + "; exit(1)"})
        project.run("--resumable -- python train.py", code=1)
        project.write({"train.py": "import helper; print(typo)"})
        typos = []
        for _ in range(12):
            assert "NameError" in project.run("--resumable -- python train.py", code=1).err
            typos.append(project.newest_job())

        project.write({"train.py": _TRAIN})
        assert project.run("--resume train").text.split() == ["epoch", "epoch"]
        assert not list(disk.glob(f"data/work/{typos[0]}.*"))
        assert project.run(f"--resume {typos[0]}").text.split() == ["epoch"]


@pytest.mark.thorough
@pytest.mark.parametrize(("command", "kind"), [("true", "folder"), ("touch w", "checkpoint")])
def test_all_commands_give_a_folder_the_same_kind_and_date(project, command, kind):
    project.jobctl(f"run --send . --resumable --get w '{command}; false'", code=1)
    job = project.node.job(project.newest_job())
    (kept,) = (part for part in job["kept"] if part["kind"] == kind)
    missed = project.jobctl(f"job download {job['id']} other", code=66)
    assert f"kept until {minute(kept['until'])}" in missed.err

    rows = project.jobctl(f"node disk {job['node']}").text.splitlines()
    assert [row.split()[0] for row in rows if job["id"] in row and "prune" in row] == [kind]
    project.jobctl(f"node prune {job['node']} --{kind} {job['id']} --dry-run")
    project.jobctl(f"node prune {job['node']} --checkpoint {job['id']}")
    assert not list(project.node.data.glob(f"work/{job['id']}.*.0000*"))
