"""Compare the files that a program leaves as a job with those that it leaves in a shell.

A job must get no warning that its row doesn't name.

The same files must exist. A file must have the same contents if the shell's runs agree on them,
and the row's `load` command must print the same. All programs run in the container engine's
network, which has no route, so their telemetry and update checks reach nobody. Commands get
their Python packages through `--project`, from wheels of the shell's versions.
"""

from __future__ import annotations

import hashlib
import os
import re
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from fnmatch import fnmatch
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from actors.core.files.workspace_update import LOCAL_STATE, REPLACED
from tests.environments.programs.table import PROGRAMS, Program
from tests.environments.programs.ways import Jobs, Shell, env_flags
from tests.environments.programs.wheels import wheels_of
from tests.integration.containers.engines import Docker
from tests.integration.containers.local_images import import_image
from tests.integration.containers.offline_node import offline_node
from tests.integration.node_process import NodeProcess
from tests.support.parts import need

_PROJECTS = Path(__file__).with_name("projects")
_SETTINGS = {
    "PYTHONHASHSEED": "0",  # or two shell runs may agree on the order of a set by chance
    "LC_ALL": "C.UTF-8",
    "PYTHONUNBUFFERED": "1",  # as on a terminal
    "OMP_NUM_THREADS": "1",  # for repeatable sums
    "KERAS_BACKEND": "torch",
    "HF_HUB_OFFLINE": "1",
    "DO_NOT_TRACK": "1",
    "MLFLOW_DISABLE_TELEMETRY": "true",
    "YOLO_OFFLINE": "true",
    "YOLO_AUTOINSTALL": "false",
}


class Result(NamedTuple):
    files: dict[str, str]  # a description of the contents, by path
    loaded: str


