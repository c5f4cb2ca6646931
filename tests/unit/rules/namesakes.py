"""Two projects whose work has the same name, and the scenes in which rule 9 is tested.

Each scene starts one piece of work in the case's way, among jobs that you have submitted by hand.
"""

from __future__ import annotations

import io
import json
import os
import re
from contextlib import nullcontext, redirect_stderr
from itertools import count
from pathlib import Path
from typing import NamedTuple

from actors.core.job import Ending, due
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.job_files import ArtifactRecord
from actors.model.leftovers import Leftovers, Unsaved
from actors.model.level import FLOOR
from jobd.cli.base.client import Client as CommandClient
from jobd.client import Client
from jobd.repl.job import Jobs
from tests.unit.http.jobs import forget
from tests.unit.rules import starts
from tests.unit.rules.work import JOB, open_tasks, set_level, settle

HERE, ELSEWHERE = "birds", "dogs"
STOPPED = 99  # the exit code of a command that was about to change something
_HARMLESS = ("validate_pipeline", "mark_job_seen")
FILES = (*starts.FILES, "--send main.py", "--module")  # these two send no whole folder
BETWEEN = ("nothing", "edit", "week", "drain", "prune", "upgrade")
# What each way of starting leaves besides its work. A hook is no definition.
DEFINED = {
    **dict.fromkeys(("hand", "delay", "sweep", "call", "broadcast", "retry", "resume", "hook"), ""),
    "start": "saved job",
    **dict.fromkeys(("schedule", "backfill"), "schedule"),
    **dict.fromkeys(("event", "webhook", "consumer"), "trigger"),
    **dict.fromkeys(("step", "map"), "pipeline"),
}


class Work(NamedTuple):
    """A job or a run. `by` is `you`, `definition`, `step`, or else `other`."""

    id: str
    name: str
    by: str
    folder: str  # empty unless you have sent it from a folder
    code: int | None  # None if it hasn't finished
    has_files: bool = False
    has_checkpoint: bool = False
    sweep: int = 0
    values: str = ""
    retry_of: str | None = None

    @property
    def has_results(self):
        return self.has_files or self.has_checkpoint


class Case(NamedTuple):
    scene: str
    type: str
    files: str
    start: str
    between: str
    client: str

    @property
    def of_site(self):
        """Over HTTP, nobody stays until the work has finished."""
        return starts.Case(self.type, self.files, self.start, "only node", "http")

    @property
    def keeps_files(self):
        return self.type not in ("js", "wasm")

    @property
    def is_accepted(self):
        if self.between in ("edit", "prune") and not DEFINED[self.start]:
            return False
        if self.files == "--workspace" and "sweep" in self.scene:
            return False
        if self.files in ("library", "deploy") and "sweep" in self.scene:
            return False
        if self.scene == "typo" and not self.keeps_files:
            return False
        if (self.scene, self.start) == ("retried elsewhere", "consumer"):  # only its group can
            return False
        if self.files == "--module" and self.type != "python":
            return False
        return self.of_site.is_accepted


class Answer(NamedTuple):
    code: int
    said: str
    asked: list[list[str]]
    changes: list[str]

    @property
    def taken(self):
        return self.asked[-1][0] if self.asked else None


class _Site(starts.Site):
    """Its jobs end when the desk says so."""

    def flags(self, more):
        one_file = self.case.files.split() if self.case.files == "--send main.py" else []
        return [*one_file, *super().flags(more)]

    def uploaded(self, spec):
        return super().uploaded(spec | {"name": "work"})  # the function of a deploy too

    def running(self):
        return nullcontext()


