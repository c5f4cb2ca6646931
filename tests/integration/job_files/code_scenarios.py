"""However you send a folder, its job has the same kept files, artifacts and downloads.

A subclass has the fixture `way`, which is a `Way`.
"""

from __future__ import annotations

import shutil
import subprocess
import uuid
from pathlib import Path
from typing import Any

import pytest

from tests.integration.containers.engines import IMAGE
from tests.integration.job_files.conftest import kept_files, work_directories
from tests.integration.job_files.folder_scenarios import left
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Laptop, Ran
from tests.unit.files.local_files import write

DOCKERFILE = f"FROM {IMAGE}\nWORKDIR /app\nCOPY . .\n"
FLAGS = {
    "send": ("--send", "."),
    "project": ("--project", "."),
    "image": ("--image", IMAGE, "--send", "."),
    "build": ("--build", "."),
}
COSTLY = "--checkpoint"


class Way:
    """A folder on a laptop, and one way to send it. Jobs can see the directory `shared`."""

    def __init__(self, name: str, node: NodeProcess, folder: Path, shared: Path) -> None:
        self.node, self.folder, self.jobctl = node, folder, Laptop(node, folder)
        self._name, self._shared = name, shared
        subprocess.run(["git", "init", "-q", folder], check=True)
        self.write({"Dockerfile": DOCKERFILE, "requirements.txt": ""})

    def write(self, files: dict[str, str]) -> None:
        write(self.folder, {path: text.encode() for path, text in files.items()})

    def read(self, *paths: str) -> list[str]:
        return [(self.folder / path).read_text() for path in paths]

    def ignore(self, lines: str) -> None:
        self.write({".gitignore": lines, ".dockerignore": lines})

    def words(self, *words: str) -> tuple[str, ...]:
        """Return the arguments of jobctl that run a job, whose shell line is the last word."""
        *flags, line = words
        return ("run", *FLAGS[self._name], *flags, f"set -e; {line}")

    def run(self, *words: str, code: int = 0) -> Ran:
        return self.jobctl(*self.words(*words), code=code)

    def run_while_editing(self, edits: dict[str, str], *words: str) -> str:
        """Edit files once the job has started, and return what jobctl says."""
        *flags, line = words
        gate = self._shared / f"{self.folder.name}.edited"
        if self._name in ("image", "build"):
            flags += ["-v", f"{self._shared}:{self._shared}"]
        line = f"echo started; until [ -e {gate} ]; do sleep 0.05; done; {line}"
        with self.jobctl.start(*self.words(*flags, line)) as running:
            assert running.stdout.readline() == b"started\n", running.communicate()
            self.write(edits)
            gate.touch()
            said = running.communicate()[1].decode()
        assert running.returncode == 0, said
        return said

    @property
    def job(self) -> dict[str, Any]:
        return self.node.job(self.node.call("GET", "/jobs?limit=1")["items"][0]["id"])


class PrintedWay(Way):
    """Jobs run from a spec that was printed before the folder got its other files."""

    def __init__(self, name: str, node: NodeProcess, folder: Path, shared: Path) -> None:
        super().__init__(name, node, folder, shared)
        saved, self._spec = f"saved-{uuid.uuid4().hex[:8]}", shared / f"{folder.name}.yaml"
        line = 'eval "$LINE"'
        self.jobctl("job", "create", saved, *FLAGS[name], "--set=trigger=manual", line, code=0)
        self._spec.write_text(self.jobctl("get", saved, "--spec", code=0).text)

    def words(self, *words: str) -> tuple[str, ...]:
        *flags, line = words
        flags.append("--set=trigger=null")  # or else `-d` would only save the job again
        return ("run", "-f", str(self._spec), *flags, f"--env=LINE=set -e; {line}")


