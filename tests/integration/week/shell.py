"""The reference: a plain shell with one folder, one home and one virtual environment."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import NamedTuple

from actors.folders.uv_program import find_uv
from tests.integration.node_process import until
from tests.unit.files.local_files import write

Files = dict[str, str]  # contents by path


class Outcome(NamedTuple):
    output: str
    has_succeeded: bool


class ShellRun(NamedTuple):
    outcome: Outcome
    start: Files
    end: Files

    @property
    def written(self) -> Files:
        return dict(self.end.items() - self.start.items())


def files_in(folder: Path) -> Files:
    """Return a folder's files, except for those in hidden folders such as `.git`."""
    files = [*folder.glob("*"), *folder.glob("[!.]*/**/*")]
    return {str(file.relative_to(folder)): file.read_text() for file in files if file.is_file()}


class Shell:
    def __init__(self, home: Path, index: Mapping[str, str]) -> None:
        home.mkdir()
        self.folder, self._waiting = home / "project", home / "waiting"
        self._environment = {
            **index,
            "HOME": str(home),
            "PATH": f"{home}/venv/bin:{os.defpath}",
            "VIRTUAL_ENV": f"{home}/venv",
            "REMEMBERED": f"{home}/remembered",
            "WAITING": str(self._waiting),
        }
        self._venv = home / "venv"

    def change_machine(self) -> None:
        """Keep only the project's folder, as on another machine."""
        shutil.rmtree(self._venv, ignore_errors=True)
        Path(self._environment["REMEMBERED"]).unlink(missing_ok=True)
        if (requirements := self.folder / "requirements.txt").exists():
            self.install(requirements)

    def install(self, requirements: Path) -> None:
        if not self._venv.exists():
            self._uv("venv", "--no-project", "--python", sys.executable, self._venv)
        self._uv("pip", "install", "-r", requirements)

    def run(self, command: list[str], files: Files, folders: Iterable[str]) -> ShellRun:
        """Run a command among only these files, always at the same path."""
        shutil.rmtree(self.folder, ignore_errors=True)
        write(self.folder, files)
        for folder in folders:
            (self.folder / folder).mkdir(exist_ok=True)
        return self.run_in_place(command)

    def run_in_place(self, command: list[str]) -> ShellRun:
        """Run a command among the files that the folder has. Stop it if it waits."""
        start = files_in(self.folder)
        self._waiting.unlink(missing_ok=True)
        with subprocess.Popen(
            command,
            cwd=self.folder,
            env=self._environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
        ) as process:
            until(lambda: process.poll() is not None or self._waiting.exists())
            process.terminate()
            output, _ = process.communicate()
        return ShellRun(Outcome(output, process.returncode == 0), start, files_in(self.folder))

    def _uv(self, *words: str | Path) -> None:
        subprocess.run([find_uv(), "-q", *words], env=self._environment, check=True)
