"""A name means the same work in every command, and JobD says which work it took.

Each case builds a scene, and gives the name `train` to every command that takes a name. The oracle
knows only the rule, and each job's folder, state, files and sweep. A command stops at its first
change, so all commands see the same scene. Only clients look names up, so a job's place can't
matter. `tests/environments/upgrade/test_names.py` has a real node of the last release.
"""

from __future__ import annotations

import json
import os
import re
from contextlib import suppress
from itertools import count, product
from pathlib import Path
from typing import NamedTuple

import click
import pytest

from actors.core.job import Ending
from actors.core.spec.job_types import JOB_TYPES
from actors.errors import InvalidInput
from actors.model.codec import SCHEMA
from actors.model.job import Output
from actors.model.job_files import ArtifactRecord
from actors.model.leftovers import Leftovers, Unsaved
from jobd.cli.__main__ import cli
from jobd.cli.base import complete
from jobd.cli.base.client import Client as CommandClient
from jobd.client import Client
from jobd.repl.job import Jobs
from tests.support.crossing import crossed
from tests.unit.http.jobs import forget
from tests.unit.rules import starts
from tests.unit.rules.project import COMMAND, FILES, write_project
from tests.unit.rules.work import on_terminal, open_tasks, set_level, settle

pytestmark = pytest.mark.slow

HERE, ELSEWHERE = "birds", "dogs"
STOPPED = 99  # the exit code of a command that was about to change something
SENDINGS = FILES | {"workspace": ("--workspace . -- true", COMMAND | {"workspace": "."})}

# What each command needs of a name. `{}` is the name's place, if that isn't the end.
NEEDS = {
    "one job": "get, logs, why job, job get, job describe, job logs, job why, job explain, "
    "job attempts, job calls, job events, job metrics, job output, job output-files, "
    "job artifacts, job files",
    "all jobs": "wait {} --timeout 0.01, job wait {} --timeout 0.01, job compare",
    "artifacts": "job download {} --to ../download, dataset create d --job, "
    "run -d --from-job {} true, job create next --from-job {} true",
    "results": "job keep",
    "checkpoint": "run -d --resume, job create --resume",
    "the unfinished job": "cancel, exec {} true, job cancel, job exec {} true, job forward {} 80, "
    "job hold, job release, job next, job update {} --priority 1",
    "the finished job": "retry, job retry",
    "the only job": "job delete",
    "a run": "ps --run, job list --run, job ls --run, why run, runs get, runs graph, runs logs, "
    "runs events, runs wait, runs rerun, runs retry, runs cancel, runs approve, runs delete",
    "a definition": "start, pause, resume, delete",
}
LINES = {line: need for need, lines in NEEDS.items() for line in lines.split(", ")}
VERBS = ("get", "logs", "wait", "retry", "cancel", "why")  # they take jobs and runs


class Job(NamedTuple):
    id: str
    folder: str  # empty unless you have sent it from a folder
    code: int | None  # None if it hasn't finished
    has_files: bool
    sweep: int = 0
    values: str = ""


class Case(NamedTuple):
    scene: str
    sending: str
    start: str
    between: str
    client: str

    @property
    def is_accepted(self):
        is_sweep = "sweep" in self.scene
        if self.sending == "workspace" and (is_sweep or self.scene == "unfinished"):
            return False
        if self.sending == "workspace" and (self.between == "upgrade" or self.start == "library"):
            return False
        if self.start == "library" and self.sending in ("script", "js", "wasm"):
            return False
        if self.scene == "typo" and self.sending in ("js", "wasm"):  # they never have files
            return False
        return not (is_sweep and self.start in ("library", "retry"))


