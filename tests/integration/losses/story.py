"""A user's seeded habits. After each step, the story looks for every file and asks the oracle."""

import io
import itertools
import os
import random
import shlex
import tarfile
import time
from collections.abc import Sequence
from contextlib import suppress
from fnmatch import fnmatch
from functools import partial
from math import inf
from pathlib import Path
from posixpath import dirname
from typing import NamedTuple
from unittest.mock import patch

from actors.core.spec.job_types import JOB_TYPES
from tests.integration.faults.full_disk import fill, fill_to
from tests.integration.job_files.conftest import fetch
from tests.integration.losses import programs
from tests.integration.losses.oracle import DAY, LAPTOP, WORKSPACE, Job, Oracle
from tests.integration.node_process import until

_NOTES = "src/notes.txt"  # a file of the user's, which jobs may change
_PATHS = ("model.pt", "out/model.pt", "out/part-#", "runs/#/model.pt", "models/tuned/weights")
_PATHS += ("src/plot-#.png", _NOTES, ".state/#", "_build/#")
# The paths that each kind of job may write. # becomes a new number.
KINDS = {
    "command": _PATHS,
    "workspace": _PATHS,
    "container": (*_PATHS, "/tmp/out/model.pt", "/output/model.pt"),
    "volume": ("/volume/result", "/volume/result-#", "model.pt"),
    "script": _PATHS,
    "function": _PATHS,
    "worker": _PATHS,
    "js": ("output",),
    "wasm": ("model.pt", "src/plot-#.png", _NOTES),
}
_COSTS = ("--gpu=1", "--checkpoint", "--resumable")
_KEEPS = (([], inf), ([], inf), ([], inf), (["3d"], 3 * DAY), (["--undo"], 0))
_UNANSWERED = 76
_SETTLING_S = 1  # a node needs a moment to delete what it shouldn't
_PATIENCE_S = 4  # and to show a folder that it has kept


class Habit(NamedTuple):
    """A command line that the user may repeat."""

    kind: str
    is_costly: bool
    paths: Sequence[str]
    wanted: Sequence[str]
    flags: Sequence[str] = ()
    definition: str = ""
    chosen_days: float = inf


