"""The programs in `twins` are written for Ray. With other first lines, JobD prints the same.

One program stops with an error instead, before it has printed anything.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np
import pytest

from tests.docs.pages import ROOT
from tests.integration.node_process import running
from tests.integration.python.deploying import stop_jobs

pytestmark = pytest.mark.timeout(900)

RAY = ROOT / "scripts" / "ray"
TWINS = Path(__file__).with_name("twins")
PROGRAMS = sorted(TWINS.glob("*.py"))
FIRST_LINES = re.compile(r"(?m)^import ray\n(?:from ray\.\w+ import (.+)\n)?\nray\.init\(.*\)\n")
NAMES = {
    "ActorPool": "ray.ActorPool",
    "GetTimeoutError": "ray.AskTimeout",
    "RayActorError": "ray.ActorDied, ray.ActorUnavailable",
    "RayTaskError": "ray.TaskError",
    "TaskCancelledError": "ray.Cancelled",
}
# JobD's own programs read values from a stream, and would get refs in silence if that changed.
STOPS = {"generators": "a method that yields gives you its values"}


def for_jobd(program: Path) -> str:
    before, imported, after = FIRST_LINES.split(program.read_text("utf-8"))
    names = imported.split(", ") if imported else ()
    imports = "".join(f"{name} = {NAMES[name]}\n" for name in names)
    return f"{before}import actors as ray\n{imports}{after}"


def run(*command: object, **keys) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        list(map(str, command)), capture_output=True, text=True, timeout=120, **keys
    )


def output_of(done: subprocess.CompletedProcess[str]) -> list[str]:
    assert done.returncode == 0, done.stdout + done.stderr
    return [line for line in done.stdout.splitlines() if "(raylet)" not in line]  # Ray's remarks


@pytest.fixture(scope="module")
def on_ray(request, tmp_path_factory):
    """The output of each selected program. Ray stops before JobD starts, to save memory."""
    folder = shutil.copytree(TWINS, tmp_path_factory.mktemp("ray") / "twins")
    for each in Path(np.__file__).parents[1].glob("numpy*"):
        (folder / each.name).symlink_to(each)  # Ray's workers import from the program's folder
    tests = (each for each in request.session.items if each.module is request.module)
    programs = [each.callspec.params["program"] for each in tests]
    directory = tempfile.mkdtemp(prefix="ray", dir="/tmp")  # sockets need it short
    python = RAY, "run", directory, "python"
    try:
        subprocess.run([RAY, "start", directory, "--num-cpus", "4"], check=True)
        return {program: output_of(run(*python, folder / program.name)) for program in programs}
    finally:
        subprocess.run([RAY, "stop", directory], check=True)


@pytest.fixture(scope="module")
def node(on_ray, tmp_path_factory):
    with running(tmp_path_factory.mktemp("node") / "data") as started:
        yield started


@pytest.mark.parametrize("program", PROGRAMS, ids=lambda program: program.stem)
def test_a_program_prints_what_it_prints_on_ray(on_ray, node, tmp_path, program):
    (tmp_path / program.name).write_text(for_jobd(program), "utf-8")
    environment = os.environ | {"JOBD_DATA": str(node.data)}
    try:
        done = run(sys.executable, program.name, cwd=tmp_path, env=environment)
    finally:
        stop_jobs(node)
    assert on_ray[program]
    if program.stem in STOPS:
        assert (done.returncode, done.stdout) == (1, "") and STOPS[program.stem] in done.stderr
    else:
        assert output_of(done) == on_ray[program]
