"""A name means the same work in every command, and JobD says which work it took.

Each case builds a scene (`namesakes.py`), and gives the name `work` to every command that takes a
name. The oracle knows only the rule, and each job's starter, folder, state, files and sweep.
A command stops at its first change, so all commands see the same scene.

Only clients look names up, and only in stored records, so neither a job's place nor a reboot can
matter. An edit and a prune can matter only to a definition, which they change or delete. After a
week, the finished jobs that you haven't sent from your folder are in the history.
`tests/environments/seeds/test_old_names.py` has the jobs of a real older release.
"""

from __future__ import annotations

import json
import os
from itertools import product
from pathlib import Path

import click
import pytest

from actors.core.job import Ending
from actors.errors import InvalidInput
from actors.model.job import Output
from actors.model.leftovers import Leftovers, Unsaved
from jobd.cli.__main__ import cli
from jobd.cli.base import complete
from jobd.cli.base.client import Client as CommandClient
from jobd.repl.job import Jobs
from tests.support.crossing import crossed
from tests.unit.http.jobs import forget
from tests.unit.memory.health import record_health
from tests.unit.memory.topics import topics_of
from tests.unit.rules import starts
from tests.unit.rules.namesakes import BETWEEN, DEFINED, ELSEWHERE, FILES, HERE, SCENES, Case, Desk
from tests.unit.rules.project import COMMAND
from tests.unit.rules.work import on_terminal, open_tasks

pytestmark = [pytest.mark.slow, pytest.mark.sampled]

# What each command needs of a name. `{}` is the name's place, if that isn't the end.
NEEDS = {
    "one job": "get, logs, why, why job, job get, job describe, job logs, job why, "
    "job attempts, job calls, job events, job metrics, job output, job output-files, "
    "job files",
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
    "runs events, runs wait {} --timeout 0.01, runs rerun, runs retry, runs cancel, runs approve, "
    "runs delete",
    "a definition": "start, pause, resume, delete, new-defaults",
}
LINES = {line: need for need, lines in NEEDS.items() for line in lines.split(", ")}
REPL = 'jobs["work"]'
NEED_OF = LINES | {REPL: "one job"}
VERBS = ("get", "logs", "wait", "retry", "cancel", "why")  # they take jobs and runs
DIMENSIONS = (SCENES, starts.TYPES, FILES, starts.STARTS, BETWEEN, ("terminal", "pipe"))
CASES = crossed([case for values in product(*DIMENSIONS) if (case := Case(*values)).is_accepted])
# These pairs have had faults, so CI always has them.
CASES += [
    Case(scene, "command", "spec file", start, "nothing", "pipe")
    for scene, start in (
        ("newer elsewhere", "consumer"),
        ("newer elsewhere", "broadcast"),
        ("newer elsewhere", "step"),
        ("retried elsewhere", "schedule"),
        ("two projects", "event"),
        ("sweep", "start"),
        ("namesake step", "webhook"),
        ("script", "map"),
        ("two projects", "step"),
    )
]


def namesakes(desk):
    """Return the jobs that have the name, newest first. A definition's jobs displace steps."""
    starts_jobs = desk.definition not in ("", "pipeline")
    return [job for job in reversed(desk.jobs) if not (starts_jobs and job.by == "step")]


def meant_jobs(desk):
    """Return the jobs that the name means in your folder, newest first."""
    jobs = namesakes(desk)
    if any(job.folder == HERE for job in jobs):
        jobs = [job for job in jobs if job.folder != ELSEWHERE]
    return [job for job in jobs if job.name == "work"] or jobs


def check(desk, line, answer):
    need, jobs = NEED_OF[line], meant_jobs(desk)
    if need == "a definition":
        check_definition(desk, line, answer)
    elif means_run(desk, line, jobs):
        check_run(desk, line, answer)
    elif need == "a run" or not jobs:
        assert (answer.code, answer.asked, answer.changes) == (66, [], [])
    elif need.startswith("the "):
        check_change(desk, line, jobs, answer)
    elif need == "all jobs":
        check_all(line, jobs, answer)
    else:
        check_one(desk, need, jobs, answer)


def check_definition(desk, line, answer):
    """The pipelines here have no schedule or trigger, so they can't be paused."""
    assert not answer.asked
    can_change = (
        line not in ("pause", "resume") if desk.definition == "pipeline" else desk.definition
    )
    assert bool(answer.changes) == bool(can_change)


