"""Play a seeded week under JobD, and compare each command with a shell that has the same files.

A job must print and leave exactly what the shell does. An intended difference only changes the
files with which the shell starts, and counts as seen if an untouched shell prints something else.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from enum import Enum
from pathlib import Path
from random import Random
from threading import Event
from typing import NamedTuple

from tests.integration.node_process import NodeProcess, until
from tests.integration.week.project import Project, below, folder_of, outside
from tests.integration.week.shell import Files, Outcome, Shell, ShellRun
from tests.support.jobctl import Ran

_STEPS = ("edit", "mistype", "run", "interrupt", "resume", "change_data", "sweep", "evaluate")
_EVALUATE = ["sh", "-c", "ls model; cat model/last"]


class Difference(Enum):
    """The rows of the reference's table on fresh folders, by their first cells."""

    FRESH_FOLDER = "a new run"
    NEW_PATH = "a remembered path"
    RESULTS = "results"
    RESUME = "`--resume`"
    SWEEP = "`--sweep`"
    FROM_JOB = "`--from-job`"


class Saved(NamedTuple):
    """A job that has saved something, or has resumed such a job."""

    id: str
    folder_id: str  # the job that began its folder
    written: Files
    artifacts: Files


class Week:
    """Another result raises AssertionError. A missing message or copy is added to `findings`."""

    def __init__(self, seed: int, top: Path, node: NodeProcess, jobctl: Callable[..., Ran]) -> None:
        self._random, self._name = Random(seed), f"train-{seed}"
        self._node, self._jobctl = node, jobctl
        self._remembered, self._waiting = top / "remembered", top / "waiting"
        index = {"UV_FIND_LINKS": f"{top}/wheels", "UV_OFFLINE": "1", "UV_NO_CONFIG": "1"}
        variables = index | {"REMEMBERED": self._remembered, "WAITING": self._waiting}
        self._flags = ["--project=.", *(f"--env={key}={value}" for key, value in variables.items())]
        self._project = Project(top / "laptop", top / "wheels", self._random)
        self._shell = Shell(top / "shell", index)
        self._saved: list[Saved] = []
        self._downloads: dict[str, str] = {}  # the job of each path
        self._runs_of: dict[str, str] = {}  # the last job that had it among its artifacts
        self._replaced: set[tuple[str, str]] = set()  # folders and jobs, since the last success
        self._data: Files = {}  # in ./data, which never reaches the laptop
        self._remembering_folder = ""
        self._trainings = 0
        self.differences: set[Difference] = set()
        self.findings: list[str] = []
        self.diary = [f"habits: {self._project.habits}, ignored: {self._project.ignored}"]

    def play(self) -> None:
        steps = [*_STEPS, "add_requirement", "run", *self._random.choices(_STEPS, k=3)]
        self._random.shuffle(steps)
        for step in ("add_requirement", "run", *steps):
            self.diary.append(f"-- {step}")
            getattr(self, step)()

    # -- the steps

    def edit(self) -> None:
        self._project.edit()

    def change_data(self) -> None:
        self._project.change_data()

    def add_requirement(self) -> None:
        self._shell.install(self._project.add_requirement())

    def mistype(self) -> None:
        self._project.mistype()
        self._random.choice([self.run, self.run, self.resume])()
        self._project.edit()

    def run(self) -> None:
        self._train(self._command())

    def interrupt(self) -> None:
        with self._cancelling_when_waiting():
            self._train([*self._command(), "wait"])

    def resume(self) -> None:
        self._train(self._command(), self._saved[-1])

    def sweep(self) -> None:
        *program, label = self._command()
        labels, before = [f"{label}a", f"{label}b"], self._project.files()
        # The jobs run at the same time, so they would race for one remembered path.
        flags = [f"--env=REMEMBERED={self._remembered}{{n}}", f"--sweep=n={','.join(labels)}"]
        ran = self._submit(*self._training_flags(), *flags, "-o", "name", "--", *program, "{n}")
        start, after_loop = self._fresh_start(), before | self._data
        for name, label in zip(ran.text.split(), labels, strict=True):
            job = self._node.ended(name.removeprefix("job/"))
            output = self._jobctl("logs", job["id"]).text
            outcome = Outcome(output, job["state"] == "succeeded")
            command = [*program, label]
            after_loop |= self._compare(command, outcome, after_loop, start, Difference.SWEEP).end
        assert self._project.files() == before, "a sweep has changed the laptop's files"
        self._check_inputs_are_named(ran, start)

    def evaluate(self) -> None:
        job, sent = self._random.choice(self._saved), self._project.unignored()
        ran = self._submit("--from-job", job.id, "--", *_EVALUATE)
        start = outside(list(self._downloads), sent) | job.artifacts
        outcome = Outcome(ran.text, ran.code == 0)
        self._compare(_EVALUATE, outcome, self._project.files(), start, Difference.FROM_JOB)

    # -- running

    def _train(self, command: list[str], resumed: Saved | None = None) -> None:
        before, start = self._project.files(), self._fresh_start()
        folders = self._project.output_folders()
        if resumed:
            start |= resumed.written
            ran = self._submit("--resume", self._name, "--", *command)
            assert resumed.id in ran.err, "the resume doesn't name the newest job that has saved"
        else:
            ran = self._submit("--name", self._name, *self._training_flags(), "--", *command)
            self._check_inputs_are_named(ran, start)
        job_id = self._newest_job()
        folder_id = resumed.folder_id if resumed else job_id
        if self._has_failed_on_old_path(ran, folder_id):
            self._remembered.unlink()
            self._remembering_folder = ""
            self._train(command, resumed and resumed._replace(id=job_id))
            return
        difference = Difference.RESUME if resumed else Difference.FRESH_FOLDER
        outcome = Outcome(ran.text, ran.code == 0)
        expected = self._compare(command, outcome, before | self._data, start, difference, folders)
        artifacts = below(self._project.outputs, expected.end)
        self._check_download(ran, job_id, before, start, artifacts)
        self._data |= below(["data/"], expected.end)
        if written := (resumed.written if resumed else {}) | expected.written:
            self._saved.append(Saved(job_id, folder_id, written, artifacts))
        elif artifacts and not _lines_with(ran, "wrote none of its artifacts"):
            self.findings.append("sent files pass for the artifacts of a job that wrote nothing")

    def _command(self) -> list[str]:
        self._trainings += 1
        return ["sh", "train.sh", f"{self._trainings:02}"]

    def _training_flags(self) -> list[str]:
        volume = ["-v", f"{self._name}:data"] if self._project.has_volume else []
        return ["--resumable", *volume, *(f"--get={path}" for path in self._project.outputs)]

    def _fresh_start(self) -> Files:
        return self._project.unignored() | (self._data if self._project.has_volume else {})

    def _submit(self, *words: str) -> Ran:
        newest = self._newest_job()
        ran = self._jobctl("run", *self._flags, *words)
        self.diary.append(f"$ jobctl run … {' '.join(words)}\n{ran.both}")
        assert self._newest_job() != newest, f"refused: {_lines_with(ran, 'jobctl: ')[-1:]}"
        return ran

    def _newest_job(self) -> str:
        jobs = self._node.call("GET", "/jobs?limit=1")["items"]
        return jobs[0]["id"] if jobs else ""

    @contextmanager
    def _cancelling_when_waiting(self) -> Iterator[None]:
        ended = Event()

        def cancel() -> None:
            until(lambda: ended.is_set() or self._waiting.exists(), 300)
            if self._waiting.exists():
                self._waiting.unlink()
                self._node.call("POST", f"/jobs/{self._newest_job()}/cancel")

        with ThreadPoolExecutor(1) as thread:
            cancelled = thread.submit(cancel)
            try:
                yield
            finally:
                ended.set()
                cancelled.result()

    # -- the checks

    def _compare(
        self,
        command: list[str],
        outcome: Outcome,
        plain: Files,
        start: Files,
        difference: Difference,
        folders: list[str] | None = None,
    ) -> ShellRun:
        """Return the shell's run from the job's intended `start`, and note if `plain` differs."""
        folders = self._project.output_folders() if folders is None else folders
        expected = self._shell.run(command, start, folders)
        assert outcome == expected.outcome, f"{difference.value}: {outcome}, not {expected.outcome}"
        if plain != start and self._shell.run(command, plain, folders).outcome != outcome:
            self.differences.add(difference)
        return expected

    def _has_failed_on_old_path(self, ran: Ran, folder_id: str) -> bool:
        if not self._remembered.exists():
            return False
        self._remembering_folder = self._remembering_folder or folder_id
        if self._remembering_folder == folder_id:
            return False
        if not (ran.code and _lines_with(ran, "ls: ", self._remembered.read_text().strip())):
            return False
        self.differences.add(Difference.NEW_PATH)
        if not _lines_with(ran, "jobctl: ", "earlier run", self._remembering_folder):
            self.findings.append("a failure on an old path has no hint")
        return True

    def _check_inputs_are_named(self, ran: Ran, start: Files) -> None:
        jobs = {job_id for path, job_id in self._downloads.items() if path in start}
        if jobs and not any(_lines_with(ran, "starts with", job_id) for job_id in jobs):
            self.findings.append("a new job silently starts with an earlier download")

    def _check_download(
        self, ran: Ran, job_id: str, before: Files, start: Files, artifacts: Files
    ) -> None:
        changed = (path for path, _ in artifacts.items() - before.items())
        self._replaced |= {self._folder_and_job(path) for path in changed if path in before}
        expected = before | artifacts
        if not ran.code:
            lacking = self._downloads.keys() - artifacts.keys()
            for path in [path for path in lacking if self._folder_and_job(path) in self._replaced]:
                copies = self._project.folder.glob(f".jobd-replaced/*/{path}")
                assert expected.pop(path) in map(Path.read_text, copies), f"{path} is lost"
                del self._downloads[path]
            self._replaced.clear()
        assert self._project.files() == expected, "the laptop has other files"
        for path, _ in artifacts.items() - before.items():
            if path in before and before[path] != start.get(path):
                self.differences.add(Difference.RESULTS)
                self._check_is_set_aside(ran, path, before[path])
            self._downloads[path] = job_id
        self._runs_of |= dict.fromkeys(self._downloads.keys() & artifacts, job_id)

    def _folder_and_job(self, path: str) -> tuple[str, str]:
        return folder_of(path), self._runs_of.get(path, "")

    def _check_is_set_aside(self, ran: Ran, path: str, text: str) -> None:
        lines = _lines_with(ran, path, "previous download" if path in self._downloads else "your")
        places = set(re.findall(r"\.jobd-replaced/[\w-]+", "\n".join(lines)))
        if [(self._project.folder / place / path).read_text() for place in places] != [text]:
            self.findings.append(f"a download silently destroys {path}")


def _lines_with(ran: Ran, *parts: str) -> list[str]:
    return [line for line in ran.err.splitlines() if all(part in line for part in parts)]
