"""Each verb against each kind of definition, beside a job and a step of the same name."""

from __future__ import annotations

import pytest

from actors.model.codec import SCHEMA
from jobd.cli.base.client import Client
from tests.unit.cli.jobs import newest
from tests.unit.http.members import set_level
from tests.unit.memory.topics import topics_of
from tests.unit.pipelines.over_http import advance, end

pytestmark = [pytest.mark.slow, pytest.mark.sampled]

STEP = {"type": "command", "cmd": "true"}
ONCE = STEP | {"retry": {"max_attempts": 1}}
CRON = {"cron": "0 3 * * *"}
WEBHOOK = {"webhook": {"path": "in", "auth": {"scheme": "none"}}}
STEPS = {"jobs": {"deploy": STEP, "smoke": STEP | {"needs": ["deploy"]}}}
# The stored kind and the spec of each definition. All of them are named `deploy`.
DEFINITIONS = {
    "saved job": ("trigger", STEP | {"trigger": "manual"}),
    "scheduled job": ("schedule", STEP | {"trigger": CRON}),
    "repeated job": ("schedule", STEP | {"trigger": {"every": "1h"}}),
    "job for events": ("trigger", STEP | {"trigger": {"event": "x"}}),
    "job for a webhook": ("trigger", STEP | {"trigger": WEBHOOK}),
    "job for a stream": ("trigger", ONCE | {"trigger": {"stream": {"topic": "t"}}}),
    "pipeline": ("pipeline", STEPS),
    "scheduled pipeline": ("pipeline", STEPS | {"schedule": CRON}),
    "pipeline for a webhook": ("pipeline", STEPS | {"trigger": WEBHOOK}),
    "pipeline with both": ("pipeline", STEPS | {"schedule": CRON, "trigger": {"event": "x"}}),
    "trigger of another pipeline": ("trigger", {"event": "x", "pipeline": "other"}),
}
WITHOUT_START = {
    "server": ("trigger", STEP | {"trigger": {"serve": {}}}),
    "trigger that emits": ("trigger", WEBHOOK | {"emit": "x"}),
}
ALL = DEFINITIONS | WITHOUT_START


class Namesakes:
    """Creates things named `deploy`, each a second after the last, and returns `kind/id`."""

    def __init__(self, served, jobctl):
        self._served, self._jobctl = served, jobctl
        served.api("PUT", "/pipelines/other", STEPS | {"name": "other"})

    def define(self, which):
        kind, spec = ALL[which]
        self._served.node.clock.time_ms += 1000
        response = self._served.api("PUT", f"/{kind}s/deploy", spec | {"name": "deploy"})
        assert response.status == 200, response.json
        return f"{kind}/deploy"

    def job(self):
        return self.started_by("job", "create", "deploy", "-o", "name", "--", "true")

    def step(self):
        self.started_by("pipeline", "trigger", "other", "-o", "name")
        return f"job/{newest(self._served)}"

    def work(self):
        return self.started_by("trigger", "run", "deploy", "-o", "name")

    def started_by(self, *words):
        self._served.node.clock.time_ms += 1000
        work = self._jobctl(*words, code=0).text.strip()
        if work.startswith("run/"):
            self._served.do(advance, self._served, work.removeprefix("run/"))
        return work

    def fail(self, work):
        """Fail a job, or the last step of a run whose step `deploy` succeeds."""
        kind, _, id_ = work.partition("/")
        if kind == "job":
            self._served.do(self._served.node.run, id_, code=1)
            return
        now_ms = self._served.node.clock.time_ms  # or their logs would have expired
        end(self._served, id_, "deploy", now_ms=now_ms)
        end(self._served, id_, "smoke", good=False, now_ms=now_ms)

    def read(self, work):
        return self._served.api("GET", "/" + work.replace("/", "s/")).json

    def is_cancelled(self, work):
        found = self.read(work)
        return found["state"] == "cancelled" or bool(found.get("stop_requested"))

    def pauses(self):
        """Return whether each schedule and trigger is paused."""
        schedules = self._served.api("GET", "/schedules").json["items"]
        triggers = self._served.api("GET", "/triggers").json["items"]
        return {item["state"] == "paused" for item in schedules} | {
            item["paused"] for item in triggers
        }


@pytest.fixture
def named(served, jobctl):
    return Namesakes(served, jobctl)


@pytest.fixture
def requests(monkeypatch):
    sent, send = [], Client.send

    def record(client, asked, *more):
        sent.append(asked.request.target)
        return send(client, asked, *more)

    monkeypatch.setattr(Client, "send", record)
    return sent


def logs_read(jobctl, requests, target):
    requests.clear()
    jobctl("logs", target, code=0)
    return {path.partition("?")[0] for path in requests if "/logs" in path}


