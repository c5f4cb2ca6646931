"""The project on the laptop, and the changes that its owner makes to it."""

from __future__ import annotations

import subprocess
from collections.abc import Sequence
from pathlib import Path
from random import Random

from tests.integration.python.conftest import write_wheel
from tests.integration.week.shell import Files, files_in
from tests.unit.files.local_files import write

_HABITS = ("numbers-runs", "continues", "appends", "downloads", "remembers-path", "needs-folder")
_OUTPUTS = {"numbers-runs": "runs/", "appends": "results.csv"}


def below(paths: Sequence[str], files: Files) -> Files:
    return {path: text for path, text in files.items() if path.startswith(tuple(paths))}


def folder_of(path: str) -> str:
    return path.partition("/")[0]


def outside(paths: Sequence[str], files: Files) -> Files:
    return {path: text for path, text in files.items() if not path.startswith(tuple(paths))}


class Project:
    def __init__(self, folder: Path, wheels: Path, random: Random) -> None:
        self.folder, self._wheels = folder, wheels
        self.habits = [habit for habit in _HABITS if random.random() < 0.6]
        self.outputs = ["model/", *(_OUTPUTS[habit] for habit in self.habits if habit in _OUTPUTS)]
        self.ignored = ["data/", *(path for path in self.outputs if random.random() < 0.5)]
        self.ignored += ["labels/", "pick/"]
        self.has_volume = "downloads" in self.habits and random.random() < 0.5
        self._revision = 0
        self._requirements: list[str] = []
        files = {
            "train.sh": Path(__file__).with_name("train.sh").read_text(),
            "habits": "\n".join(self.habits),
            ".gitignore": "\n".join(f"/{path}" for path in self.ignored),
        }
        write(folder, files)
        if "needs-folder" in self.habits:
            (folder / "model").mkdir()
        if "appends" in self.habits:
            write(folder, {"results.csv": "my-heading\n"})
        subprocess.run(["git", "init", "-q", folder], check=True)
        wheels.mkdir()
        self.edit()
        self.change_data()

    def files(self) -> Files:
        return files_in(self.folder)

    def is_ignored(self, path: str) -> bool:
        return path.startswith(tuple(self.ignored))

    def unignored(self) -> Files:
        return outside(self.ignored, self.files())

    def output_folders(self) -> list[str]:
        return [path for path in self.outputs if (self.folder / path).is_dir()]

    def edit(self) -> None:
        self._revision += 1
        write(self.folder, {"settings.sh": f"REVISION={self._revision}"})

    def mistype(self) -> None:
        write(self.folder, {"settings.sh": "REVISION =0"})

    def change_data(self) -> None:
        count = len(list(self.folder.glob("images/*")))
        write(self.folder, {f"images/{count}.png": "pixels"})

    def add_requirement(self) -> Path:
        """List a new package. Meanwhile, each of the others has had a release."""
        version = str(len(self._requirements) + 1)
        self._requirements.append(f"package{version}")
        for name in self._requirements:
            write_wheel(self._wheels, name, f"print('{name}=={version}')", version=version)
        write(self.folder, {"requirements.txt": "\n".join(self._requirements)})
        return self.folder / "requirements.txt"
