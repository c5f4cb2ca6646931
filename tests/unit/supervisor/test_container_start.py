"""The directory in which a container starts."""

from __future__ import annotations

import shlex

import pytest

from actors.core.supervisor.launch import Container, Launch, Volume, Work
from actors.runners.job_supervisor.containers.engine import Image
from actors.runners.job_supervisor.containers.start import Start, choose_start, start_note

IN_IMAGE = {"/app/train.py", "/app/run", "/app/pkg/__main__.py", "/app/data.csv", "/train.py"}
WITH_ARTIFACTS = Work(
    directory="", chunks="", has_volume=True, first_folder="", has_relative_paths=True
)
USUAL, OWN = Start("/jobd/work"), Start("/app", is_work=True)
TRAINER = Image(directory="/app/", command=("python", "train.py"))


def start(image=TRAINER, *, cwd=None, earlier="", sent=(), work=WITH_ARTIFACTS, **keys):
    launch = Launch(argv=(), cwd=cwd, work=work, container=Container(image="a", **keys))
    chosen = choose_start(launch, image, earlier, sent, lambda paths: bool(IN_IMAGE & {*paths}))
    return chosen, start_note(launch, image, chosen)


@pytest.mark.parametrize(
    "line",
    [
        "./run",
        "bash run",
        "/usr/bin/tini -- ./run",
        "uv run train.py",
        "torchrun --nproc-per-node 2 train.py",
        "python -m pkg",
        "entry.sh /bin/sh -c 'date;python \"train.py\">log'",
    ],
)
def test_a_command_that_names_a_script_of_the_image_starts_beside_it(line):
    assert start(TRAINER._replace(command=tuple(shlex.split(line)))) == (OWN, "")


@pytest.mark.parametrize(
    "line",
    [
        "python /app/train.py data.csv",
        "train.py",
        "python other.py",
        "python -m http.server",
        "sh -c 'cd /app && python train.py'",
        'sh -c "echo \'"',
    ],
)
def test_any_other_command_of_the_image_starts_as_usual_and_learns_of_cwd(line):
    chosen, note = start(TRAINER._replace(command=tuple(shlex.split(line))))
    assert chosen == USUAL
    assert "--cwd /app" in note


def test_cwd_wins_over_the_last_attempt_which_wins_over_the_image():
    assert start(cwd="/srv", earlier="/old") == (Start("/srv"), "")
    assert start(earlier="/jobd/work")[0] == USUAL


def test_jobs_that_need_nothing_from_the_directory_of_the_image_start_as_usual():
    assert start(command=("python", "train.py")) == start(entrypoint=("ls",)) == (USUAL, "")
    assert start(sent={"/jobd/work/train.py"})[0] == USUAL
    module = TRAINER._replace(command=("python", "-m", "pkg"), python_path="/lib:/app")
    assert start(module)[0] == USUAL


def test_a_volume_with_the_script_stays_the_directory_of_an_image_without_one(tmp_path):
    keys = {"work": None, "volumes": (Volume(str(tmp_path), "/src"),)}
    assert start(TRAINER._replace(directory=""), **keys)[0].directory == "/"
    (tmp_path / "train.py").touch()
    assert start(TRAINER._replace(directory=""), **keys)[0].directory == "/src"