class Desk:
    """Two projects, and a cluster. `jobs` and `runs` are those of the name, oldest first."""

    def __init__(self, served, jobctl, caplog, top, monkeypatch, case):
        self.served, self.node, self.jobctl, self.top = served, served.node, jobctl, top
        self.case, self.jobs, self.runs, self.definition = case, [], [], ""
        self.name, self._sweeps, self._patch, self._seen = "work", count(1), monkeypatch, set()
        self._has_files = {}  # by the ids of the jobs that the desk has ended
        for folder in ("result", ELSEWHERE, HERE):
            (top / folder).mkdir()
            monkeypatch.chdir(top / folder)
            self._site = _Site(served, jobctl, caplog, case.of_site)
        set_level(served, FLOOR if case.between == "upgrade" else SCHEMA)
        with self.client() as client:
            self._result = ArtifactRecord(set=client.upload(top / "result"), files=1, size_bytes=1)
        self._more = {"artifacts": ["model"]} if case.keeps_files else {}
        if case.keeps_files and case.files != "--workspace":
            self._more["checkpoint"] = {}

    def client(self):
        return Client(self.served.url, token=self.served.token)

    def submit(self, folder, *flags):
        """Submit by hand, and return the ids."""
        self._enter(folder)
        if self.case.of_site.has_flags:
            words = ["--name", self.name, *self._site.flags(self._more)]
        else:
            spec = {"name": self.name} | self._site.spec(self._more)
            if self.case.files in ("library", "deploy"):
                return [self._site.python(lambda client: client.submit(spec).id)]
            Path("job.json").write_text(json.dumps(spec))
            words = ["-f", "job.json"]
        made = self.jobctl("run", "-d", "-o", "name", *flags, *words, code=0)
        return [line.removeprefix("job/") for line in made.text.split()]

    def end(self, job_id, code, has_files):
        self.served.do(self._end, job_id, code, has_files)

    def add(self, folder, code=0):
        self.submit(folder)
        self._finish("you", folder, code)

    def add_sweep(self, codes, *flags):
        values = ",".join(map(str, range(len(codes))))
        ids = self.submit(HERE, "--sweep", f"n={values}", '--set=input={"n": "{n}"}', *flags)
        for job_id, code in zip(ids, codes, strict=True):
            self.end(job_id, code, self.case.keeps_files)
        self._record("you", HERE)

    def add_step(self):
        """Run another project's pipeline, one of whose steps has the name."""
        self._enter(ELSEWHERE)
        step = JOB | {"files": ["."], "artifacts": ["model"], "checkpoint": {}}
        Path("other.json").write_text(json.dumps({"name": "other", "jobs": {"work": step}}))
        self.jobctl("apply", "-f", "other.json", code=0)
        self.jobctl("start", "other", code=0)
        self._finish("step", ELSEWHERE, 0, has_files=True)

    def start(self, folder, code=0, has_files=None):
        """Start work in the case's way."""
        self._enter(folder)
        start, has_files = self.case.start, self.case.keeps_files and has_files is None
        self._site.finish = lambda job_id: self._end(job_id, code, has_files)
        self._site.run = lambda: self._end_all(code, has_files)
        starts.STARTS[start].play(self._site, self._more)
        self.definition = DEFINED[start]
        if self.definition:
            by, folder = "definition", ""
        elif start in ("hook", "call") or self.case.files == "deploy":
            by, folder = "other", ""
        else:
            by = "you"
        before = len(self.jobs + self.runs)
        self._finish(by, folder, code, has_files)
        assert len(self.jobs + self.runs) > before

    def retry(self, failed):
        """Retry work by its id, from your own folder."""
        self._enter(HERE)
        self.jobctl("retry", failed.id, code=0)
        self._finish(failed.by, failed.folder, 0)

    def go_on(self):
        """Let the case's event happen, and return to the project."""
        match self.case.between:
            case "edit":
                self._enter(HERE)
                printed = self.jobctl("get", "work", "--spec", code=0).text
                Path("edited.yaml").write_text(printed + "description: edited\n")
                self.jobctl("apply", "-f", "edited.yaml", "--adopt", code=0)
            case "week":
                self.node.clock.time_ms += 6 * starts.DAY_MS  # on the seventh, logs expire
                for job in self.jobs:
                    if job.folder != HERE and job.code is not None:
                        forget(self.served, job.id, kept=True)
            case "drain":
                self.jobctl("node", "drain", "n1", code=0)
            case "prune":
                self.jobctl("delete", "work", "--yes", code=0)
                self.definition = ""
            case "upgrade":
                set_level(self.served, SCHEMA)
        os.chdir(self.top / HERE)

    def ask(self, line):
        """Return a command's exit code and text, the ids in its requests, and its change."""
        words = (line if "{}" in line else line + " {}").format("work").split()
        known = [work.id for work in self.jobs + self.runs]
        asked, changes, call = [], [], CommandClient.call

        def watched(client, operation):
            request = operation.request
            ids = re.findall("|".join(known), repr(request)) if known else []
            is_lookup = "wait" in words and not request.query  # as of the job that a retry repeats
            asked.extend([ids] if ids and not is_lookup else [])
            if request.method != "GET" and request.operation not in _HARMLESS:
                changes.append(request.operation)
                raise SystemExit(STOPPED)
            if ids and "forward" in words:
                raise SystemExit(STOPPED)
            return call(client, operation)

        with self._patch.context() as patch:
            patch.setattr(CommandClient, "call", watched)
            if self.case.client == "terminal":
                patch.setattr("jobd.cli.base.stdio._Outlet.isatty", lambda _: True)
            ran = self.jobctl(*words)
        if "exec" in words:  # its request is a WebSocket, and its error names the job
            asked.extend([each] for each in known if each in ran.err)
        return Answer(ran.code, " ".join(ran.err.split()), asked, changes)

    def ask_repl(self):
        with self.client() as client, redirect_stderr(io.StringIO()) as said:
            taken = Jobs(client)["work"].id
        return Answer(0, said.getvalue(), [[taken]], [])

    def _enter(self, folder):
        os.chdir(self.top / folder)
        self.node.clock.time_ms += 1000

    def _end(self, job_id, code, has_files):
        if code is None:
            return
        self._has_files[job_id] = has_files
        self._site.ran.append(job_id)
        self._run_attempt(job_id, code, has_files)
        while (job := self._job(job_id)).state == "scheduled":  # a batch has several attempts
            self.node.clock.time_ms = job.due_ms
            self.node.commit(
                due(self.node.state, keys.job(job_id), now_ms=job.due_ms, rand=0, describe_call=str)
            )
            self._run_attempt(job_id, code, has_files)
        settle(self.node)

    def _run_attempt(self, job_id, code, has_files):
        attempt = self.node.start(job_id)
        files = {"left": Leftovers(unsaved=Unsaved(self._job(job_id).n))}
        if has_files:
            files = {"artifacts": self._result}
        elif self._is_resume(job_id):
            files = {"has_saved": True}
        self.node.end(attempt, Ending("failed" if code else "succeeded", "exit", code, **files))

    def _end_all(self, code, has_files):
        for job_id, _ in self.served.do(open_tasks, self.node):
            if job_id not in self._seen and self._job(job_id).state in ("pending", "waiting"):
                self.end(job_id, code, has_files)

    def _is_resume(self, job_id):
        return bool(self._job(job_id).resumes)

    def _job(self, job_id):
        return self.node.state.get(keys.job(job_id)).record

    def _finish(self, by, folder, code, has_files=None):
        self._end_all(code, self.case.keeps_files if has_files is None else has_files)
        self._record(by, folder)

    def _record(self, by, folder):
        """Note the new work of the name."""
        sweep = next(self._sweeps)
        if self.case.files in ("library", "deploy") and not self.case.of_site.has_folder:
            folder = ""  # its code is in its spec
        for key, _ in list(self.node.state.scan(keys.JOBS)):
            if (job_id := keys.last(key)) in self._seen:
                continue
            self._seen.add(job_id)
            job = self.served.api("GET", f"/jobs/{job_id}").json
            if job["name"].partition(".")[0] != "work":
                continue
            code, has_files = job["exit_code"], self._has_files.get(job_id, False)
            # The failure before a retry or a resume has saved something, which a resume inherits.
            is_saved = bool(code) and job_id not in self._has_files and self.case.keeps_files
            is_saved |= self._is_resume(job_id)
            work = Work(job_id, job["name"], by, folder, code, has_files, is_saved)
            work = work._replace(retry_of=job["retry_of"])
            if value := job["labels"].get("sweep.n"):
                work = work._replace(sweep=sweep, values=f"n={value}")
            self.jobs.append(work)
        for key, entry in self.node.state.scan(keys.RUNS):
            if entry.record.pipeline == "work" and keys.last(key) not in self._seen:
                self._seen.add(keys.last(key))
                code = {"succeeded": 0, "failed": 1}.get(entry.record.state)
                self.runs.append(Work(keys.last(key), "work", by, "", code))