class CodeScenarios:
    def test_costly_work_keeps_what_it_wrote_beside_its_code(self, way):
        way.write({"data/a": "sent", "config": "sent"})
        ran = way.run(
            COSTLY, "mkdir model .venv; touch .venv/a; echo job >config; cp config model/w"
        )
        job_id = way.job["id"]
        assert "warning" not in ran.err, ran.err
        assert sorted(left(way.node, job_id)["folder"]) == ["config", "model/w"], ran.err
        way.jobctl("job", "download", job_id, "--folder", "--to", "kept", code=0)
        assert way.read("kept/config", "kept/model/w") == ["job\n", "job\n"]

    def test_cheap_work_keeps_its_folder_only_if_it_wrote_there(self, way):
        assert "warning" not in way.run("true").err
        until(lambda: not work_directories(way.node, way.job["id"]))
        ran = way.run("echo job >w")
        assert "warning" not in ran.err and "--folder" not in ran.err
        assert "--folder" in way.jobctl("get", way.job["id"], code=0).err
        way.jobctl("job", "download", way.job["id"], "--folder", "--to", "kept", code=0)
        assert way.read("kept/w") == ["job\n"]

    def test_a_failure_keeps_what_it_wrote(self, way):
        way.run("echo job >log; exit 3", code=3)
        assert kept_files(way.node, way.job["id"])["log"] == b"job\n"

    def test_results_of_a_failed_job_come_back_with_its_exit_code(self, way):
        way.write({"in.txt": "data", ".env": "SECRET=1"})
        script = "ls -A > seen.txt; echo other > in.txt; exit 3"
        ran = way.run("--get", "seen.txt", "--get", "*.png", script, code=3)
        assert way.read("in.txt", "seen.txt") == [
            "data",
            "Dockerfile\nin.txt\nrequirements.txt\nseen.txt\n",
        ]
        assert "left out (may contain credentials" in ran.err
        assert "no artifact matches *.png" in ran.err

    @pytest.mark.parametrize("flags", [(), ("--resumable",)], ids=["plain", "resumable"])
    def test_an_old_file_does_not_pass_for_a_result(self, way, flags):
        way.write({"results/scores": "laptop"})
        ran = way.run(*flags, "--get", "results/", "echo job >scores")
        assert "[unwritten_artifacts]" in ran.err

    @pytest.mark.parametrize("flags", [(), ("--resumable",)], ids=["plain", "resumable"])
    def test_an_empty_output_folder_does_not_pass_for_a_result(self, way, flags):
        (way.folder / "model").mkdir()
        ran = way.run(*flags, "--get", "model/", "test -d model && echo job >modle", code=1)
        assert "no artifact matches model/; the job wrote modle" in ran.err

    def test_a_result_replaces_the_file_that_the_job_started_with(self, way):
        way.write({"results/scores": "laptop"})
        ran = way.run("--get", "results/", "echo job >results/scores")
        assert way.read("results/scores") == ["job\n"]
        assert "warning" not in ran.err, ran.err

    def test_get_keeps_an_edit_that_was_made_while_the_job_ran(self, way):
        way.write({"model/net.py": "layers = 2"})
        edit = {"model/net.py": "layers = 4"}
        said = way.run_while_editing(edit, "--get", "model/", "echo w > model/w.pt")
        assert sorted(file.name for file in (way.folder / "model").iterdir()) == ["net.py", "w.pt"]
        assert "didn't change: model/net.py" in said
        for later in ([], ["--force"]):
            way.jobctl("job", "download", way.job["id"], *later, code=0)
            assert way.read("model/net.py") == ["layers = 4"]
        way.jobctl("job", "download", way.job["id"], "--to", "other", code=0)
        assert way.read("other/model/net.py") == ["layers = 2"]

    def test_force_keeps_edits_on_a_machine_that_does_not_know_the_upload(self, way):
        way.write({"net.py": "sent"})
        way.run("--tasks", "2", "--get", ".", "echo job > w")
        shutil.rmtree(way.node.data.parent / "laptop-home/.cache")
        for folder, more in (("1", ()), (".", ("--task", "0"))):
            paths = [f"{folder}/net.py", f"{folder}/w"]
            way.write(dict.fromkeys(paths, "mine"))
            ran = way.jobctl("job", "download", way.job["id"], "--force", *more, code=0)
            assert way.read(*paths) == ["mine", "job\n"]
            assert "didn't change" in ran.err

    def test_a_folder_that_you_made_has_its_subfolders(self, way):
        way.ignore("out")
        (way.folder / "out/models").mkdir(parents=True)
        for text in "12":
            assert "warning" not in way.run("--get=out/", f"echo {text} >out/models/w").err
            assert way.read("out/models/w") == [f"{text}\n"]

    def test_the_artifacts_of_a_job_do_not_mix_with_an_earlier_download(self, way):
        way.run("--get=model/", "mkdir model; touch model/old")
        way.run("-d", "--get=model/", "rm -rf model; mkdir model; touch model/new")
        later = way.node.ended(way.job["id"])["id"]
        assert way.run("--from-job", later, "ls model").text == "new\n"
