"""The advice for a laptop's relative volumes works if you follow it as it is printed."""

from __future__ import annotations

import re
import shlex

import pytest

from jobd.cli.base.failure import INVALID_SPEC
from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.jobs import IMAGE
from tests.support.jobctl import Laptop

pytestmark = pytest.mark.skipif(ENGINE == "containerd", reason="CRI can't read a container")
TRAIN = "mkdir -p model; echo step >> model/w"


@pytest.fixture
def run(node, tmp_path):
    def run(*flags, script="sh train.sh", image=("--image", IMAGE), code=0):
        words = "run", *image, *flags, "--", "sh", "-c", script
        return Laptop(node, tmp_path)(*words, code=code)

    (tmp_path / "train.sh").write_text(TRAIN)
    return run


def advised(ran):
    return shlex.split(re.findall(r"`(-[^`]+)`", ran.err)[0])


def files_in(folder):
    paths = (path.relative_to(folder).as_posix() for path in folder.rglob("*") if path.is_file())
    return sorted(path for path in paths if not path.startswith(".jobd-replaced/"))


def test_the_results_of_a_project_arrive_in_the_project(run, tmp_path):
    flags = "-v", ".:/app", "-w", "/app"
    get = advised(run(*flags))
    for _ in range(2):
        assert "warning" not in run(*flags, *get).err
    assert files_in(tmp_path) == ["model/w", "train.sh"]
    assert (tmp_path / "model/w").read_text() == "step\n" * 2


@pytest.mark.parametrize(
    ("target", "said", "result"),
    [
        (
            "/output",
            "yours won't change, but `--get /output` downloads the copy to ./output",
            "output",
        ),
        ("/data/out", "`--get /data/out` brings its changes back", "out"),
    ],
)
def test_an_output_folder_arrives_where_the_note_says(run, tmp_path, target, said, result):
    (tmp_path / "out").mkdir()
    flags, script = ("-v", f"./out:{target}", "-w", "/"), f"touch {target}/a"
    first = run(*flags, script=script)
    assert said in first.err
    run(*flags, *advised(first), script=script)
    assert files_in(tmp_path) == [f"{result}/a", "train.sh"]


@pytest.mark.parametrize("refuser", ["jobctl", "the node"])
def test_a_resumable_job_continues_where_its_refusal_sends_it(run, tmp_path, refuser):
    (tmp_path / "model").mkdir()
    flags = "--resumable", "--name", f"trainer-{len(refuser)}", "--get", "model/"
    if refuser == "jobctl":
        refused = run(*flags, "-v", ".:/app", "-w", "/app", code=INVALID_SPEC)
        assert "sent" not in refused.err
    else:  # only the node knows the directory of the image
        (tmp_path / "Dockerfile").write_text(f"FROM {IMAGE}\nWORKDIR /app\n")
        refused = run(*flags, "-v", ".:/app", image=("--build", "."), code=1)
    assert "warning" not in refused.err and "artifact" not in refused.err
    first = run(*flags, *advised(refused), script="sh train.sh; false", code=1)
    assert "warning" not in first.err
    (tmp_path / "train.sh").write_text(TRAIN.replace("step", "edited"))
    run("--resume", flags[2], *flags, *advised(refused))
    assert (tmp_path / "model/w").read_text() == "step\nedited\n"


def test_an_absolute_volume_of_the_laptop_is_copied_as_advised(run, tmp_path):
    warned = run("-v", f"{tmp_path}:/app", "-w", "/app", code=1)
    run(*advised(warned), "-w", "/app")
