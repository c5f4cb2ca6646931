"""Play a seeded week in a workspace, beside a shell whose one folder lasts for the whole week.

The shell runs each command as soon as it is submitted. `OwnFiles` must accept the files that a job
reads, every attempt must print what the shell prints, and jobctl must ask just where `Twin` doubts.
"""

from __future__ import annotations

import re
import shlex
import shutil
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from enum import Enum
from pathlib import Path
from random import Random
from typing import NamedTuple

import click

from tests.cluster.cluster import ClusterNode
from tests.integration.containers.engines import IMAGE
from tests.integration.node_process import until
from tests.integration.week.own_files import Allowed, surprises
from tests.integration.week.project import Project, below, folder_of
from tests.integration.week.shell import Files, Shell, ShellRun, files_in
from tests.integration.week.twin import Doubt, Twin, remove
from tests.support.jobctl import Ran, answering
from tests.unit.files.local_files import write

_ORDINARY = ("edit", "change_data", "correct_label", "add_label")
_IN_A_QUEUE = (
    *(*_ORDINARY, "undo_edit", "delete_data", "rename_package", "tune", "write_ignored"),
    *("delete_label", "delete_download", "rename_download", "add_to_download"),
)
_CHANGES = (*_IN_A_QUEUE, "edit_download")
_EVERY_WEEK = (
    *("hold", "move", "download_older", "change_on_both_sides", "conflict_in_queue"),
    *("cancel_answer", "download_to", "withhold", "make_room", "lose_mark"),
    *("resume", "resume_without_files"),
)
# The nodes share one engine, whose containers would outlive a power cut.
_WITH_COMMANDS = ("reboot", "cancel", "queue_edits", "fill_disk", "run_without_get", "mistype")
_SIDES = ("mine", "theirs")
_WAYS = ("the printed line", "a flag for each path", "a terminal")
STOPS = {*Doubt, "a resume", "a run's turn", *_SIDES, *_WAYS}  # their reasons, answers and ways
_UNANSWERED = 76
_PICKS = ("pick", "copy", "model/best")  # the places for --to


class Difference(Enum):
    """The rows of the table in the guide to projects, by their first cells."""

    IGNORED = "ignored files stay on your machine"
    GET = "only `--get` comes back"


class Run(NamedTuple):
    id: str
    allowed: Allowed
    attempts: list[ShellRun]
    due_codes: set[str]
    codes: set[str]  # that jobctl has printed


