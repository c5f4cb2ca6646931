"""Play a seeded week in a workspace, beside a shell whose one folder lasts for the whole week.

The shell gets each change of the laptop, and runs each command as soon as it is submitted. Every
attempt must print what the shell prints, which includes a checksum of each file. Wherever those
files differ from the laptop's, `OwnFiles` must accept that.
"""

from __future__ import annotations

import re
import shlex
import shutil
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from enum import Enum
from pathlib import Path
from random import Random
from typing import NamedTuple

import click

from tests.cluster.cluster import ClusterNode
from tests.integration.node_process import until
from tests.integration.week.own_files import OwnFiles
from tests.integration.week.project import Project, below, folder_of, outside
from tests.integration.week.shell import Files, Shell, ShellRun, files_in
from tests.support.jobctl import Ran, answering
from tests.unit.files.local_files import write

_CHANGES = (
    *("edit", "undo_edit", "change_data", "delete_data", "rename_package", "tune"),
    *("write_ignored", "edit_download", "delete_download"),
)
_EVERY_WEEK = (
    *("hold", "reboot", "move", "cancel"),
    *("download_older", "stop_sending", "queue_edits", "lose_mark", "fill_disk"),
)
_OTHERS = ("run", "run_without_get", "mistype", "resume")


class Difference(Enum):
    """The rows of the table in the guide to projects, by their first cells."""

    IGNORED = "ignored files stay on your machine"
    GET = "only `--get` comes back"
    DELETED_DOWNLOAD = "deleting a download deletes nothing there"


class Run(NamedTuple):
    id: str
    attempts: list[ShellRun]
    due_codes: set[str]
    codes: set[str]  # that jobctl has printed


