"""An earlier run of a project passes neither for this run's folder nor for a checkpoint."""

from __future__ import annotations

import random
import shlex

import pytest

from tests.integration.gpu.downloads import REACH
from tests.integration.node_process import running
from tests.support.jobctl import Jobctl
from tests.support.small_disk import mounted_disk

_TRAIN = "print('epoch', file=open('model.txt', 'a'), flush=True); print(open('model.txt').read())"
_REMEMBER = 'test -e "$SETTINGS" || echo "$PWD/data" > "$SETTINGS"; data=$(cat "$SETTINGS")\n'


class Project:
    def __init__(self, node, top):
        self.node, self.folder = node, top / "project"
        self.write({"requirements.txt": "", "helper.py": "", "data/a": ""})
        variables = REACH | {"UV_PYTHON_DOWNLOADS": "never", "SETTINGS": top / "settings"}
        self._flags = shlex.join(f"--env={name}={value}" for name, value in variables.items())

    def write(self, files):
        for name, text in files.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)

    def jobctl(self, line, code=0):
        return Jobctl(self.node.data, self.folder)(*shlex.split(line), code=code)

    def run(self, line, code=0):
        return self.jobctl(f"run --project . {self._flags} {line}", code)

    def newest_job(self):
        return self.node.call("GET", "/jobs?limit=1")["items"][0]["id"]


@pytest.fixture
def project(node, tmp_path):
    return Project(node, tmp_path)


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