@pytest.mark.parametrize("which", DEFINITIONS)
def test_a_definitions_work_beats_a_step_and_an_older_job(jobctl, named, requests, which):
    named.define(which)
    older, work, step = named.job(), named.work(), named.step()
    named.fail(work)

    assert jobctl("get", "deploy", "-o", "name").text.strip() == work
    assert logs_read(jobctl, requests, "deploy") == logs_read(jobctl, requests, work) != set()
    assert work in jobctl("wait", "deploy", "--timeout", "0", code=1).err
    jobctl("cancel", "deploy")  # its work has finished, so there is nothing to cancel
    again = named.started_by("retry", "deploy", "-o", "name")
    assert named.read(again)["cause"]["id"] == named.read(work)["id"]
    jobctl("cancel", "deploy", code=0)
    assert list(filter(named.is_cancelled, (older, step, again))) == [again]


@pytest.mark.parametrize("which", DEFINITIONS)
def test_a_newer_job_keeps_the_name_with_a_note(jobctl, named, which):
    definition, work = named.define(which), named.work()
    named.fail(work)
    newer, step = named.job(), named.step()

    for verb, code in (("get", 0), ("logs", 0), ("cancel", 0), ("wait", 130)):
        notes = jobctl(verb, "deploy", code=code).err
        assert f"deploy means {newer}" in notes
        assert f"jobctl {verb} {definition}" in notes
    assert list(filter(named.is_cancelled, (newer, step))) == [newer]
    # The retry of a saved or scheduled job has never taken another job.
    repeated = work if which in ("saved job", "scheduled job", "repeated job") else newer
    again = named.started_by("retry", "deploy", "-o", "name")
    assert f"job/{named.read(again)['retry_of']}" == repeated


@pytest.mark.parametrize("which", ALL)
def test_the_verbs_for_definitions_see_nothing_else(jobctl, named, which):
    definition, job, step = named.define(which), named.job(), named.step()
    assert jobctl("definitions", "-o", "name").text.split() == [definition, "pipeline/other"]

    if which in WITHOUT_START:
        jobctl("start", "deploy", code=64)
    else:
        work = named.started_by("start", "deploy", "-o", "name")
        assert work.replace("/", " ") in jobctl("wait", definition, "--timeout", "0").err
    if which == "pipeline":
        assert "runs only on request" in jobctl("pause", "deploy", code=64).err
    else:
        jobctl("pause", "deploy", code=0)
        assert named.pauses() == {True}
        assert "paused" in jobctl("definitions").text
        jobctl("resume", definition, code=0)
        assert named.pauses() == {False}
    jobctl("delete", "deploy", code=0)
    assert jobctl("definitions", "-o", "name").text.split() == ["pipeline/other"]
    assert [named.read(other)["state"] for other in (job, step)] == ["pending"] * 2


@pytest.mark.parametrize("which", ALL)
def test_get_shows_a_definition_that_has_not_run(jobctl, named, which):
    named.job()
    definition = named.define(which)
    named.step()
    assert jobctl("get", "deploy", "-o", "name", code=0).text.strip() == definition


@pytest.mark.parametrize("verb", ["logs", "wait", "retry", "cancel"])
def test_a_step_does_not_stand_in_for_a_definition_that_has_not_run(jobctl, named, verb):
    named.define("pipeline")
    named.fail(named.step())
    assert "the pipeline deploy has no run" in jobctl(verb, "deploy", code=66).err


def test_the_job_group_still_means_jobs(served, jobctl, named):
    named.define("pipeline")
    named.work()
    for words in (["get", "job/deploy"], ["job", "get", "deploy"]):
        assert jobctl(*words, "-o", "name").text.strip() == f"job/{newest(served)}"


@pytest.mark.parametrize("which", ALL)
def test_the_printed_spec_applies_as_unchanged(served, jobctl, named, tmp_path, which):
    set_level(served, SCHEMA)  # so that the node keeps the text of a spec
    named.define(which)
    named.job()
    jobctl("pause", "deploy")
    (file := tmp_path / "deploy.yaml").write_bytes(jobctl("get", "deploy", "--spec", code=0).out)
    jobctl("diff", "-f", str(file), code=0)
    assert "unchanged" in jobctl("apply", "-f", str(file), code=0).text


def test_the_printed_spec_keeps_its_comments(served, jobctl, tmp_path):
    set_level(served, SCHEMA)
    text = "# nightly\nname: a\ntype: command\ncmd: ls\ntrigger: manual\n"
    (file := tmp_path / "a.yaml").write_text(text)
    jobctl("apply", "-f", str(file), code=0)
    assert jobctl("get", "a", "--spec").text == text
    jobctl("get", "a", "--spec", "-o", "json", code=64)


@pytest.mark.parametrize(
    ("verb", "meant"),
    [
        ("start", "retry"),
        ("pause", "job hold"),
        ("resume", "job release"),
        ("delete", "job delete"),
    ],
)
def test_a_job_gets_the_right_command(jobctl, named, verb, meant):
    job = named.job()
    for text in ("deploy", "job/deploy", job, job.removeprefix("job/"), job[-6:]):
        refused = jobctl(verb, text, code=66)
        assert f"`jobctl {meant} {text.removeprefix('job/')}`" in refused.err


