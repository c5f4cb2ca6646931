"""Which files of this machine a command names, but doesn't get."""

from __future__ import annotations

import pytest

from jobd.cli.specs.unsent_files import unsent_files

LINES = {
    "the job's folder": ("python train.py", ["train.py"]),
    "another folder": ("cd /srv/app && python train.py", []),
    "the home folder": ("cd ~/app && python train.py", []),
    "a folder in a variable": ("cd $APP && python train.py", []),
    "a program's own folder": ("tar -czf a.tgz -C /srv/app train.py", []),
    "before leaving": ("cp train.py /srv/app; cd /srv/app", ["train.py"]),
    "another meaning of -C": ("grep -C 3 loss train.py", ["train.py"]),
}


@pytest.mark.parametrize(("line", "unsent"), LINES.values(), ids=LINES)
def test_a_command_that_leaves_its_folder_finds_its_files_elsewhere(tmp_path, line, unsent):
    (tmp_path / "train.py").touch()
    assert unsent_files({"shell": line}, tmp_path) == unsent