class Desk:
    """Two projects, and a cluster. `jobs` are those of the name, oldest first."""

    def __init__(self, served, jobctl, top, monkeypatch, case):
        self.served, self.node, self.jobctl, self.top = served, served.node, jobctl, top
        self.case, self.jobs, self.run, self.definition = case, [], "", ""
        self.name, self._sweeps, self._patch = "train", count(1), monkeypatch
        self.has_files = self.case.sending not in ("js", "wasm")
        for folder in (HERE, ELSEWHERE, "result"):
            (top / folder).mkdir()
            write_project(top / folder)
        monkeypatch.chdir(top / HERE)
        set_level(served, SCHEMA - 1 if case.between == "upgrade" else SCHEMA)
        with self.client() as client:
            self._result = ArtifactRecord(set=client.upload(top / "result"), files=1, size_bytes=1)

    def client(self):
        return Client(self.served.url, token=self.served.token)

    def submit(self, folder, *flags):
        """Submit from a folder, and return the ids."""
        os.chdir(self.top / folder)
        self.node.clock.time_ms += 1000
        typed, keys = SENDINGS[self.case.sending]
        more = {"artifacts": ["model"]} if self.has_files else {}
        if self.has_files and self.case.sending != "workspace":
            more["checkpoint"] = {}
        spec = {"name": self.name} | keys | more
        if self.case.start == "library":
            with self.client() as client:
                return [client.submit(spec).id]
        words = [f"--set={key}={json.dumps(value)}" for key, value in more.items()]
        words += ["--name", self.name, *typed.split()]
        if self.case.start == "spec file":
            Path("job.json").write_text(json.dumps(spec))
            words = ["-f", "job.json"]
        made = self.jobctl("run", "-d", "-o", "name", *flags, *words, code=0)
        return [line.removeprefix("job/") for line in made.text.split()]

    def end(self, job_id, code, has_files):
        files = (
            {"artifacts": self._result} if has_files else {"left": Leftovers(unsaved=Unsaved(1))}
        )
        ending = Ending("failed" if code else "succeeded", "exit", code, **files)
        if code is not None:
            self.served.do(lambda: self.node.end(self.node.start(job_id), ending))
            self.served.do(settle, self.node)

    def add(self, folder, code=0, has_files=True):
        has_files &= self.has_files and code is not None
        (job_id,) = self.submit(folder)
        if self.case.start == "retry":
            self.end(job_id, 1, False)
            self.jobs.append(Job(job_id, folder, 1, False))
            self.node.clock.time_ms += 1000
            job_id = self.jobctl("retry", job_id, code=0).text.strip()
        self.end(job_id, code, has_files)
        self.jobs.append(Job(job_id, folder, code, has_files))

    def add_sweep(self, codes, *flags):
        values, sweep = ",".join(map(str, range(len(codes)))), next(self._sweeps)
        ids = self.submit(HERE, "--sweep", f"n={values}", "-e", "N={n}", *flags)
        for n, (job_id, code) in enumerate(zip(ids, codes, strict=True)):
            self.end(job_id, code, self.has_files)
            self.jobs.append(Job(job_id, HERE, code, self.has_files, sweep, f"n={n}"))

    def define(self, kind, spec):
        """Save a definition in the other folder, and let it run once."""
        os.chdir(self.top / ELSEWHERE)
        self.node.clock.time_ms += 1000
        Path("saved.json").write_text(json.dumps({"name": "train"} | spec))
        self.jobctl("apply", "-f", "saved.json", code=0)
        self.definition, work = kind, self.jobctl("start", "train", code=0).text.strip()
        ((job_id, _),) = self.served.do(open_tasks, self.node)
        self.end(job_id, 0, True)
        if kind == "pipeline":
            self.run = work
        else:
            self.jobs.append(Job(job_id, "", 0, True))

    def go_on(self):
        """Let the case's event happen, and return to the project."""
        if self.case.between == "upgrade":
            set_level(self.served, SCHEMA)
        if self.case.between == "drain":
            self.jobctl("node", "drain", "n1", code=0)
        if self.case.between == "eviction":
            for job in self.jobs:
                if job.folder == ELSEWHERE and job.code is not None:
                    forget(self.served, job.id, kept=True)
        os.chdir(self.top / HERE)

    def ask(self, line):
        """Return a command's exit code and text, the ids in its requests, and its change."""
        words = (line if "{}" in line else line + " {}").format("train").split()
        known = [each for each in (*(job.id for job in self.jobs), self.run) if each]
        asked, changes, call = [], [], CommandClient.call

        def watched(client, operation):
            request = operation.request
            ids = re.findall("|".join(known), repr(request))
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
            asked.extend([each] for each in re.findall("|".join(known), ran.err))
        return Answer(ran.code, " ".join(ran.err.split()), asked, changes)


_HARMLESS = ("validate_pipeline", "mark_job_seen")


class Answer(NamedTuple):
    code: int
    said: str
    asked: list[list[str]]
    changes: list[str]

    @property
    def taken(self):
        return self.asked[-1][0] if self.asked else None


def _two_projects(desk):
    desk.add(HERE)
    desk.add(ELSEWHERE)


def _only_elsewhere(desk):
    desk.add(ELSEWHERE)


def _script(desk):
    desk.name = "train.sh"
    desk.add(HERE)
    desk.name = "train"
    desk.add(ELSEWHERE)