def means_run(desk, line, jobs):
    if not desk.runs or NEED_OF[line] == "a run":
        return bool(desk.runs)
    if line.split()[0] not in VERBS:
        return False
    if line == "why job":
        return not jobs
    if not desk.definition:
        return all(job.name != "work" for job in jobs)
    return not any(job.by == "you" and job.id > desk.runs[-1].id for job in jobs)


def check_run(desk, line, answer):
    if line == "runs delete" and len(desk.runs) > 1:
        assert (answer.code, answer.changes) == (64, [])
    else:
        assert desk.runs[-1].id in (each for ids in answer.asked for each in ids)


def check_change(desk, line, jobs, answer):
    """A command that changes a job refuses a name that fits several, whatever their folders."""
    need = NEED_OF[line]
    is_finished = {"the finished job": [True], "the unfinished job": [False]}.get(need, [0, 1])
    fitting = [job for job in namesakes(desk) if (job.code is not None) in is_finished]
    fitting = [job for job in fitting if job.name == jobs[0].name]
    own = [job for job in fitting if job.by == "definition"]
    if need == "the finished job" and desk.definition in ("saved job", "schedule") and own:
        fitting = own[:1]
    elif line in VERBS and desk.definition:
        fitting = of_definition(desk, need, fitting)
    if need == "the finished job":
        fitting = [job for job in fitting if all(job.id != other.retry_of for other in fitting)]
    job = next((job for job in fitting if job in jobs), jobs[0])
    if len(fitting) > 1 or (line == "job delete" and desk.definition):
        assert (answer.code, answer.changes) == (64, [])
    elif need == "the finished job" and job in fitting and job.folder == ELSEWHERE:
        check_refusal(answer, job)
    else:
        assert answer.taken == job.id


def of_definition(desk, need, fitting):
    """A definition's name means its work, or else the newer jobs that you have submitted."""
    newest = max(work.id for work in desk.jobs + desk.runs if work.by == "definition")
    newer = [job for job in fitting if job.by == "you" and job.id > newest]
    own = [job for job in fitting if job.by == "definition"]
    return (newer or own[:1]) if need == "the finished job" else newer + own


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
        job = next((each for each in jobs if each.has_results or each.code is None), job)
    if need == "checkpoint":
        job = next((each for each in finished if each.has_results), (finished or jobs)[0])
    if need != "one job" and job.sweep:
        return check_refusal(answer, job)
    if need == "checkpoint" and job.folder == ELSEWHERE:
        return check_refusal(answer, job)
    if need == "artifacts" and not job.has_files:
        assert answer.code != 0 or (job.code == 0 and not with_files)
        if with_files and job.code is not None:
            assert not answer.changes and with_files.id[-6:] in answer.said
        return None
    good = next((each for each in jobs if each.id < job.id and each.code == 0), None)
    if need in ("artifacts", "results") and job.code and good:
        return check_refusal(answer, job, good)
    return check_choice(desk, jobs, job, answer)


def check_refusal(answer, *choices):
    """A name that is in doubt gets no guess, but the ids to choose from."""
    assert (answer.code, answer.changes) == (64, [])
    assert all(job.id[-6:] in answer.said for job in choices)


def check_choice(desk, jobs, job, answer):
    assert answer.taken == job.id
    is_newest = job == desk.jobs[-1] and job.folder != ELSEWHERE and not job.sweep
    if not is_newest:
        assert job.id[-6:] in answer.said and job.values in answer.said
    if job.folder == ELSEWHERE:
        assert ELSEWHERE in answer.said
    if job == jobs[0] and job.folder == HERE and job.code == 0 and not job.sweep:
        assert "warning" not in answer.said


@pytest.fixture
def desk_for(served, jobctl, caplog, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))

    def build(scene=None, start="hand", case=None):
        case = case or Case(scene, "command", "--send", start, "nothing", "pipe")
        desk = Desk(served, jobctl, caplog, tmp_path, monkeypatch, case)
        if scene:
            SCENES[scene](desk)
        desk.go_on()
        return desk

    with topics_of(served, tmp_path / "topics"):
        yield build


@pytest.mark.parametrize("case", CASES, ids="-".join)
def test_a_name_means_the_same_work_in_every_command(desk_for, case):
    desk, wrong = desk_for(case.scene, case=case), {}
    answers = {line: desk.ask(line) for line in LINES}
    if meant_jobs(desk):
        answers[REPL] = desk.ask_repl()
    for line, answer in answers.items():
        try:
            check(desk, line, answer)
        except AssertionError as error:
            wrong[line] = f"{str(error).splitlines()[0]}: {answer.said}"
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


