"""The README's line runs again and again without a warning, and as it would in a shell."""

from __future__ import annotations

import shlex
import subprocess

import pytest

from jobd.client import Client
from tests.integration.client.conftest import cluster_of
from tests.support.jobctl import InProcess
from tests.unit.files.local_files import write

pytestmark = pytest.mark.shares_node
RUN = ("run", "--resumable", "--project", ".")
TRAIN = """
import os, time
if not os.path.exists("model"):
    os.mkdir("model")
    open("model/config.json", "w").write("{}")
print(os.listdir("model").count("config.json"))
open("model/net.json", "w").write(str(time.time_ns()))
open("last.ckpt", "w").write("weights")
"""


@pytest.fixture
def jobctl(node, tmp_path, monkeypatch, capfdbinary):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    monkeypatch.chdir(tmp_path)
    subprocess.run(["git", "init", "-q"], check=True)
    write(tmp_path, {"train.py": TRAIN.encode(), "evaluate.py": b"open('model/net.json')"})
    return InProcess(capfdbinary)


@pytest.mark.parametrize("ignored", [b"model/", b""])
def test_later_runs_replace_their_download_without_a_warning(jobctl, tmp_path, ignored):
    write(tmp_path, {".gitignore": ignored})
    runs = [jobctl(*RUN, "--get", "model/", "--", "python", "train.py", code=0) for _ in range(3)]
    for ran in runs:
        assert ran.out == b"1\n"
        assert "warning" not in ran.err and "job download" not in ran.err, ran.err
    start, _, last = runs[-1].err.partition("Downloaded model/")
    assert ".jobd-replaced" not in start
    if ignored:
        assert "model/" not in start
        assert "model/net.json is now in .jobd-replaced/" in last.splitlines()[0]
    else:
        assert "starts with an earlier download" in start


def test_a_failure_on_an_ignored_download_names_its_job(jobctl, tmp_path):
    write(tmp_path, {".gitignore": b"model/"})
    jobctl(*RUN, "--get", "model/", "--", "python", "train.py", code=0)
    failed = jobctl(*RUN, "--", "python", "evaluate.py", code=1)
    _, *line = shlex.split(failed.err.splitlines()[-1])
    assert "--from-job" in line
    jobctl(*line, code=0)


def test_a_folder_that_you_made_has_its_subfolders(jobctl, tmp_path):
    write(tmp_path, {".gitignore": b"out/*\ndata/*", "data/MNIST/x": b""})
    write(tmp_path, {"out/models/.gitkeep": b""})
    for _ in range(2):
        ran = jobctl(
            "run", "--send=.", "--send=data", "--get=out/", "date +%N > out/models/w", code=0
        )
        assert "MNIST" not in ran.err


def test_your_own_file_is_set_aside_without_a_warning(jobctl, node, tmp_path, caplog):
    caplog.set_level("INFO", "jobd.client")
    write(tmp_path, {"w": b"mine", "other/w": b"mine"})
    ran = jobctl("run", "--get=w", "echo $JOBD_JOB_ID > w", code=0)
    with Client(cluster_of(node), token=node.token) as client:
        client.download_files((tmp_path / "w").read_text().strip(), to="other", overwrite=True)
    for said in (ran.err, caplog.text):
        assert "your version is now in .jobd-replaced/" in said and "warning" not in said.lower()


@pytest.mark.sampled
@pytest.mark.parametrize("is_detached", [False, True])
def test_a_folder_takes_the_place_of_a_downloaded_link(jobctl, tmp_path, is_detached):
    first = "mkdir -p out/1; echo first >out/1/w; ln -s 1 out/best"
    second = "mkdir -p out/best; echo second >out/best/w"
    jobctl("run", "--get=out/", first, code=0)
    write(tmp_path, {"out/1/notes": b"mine"})
    if is_detached:
        job_id = jobctl("run", "-d", "--get=out/", second, code=0).out.decode().strip()
        jobctl("job", "wait", job_id, code=0)
        ran = jobctl("job", "download", job_id, code=0)
    else:
        ran = jobctl("run", "--get=out/", second, code=0)
    assert "warning" not in ran.err, ran.err
    assert not (tmp_path / "out/best").is_symlink()
    assert (tmp_path / "out/best/w").read_text() == "second\n"
    assert [path.name for path in (tmp_path / "out/1").iterdir()] == ["notes"]
    (earlier,) = tmp_path.glob(".jobd-replaced/*/out/best")
    assert earlier.is_symlink() and (earlier / "w").read_text() == "first\n"