def _typo(desk):
    desk.add(HERE)
    desk.add(HERE, code=1, has_files=False)
    desk.add(ELSEWHERE)


def _sweep(desk):
    desk.add_sweep([4, 0])
    desk.add_sweep([0, 3, 0])
    desk.add(ELSEWHERE)


def _labeled_sweep(desk):
    desk.add_sweep([4, 0], "--label", "sweep=rates")
    desk.add_sweep([None, 0], "--label", "sweep=rates")


def _unfinished(desk):
    desk.add(HERE)
    desk.add(HERE, code=None)
    desk.add(ELSEWHERE)


def _unfinished_elsewhere(desk):
    desk.add(HERE)
    desk.add(ELSEWHERE, code=None)


_SAVED = COMMAND | {"files": ["."], "artifacts": ["model"], "checkpoint": {}}


def _saved_job(desk):
    desk.add(HERE)
    desk.define("trigger", _SAVED | {"trigger": "manual"})


def _schedule(desk):
    desk.define("schedule", _SAVED | {"trigger": {"cron": "0 3 * * *"}})
    desk.add(HERE)
    desk.add(ELSEWHERE)


def _pipeline(desk):
    desk.define("pipeline", {"jobs": {"a": _SAVED}, "trigger": {"cron": "0 3 * * *"}})


SCENES = {
    "two projects": _two_projects,
    "only elsewhere": _only_elsewhere,
    "script": _script,
    "typo": _typo,
    "sweep": _sweep,
    "labeled sweep": _labeled_sweep,
    "unfinished": _unfinished,
    "unfinished elsewhere": _unfinished_elsewhere,
    "saved job": _saved_job,
    "schedule": _schedule,
    "pipeline": _pipeline,
}
DIMENSIONS = (
    SCENES,
    SENDINGS,
    ("hand", "spec file", "library", "retry"),
    ("nothing", "drain", "eviction", "upgrade"),
    ("terminal", "pipe"),
)
CASES = crossed([case for values in product(*DIMENSIONS) if (case := Case(*values)).is_accepted])


def meant_jobs(desk):
    """Return the jobs that the name means in your folder, newest first."""
    has_own = any(job.folder == HERE for job in desk.jobs)
    return [job for job in reversed(desk.jobs) if not has_own or job.folder != ELSEWHERE]


def check(desk, line, answer):
    need, jobs = LINES[line], meant_jobs(desk)
    if need == "a definition":
        assert bool(answer.changes) == bool(desk.definition) and not answer.asked
    elif desk.run and (need == "a run" or line.split()[0] in VERBS):
        assert desk.run in (each for ids in answer.asked for each in ids)
    elif need == "a run" or not jobs:
        assert (answer.code, answer.asked, answer.changes) == (66, [], [])
    elif need.startswith("the "):
        check_change(desk, need, jobs, answer)
    elif need == "all jobs":
        check_all(line, jobs, answer)
    else:
        check_one(desk, need, jobs, answer)


def check_change(desk, need, jobs, answer):
    """A command that changes a job refuses a name that fits several, whatever their folders."""
    is_finished = {"the finished job": [True], "the unfinished job": [False]}.get(need, [0, 1])
    fitting = [job for job in desk.jobs if (job.code is not None) in is_finished]
    if desk.case.scene == "script":  # the other folder's job has another name
        fitting = [job for job in fitting if job in jobs]
    if desk.definition and need == "the finished job":
        fitting = jobs = [job for job in jobs if not job.folder]
    if len(fitting) > 1:
        assert (answer.code, answer.changes) == (64, [])
    else:
        assert answer.taken == next((job for job in fitting if job in jobs), jobs[0]).id


def check_all(line, jobs, answer):
    sweep = [job for job in jobs if job.sweep == jobs[0].sweep] if jobs[0].sweep else jobs[:1]
    codes = [75 if job.code is None else job.code for job in reversed(sweep)]
    if "wait" in line:
        assert answer.code == next(filter(None, codes), 0)
    if answer.code != 75:
        assert {each for ids in answer.asked for each in ids} == {job.id for job in sweep}