def test_the_table_has_every_command_and_way_of_starting():
    lines = [line.split() for line in LINES]
    for words, flag in commands_with_names(cli):
        assert any(line[: len(words)] == words and flag in ("", *line) for line in lines), words
    assert DEFINED.keys() == starts.STARTS.keys()


def test_a_subfolder_belongs_to_its_project(desk_for):
    desk = desk_for("two projects")
    Path("model").mkdir()
    os.chdir("model")
    assert desk.ask("job keep").taken == desk.jobs[0].id


def test_a_name_of_several_other_folders_is_refused(desk_for):
    desk = desk_for("two projects")
    os.chdir(desk.top)
    check_refusal(desk.ask("logs"), *desk.jobs)


@pytest.mark.thorough
def test_a_job_without_files_keeps_its_name_in_a_project(desk_for):
    desk = desk_for("two projects")
    desk.node.clock.time_ms += 1000
    newest = desk.jobctl("job", "create", "work", "true").text.strip()
    assert desk.jobctl("get", "work", "-o", "name").both == f"job/{newest}\n"


def test_a_name_that_fits_two_scripts_changes_neither(desk_for):
    desk = desk_for()
    for desk.name in ("work.py", "work.sh"):
        desk.add(HERE, code=None)
    assert desk.ask("cancel").code == 64
    with desk.client() as client, pytest.raises(InvalidInput, match="may also mean"):
        Jobs(client)["work"].cancel()
    desk.end(desk.jobs[1].id, 0, True)
    assert desk.ask("cancel").taken == desk.jobs[0].id


@pytest.mark.thorough
def test_a_name_that_means_its_newest_job_needs_no_word(desk_for):
    desk = desk_for()
    desk.add(HERE)
    desk.add(HERE)
    assert on_terminal(desk.jobctl, "logs", "work", code=0) == ""
    assert desk.jobctl("logs", "work", code=0).err == ""


@pytest.mark.thorough
def test_a_failure_after_a_success_needs_an_id(desk_for):
    desk = desk_for()
    desk.add(HERE)
    desk.add(HERE, code=1)
    for line in ("job keep", "job download", "run -d --from-job {} true"):
        check_refusal(desk.ask(line), *desk.jobs)
    assert f"jobctl job keep {desk.jobs[0].id}" in desk.ask("job keep").said


@pytest.mark.thorough
def test_an_output_is_a_result_to_keep(desk_for):
    desk = desk_for()
    desk.add(HERE)
    (job_id,) = desk.submit(HERE)
    ending = Ending(
        "succeeded", "exit", 0, output=Output(b"4", 1), left=Leftovers(unsaved=Unsaved(1))
    )
    desk.served.do(lambda: desk.node.end(desk.node.start(job_id), ending))
    assert f"job/{job_id} kept" in desk.jobctl("job", "keep", "work", code=0).err


@pytest.mark.thorough
def test_a_retry_takes_the_place_of_its_job_in_a_sweep(desk_for):
    desk = desk_for()
    desk.add_sweep([3, 4, 0])
    for job, code in zip(desk.jobs[:2], (4, 0), strict=True):
        desk.node.clock.time_ms += 1000
        desk.end(desk.jobctl("retry", job.id, code=0).text.strip(), 0, True)
        desk.jobctl("wait", "work", code=code)


@pytest.mark.thorough
def test_a_job_that_submits_another_keeps_its_place_in_a_sweep(desk_for):
    desk = desk_for()
    failing, other = desk.submit(HERE, "--sweep", "n=0,1", '--set=input={"n": "{n}"}')
    labels = desk.served.api("GET", f"/jobs/{failing}").json["labels"]
    spec = COMMAND | {"name": "work", "labels": labels}
    child = desk.served.api("POST", "/jobs", spec, headers={"JobD-Job": failing}).json["id"]
    assert desk.served.api("GET", f"/jobs/{child}").json["cause"]["id"] == failing
    for job_id, code in ((failing, 3), (other, 0), (child, 0)):
        desk.end(job_id, code, False)
    desk.jobctl("wait", "work", code=3)