class WorkspaceWeek:
    """The first node has the API, and the workspace until it moves. Raises AssertionError."""

    def __init__(
        self, seed: int, top: Path, nodes: Sequence[ClusterNode], jobctl: Callable[..., Ran]
    ) -> None:
        self._random, self._name, self._top = Random(seed), f"nightly-{seed}", top
        self._api, self._nodes, self._jobctl = nodes[0], self._random.sample(nodes, 2), jobctl
        self._remembered, self._waiting = top / "remembered", top / "waiting"
        index = {"UV_FIND_LINKS": f"{top}/wheels", "UV_OFFLINE": "1", "UV_NO_CONFIG": "1"}
        variables = index | {"REMEMBERED": self._remembered, "WAITING": self._waiting}
        self._has_packages = self._random.random() < 0.1  # they cost more than the rest of a week
        if not self._has_packages:  # such weeks share one environment
            del variables["UV_FIND_LINKS"]
        self._flags = [f"--env={key}={value}" for key, value in variables.items()]
        self._project = Project(top / "laptop", top / "wheels", self._random)
        self._laptop, self._shell = self._project.folder, Shell(top / "shell", index)
        self._get = [f"--get={path}" for path in self._project.outputs]
        self._runs: list[Run] = []
        self._count = 0  # makes each label and each edit unique
        self._settings: list[str] = []  # the earlier versions
        self._written: set[str] = set()  # the shell's files whose last writer is a run
        self._downloads: Files = {}  # as they have last arrived
        self._runs_of: dict[str, str] = {}  # the last run that has brought each of those
        self._replaced: set[tuple[str, str]] = set()  # folders and runs, since the last success
        self._due_codes: set[str] = set()  # of the next run
        self._own = OwnFiles()
        self._said = ""  # by the last submission
        self.differences: set[Difference] = set()
        self.diary = [f"habits: {self._project.habits}, ignored: {self._project.ignored}"]

    def play(self) -> None:
        shutil.copy(Path(__file__).with_name("nightly.sh"), self._laptop)
        write(self._laptop, {"tuning.cfg": "untuned", "lib0/layers/dense.py": "pass"})
        write(self._shell.folder, self._project.unignored())
        for folder in self._project.output_folders():
            (self._shell.folder / folder).mkdir()
        self.run("--node", self._nodes[0].name)
        steps = [*_EVERY_WEEK, *self._random.sample(_OTHERS, 2)]
        if self._has_packages:
            steps += ["add_requirement"] * 2
        self._random.shuffle(steps)
        for step in (*steps, "free_space", "run"):
            self._change_something()
            self.diary.append(f"-- {step}")
            getattr(self, step)()
        self._check_artifacts(self._random.choice(self._runs))
        self._jobctl("workspace", "delete", ".", "--all", code=0)

    # -- the owner's changes

    def edit(self) -> None:
        self._settings.append(self._project.files()["settings.sh"])
        self._project.edit()

    def undo_edit(self) -> None:
        if self._settings:
            write(self._laptop, {"settings.sh": self._settings.pop()})

    def change_data(self) -> None:
        write(self._laptop, {f"images/{self._label()}.png": "pixels"})

    def delete_data(self) -> None:
        if len(images := sorted(self._laptop.glob("images/*"))) > 1:
            self._random.choice(images).unlink()

    def rename_package(self) -> None:
        (package,) = self._laptop.glob("lib*")
        package.rename(self._laptop / f"lib{self._label()}")

    def tune(self) -> None:
        write(self._laptop, {"tuning.cfg": f"my tuning {self._label()}"})

    def write_ignored(self) -> None:
        write(self._laptop, {"data/private": self._label()})

    def edit_download(self) -> None:
        paths = [path for path in ("model/last", "results.csv") if path in self._project.files()]
        if paths:
            write(self._laptop, {self._random.choice(paths): f"my-edit-{self._label()}\n"})

    def delete_download(self) -> None:
        files = self._project.files()
        unchanged = {path for path, _ in self._downloads.items() & files.items()}
        choices = set(unchanged)
        for output in self._project.outputs:
            if (inside := below([output], files)) and inside.keys() <= unchanged:
                choices.add(output)
        if choices:
            _remove(self._laptop / self._random.choice(sorted(choices)))

    def _change_something(self) -> None:
        for change in self._random.sample(_CHANGES, self._random.randrange(4)):
            self.diary.append(f"-- {change}")
            with self._also_in_the_shell():
                getattr(self, change)()

    @contextmanager
    def _also_in_the_shell(self) -> Iterator[None]:
        """Repeat the block's changes in the shell, except where a difference says otherwise."""
        before = self._project.files()
        yield
        after = self._project.files()
        edits = dict(after.items() - before.items())
        self._own.you_change(path for path, _ in after.items() ^ before.items())
        if below(self._project.ignored, edits).keys() & self._downloads.keys():
            self._due_codes.add("workspace_lacks_files")
        sent = outside(self._project.ignored, edits)
        if sent != edits:
            self.differences.add(Difference.IGNORED)
        if self._written & sent.keys():
            self._due_codes.add("workspace_files_replaced")
        self._written -= sent.keys()
        write(self._shell.folder, sent)
        for path in before.keys() - after.keys():
            if self._downloads.pop(path, None) is None:
                self._delete_in_the_shell(Path(path))
            else:
                self.differences.add(Difference.DELETED_DOWNLOAD)

    def _delete_in_the_shell(self, path: Path) -> None:
        missing = next(
            part for part in (*reversed(path.parents), path) if not (self._laptop / part).exists()
        )
        _remove(self._shell.folder / missing)

    # -- the steps

    def run(self, *flags: str) -> None:
        before = self._project.files()
        run = self._submit(*self._get, *flags)
        self._check_download(run, before, is_forced=False)
        self._check(run)

    def run_without_get(self) -> None:
        before = self._project.files()
        self._check(self._submit())
        assert self._project.files() == before, "a run without --get has changed the laptop"

    def add_requirement(self) -> None:
        with self._also_in_the_shell():
            self._shell.install(self._project.add_requirement())
        self.run()

    def mistype(self) -> None:
        with self._also_in_the_shell():
            self._project.mistype()
        self.run()
        with self._also_in_the_shell():
            self._project.edit()

    def resume(self) -> None:
        self.run("--resume", self._runs[-1].id)

    def move(self) -> None:
        self._nodes.reverse()
        self._due_codes.add("workspace_path_changed")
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

    def download_older(self) -> None:
        """Evaluate an earlier model. Take the advice, or train on."""
        self.run()
        older = self._runs[-1]
        self.run_without_get()
        self._tell("job", "download", older.id, "model/last", code=0)
        self._own.you_change(["model/last"])
        self._look("workspace_lacks_files")
        if self._random.random() < 0.5:
            self._due_codes.add("workspace_lacks_files")
            self.run()
            return
        outputs = below(["model/last"], older.attempts[-1].end)
        self._own.a_run_writes(outputs)
        self._written |= outputs.keys()
        write(self._shell.folder, outputs)
        self._look("workspace_files_replaced", flags=self._advice("--from-job"))
        self.run()

    def stop_sending(self) -> None:
        """Send ignored labels once, and correct them. Then take the advice, or move them away."""
        ours, theirs = self._laptop / "labels", self._shell.folder / "labels"
        write(ours, {"cat/1": "cat", "cat/2": "cat", "dog/3": "dog"})
        shutil.copytree(ours, theirs)
        self._look(flags=["--send", "labels"])
        self._look()
        write(ours, {"cat/1": "cow", "dog/4": "dog"})
        (ours / "cat/2").rename(ours / "dog/2")
        self._own.you_change(f"labels/{path}" for path in ("cat/1", "cat/2", "dog/2", "dog/4"))
        self._look("workspace_lacks_files")
        if self._random.random() < 0.5:
            shutil.rmtree(theirs)
            shutil.copytree(ours, theirs)
            self._look(flags=self._advice("--send"))
        else:  # the one exception: if the whole path is gone, you rely on the workspace's copy
            shutil.rmtree(ours)
            self._own.a_run_writes(below(["labels/"], files_in(self._shell.folder)))
        self.run()

    def queue_edits(self) -> None:
        with self._interrupting(restarts=False, edits=3) as job_id:
            self._jobctl("cancel", job_id, code=0)

    def lose_mark(self) -> None:
        """Clean the folder of a sent file and of its mark, and return to the workspace."""
        with self._also_in_the_shell():
            write(self._laptop, {"scratch": "untracked"})
        self.run()
        for name in ("scratch", ".jobd-workspace"):
            _remove(self._laptop / name)
        self._own.you_change(["scratch"])
        with self._also_in_the_shell():
            self.edit()
        with answering(True):
            self._look("workspace_keeps_files")
        self._tell(*shlex.split(re.search("`jobctl (workspace .*)`", self._said)[1]), code=0)
        _remove(self._shell.folder / "scratch")
        self.run()

    def free_space(self) -> None:
        """Delete a downloaded checkpoint on the node. From then on, it is a file of your own."""
        self.run()
        checkpoint = max(self._shell.folder.glob("model/checkpoint-*"))
        self._tell("workspace", "delete", ".", f"model/{checkpoint.name}", code=0)
        _remove(checkpoint)
        del self._runs_of[f"model/{checkpoint.name}/weights"]
        self.run()
        assert (self._laptop / "model" / checkpoint.name / "weights").exists()

    def fill_disk(self) -> None:
        """Only the worker has a small disk, and only if the test may mount one."""
        if not any(node.data.is_mount() for node in self._nodes):
            return
        if not self._nodes[0].data.is_mount():
            self.move()
        self.run()
        self._tell("run", "--workspace=.", *self._flags, "--", "cp", "/dev/zero", "endless", code=1)
        until(lambda: "disk_full" in str(self._api.call("GET", "/nodes")))
        self._change_something()
        run = self._submit("--detach")
        why = self._jobctl("job", "why", run.id, code=0).text
        line = re.search(r"`jobctl (workspace delete \w+) PATH`.*? endless \(", why)
        assert line, why
        self._tell(*line[1].split(), "endless", code=0)
        self._check(run)

    # -- running

    def _look(self, *codes: str, flags: Sequence[str] = ()) -> None:
        """Run a command that only reads, and expect these notices."""
        self._due_codes.update(codes)
        self._check(self._submit(*flags, mode="look"))

    def _advice(self, flag: str) -> list[str]:
        """Return the flag with its value, as the last notice has added them to the line."""
        return [flag, re.search(rf"`jobctl run {flag} (\S+)", self._said)[1]]

    @contextmanager
    def _interrupting(self, *, restarts: bool, edits: int = 0) -> Iterator[str]:
        """Yield a training that is halfway, with a few runs queued behind it."""
        runs = [self._submit("--detach", *self._get, mode="wait", restarts=restarts)]
        until(self._waiting.exists)
        self._waiting.unlink()
        until(lambda: "trains on" in self._log(runs[0].id, 1))  # or a power cut could lose that
        for _ in range(edits or self._random.randrange(3)):
            if edits:
                with self._also_in_the_shell():
                    self.edit()
            else:
                self._change_something()
            runs.append(self._submit("--detach", *self._get))
        yield runs[0].id
        for run in runs:
            self._check(run)
        if self._random.random() < 0.7:
            before = self._project.files()
            self._tell("job", "download", runs[-1].id, "--force", code=0)
            self._check_download(runs[-1], before, is_forced=True)

    def _submit(self, *flags: str, mode: str = "", restarts: bool = False) -> Run:
        command = ["sh", "nightly.sh", self._label()]
        commands = [[*command, mode]] if mode else [command]
        if restarts:
            commands.append(command)
        attempts = [self._shell.run_in_place(words) for words in commands]
        words = "--workspace=.", "--name", self._name, *flags, "--", *commands[0]
        yours = self._project.files()
        ran = self._tell("run", *self._flags, *words)
        job_id = self._api.call("GET", "/jobs?limit=1")["items"][0]["id"]
        assert job_id not in [run.id for run in self._runs], f"refused: {ran.err}"
        self._said = click.unstyle(ran.err)
        self._own.you_hear(self._said)
        surprises = self._own.surprises(yours, attempts[0].start)
        assert not surprises, f"no notice has said that {job_id} doesn't get your {surprises}"
        codes = set(re.findall(r"\[(\w+)\]$", self._said, re.MULTILINE))
        self._runs.append(Run(job_id, attempts, self._due_codes, codes))
        self._due_codes = set()
        for attempt in attempts:
            self._written |= attempt.written.keys()
            self._own.a_run_writes(attempt.written)
        return self._runs[-1]

    def _tell(self, *words: str, code: int | None = None) -> Ran:
        ran = self._jobctl(*words, code=code)
        shown = (word for word in words if word not in self._flags)
        self.diary.append(f"$ jobctl {' '.join(shown)}\n{ran.err}")
        return ran

    def _label(self) -> str:
        self._count += 1
        return f"{self._count:02}"

    def _log(self, job_id: str, attempt: int) -> str:
        records = self._api.logs(job_id, attempt=attempt)
        return "".join(record["text"] for record in records if record["stream"] == "stdout")

    # -- the checks

    def _check(self, run: Run) -> None:
        job = self._api.ended(run.id)
        assert job["attempt"] == len(run.attempts), job
        for number, attempt in enumerate(run.attempts, 1):
            printed, expected = self._log(run.id, number), attempt.outcome.output
            unlike = sorted({*printed.splitlines()} ^ {*expected.splitlines()})
            assert printed == expected, f"attempt {number} of {run.id}: {unlike}\n{printed}"
        assert (job["state"] == "succeeded") == run.attempts[-1].outcome.has_succeeded, job
        codes = run.codes | {notice["code"] for notice in job["notices"]}
        assert codes == run.due_codes, f"{run.id} has the notices {codes}, not {run.due_codes}"

    def _check_download(self, run: Run, before: Files, *, is_forced: bool) -> None:
        """The laptop gets the shell's outputs. An edit that no run has seen stays or is kept."""
        end = run.attempts[-1].end
        outputs = below(self._project.outputs, end)
        edits = dict(below(self._project.outputs, before).items() - self._downloads.items())
        unseen = below(self._project.ignored, edits)
        expected = before | outputs
        for path, text in unseen.items():
            if not is_forced and outputs.get(path) == self._downloads.get(path):
                expected[path] = text
            elif path in outputs:
                copies = self._laptop.glob(f".jobd-replaced/*/{path}")
                assert text in map(Path.read_text, copies), f"a download has destroyed your {path}"
        for path in self._rest_of_replaced_runs(run, before, expected):
            copies = self._laptop.glob(f".jobd-replaced/*/{path}")
            assert expected.pop(path) in map(Path.read_text, copies), f"{path} is lost"
            del self._downloads[path]
        unlike = sorted(self._project.files().items() ^ expected.items())
        assert not unlike, f"the laptop has other files than the shell: {unlike}"
        self._own.you_change(path for path, _ in expected.items() ^ before.items())
        self._downloads = {p: text for p, text in self._downloads.items() if p not in outputs}
        self._downloads |= {path: text for path, text in outputs.items() if path in self._written}
        self._runs_of |= dict.fromkeys(outputs.keys() & self._written, run.id)
        if end.items() - outputs.items() - expected.items():
            self.differences.add(Difference.GET)

    def _rest_of_replaced_runs(self, run: Run, before: Files, after: Files) -> list[str]:
        """Return the unedited downloads that the shell has lost, and that a success takes away."""
        changed = (path for path in self._runs_of.keys() & before if before[path] != after[path])
        self._replaced |= {(folder_of(path), self._runs_of[path]) for path in changed}
        if not (last := run.attempts[-1]).outcome.has_succeeded:
            return []
        replaced, self._replaced = self._replaced, set()
        lost = dict(self._downloads.items() & before.items()).keys() - last.end.keys()
        return [path for path in lost if (folder_of(path), self._runs_of.get(path)) in replaced]

    def _check_artifacts(self, run: Run) -> None:
        """Later runs haven't changed the artifacts of an earlier run."""
        if self._api.job(run.id)["spec"].get("artifacts"):
            self._tell("job", "download", run.id, "--to", str(self._top / "earlier"), code=0)
            expected = below(self._project.outputs, run.attempts[-1].end)
            assert files_in(self._top / "earlier") == expected, f"{run.id} has other artifacts"


def _remove(path: Path) -> None:
    if path.is_dir():
        shutil.rmtree(path)
    else:
        path.unlink()
