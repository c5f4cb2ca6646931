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
from collections.abc import Iterator
from contextlib import contextmanager
from fnmatch import fnmatch
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from actors.core.files.workspace_update import REPLACED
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
}


class Result(NamedTuple):
    files: dict[str, str]  # a description of the contents, by path
    loaded: str


class Judge:
    """Runs one program. Each run gets its own copy of the project."""

    def __init__(
        self, program: Program, folder: Path, node: NodeProcess, image: str, python: Path | None
    ) -> None:
        self._program, self._folder, self._python = program, folder, python
        (folder / "home").mkdir()
        home = {"HOME": str(folder / "home")}
        path = f"{python.parent}:{os.defpath}" if python else os.defpath
        self._shell = Shell(_SETTINGS | home | {"PATH": path})
        index = {"UV_FIND_LINKS": str(wheels_of(python)), "UV_OFFLINE": "1"} if python else {}
        flags, is_project = env_flags(_SETTINGS | index | {"PATH": os.defpath}), bool(python)
        self._jobs = {
            "command": Jobs(node, *flags, *env_flags(home), is_project=is_project),
            "isolated": Jobs(node, "--isolated", *flags, is_project=is_project),
            "container": Jobs(node, "--image", image),
        }

    def check(self, job_type: str, *, interrupted: bool) -> None:
        references = [*self._undisturbed, *([self._interrupted] if interrupted else [])]
        actual = self._run(self._jobs[job_type], job_type, interrupted=interrupted)
        self._compare(actual, references)
        self._check_warnings(job_type)

    def check_second_run(self, job_type: str) -> None:
        self._compare(self._run_twice(self._jobs[job_type], job_type), self._repeated)
        self._check_warnings(job_type)

    def check_third_run(self, job_type: str) -> None:
        """Continue in the folder of `check_second_run`."""
        folder = self._folder / f"{job_type}-twice"
        self._shell.call(self._program.change, folder)
        self._jobs[job_type].run(self._program, folder)
        self._check_warnings(job_type)

    def _check_warnings(self, job_type: str) -> None:
        given, self._jobs[job_type].warnings = self._jobs[job_type].warnings, []
        expected = tuple(f"[{code}]" for code in self._program.warnings)
        unexpected = [line for line in given if not line.endswith(expected)]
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
        return [self._run_twice(self._shell, name) for name in ("shell", "shell-2")]

    def _run_twice(self, way: Shell | Jobs, name: str) -> Result:
        folder = self._folder / f"{name}-twice"
        self._run(way, folder.name, interrupted=False)
        self._shell.call(self._program.change, folder)
        way.run(self._program, folder)
        return Result(self._files(folder), self._shell.call(self._program.load, folder))

    def _run(self, way: Shell | Jobs, name: str, *, interrupted: bool) -> Result:
        folder = self._folder / (f"{name}-interrupted" if interrupted else name)
        shutil.rmtree(folder, ignore_errors=True)  # each test repeats a shell run that has failed
        shutil.copytree(self._project, folder)
        output = (way.run_interrupted if interrupted else way.run)(self._program, folder)
        folder.with_suffix(".log").write_text(output)
        assert bool(re.search(self._program.proof, output)) == interrupted, f"{name}:\n{output}"
        return Result(self._files(folder), self._shell.call(self._program.load, folder))

    def _files(self, folder: Path) -> dict[str, str]:
        """Describe a folder's files. A pattern of `varying` stands for all of its matches."""
        found = {}
        for file in folder.rglob("*"):
            path = str(file.relative_to(folder))
            if path.startswith(REPLACED):
                continue
            if patterns := [each for each in self._program.varying if fnmatch(path, each)]:
                found[patterns[0]] = ""
            elif file.is_file():
                digest = hashlib.sha256(file.read_bytes()).hexdigest()
                found[path] = f"{digest} {file.is_symlink()} {os.access(file, os.X_OK)}"
        return found


@contextmanager
def judging(program: Program, engine: Docker, folder: Path) -> Iterator[Judge]:
    """Install a program, put it into an image, and start a node with default settings."""
    # A large image takes long to import, so the rows of one Python share it.
    sharing = [each for each in PROGRAMS if each.python and each.python is program.python]
    debian = sorted({name for each in (program, *sharing) for name in each.debian})
    tools = [Path("/usr/bin", name) for name in debian]
    need("programs", all(map(Path.exists, tools)), f"apt install {' '.join(debian)}")
    python = Path(program.python()) if program.python else None
    image = "-".join([python.parents[1].name if python else "debian", *debian]) + ":test"
    if image not in engine.images():
        import_image(engine, image, tools, python=python, environment=_SETTINGS)
    shared = [wheels_of(python)] if python else []  # with isolated jobs
    roots = {"JOBD_CFG_EXECUTION__CONTAINER__VOLUME_ROOTS": ",".join(map(str, ["~", *shared]))}
    with offline_node(engine, folder / "data", **roots) as node:
        yield Judge(program, folder, node, image, python)