class Story:
    def __init__(self, seed, machines, calendar, jobctl):
        self._random = random.Random(seed)
        self._machines, self._calendar, self._jobctl = machines, calendar, jobctl
        self._node = machines[0].node
        self._oracle = Oracle()
        self._numbers = itertools.count()
        self._local, self._remote = {}, {}  # the files of the laptop and the workspace, by path
        self._written = set()  # by jobs
        self._types = set()  # of the jobs that have run
        self.diary, self.losses = [], []
        self._seen_lines = 0  # the length of the diary at the last look

    def play(self):
        """Run every kind of job twice, and do the chores in between."""
        chores = [self.download, self.wait, self.fill_disks] * 3
        chores += [self.delete_jobs, self.delete_in_workspace, self.keep, self.change_file] * 3
        chores += [self.prune, self.delete_definition, self.fill_laptop, self.collect]
        steps = [partial(self.run, kind) for kind in [*KINDS, *KINDS]] + chores
        self._random.shuffle(steps)
        self._write(_NOTES)
        for step in [partial(self.run, "workspace"), *steps, partial(self.wait, 15)]:
            step()
            self._look()
        assert self._types == JOB_TYPES.keys(), "each job type needs an entry in KINDS"

    # -- Runs and downloads

    def run(self, kind):
        """Run a job, or a few similar ones."""
        is_costly = kind == "workspace" or (kind != "js" and self._chance(0.5))
        flags = []
        if kind not in ("workspace", "js"):
            flags.append(self._random.choice(["--send=src", "--send=."]))
        if is_costly and kind not in ("workspace", "wasm"):
            flags.append("--gpu=1" if kind == "worker" else self._random.choice(_COSTS))
        paths = self._some(KINDS[kind], 2, 2 if kind == "wasm" else 5)
        if kind == "command" and "--checkpoint" in flags:
            paths.append("$JOBD_CHECKPOINT/state")
        wanted = [] if kind in ("js", "worker") else self._wanted(paths)
        definition = f"saved-{kind}" if kind != "workspace" and self._chance(0.3) else ""
        if not definition and self._chance(0.25):
            flags.append("--detach")
        habit = Habit(kind, is_costly, paths, wanted, flags, definition)
        if wanted and self._chance(0.15):
            habit = habit._replace(chosen_days=2)
        if kind == "worker":
            self._call(habit)
            return
        for _ in range(self._random.randint(1, 3) if definition else 1):
            self._run(habit, fails=self._chance(0.25))
            self._look()

    def _call(self, habit):
        """Make a few calls, and let their worker end. Until then, its folder is out of reach."""
        earlier, before = None, {}
        for _ in range(self._random.randint(1, 3)):
            job, files = self._run(habit, fails=self._chance(0.25))
            self._oracle.release(earlier, [before[path] for path in files if path in before])
            earlier, before = job, files
        self._pass(1)

    def _wanted(self, paths):
        """Choose what to get: nothing, files, folders, patterns, or a misspelled name."""
        wanted = set()
        for path in self._some([path for path in paths if path[0] not in "/$"], 0, 2):
            folder, slash, _ = path.partition("/")
            names = [path.replace("#", "*"), folder + slash, folder + slash]
            wanted.add("modle.pt" if self._chance(0.1) else self._random.choice(names))
        return sorted(wanted)

    def collect(self):
        """Download a series of results into one folder, and free the node's space after each."""
        kind = self._random.choice(["workspace", "workspace", "command"])
        paths = self._random.choice([["runs/#/model.pt"], ["out/model.pt", "out/part-#"]])
        folder = paths[0].partition("/")[0]
        for days in (0, 0, 0, 0, 15, 0):
            job, _ = self._run(Habit(kind, kind == "workspace", paths, [f"{folder}/"]), fails=False)
            self._look()
            if job.is_in_workspace:
                self._delete_paths([folder])
            else:
                self._delete_jobs([job])
            self._look()
            if days:
                self.wait(days)

    def _run(self, habit, fails):
        number = next(self._numbers)
        words = {path.replace("#", str(number)): self._word() for path in habit.paths}
        flags = [f"--label=run={number}", "--node=pc", *habit.flags]
        flags += [f"--get={path}" for path in habit.wanted]
        if habit.chosen_days < inf:
            flags.append(f"--set=artifacts.keep={habit.chosen_days}d")
        flags += programs.words_of(habit.kind, words, fails, habit.is_costly)
        if habit.definition:
            self._type("job", "create", habit.definition, "--adopt", "--set=trigger=manual", *flags)
            self._type("start", habit.definition)
            self._oracle.definitions.add(habit.definition)
        else:
            self._submit(flags)
        (record,) = until(lambda: self._node.call("GET", f"/jobs?label=run%3D{number}")["items"])
        self._types.add(record["type"])
        has_succeeded = self._node.ended(record["id"])["state"] == "succeeded"
        until(lambda: programs.DONE in str(self._node.logs(record["id"])))
        job = Job(record["id"], self._oracle.now, habit.is_costly, has_succeeded, habit.definition)
        job.is_in_workspace, job.chosen_age = habit.kind == "workspace", habit.chosen_days * DAY
        job.has_checkpoint = "--checkpoint" in flags
        self._oracle.jobs.append(job)
        files = {path: programs.contents(habit.kind, word) for path, word in words.items()}
        for path, file in files.items():
            self._note_written(job, habit.kind, path, file, habit.wanted)
        return job, files

    def _submit(self, flags):
        """Answer at random if the workspace asks whose files the run should get."""
        if self._type("run", *flags).code == _UNANSWERED:
            self._type("run", f"--use={self._random.choice(['mine', 'theirs'])}", *flags)

    def _note_written(self, job, kind, path, file, wanted):
        if kind == "js" and not job.has_succeeded:
            return  # it has returned nothing
        self._written.add(file)
        place = WORKSPACE if job.is_in_workspace else job
        self._oracle.add(file, place, f"{path}, which the {kind} {job.id} wrote")
        if kind == "js":
            job.outputs.add(file)
        if any(fnmatch(path, f"{name}*") for name in [*wanted, "/volume/"]):
            job.artifacts.add(file)
        elif path.startswith("/") and not job.is_costly:
            self._oracle.release(job, [file])  # as with `docker run --rm`
        if job.is_in_workspace:
            self._oracle.release(WORKSPACE, _at(self._remote, path))

    def download(self):
        for job in self._some(self._jobs_with_files(), 1, 2):
            flags = self._random.choice([[], [], ["--force"], ["--folder"]])
            self._type("job", "download", job.id, *flags)
            self._look()

    def _jobs_with_files(self):
        return [job for job in self._oracle.jobs if self._oracle.places.get(job)]

    # -- Deletions

    def delete_jobs(self):
        """Delete no job, one or several, and often a kept job among them."""
        kept = self._kept_jobs()
        others = [job for job in self._oracle.jobs if job not in kept]
        self._delete_jobs(self._some(others, 0, 2) + self._some(kept, 1, 1))

    def _kept_jobs(self):
        return [job for job in self._jobs_with_files() if self._oracle.now < job.kept_until]

    def _delete_jobs(self, jobs):
        self._type("job", "delete", *(job.id for job in jobs))
        for job in jobs:
            if self._oracle.now >= job.kept_until:  # it takes more than its id to name a kept job
                self._oracle.release(job, self._oracle.files)

    def delete_in_workspace(self):
        """Pipe an empty list into the command, and then delete some paths or everything."""
        self._delete_paths([])
        self._look()
        if self._chance(0.15):
            self._type("workspace", "delete", ".", "--all")
            self._oracle.release(WORKSPACE, self._oracle.files)
            return
        results = [path for path, file in self._remote.items() if file in self._written]
        folders = {dirname(path) for path in results} - {"", "src"}
        self._delete_paths(self._some(results + sorted(folders), 1, 2))

    def _delete_paths(self, paths):
        self._type("workspace", "delete", ".", *paths, *(["--yes"] if self._chance(0.5) else []))
        for path in paths:
            self._oracle.release(WORKSPACE, _at(self._remote, path))

    def delete_definition(self):
        names = self._some(sorted(self._oracle.definitions), 0, 1)
        self._type("delete", *names)
        self._oracle.definitions -= set(names)

    def prune(self):
        """Free space on each node, and try the same with the folders of kept jobs."""
        for machine in self._machines:
            self._type("node", "prune", machine.name)
        for job in self._kept_jobs():
            self._type("node", "prune", "pc", f"--folder={job.id}", f"--checkpoint={job.id}")

    def keep(self):
        for job in self._some(self._jobs_with_files()[-3:], 1, 1):
            words, hours = self._random.choice(_KEEPS)
            if self._type("job", "keep", job.id, *words).code == 0:
                job.kept_until = self._oracle.now + hours

    def change_file(self):
        """Edit or delete a file on the laptop."""
        paths = [path for path, file in self._local.items() if file in self._oracle.files]
        for path in self._some(paths, 1, 1):
            self._oracle.release(LAPTOP, [file := self._local[path]])
            is_edit = path == _NOTES or self._chance(0.5)
            if is_edit or file not in self._written:
                self._oracle.release(WORKSPACE, [file])  # in a shell, both are one file
            if is_edit:
                self._write(path)
            else:
                self.diary.append(f"rm {path}")
                Path(path).unlink()

    def _write(self, path):
        self.diary.append(f"edit {path}")
        Path(path).write_bytes(file := programs.contents("own", self._word()))
        self._local[path] = file
        self._oracle.add(file, LAPTOP, f"the user's {path}")

    # -- Time and space

    def wait(self, days=None):
        self._pass((days or self._random.choice([1, 2, 3, 8, 15])) * DAY)
        time.sleep(_SETTLING_S)

    def fill_disks(self):
        """Let a game fill the nodes' disks for two hours.

        A node deletes most results only if that ends a shortage, so the first two levels are just
        beyond those at which a disk is low and short.
        """
        percent = self._random.choice([85.05, 85.2, 94.05, 94.2, 100])
        self.diary.append(f"the disks are {percent}% full")
        disks = [machine.node.data for machine in self._machines]
        fillers = [fill(disk) if percent == 100 else fill_to(disk, percent) for disk in disks]
        self._oracle.is_disk_low = True
        self._pass(2)
        time.sleep(_SETTLING_S)
        for filler in fillers:
            filler.unlink()
        self._pass(1)
        until(lambda: "disk_" not in str([node["conditions"] for node in self._nodes()]))
        self._look()
        self._oracle.is_disk_low = False

    def fill_laptop(self):
        self.diary.append("the laptop's disk is low from now on")
        fill_to(Path.cwd().parent, 90)

    def _pass(self, hours):
        self._oracle.now += hours
        self.diary.append(f"{hours} hours pass, and it is hour {self._oracle.now}")
        self._calendar.jump(0, 12 + self._oracle.now)
        until(lambda: all(node["state"] == "up" for node in self._nodes()))

    def _nodes(self):
        return self._node.call("GET", "/nodes")["items"]

    # -- Looking for the files

    def _look(self):
        if self._seen_lines == len(self.diary):
            return
        self._look_at_laptop()
        deadline = time.monotonic() + _PATIENCE_S
        while losses := self._oracle.losses(found := self._found()):
            if time.monotonic() > deadline:
                break
            time.sleep(0.2)
        self._oracle.accept(found)
        self.diary += [f"LOSS: {loss}" for loss in losses]
        self.losses += losses
        self._seen_lines = len(self.diary)

    def _look_at_laptop(self):
        before, self._local = self._local, _files_in(Path())
        for path, file in self._local.items():
            if (old := before.get(path, file)) != file and file in self._written:
                self._oracle.release(LAPTOP, [old])  # `scp` would have overwritten it too
                if old not in self._written:
                    self._oracle.release(WORKSPACE, [old])  # in a shell, both are one file

    def _found(self):
        found = {LAPTOP: set(self._local.values())}
        for job in self._oracle.jobs:
            if self._oracle.places.get(job) or job.ended >= self._oracle.now - 1:
                found[job] = self._files_of(job)
        # Only a job's id leads to a workspace's files, and the user may have deleted all its jobs.
        folders = self._machines[-1].node.data.glob("work/workspace-*/files")
        self._remote = {path: file for each in folders for path, file in _files_in(each).items()}
        return found | {WORKSPACE: set(self._remote.values())}

    def _files_of(self, job):
        files = set(self._archive(job, "archive").values())
        job.artifacts |= files
        if job.outputs:
            files.add(fetch(self._node, f"/jobs/{job.id}/output")[2])
        elif not job.is_in_workspace:
            files.update(self._archive(job, "folder/archive").values())
            if job.has_checkpoint:
                files.update(self._archive(job, "folder/archive?checkpoint=true").values())
        return files

    def _archive(self, job, route):
        with suppress(tarfile.ReadError):  # the answer is a problem
            body = fetch(self._node, f"/jobs/{job.id}/{route}")[2]
            with tarfile.open(fileobj=io.BytesIO(body), mode="r:") as tar:
                return {entry.name: tar.extractfile(entry).read() for entry in tar if entry.isreg()}
        return {}

    # -- Helpers

    def _type(self, *words):
        """Run jobctl with the calendar's time."""
        self.diary.append(f"$ jobctl {shlex.join(words)}")
        real_time, strftime, offset_s = time.time, time.strftime, self._calendar.offset_s
        with patch.multiple(
            time,
            time=lambda: real_time() + offset_s,
            strftime=lambda form, when=None: strftime(form, when or time.localtime(time.time())),
        ):
            ran = self._jobctl(*words)
        self.diary.append(f"{ran.both}[{ran.code}]")
        return ran

    def _word(self):
        return f"file{next(self._numbers):04}"

    def _chance(self, probability):
        return self._random.random() < probability

    def _some(self, items, least, most):
        return self._random.sample(items, min(len(items), self._random.randint(least, most)))


def _at(files, path):
    """Return the files at or below a path."""
    return [file for name, file in files.items() if f"{name}/".startswith(f"{path}/")]


def _files_in(folder):
    files = {}
    for parent, _, names in os.walk(folder):
        for path in (Path(parent, name) for name in names):
            with suppress(FileNotFoundError):  # a node deletes a workspace in the background
                if not path.is_symlink():
                    files[str(path.relative_to(folder))] = path.read_bytes()
    return dict(sorted(files.items()))
