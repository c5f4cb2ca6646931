"""A project's own image gives the same results as `docker build`, `docker run` and `docker cp`.

CI runs a sample. With JOBD_TEST_ENGINE, as in `scripts/test engines`, each shape meets each action.
"""

from __future__ import annotations

import io
import posixpath
import subprocess
import sys
import tarfile
import venv
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.dockerfiles import PYTHON_IMAGE, SHAPES, Shape
from tests.integration.containers.engines import Docker
from tests.integration.containers.local_images import import_image
from tests.integration.containers.variants import RUNS_ALL
from tests.integration.node_process import NodeProcess
from tests.support.jobctl import Laptop, Ran

pytestmark = pytest.mark.sampled

ON_PODMAN = ("stages", "numeric_user", "volume", "no_shell")


class Result(NamedTuple):
    code: int
    output: str
    files: dict[str, str]


def files_in(folder: Path) -> dict[str, str]:
    files = filter(Path.is_file, folder.rglob("*"))
    return {str(file.relative_to(folder)): file.read_text() for file in files}


def files_in_archive(archive: bytes) -> dict[str, str]:
    """Return the files below the top folder, which Podman calls `_data` if it is a volume."""
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        files = (member for member in tar if member.isreg())
        return {
            file.name.partition("/")[2]: tar.extractfile(file).read().decode() for file in files
        }


class Project:
    """A shape in two folders, so that Docker's builds never see JobD's downloads."""

    def __init__(self, shape: Shape, flag: str, engine: Docker, node: NodeProcess, top: Path):
        self.shape, self.node, self._engine, self._top = shape, node, engine, top
        self.folder = top / "laptop"
        self.folder.mkdir()
        self.jobctl = Laptop(node, self.folder)
        self.source = ("--build", ".") if flag == "build" else ("--image", "mine")
        self._results = posixpath.join(shape.directory, shape.results)
        self._container = ""

    def edit(self, version: str) -> None:
        self.shape.write(self.folder, version)
        self.shape.write(self._top / "docker", version)
        self._engine.build("mine", self._top / "docker")

    def in_docker(self, *, sent: Path | None = None, resumes: bool = False) -> Result:
        docker, earlier = self._engine.docker, self._container
        container = self._container = docker("create", "mine", *self.shape.arguments)
        if sent:
            docker("cp", str(sent), f"{container}:{self.shape.directory}")
        if resumes:
            self._copy_results(earlier, container)
        ran = self._call("start", "--attach", container)
        archive = self._call("cp", f"{container}:{self._results}", "-").stdout
        assert b"ran " in ran.stdout, ran.stderr
        return Result(ran.returncode, ran.stdout.decode(), files_in_archive(archive))

    def _copy_results(self, source: str, target: str) -> None:
        if "VOLUME" in self.shape.dockerfile:  # Podman reaches a volume only by its own path
            path, place = f"{self._results}/.", self._results
        else:
            path, place = self._results, posixpath.dirname(self._results)
        archive = self._call("cp", f"{source}:{path}", "-").stdout
        self._call("cp", "-", f"{target}:{place}", stdin=archive).check_returncode()

    def _call(self, *words: str, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        environment = self._engine.client_environment
        return subprocess.run(
            ["docker", *words], env=environment, input=stdin, capture_output=True, check=False
        )

    def submit(self, *words: str) -> Ran:
        arguments = ("--", *self.shape.arguments) if self.shape.arguments else ()
        ran = self.jobctl(*words, *self.source, *arguments)
        sys.stderr.write(ran.err)  # for the report of a failure
        return ran

    def in_jobd(self, *flags: str) -> Result:
        ran = self.submit("run", "--get", f"{self.shape.results}/", *flags)
        return Result(ran.code, ran.text, files_in(self.folder / "model"))

    def last_job(self) -> str:
        return self.node.call("GET", "/jobs?limit=1")["items"][0]["id"]

    def log_before_work(self) -> str:
        log = "".join(record["text"] for record in self.node.logs(self.last_job()))
        return log.partition("ran bad")[0]


def run(project: Project) -> None:
    project.edit("one")
    expected, ran = project.in_docker(), project.submit("run")
    assert (ran.code, ran.text) == (0, expected.output)


def get_results(project: Project) -> None:
    project.edit("one")
    prompts = project.folder.with_name("prompts.txt")
    prompts.write_text("sent prompts")
    expected = project.in_docker(sent=prompts)
    assert "sent prompts" in expected.files["history"]
    assert project.in_jobd("--send", str(prompts)) == expected


def edit(project: Project) -> None:
    for version in ("bad", "two"):
        project.edit(version)
        assert project.in_jobd() == project.in_docker()


def queue_two_versions(project: Project) -> None:
    expected = {}
    (machine,) = project.node.call("GET", "/nodes")["items"]
    project.jobctl("node", "cordon", machine["name"], code=0)
    try:
        for version in ("one", "two"):
            project.edit(version)
            assert project.submit("run", "--detach", "--get", project.shape.results).code == 0
            expected[project.last_job()] = project.in_docker().files
    finally:
        project.jobctl("node", "uncordon", machine["name"], code=0)
    assert len(expected) == 2
    for job_id, files in expected.items():
        assert project.node.ended(job_id)["state"] == "succeeded"
        project.jobctl("job", "download", job_id, "--to", job_id, code=0)
        assert files_in(project.folder / job_id / "model") == files


def resume(project: Project) -> None:
    project.edit("bad")
    assert project.in_jobd("--resumable") == project.in_docker()
    warning = project.shape.resume_warning
    log = project.log_before_work()
    assert warning in log
    assert ("[not_kept_for_resume]" in log) == bool(warning)
    project.edit("two")
    expected = project.in_docker(resumes=not warning)
    assert warning or "ran bad" in expected.files["history"]
    assert project.in_jobd("--resume", project.last_job()) == expected


def cases():
    if not RUNS_ALL:
        yield "entry_script", "image", get_results
        yield "volume", "build", resume
        yield "no_directory", "build", get_results
        return
    for shape in ON_PODMAN if ENGINE == "podman" else SHAPES:
        for action in (run, get_results, edit, queue_two_versions, resume):
            yield shape, "build", action
        for action in (get_results, resume):
            yield shape, "image", action


@pytest.fixture(scope="module")
def python_image(engine, tmp_path_factory):
    folder = tmp_path_factory.mktemp("python")
    venv.create(folder)
    import_image(engine, PYTHON_IMAGE, python=folder / "bin/python")


@pytest.mark.parametrize(("shape", "flag", "action"), list(cases()))
def test_same_outcome(shape, flag, action, engine, unprivileged_node, tmp_path, request):
    if PYTHON_IMAGE in SHAPES[shape].dockerfile:
        request.getfixturevalue("python_image")
    action(Project(SHAPES[shape], flag, engine, unprivileged_node, tmp_path))