@pytest.mark.thorough
def test_waiting_for_a_sweep_prints_the_job_that_decides(desk_for):
    desk = desk_for()
    desk.add_sweep([0, 3, 0])
    printed = desk.jobctl("wait", "work", "-o", "json", code=3).text
    assert json.loads(printed)["id"] == desk.jobs[1].id
    desk.jobctl("wait", "work n=2", code=0)
    desk.jobctl("wait", desk.jobs[2].id, code=0)


@pytest.mark.thorough
def test_an_app_is_shown_by_its_name(served, jobctl, caplog, desk_for):
    desk_for()
    case = starts.Case("python", "deploy", "hand", "only node", "pipe")
    forget(served, starts.Site(served, jobctl, caplog, case).start({}).id, kept=False)
    assert jobctl("get", "shop", code=0).text == jobctl("get", "app/shop", code=0).text


@pytest.mark.thorough
def test_a_sweep_whose_ids_fit_no_url_is_compared_by_name(jobctl):
    values = ",".join(map(str, range(210)))
    grid = ("--sweep", f"n={values}", "--sweep", "m=a,b")
    jobctl("run", "--name", "big", *grid, "echo", "{n}{m}", code=0)
    for name, size in {"big": 420, "big m=a": 210}.items():
        assert len(jobctl("job", "compare", name, "-o", "name", code=0).text.split()) == size


@pytest.mark.thorough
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


@pytest.mark.thorough
@pytest.mark.parametrize("start", ["start", "step"])
def test_a_terminal_shows_a_definition_above_its_newest_work(desk_for, start):
    desk = desk_for("newer elsewhere", start)
    if desk.definition == "pipeline":  # it needs a schedule to be paused
        spec = {"name": "work", "jobs": {"a": COMMAND}, "trigger": {"cron": "0 3 * * *"}}
        desk.served.api("PUT", "/pipelines/work", spec)
    desk.jobctl("pause", "work", code=0)
    work = max(desk.jobs + desk.runs).id
    shown = on_terminal(desk.jobctl, "get", "work", code=0)
    assert f"is a paused {desk.definition}" in shown.partition(work)[0] != shown
    assert desk.jobctl("get", "work").text == desk.jobctl("get", work).text


@pytest.mark.parametrize("spec", [COMMAND | {"trigger": "manual"}, {"jobs": {"a": COMMAND}}])
@pytest.mark.parametrize("is_seen", [False, True])
def test_a_retry_repeats_no_success_while_status_lists_a_failure(desk_for, spec, is_seen):
    desk = desk_for()
    more = {"inputs": {"type": "object", "properties": {"n": {}}}} if "jobs" in spec else {}
    Path("saved.json").write_text(json.dumps({"name": "work"} | spec | more))
    desk.jobctl("apply", "-f", "saved.json", code=0)
    started = []
    for code in (1, 0):
        desk.node.clock.time_ms += 1000
        started.append(desk.jobctl("start", "work", "--input", f"n={code}", code=0).text.strip())
        desk.end(desk.served.do(open_tasks, desk.node)[0][0], code, False)
    if is_seen:
        desk.served.api("POST", f"/{'runs' if 'jobs' in spec else 'jobs'}/{started[0]}/seen")
    assert bool(desk.served.api("GET", "/attention").json["items"]) != is_seen
    ran = desk.jobctl("retry", "work", "--latest", *["--from", "start"] * ("jobs" in spec))
    assert (ran.code, started[0] in ran.err) == ((0, False) if is_seen else (64, True))


@pytest.mark.thorough
@pytest.mark.parametrize("start", ["start", "event", "backfill", "step"])
@pytest.mark.parametrize("days", [0, 2])
def test_get_retry_and_status_forget_a_failure_once_its_retry_has_succeeded(desk_for, start, days):
    desk = desk_for(start=start)

    def listing():
        desk.served.do(record_health, desk.node)
        header = on_terminal(desk.jobctl, "get", "work", code=0).partition("Started by")[0]
        status = desk.served.api("GET", "/attention").body.decode()
        texts = {"get": header, "retry": desk.ask("retry").said, "status": status}
        return {command for command, text in texts.items() if failed.id[-6:] in text}

    desk.start(HERE, code=1)
    failed = max(desk.jobs + desk.runs)
    desk.start(HERE)
    # Work by hand is repaired by doing it again, but each event and each day stands for itself.
    assert listing() == ({"get", "retry", "status"} if start in ("event", "backfill") else set())
    desk.retry(failed)
    desk.node.clock.time_ms += days * starts.DAY_MS
    assert not listing()