def test_a_hook_gets_its_own_command(served, jobctl, named):
    served.api("PUT", "/hooks/deploy", {"on": "x", "job": STEP | {"name": "deploy"}})
    named.job()
    assert "`jobctl hook delete deploy`" in jobctl("delete", "deploy", code=66).err
    jobctl("delete", "hook/deploy", "missing", code=66)
    assert jobctl("delete", "hook/deploy", code=0).err == "hook/deploy deleted\n"


def test_definitions_that_are_deleted_together_do_not_miss_each_other(served, jobctl):
    served.api("PUT", "/pipelines/a", {"name": "a", "jobs": {"x": STEP}})
    served.api("PUT", "/pipelines/b", {"name": "b", "jobs": {"x": {"pipeline": "a"}}})
    assert "warning" not in jobctl("delete", "a", "b", code=0).err


def test_only_a_job_that_you_start_by_hand_is_a_saved_job(served, jobctl, tmp_path):
    with topics_of(served, tmp_path):
        served.api("PUT", "/streams/orders", {})
        for name, trigger in {"a": "manual", "b": "{stream: {topic: orders}}"}.items():
            jobctl("job", "create", name, "--set", f"trigger={trigger}", "true", code=0)
        rows = jobctl("definitions").text.splitlines()[1:]
    assert [row.split()[1] for row in rows] == ["saved", "trigger"]


@pytest.mark.parametrize("which", [which for which in ALL if which != "pipeline"])
def test_a_terminal_gets_the_same_header_for_each_kind(jobctl, named, monkeypatch, which):
    named.define(which)
    jobctl("pause", "deploy", code=0)
    monkeypatch.setattr("jobd.cli.verbs.definition_screens.is_screen", lambda form: True)
    screen = jobctl("get", "deploy", code=0).text
    for part in ("is a paused", "Runs", "Started by", "jobctl resume deploy"):
        assert part in screen


def test_the_released_commands_show_a_pause_and_a_command(jobctl, named):
    named.define("scheduled job")
    assert "runs true" in " ".join(jobctl("schedule", "get", "deploy").text.split())
    jobctl("delete", "deploy", code=0)
    named.define("scheduled pipeline")
    jobctl("pause", "deploy", code=0)
    assert jobctl("pipeline", "list").text.count("paused") == 1


def test_the_webhook_of_a_step_is_found_only_by_its_name(served, jobctl):
    served.api("PUT", "/pipelines/p", {"name": "p", "jobs": {"a": STEP | {"trigger": WEBHOOK}}})
    assert jobctl("definitions", "-o", "name").text == "pipeline/p\n"
    assert served.api("GET", "/definitions/step.in").json["owner"]["name"] == "p"
    jobctl("trigger", "pause", "step.in", code=0)
    jobctl("get", "step.in", "--spec", code=64)


def test_several_names_are_checked_before_any_is_changed(jobctl, named):
    named.define("saved job")
    [typo] = jobctl("delete", "deploy", "othre", code=66).err.splitlines()
    assert "did you mean" in typo
    jobctl("delete", "deploy", "", code=64)
    jobctl("delete", "deploy", "other", "trigger/deploy", code=0)
    assert jobctl("definitions", "-o", "name").text == ""


def test_the_schedule_of_a_pipeline_does_not_delete_the_pipeline(jobctl, named):
    named.define("scheduled pipeline")
    jobctl("delete", "schedule/deploy", code=64)


def test_a_name_with_two_definitions_changes_nothing(jobctl, named):
    both = named.define("saved job"), named.define("pipeline")
    job, run = [named.started_by("start", definition, "-o", "name") for definition in both]
    for verb in ("start", "pause", "resume", "delete", "cancel"):
        assert "pipeline/deploy or trigger/deploy" in jobctl(verb, "deploy", code=64).err
    assert f"deploy means {run}" in jobctl("get", "deploy", code=0).err
    named.fail(run)
    jobctl("cancel", "deploy", code=0)
    assert named.is_cancelled(job)


def test_a_missing_definition_may_have_the_name_of_a_group(jobctl):
    assert "To save a job" in jobctl("start", "backup", code=66).err


def test_a_standalone_trigger_is_no_part_of_its_pipeline(served, jobctl, named):
    named.define("scheduled pipeline")
    served.api("PUT", "/triggers/deploy", {"event": "push", "pipeline": "deploy"})
    assert "event: push" in jobctl("get", "trigger/deploy", "--spec", code=0).text

    for pause in ["pause"], ["pipeline", "pause"]:
        jobctl(*pause, "deploy", code=0)
        assert named.pauses() == {True}
        jobctl("resume", "deploy", code=0)
        assert named.pauses() == {False}
    served.api("POST", "/triggers/deploy/fire", {})
    jobctl("cancel", "deploy", code=0)
    jobctl("start", "deploy", code=0)

    assert "pipeline/deploy or trigger/deploy" in jobctl("delete", "deploy", code=64).err
    jobctl("delete", "trigger/deploy", code=0)
    jobctl("get", "pipeline/deploy", code=0)