def check_one(desk, need, jobs, answer):
    job, finished = jobs[0], [each for each in jobs if each.code is not None]
    with_files = next((each for each in jobs if each.has_files), None)
    if need == "results":
        job = next((each for each in jobs if each.has_files or each.code is None), job)
    if need == "checkpoint":
        job = with_files or finished[0]
    if need == "artifacts" and not job.has_files:
        assert answer.code != 0 or (job.code == 0 and not with_files)
        if with_files and job.code is not None:
            assert not answer.changes and with_files.id[-6:] in answer.said
        return
    assert answer.taken == job.id
    is_newest = job == desk.jobs[-1] and job.folder != ELSEWHERE and not job.sweep
    if not is_newest:
        assert job.id[-6:] in answer.said and job.values in answer.said
    if job.folder == ELSEWHERE:
        assert ELSEWHERE in answer.said
    if job == jobs[0] and job.folder == HERE and job.code == 0 and not job.sweep:
        assert "warning" not in answer.said


@pytest.fixture
def desk_for(served, jobctl, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))

    def build(scene=None, case=Case("", "folder", "hand", "nothing", "pipe")):  # noqa: B008
        desk = Desk(served, jobctl, tmp_path, monkeypatch, case)
        if scene:
            SCENES[scene](desk)
        desk.go_on()
        return desk

    return build


@pytest.mark.parametrize("case", CASES, ids="-".join)
def test_a_name_means_the_same_work_in_every_command(desk_for, case):
    desk, wrong = desk_for(case.scene, case), {}
    for line in LINES:
        answer = desk.ask(line)
        try:
            check(desk, line, answer)
        except AssertionError as error:
            wrong[line] = f"{str(error).splitlines()[0]}: {answer.said}"
    with desk.client() as client, suppress(StopIteration):
        if next(iter(meant_jobs(desk))).id != Jobs(client)["train"].id:
            wrong["the REPL"] = "another job"
    assert not wrong, "\n".join(f"WRONG {line}: {why}" for line, why in wrong.items())


def commands_with_names(group, path=()):
    """Yield the words of each command that takes a name, with the flag that takes it."""
    ctx = click.Context(group)
    types = (complete.JOB, complete.TARGET, complete.RUN, complete.DEFINITION)
    for name in group.list_commands(ctx):
        if isinstance(command := group.get_command(ctx, name), click.Group):
            yield from commands_with_names(command, (*path, name))
            continue
        for param in (each for each in command.params if each.type in types):
            yield [*path, name], param.opts[-1] if isinstance(param, click.Option) else ""


def test_the_table_has_every_command_and_job_type():
    lines = [line.split() for line in LINES]
    for words, flag in commands_with_names(cli):
        assert any(line[: len(words)] == words and flag in ("", *line) for line in lines), words
    assert {keys["type"] for _, keys in SENDINGS.values()} == set(JOB_TYPES)


def test_a_subfolder_belongs_to_its_project(desk_for):
    desk = desk_for("two projects")
    Path("model").mkdir()
    os.chdir("model")
    assert desk.ask("job keep").taken == desk.jobs[0].id


def test_a_name_of_several_other_folders_gets_a_warning(desk_for):
    desk = desk_for("two projects")
    os.chdir(desk.top)
    answer = desk.ask("logs")
    assert answer.taken == desk.jobs[1].id and "[several_folders]" in answer.said


def test_a_job_without_files_keeps_its_name_in_a_project(desk_for):
    desk = desk_for("two projects")
    desk.node.clock.time_ms += 1000
    newest = desk.jobctl("job", "create", "train", "true").text.strip()
    assert desk.jobctl("get", "train", "-o", "name").both == f"job/{newest}\n"


def test_a_name_that_fits_two_scripts_changes_neither(desk_for):
    desk = desk_for()
    for desk.name in ("train.py", "train.sh"):
        desk.add(HERE, code=None)
    assert desk.ask("cancel").code == 64
    with desk.client() as client, pytest.raises(InvalidInput, match="may also mean"):
        Jobs(client)["train"].cancel()
    desk.end(desk.jobs[1].id, 0, True)
    assert desk.ask("cancel").taken == desk.jobs[0].id


def test_a_terminal_is_told_which_of_several_jobs_it_sees(desk_for):
    desk = desk_for()
    desk.add(HERE)
    desk.add(HERE)
    assert desk.jobs[1].id[-6:] in on_terminal(desk.jobctl, "logs", "train", code=0)
    assert desk.jobctl("logs", "train", code=0).err == ""


def test_keeping_a_failure_names_the_last_success(desk_for):
    desk = desk_for()
    desk.add(HERE)
    desk.add(HERE, code=1)
    assert f"jobctl job keep {desk.jobs[0].id}" in desk.ask("job keep").said


