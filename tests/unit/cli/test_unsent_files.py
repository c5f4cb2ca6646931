"""Which files of this machine a command names, but doesn't get."""

from __future__ import annotations

import pytest

from jobd.cli.jobs.advice.other_spelling import other_spelling
from jobd.cli.specs.unsent_files import ignored_files, unsent_files
from tests.unit.cli.jobs import worker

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


SCRIPT = """
json.load(open("conf.json"))
open("out.txt", "w")
load_dotenv(".env")
print("tests", "absent.csv")
"""


@pytest.mark.parametrize(
    ("files", "log", "unsent"),
    [
        ([], "", ["train.py", "conf.json"]),
        (["train.py"], "", []),  # the script may never open the files that it names
        (["train.py"], "Loaded conf.json", []),
        (["train.py"], "No such file or directory: 'conf.json'", ["conf.json"]),
        (["train.py"], "cat: tests/a.csv: No such file or directory", ["tests", "conf.json"]),
        (["train.py", "conf.json"], "No such file or directory: 'absent.csv'", []),
    ],
)
def test_a_job_that_lacks_one_file_is_told_of_the_others_too(tmp_path, files, log, unsent):
    (tmp_path / "tests").mkdir()
    for name in ("conf.json", "out.txt", ".env", "tests/a.csv"):
        (tmp_path / name).touch()
    (tmp_path / "train.py").write_text(SCRIPT)
    assert unsent_files({"shell": "python train.py", "files": files}, tmp_path, log=log) == unsent


@pytest.mark.parametrize(
    ("keys", "missed", "ignored"),
    [
        ({"files": ["."]}, "data/a.csv", ["data"]),
        ({"workspace": "."}, "src/b.bin", ["src/b.bin"]),
        ({"project": "."}, "src/b.bin", ["src/b.bin"]),
        ({"files": ["."]}, "src/sent.txt", []),
        ({"files": [".", "data"]}, "data/a.csv", []),
        ({"files": ["."], "artifacts": ["data"]}, "data/a.csv", []),
        ({"files": ["."]}, ".env", []),
        ({"files": ["."]}, "venv/pyvenv.cfg", []),
        ({}, "data/a.csv", []),  # `unsent_files` names it
    ],
)
def test_a_job_is_told_of_an_ignored_file_that_it_has_missed(tmp_path, keys, missed, ignored):
    (tmp_path / ".gitignore").write_text("data/\n*.bin\n.env\nvenv/\n")
    (tmp_path / missed).parent.mkdir(exist_ok=True)
    (tmp_path / missed).touch()
    assert ignored_files(keys, tmp_path, f"No such file or directory: '{missed}'") == ignored


def test_the_ending_of_a_job_names_the_file_that_its_log_misses(
    served, jobctl, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "conf.json").touch()
    log = b"No such file or directory: 'conf.json'\n"
    with worker(served, lambda job: served.node.run(job, code=1, err=log)):
        ran = jobctl("run", "--", "train", code=1)
    assert "conf.json is on this machine, but wasn't sent." in ran.err


@pytest.mark.parametrize(
    ("opened", "cause"),
    [
        ("Data/train.csv", "Data/train.csv is spelled data/train.csv"),
        ("donn\u00e9es.csv", "another Unicode form"),
        ("data/train.csv", ""),
        ("data/absent.csv", ""),
        ("/Data/train.csv", ""),
    ],
)
def test_a_path_that_only_a_mac_would_find_is_explained(tmp_path, opened, cause):
    (tmp_path / "data").mkdir()
    for name in ("data/train.csv", "donne\u0301es.csv"):
        (tmp_path / name).touch()
    log = f"FileNotFoundError: [Errno 2] No such file or directory: '{opened}'"
    said = other_spelling(tmp_path, log)
    assert cause in said and bool(said) == bool(cause)