class Judge:
    """Runs one program. Each run gets its own copy of the project."""

    def __init__(
        self,
        program: Program,
        folder: Path,
        node: NodeProcess,
        image: Callable[[], str],
        python: Path | None,
    ) -> None:
        self._program, self._folder, self._python = program, folder, python
        self._node, self._image = node, image
        self._shell = self._shell_in(self._home("home"))

    def check(self, job_type: str, *, interrupted: bool) -> None:
        references = [*self._undisturbed, *([self._interrupted] if interrupted else [])]
        jobs = self._jobs(job_type)
        self._compare(self._run(jobs, job_type, interrupted=interrupted), references)
        self._check_warnings(jobs)

    def run_three_times(self, job_type: str) -> Result:
        """Run three jobs that get no warning, and return the result of the second."""
        jobs = self._jobs(job_type)
        _, second, _ = self._series(jobs, job_type, runs=3)
        self._check_warnings(jobs)
        return second

    def check_second_run(self, actual: Result) -> None:
        self._compare(actual, self._repeated)

    def check_workspace(self) -> None:
        """Compare each of three runs. Every series has its own home, in which paths are stored."""
        shells = [
            self._series(self._shell_in(self._home(f"{name}-home")), name, runs=3)
            for name in ("shell", "shell-2")
        ]
        jobs = Jobs(self._node, "--workspace", *self._flags, *env_flags(self._home("job-home")))
        for actual, *references in zip(self._series(jobs, "job", runs=3), *shells, strict=True):
            self._compare(actual, references)
        self._check_warnings(jobs)

    def _home(self, name: str) -> dict[str, str]:
        (self._folder / name / ".config").mkdir(parents=True, exist_ok=True)
        return {"HOME": str(self._folder / name)}

    def _shell_in(self, home: dict[str, str]) -> Shell:
        path = f"{self._python.parent}:{os.defpath}" if self._python else os.defpath
        return Shell(_SETTINGS | home | {"PATH": path})

    @property
    def _flags(self) -> list[str]:
        variables = _SETTINGS | {"PATH": os.defpath}
        if self._python:
            variables |= {"UV_FIND_LINKS": str(wheels_of(self._python)), "UV_OFFLINE": "1"}
        return env_flags(variables)

    def _jobs(self, job_type: str) -> Jobs:
        if job_type == "container":
            return Jobs(self._node, "--send", "--image", self._image())
        flags = ["--isolated"] if job_type == "isolated" else env_flags(self._home("home"))
        return Jobs(self._node, "--project" if self._python else "--send", *self._flags, *flags)

    def _check_warnings(self, jobs: Jobs) -> None:
        expected = tuple(f"[{code}]" for code in self._program.warnings)
        unexpected = [line for line in jobs.warnings if not line.endswith(expected)]
        assert not unexpected, unexpected

    def _compare(self, actual: Result, references: list[Result]) -> None:
        expected = references[-1]
        unmatched = actual.files.keys() ^ expected.files.keys()
        assert not unmatched, f"only the shell or only the job has {sorted(unmatched)}"
        agreed = set.intersection(*(set(each.files.items()) for each in references))
        different = sorted(path for path, contents in agreed if actual.files[path] != contents)
        assert not different, f"the job has other contents in {different}"
        assert actual.loaded == expected.loaded, (actual.loaded, expected.loaded)
        results = {path for path, _ in agreed} - {*self._files(self._project), "passed-halfway"}
        assert self._program.load or results - {*self._program.varying}, "the row needs `load`"

    @cached_property
    def _project(self) -> Path:
        project, source = self._folder / "project", _PROJECTS / self._program.name
        project.mkdir()
        if source.exists():
            shutil.copytree(source, project, dirs_exist_ok=True)
        shutil.copy(_PROJECTS / "halfway", project)
        if self._python:
            shutil.copy(wheels_of(self._python) / "requirements.txt", project)
        self._shell.call(self._program.prepare, project)
        return project

    @cached_property
    def _undisturbed(self) -> list[Result]:
        return [self._run(self._shell, name, interrupted=False) for name in ("shell", "shell-2")]

    @cached_property
    def _interrupted(self) -> Result:
        return self._run(self._shell, "shell", interrupted=True)

    @cached_property
    def _repeated(self) -> list[Result]:
        return [self._series(self._shell, name, runs=2)[-1] for name in ("shell", "shell-2")]

    def _series(self, way: Shell | Jobs, name: str, runs: int) -> list[Result]:
        """Run the program in one folder, and change its data between the runs."""
        folder, results = self._copy(f"{name}-series"), []
        for number in range(runs):
            if number:
                self._shell.call(self._program.change, folder)
            output = way.run(self._program, folder)
            if text := self._program.only_once:
                assert (text in output) == (number == 0), f"{name}, run {number + 1}:\n{output}"
            results.append(self._result(folder))
        return results

    def _run(self, way: Shell | Jobs, name: str, *, interrupted: bool) -> Result:
        folder = self._copy(f"{name}-interrupted" if interrupted else name)
        output = (way.run_interrupted if interrupted else way.run)(self._program, folder)
        folder.with_suffix(".log").write_text(output)
        assert bool(re.search(self._program.proof, output)) == interrupted, f"{name}:\n{output}"
        return self._result(folder)

    def _copy(self, name: str) -> Path:
        folder = self._folder / name
        shutil.rmtree(folder, ignore_errors=True)  # each test repeats a shell run that has failed
        return shutil.copytree(self._project, folder)

    def _result(self, folder: Path) -> Result:
        return Result(self._files(folder), self._shell.call(self._program.load, folder))

    def _files(self, folder: Path) -> dict[str, str]:
        """Describe a folder's files. A pattern of `varying` stands for all of its matches."""
        found = {}
        for file in folder.rglob("*"):
            path = str(file.relative_to(folder))
            if path.startswith((REPLACED, LOCAL_STATE)):
                continue
            if patterns := [each for each in self._program.varying if fnmatch(path, each)]:
                found[patterns[0]] = ""
            elif file.is_file():
                digest = hashlib.sha256(file.read_bytes()).hexdigest()
                found[path] = f"{digest} {file.is_symlink()} {os.access(file, os.X_OK)}"
        return found


@contextmanager
def judging(program: Program, engine: Docker, folder: Path) -> Iterator[Judge]:
    """Install a program, and start a node with default settings."""
    # A large image takes long to import, so the rows of one Python share it.
    sharing = [each for each in PROGRAMS if each.python and each.python is program.python]
    debian = sorted({name for each in (program, *sharing) for name in each.debian})
    tools = [Path("/usr/bin", name) for name in debian]
    need("programs", all(map(Path.exists, tools)), f"apt install {' '.join(debian)}")
    python = Path(program.python()) if program.python else None

    def image() -> str:
        name = "-".join([python.parents[1].name if python else "debian", *debian]) + ":test"
        if name not in engine.images():
            import_image(engine, name, tools, python=python, environment=_SETTINGS)
        return name

    shared = [wheels_of(python)] if python else []  # with isolated jobs
    roots = {"JOBD_CFG_EXECUTION__CONTAINER__VOLUME_ROOTS": ",".join(map(str, ["~", *shared]))}
    with offline_node(engine, folder / "data", **roots) as node:
        yield Judge(program, folder, node, image, python)