def test_an_output_is_a_result_to_keep(desk_for):
    desk = desk_for()
    desk.add(HERE)
    (job_id,) = desk.submit(HERE)
    ending = Ending(
        "succeeded", "exit", 0, output=Output(b"4", 1), left=Leftovers(unsaved=Unsaved(1))
    )
    desk.served.do(lambda: desk.node.end(desk.node.start(job_id), ending))
    assert f"job/{job_id} kept" in desk.jobctl("job", "keep", "train", code=0).err


def test_a_retry_takes_the_place_of_its_job_in_a_sweep(desk_for):
    desk = desk_for()
    desk.add_sweep([3, 4, 0])
    for job, code in zip(desk.jobs[:2], (4, 0), strict=True):
        desk.node.clock.time_ms += 1000
        desk.end(desk.jobctl("retry", job.id, code=0).text.strip(), 0, True)
        desk.jobctl("wait", "train", code=code)


def test_waiting_for_a_sweep_prints_the_job_that_decides(desk_for):
    desk = desk_for()
    desk.add_sweep([0, 3, 0])
    printed = desk.jobctl("wait", "train", "-o", "json", code=3).text
    assert json.loads(printed)["id"] == desk.jobs[1].id
    desk.jobctl("wait", "train n=2", code=0)
    desk.jobctl("wait", desk.jobs[2].id, code=0)


def test_an_app_is_shown_by_its_name(served, jobctl, caplog, desk_for):
    desk_for()
    case = starts.Case("python", "deploy", "hand", "only node", "pipe")
    forget(served, starts.Site(served, jobctl, caplog, case).start({}).id, kept=False)
    assert jobctl("get", "shop", code=0).text == jobctl("get", "app/shop", code=0).text


def test_a_sweep_whose_ids_fit_no_url_is_compared_by_name(jobctl):
    values = ",".join(map(str, range(210)))
    grid = ("--sweep", f"n={values}", "--sweep", "m=a,b")
    jobctl("run", "--name", "big", *grid, "echo", "{n}{m}", code=0)
    for name, size in {"big": 420, "big m=a": 210}.items():
        assert len(jobctl("job", "compare", name, "-o", "name", code=0).text.split()) == size


def test_a_sweep_is_waited_for_as_it_is_submitted(desk_for, monkeypatch):
    desk, call = desk_for(), CommandClient.call

    def running_at_once(client, operation):
        reply = call(client, operation)
        if operation.request.operation == "submit_batch":
            for item, code in zip(reply["items"], (3, 0), strict=True):
                desk.end(item["id"], code, False)
        return reply

    monkeypatch.setattr(CommandClient, "call", running_at_once)
    flags = ("--sweep", "n=1,2", "--wait", "--get", "model", "-o", "json")
    ran = desk.jobctl("run", *flags, "echo", "{n}", code=3)
    assert len(json.loads(ran.text)["items"]) == 2 and "downloads nothing" in ran.err


@pytest.mark.parametrize("scene", ["saved job", "pipeline"])
def test_a_terminal_shows_a_definition_above_its_newest_work(desk_for, scene):
    desk = desk_for(scene)
    desk.jobctl("pause", "train", code=0)
    work = desk.run or desk.jobs[-1].id
    shown = on_terminal(desk.jobctl, "get", "train", code=0)
    assert f"is a paused {scene}" in shown.partition(work)[0] != shown
    assert desk.jobctl("get", "train").text == desk.jobctl("get", work).text


@pytest.mark.parametrize("spec", [COMMAND | {"trigger": "manual"}, {"jobs": {"a": COMMAND}}])
@pytest.mark.parametrize("is_seen", [False, True])
def test_a_retry_repeats_no_success_while_status_lists_a_failure(desk_for, spec, is_seen):
    desk = desk_for()
    more = {"inputs": {"type": "object", "properties": {"n": {}}}} if "jobs" in spec else {}
    Path("saved.json").write_text(json.dumps({"name": "train"} | spec | more))
    desk.jobctl("apply", "-f", "saved.json", code=0)
    started = []
    for code in (1, 0):
        desk.node.clock.time_ms += 1000
        started.append(desk.jobctl("start", "train", "--input", f"n={code}", code=0).text.strip())
        desk.end(desk.served.do(open_tasks, desk.node)[0][0], code, False)
    if is_seen:
        desk.served.api("POST", f"/{'runs' if 'jobs' in spec else 'jobs'}/{started[0]}/seen")
    assert bool(desk.served.api("GET", "/attention").json["items"]) != is_seen
    ran = desk.jobctl("retry", "train", "--latest", *["--from", "start"] * ("jobs" in spec))
    assert (ran.code, started[0] in ran.err) == ((0, False) if is_seen else (64, True))