class WorkspaceWeek:
    """The first node has the API, and the workspace until it moves. Raises AssertionError."""

    def __init__(
        self,
        seed: int,
        top: Path,
        nodes: Sequence[ClusterNode],
        jobctl: Callable[..., Ran],
        *,
        has_containers: bool = False,
    ) -> None:
        self._random, self._name, self._top = Random(seed), f"nightly-{seed}", top
        self._api, self._nodes, self._jobctl = nodes[0], self._random.sample(nodes, 2), jobctl
        (outside := top / "outside").mkdir()
        self._remembered, self._waiting = outside / "remembered", outside / "waiting"
        index = {"UV_FIND_LINKS": f"{top}/wheels", "UV_OFFLINE": "1", "UV_NO_CONFIG": "1"}
        variables = index | {"REMEMBERED": self._remembered, "WAITING": self._waiting}
        # Packages cost more than the rest of a week.
        self._has_packages = self._random.random() < 0.1 and not has_containers
        if not self._has_packages:  # such weeks share one environment
            del variables["UV_FIND_LINKS"]
        self._flags = [f"--env={key}={value}" for key, value in variables.items()]
        self._project = Project(top / "laptop", top / "wheels", self._random)
        self._laptop, self._shell = self._project.folder, Shell(top / "shell", index)
        self._twin = Twin(self._project, self._shell)
        self._get = [f"--get={path}" for path in self._project.outputs]
        self._builds = self._random.choice([0.2, 0.5, 1]) if has_containers else None  # their share
        if has_containers:
            self._flags.append(f"--volume={outside}:{outside}")
        self._add_dockerfile()
        self._runs: list[Run] = []
        self._count = 0  # makes each label and each edit unique
        self._settings: list[str] = []  # the earlier versions
        self._halfway: Files | None = None  # the node's files, while a run holds up the others
        self.stops: Counter[Doubt | str] = Counter()
        self.differences: set[Difference] = set()
        self.diary = [f"habits: {self._project.habits}, ignored: {self._project.ignored}"]

    def play(self) -> None:
        self._begin()
        steps = [*_EVERY_WEEK, *(_WITH_COMMANDS if self._builds is None else ())]
        if self._has_packages:
            steps += ["add_requirement"] * 2
        self._random.shuffle(steps)
        for step in (*steps, "free_space", "run"):
            self._change_something(_CHANGES)
            self._do(step)
        self._jobctl("workspace", "delete", ".", "--all", code=0)

    def play_ordinary_days(self, days: int) -> None:
        self._begin()
        for _ in range(days):
            self._change_something(_ORDINARY, least=1)
            self._do(self._random.choice(["run", "run", "run_without_get", "queue_for_the_night"]))
        self._jobctl("workspace", "delete", ".", "--all", code=0)

    def _begin(self) -> None:
        shutil.copy(Path(__file__).with_name("nightly.sh"), self._laptop)
        write(self._laptop, {"tuning.cfg": "untuned", "lib0/layers/dense.py": "pass"})
        write(self._laptop, {"labels/cat/1": "cat", "labels/cat/2": "cat", "labels/dog/3": "dog"})
        self._shell.folder.mkdir()
        for folder in self._project.output_folders():
            (self._shell.folder / folder).mkdir()
        self._twin.send("labels/")
        self.run("--node", self._nodes[0].name, "--send", "labels")

    def _add_dockerfile(self, *withheld: str) -> None:
        """The build copies the whole folder, except for the files that the project never gets."""
        private = filter(self._project.is_ignored, ["data/", "pick/", "model/best/", "results.csv"])
        dockerfile = f"FROM {IMAGE}\nWORKDIR /app\nCOPY . .\n"
        rules = "\n".join((*private, *withheld))
        write(self._laptop, {"Dockerfile": dockerfile, ".dockerignore": rules})

    def _do(self, step: str) -> None:
        self.diary.append(f"-- {step}")
        getattr(self, step)()

    # -- the owner's changes

    def _change_something(self, changes: Sequence[str], least: int = 0) -> None:
        for change in self._random.sample(changes, self._random.randint(least, 3)):
            self._do(change)

    def edit(self) -> None:
        self._settings.append(self._project.files()["settings.sh"])
        self._project.edit()

    def undo_edit(self) -> None:
        if self._settings:
            write(self._laptop, {"settings.sh": self._settings.pop()})

    def change_data(self) -> None:
        write(self._laptop, {f"images/{self._label()}.png": "pixels"})

    def delete_data(self) -> None:
        self._delete_one_of("images/")

    def rename_package(self) -> None:
        (package,) = self._laptop.glob("lib*")
        package.rename(self._laptop / f"lib{self._label()}")

    def tune(self) -> None:
        write(self._laptop, {"tuning.cfg": f"my tuning {self._label()}"})

    def write_ignored(self) -> None:
        write(self._laptop, {"data/private": self._label()})

    def correct_label(self) -> None:
        self._rewrite_one_of(sorted(below(["labels/"], self._project.files())))

    def add_label(self) -> None:
        write(self._laptop, {f"labels/dog/{self._label()}": "dog"})

    def delete_label(self) -> None:
        self._delete_one_of("labels/")

    def edit_download(self) -> None:
        self._rewrite_one_of(sorted({"model/last", "results.csv"} & {*self._twin.downloads()}))

    def add_to_download(self) -> None:
        write(self._laptop, {f"model/notes-{self._label()}": "mine"})

    def delete_download(self) -> None:
        if path := self._a_download():
            remove(path)

    def rename_download(self) -> None:
        if path := self._a_download():
            _prune(path.rename(path.with_name(f"old-{self._label()}")))

    def _a_download(self) -> Path | None:
        """Choose a downloaded file, or one of its folders that no training needs."""
        files = map(Path, self._twin.downloads())
        paths = {path for file in files for path in (file, *file.parents[:-1])}
        if "needs-folder" in self._project.habits:
            paths.discard(Path("model"))
        return self._laptop / self._random.choice(sorted(paths)) if paths else None

    def _rewrite_one_of(self, paths: Sequence[str]) -> None:
        if paths:
            write(self._laptop, {self._random.choice(paths): f"my-edit-{self._label()}\n"})

    def _delete_one_of(self, folder: str) -> None:
        if len(paths := sorted(below([folder], self._project.files()))) > 1:
            (self._laptop / self._random.choice(paths)).unlink()

    # -- the steps

    def run(self, *flags: str) -> None:
        before = self._project.files()
        run = self._submit(*self._get, *flags)
        self._check(run)
        self._check_download(run, before)

    def run_without_get(self) -> None:
        before = self._project.files()
        self._check(self._submit())
        assert self._project.files() == before, "a run without --get has changed the laptop"

    def queue_for_the_night(self) -> None:
        first = self._submit("--detach", *self._get)
        self.edit()
        second = self._submit("--detach", *self._get)
        self._check(first)
        self._check(second)
        self._download(second)

    def add_requirement(self) -> None:
        self._shell.install(self._project.add_requirement())
        self.run()

    def mistype(self) -> None:
        self._project.mistype()
        self._check(self._submit())
        self._project.edit()

    def resume(self) -> None:
        self.run("--resume", self._runs[-1].id)

    def resume_without_files(self) -> None:
        """A resume that names no files asks about your edit. The next run brings it in any case."""
        self._look()
        self.edit()
        self._twin.notice_changes()
        command = ["sh", "nightly.sh", self._label(), "look"]
        lines = self._refusal(["--resume", self._runs[-1].id, "--", *command], ["settings.sh"])
        side = self._random.choice(_SIDES)
        self.stops.update(["a resume", side])
        if side == "mine":
            self._twin.receive({})
        else:
            self._twin.choose_theirs(["settings.sh"])
        self._check(self._note_run(*self._start(lines[side]), self._twin.allowed(), [command]))

    def move(self) -> None:
        self._nodes.reverse()
        if self._builds is None:
            self._twin.due_codes.add("workspace_path_changed")
            self._remembered.unlink(missing_ok=True)  # as that notice advises
            self._shell.change_machine()
        self.run("--node", self._nodes[0].name)

    def cancel(self) -> None:
        with self._interrupting(restarts=False) as job_id:
            self._jobctl("cancel", job_id, code=0)

    def hold(self) -> None:
        with self._interrupting(restarts=True) as job_id:
            self._jobctl("job", "hold", job_id, code=0)
            until(lambda: self._api.job(job_id)["state"] == "pending")
            self._jobctl("job", "release", job_id, code=0)

    def reboot(self) -> None:
        with self._interrupting(restarts=True):
            self._nodes[0].lose_power()
            self._nodes[0].start()

    def queue_edits(self) -> None:
        with self._blocking() as runs:
            for _ in range(3):
                self.edit()
                runs.append(self._submit("--detach"))

    def download_older(self) -> None:
        """Evaluate an earlier model, whether or not you have downloaded the later one."""
        self.run()
        older = self._runs[-1]
        self._random.choice([self.run, self.run_without_get])()
        self._tell("job", "download", older.id, "model/last", code=0)
        self._twin.download_older(older.id, {"model/last": older.attempts[-1].end["model/last"]})
        self._look()

    def change_on_both_sides(self) -> None:
        self.run()
        self.run_without_get()
        self.edit_download()
        self._look()

    def conflict_in_queue(self) -> None:
        """Edit a download that a queued run has yet to change. An answer beforehand is optional."""
        self.run()
        side = self._random.choice([*_SIDES, "", ""])
        with self._blocking() as runs:
            runs.append(self._submit("--detach"))
            self.edit()
            self._rewrite_one_of(["model/last"])
            if side:
                runs.append(self._submit("--detach", mode="look", side=side))
                return
            job_id, _ = self._start(self._words("--detach", "--", "touch", "started"))
        job = self._api.ended(job_id)
        assert job["state"] == "failed", job
        assert all(word in job["detail"] for word in ("model/last", "--use mine", "--use theirs"))
        there = self._fetched(job_id, "--folder")
        assert there == self._twin.files, "a run has changed files before it failed"
        self.stops["a run's turn"] += 1
        self._look()

    def cancel_answer(self) -> None:
        """An answer holds although its run never starts."""
        self.run()
        with self._blocking():
            self._random.choice([self.delete_download, self.rename_download])()
            self.add_label()
            job_id, *_ = self._hand_in(self._words("--detach", "--", "touch", "started"))
            self._jobctl("cancel", job_id, code=0)
        self._look()

    def download_to(self) -> None:
        """Look at any earlier run's artifacts, which later runs can't have changed."""
        self.run()
        run = self._random.choice([it for it in self._runs if self._has_artifacts(it)])
        place = self._random.choice(_PICKS)
        self._tell("job", "download", run.id, "--to", place, code=0)
        assert files_in(self._laptop / place) == below(self._project.outputs, run.attempts[-1].end)
        _prune(self._laptop / place)
        self._twin.download_to(place)
        self._look()
        remove(self._laptop / place)

    def withhold(self) -> None:
        """Change the labels while `.jobdignore` has them, and then send them again."""
        self._look()
        write(self._laptop, {".jobdignore": "labels/"})
        self._add_dockerfile("labels/")  # a build follows only its own rules
        self._twin.withhold("labels/")
        self.correct_label()
        self.add_label()
        self._look()
        remove(self._laptop / ".jobdignore")
        self._add_dockerfile()
        self._twin.withhold()
        self._look("--send", "labels")

    def make_room(self) -> None:
        """Delete all the labels that you have sent, and begin new ones."""
        remove(self._laptop / "labels")
        self._look()
        self.add_label()
        write(self._laptop, {"labels/cat/1": f"cat {self._label()}"})
        self._look()

    def lose_mark(self) -> None:
        """Clean the folder of a sent file and of its mark, and return to the workspace."""
        write(self._laptop, {"scratch": f"untracked {self._label()}"})
        self._look()
        for name in ("scratch", ".jobd-workspace"):
            remove(self._laptop / name)
        self.edit()
        self.correct_label()
        side = self._random.choice(_SIDES)
        with answering(True, side):
            self._check(self._submit(mode="look", typed={"scratch": side}))

    def free_space(self) -> None:
        """Delete a downloaded checkpoint on the node. Your download stays."""
        self.run()
        checkpoint = f"model/{max(self._shell.folder.glob('model/checkpoint-*')).name}"
        self._tell("workspace", "delete", ".", checkpoint, code=0)
        self._twin.delete_there(checkpoint)
        self.run()
        assert (self._laptop / checkpoint / "weights").exists()

    def fill_disk(self) -> None:
        """Only the worker has a small disk, and only if the test may mount one.

        A full disk loses its environments, so unpinned packages would come back in newer versions.
        """
        if self._has_packages or not any(node.data.is_mount() for node in self._nodes):
            return
        if not self._nodes[0].data.is_mount():
            self.move()
        self._look()
        self._tell("run", "--workspace=.", *self._flags, "--", "cp", "/dev/zero", "endless", code=1)
        until(lambda: "disk_full" in str(self._api.call("GET", "/nodes")))
        self._change_something(_CHANGES)
        run = self._submit("--detach")
        why = self._jobctl("job", "why", run.id, code=0).text
        line = re.search(r"`jobctl (workspace delete \w+) PATH`.*? endless \(", why)
        assert line, why
        self._tell(*line[1].split(), "endless", code=0)
        self._check(run)

    # -- running

    def _look(self, *flags: str) -> None:
        """Run a command that only reads."""
        self._check(self._submit(*flags, mode="look"))

    @contextmanager
    def _interrupting(self, *, restarts: bool) -> Iterator[str]:
        """Yield a training that is halfway, with a few runs queued behind it."""
        runs = [self._wait_halfway(*self._get, mode="wait", restarts=restarts)]
        for _ in range(self._random.randrange(3)):
            self._change_something(_IN_A_QUEUE)
            runs.append(self._submit("--detach", *self._get))
        yield runs[0].id
        self._check_queue(runs)
        if self._random.random() < 0.7:
            self._download(runs[-1], "--force")

    @contextmanager
    def _blocking(self) -> Iterator[list[Run]]:
        """Yield a list for the runs that you queue behind a command that only waits."""
        runs = [self._wait_halfway(mode="block")]
        yield runs
        self._jobctl("cancel", runs[0].id, code=0)
        self._check_queue(runs)

    def _wait_halfway(self, *flags: str, mode: str, restarts: bool = False) -> Run:
        run = self._submit("--detach", *flags, mode=mode, restarts=restarts)
        until(self._waiting.exists)
        self._waiting.unlink()
        self._check_files(run.id, run.allowed)
        printed = run.attempts[0].outcome.output.count("\n")
        until(lambda: self._log(run.id, 1).count("\n") >= printed)  # a power cut could lose lines
        self._halfway = run.attempts[0].end
        return run

    def _submit(
        self,
        *flags: str,
        mode: str = "",
        restarts: bool = False,
        side: str = "",
        typed: Mapping[str, str] = {},
    ) -> Run:
        """Pass `--use` with a `side` unasked, or expect the answers that are `typed` already."""
        command = ["sh", "nightly.sh", self._label()]
        commands = [[*command, mode]] if mode else [command]
        if restarts:
            commands.append(command)
            flags = (*flags, "--resumable")
        if side:
            typed = dict.fromkeys(self._twin.doubts(), side)
            flags = (*flags, *(f"--use={side}:{path}" for path in typed))
        words = self._words(*flags, "--", *commands[0])
        return self._note_run(*self._hand_in(words, typed), commands)

    def _note_run(self, job_id: str, ran: Ran, allowed: Allowed, commands: list[list[str]]) -> Run:
        """Run a job's attempts in the shell."""
        codes = set(re.findall(r"\[(\w+)\]$", click.unstyle(ran.err), re.MULTILINE))
        attempts = [self._twin.run(words) for words in commands]
        self._runs.append(Run(job_id, allowed, attempts, self._twin.due_codes, codes))
        self._twin.due_codes = set()
        if below(["data/"], self._project.files()).keys() - attempts[0].start.keys():
            self.differences.add(Difference.IGNORED)
        return self._runs[-1]

    def _words(self, *words: str) -> list[str]:
        kind = []
        if self._builds is not None:
            is_built = self._random.random() < self._builds
            kind = ["--build=."] if is_built else [f"--image={IMAGE}", "-w", "/app"]
        return [*self._flags, "--workspace=.", "--name", self._name, *kind, *words]

    def _hand_in(self, words: list[str], sides: Mapping[str, str] = {}) -> tuple[str, Ran, Allowed]:
        """Submit a run, and answer the questions that are due. The twin gets the same changes."""
        doubts = self._twin.doubts(self._halfway)
        self._twin.notice_changes()
        sides, keys = dict(sides), []
        if doubts:
            lines = self._refusal(words, doubts)
            way = self._random.choice(_WAYS)
            prompts = sorted({(doubt, folder_of(path)) for path, doubt in doubts.items()})
            chosen = {prompt: self._random.choice(_SIDES) for prompt in prompts}
            if way == "the printed line":
                chosen = dict.fromkeys(prompts, chosen[prompts[0]])
                words = lines[chosen[prompts[0]]]
            sides = {path: chosen[doubt, folder_of(path)] for path, doubt in doubts.items()}
            if way == "a flag for each path":
                words = [*(f"--use={side}:{path}" for path, side in sides.items()), *words]
            keys = list(chosen.values()) if way == "a terminal" else []
            self.stops.update([way, *doubts.values(), *sides.values()])
            self.diary.append(f"you answer {sides} with {way}")
        self._twin.receive(sides)
        allowed = self._twin.allowed()
        with answering(*keys) if keys else nullcontext():
            return *self._start(words), allowed

    def _refusal(self, words: list[str], doubts: Collection[str]) -> dict[str, list[str]]:
        """Return the words of the line that a refusal prints for each answer."""
        newest, allowed = self._newest_job(), self._twin.allowed()
        ran = self._tell("run", *words)
        if (job_id := self._newest_job()) != newest and self._halfway is None:
            self._check_files(job_id, allowed)
        assert (ran.code, job_id) == (_UNANSWERED, newest), f"no question about {doubts}"
        assert all(path in ran.err.partition("\n  To ")[0] for path in doubts), doubts
        lines = re.findall(r"^  To .*`jobctl run (--use (\w+) .*)`\.$", ran.err, re.MULTILINE)
        assert tuple(side for _, side in lines) == _SIDES
        return {side: shlex.split(line) for line, side in lines}

    def _start(self, words: list[str]) -> tuple[str, Ran]:
        newest = self._newest_job()
        ran = self._tell("run", *words)
        job_id = self._newest_job()
        assert job_id != newest, f"refused: {ran.err}"
        return job_id, ran

    def _download(self, run: Run, *flags: str) -> None:
        before = self._project.files()
        self._tell("job", "download", run.id, *flags, code=0)
        self._check_download(run, before)

    def _fetched(self, job_id: str, *flags: str) -> Files:
        place = self._top / f"fetched-{self._label()}"
        self._tell("job", "download", job_id, *flags, "--to", str(place), code=0)
        return files_in(place)

    def _tell(self, *words: str, code: int | None = None) -> Ran:
        ran = self._jobctl(*words, code=code)
        shown = (word for word in words if word not in self._flags)
        self.diary.append(f"$ jobctl {' '.join(shown)}\n{ran.err}")
        return ran

    def _label(self) -> str:
        self._count += 1
        return f"{self._count:03}"

    def _newest_job(self) -> str:
        return "".join(job["id"] for job in self._api.call("GET", "/jobs?limit=1")["items"])

    def _has_artifacts(self, run: Run) -> bool:
        return bool(self._api.job(run.id)["spec"].get("artifacts"))

    def _log(self, job_id: str, attempt: int) -> str:
        records = self._api.logs(job_id, attempt=attempt)
        return "".join(record["text"] for record in records if record["stream"] == "stdout")

    # -- the checks

    def _check_queue(self, runs: Sequence[Run]) -> None:
        self._halfway = None
        for run in runs:
            self._check(run)

    def _check(self, run: Run) -> None:
        job = self._api.ended(run.id)
        assert job["attempt"] == len(run.attempts), job
        self._check_files(run.id, run.allowed)
        for number, attempt in enumerate(run.attempts, 1):
            printed, expected = self._log(run.id, number), attempt.outcome.output
            unlike = sorted({*printed.splitlines()} ^ {*expected.splitlines()})
            assert printed == expected, f"attempt {number} of {run.id}: {unlike}\n{printed}"
        assert (job["state"] == "succeeded") == run.attempts[-1].outcome.has_succeeded, job
        codes = run.codes | {notice["code"] for notice in job["notices"]}
        assert codes == run.due_codes, f"{run.id} has the notices {codes}, not {run.due_codes}"

    def _check_files(self, job_id: str, allowed: Allowed) -> None:
        until(lambda: "./train.sh" in self._log(job_id, 1))
        found = surprises(allowed, self._log(job_id, 1))
        assert not found, f"{job_id} breaks the rule of your own files: it {', '.join(found)}"

    def _check_download(self, run: Run, before: Files) -> None:
        self._twin.check_download(run.id, last := run.attempts[-1], before)
        if last.end.items() - self._project.files().items():
            self.differences.add(Difference.GET)


def _prune(top: Path) -> None:
    """Delete the empty folders in a new path, because the twin copies only files."""
    for folder in sorted(top.glob("**/"), reverse=True):
        if not any(folder.iterdir()):
            folder.rmdir()