def _alone(desk):
    desk.start(HERE)


def _two_projects(desk):
    desk.start(HERE)
    desk.add(ELSEWHERE)


def _only_elsewhere(desk):
    desk.start(ELSEWHERE)


def _newer_elsewhere(desk):
    desk.add(HERE)
    desk.start(ELSEWHERE)


def _older_elsewhere(desk):
    desk.start(ELSEWHERE)
    desk.add(HERE)
    desk.add(ELSEWHERE)


def _retried_elsewhere(desk):
    desk.add(HERE)
    desk.start(ELSEWHERE, code=1, has_files=False)
    desk.retry(max(work for work in desk.jobs + desk.runs if work.code))


def _script(desk):
    desk.name = "work.sh"
    desk.add(HERE)
    desk.name = "work"
    desk.start(ELSEWHERE)


def _namesake_step(desk):
    desk.start(HERE)
    desk.add_step()


def _typo(desk):
    desk.add(HERE)
    desk.start(HERE, code=1, has_files=False)
    desk.add(ELSEWHERE)


def _sweep(desk):
    desk.add_sweep([4, 0])
    desk.start(HERE)
    desk.add_sweep([0, 3, 0])
    desk.add(ELSEWHERE)


def _labeled_sweep(desk):
    desk.start(HERE)
    desk.add_sweep([4, 0], "--label", "sweep=rates")
    desk.add_sweep([None, 0], "--label", "sweep=rates")


def _unfinished(desk):
    desk.add(HERE)
    desk.start(HERE, code=None)
    desk.add(ELSEWHERE)


def _unfinished_elsewhere(desk):
    desk.add(HERE)
    desk.start(ELSEWHERE, code=None)


SCENES = {
    "alone": _alone,
    "two projects": _two_projects,
    "only elsewhere": _only_elsewhere,
    "newer elsewhere": _newer_elsewhere,
    "older elsewhere": _older_elsewhere,
    "retried elsewhere": _retried_elsewhere,
    "script": _script,
    "namesake step": _namesake_step,
    "typo": _typo,
    "sweep": _sweep,
    "labeled sweep": _labeled_sweep,
    "unfinished": _unfinished,
    "unfinished elsewhere": _unfinished_elsewhere,
}
