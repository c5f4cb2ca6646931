"""A verb has one meaning: the help lists it once, and a definition's name finds that definition."""

from __future__ import annotations

import json
import re

import click
import pytest

from jobd.cli.__main__ import cli
from tests.unit.pipelines.over_http import advance

STEP = {"type": "command", "cmd": "true"}
CRON = {"cron": "0 3 * * *"}
VERBS = ("get", "logs", "wait", "retry", "cancel", "exec", "pause", "resume")
COPIES = {
    "runs": ["rerun"],
    "pipeline": ["trigger", "delete"],
    "schedule": ["fire", "delete"],
    "trigger": ["run", "delete"],
    "hook": ["delete"],
}
GROUPS = "job runs pipeline schedule trigger hook app broadcast node pool stream alert"


@pytest.mark.parametrize("group", GROUPS.split())
def test_a_groups_help_lists_no_copy_of_a_verb_and_each_of_its_own_commands(jobctl, group):
    commands = cli.commands[group]
    assert isinstance(commands, click.Group)
    text = jobctl(group, "--help", code=0).text
    listed = re.findall(r"^  ([a-z-]+)  ", text.partition("Commands:")[2], re.MULTILINE)
    names = {name for name, command in commands.commands.items() if not command.hidden}
    copies = {*VERBS, *COPIES.get(group, ())} - (
        {"pause", "resume"} if group == "stream" else set()
    )
    assert set(listed) == names - copies
    assert "jobctl get" in " ".join(text.split())


@pytest.mark.parametrize("trigger", [CRON, "manual"])
@pytest.mark.parametrize("runs", [1, 2])
def test_job_delete_with_a_definitions_name_deletes_nothing(served, jobctl, trigger, runs):
    served.api("POST", "/jobs", STEP | {"name": "backup", "trigger": trigger})
    ids = [served.api("POST", "/jobs", STEP | {"name": "other"}).json["id"]]
    served.do(served.node.run, ids[0])
    for _ in range(runs):
        served.node.clock.time_ms += 1000
        ids.append(jobctl("start", "backup", code=0).text.strip())
        served.do(served.node.run, ids[-1])
    served.node.clock.time_ms += 60_000  # until then, a deletion would wait
    refusal = jobctl("job", "delete", "other", "backup", code=64).err
    assert len(served.api("GET", "/jobs").json["items"]) == len(ids)
    choices = re.findall("`jobctl (.*?)`", refusal)
    assert choices[:2] == ["delete backup", f"job delete {ids[-1]}"]
    for line in choices[:2]:
        jobctl(*line.split(), code=0)
    assert served.api("GET", "/definitions").json["items"] == []
    assert len(served.api("GET", "/jobs").json["items"]) == len(ids) - 1


@pytest.fixture
def rejected_run(served, jobctl):
    """A run of `etl` that has failed without any job, beside a run that waits."""
    ids = []
    for name in ("etl", "other"):
        served.api("PUT", f"/pipelines/{name}", {"name": name, "jobs": {"ok": {"gate": {}}}})
        ids.append(jobctl("start", name, code=0).text.strip())
        served.do(advance, served, ids[-1])
    jobctl("runs", "approve", ids[0], "--reject", code=0)
    served.do(advance, served, ids[0])
    return ids[0]


@pytest.mark.parametrize("flags", ["--name etl", "--failed", "--state failed -o wide"])
def test_ps_finds_a_run_by_its_name_and_state(jobctl, rejected_run, flags):
    _, row = jobctl("ps", *flags.split(), code=0).text.splitlines()
    assert row.split()[:4] == [rejected_run, "etl", "pipeline", "failed"]


@pytest.mark.parametrize("flags", ["--name etl", "--failed"])
def test_ps_shows_that_run_on_a_terminal(jobctl, rejected_run, flags, monkeypatch):
    for module in ("jobd.cli.jobs.job_list", "jobd.cli.base.output"):
        monkeypatch.setattr(f"{module}.is_screen", lambda form: True)
    _, row = jobctl("ps", *flags.split(), code=0).text.splitlines()
    assert rejected_run[-6:] in row and "etl" in row and "failed" in row


def test_a_program_gets_runs_apart_from_jobs(jobctl, rejected_run):
    page = json.loads(jobctl("ps", "--failed", "-o", "json", code=0).text)
    assert (page["items"], [run["id"] for run in page["runs"]]) == ([], [rejected_run])
    assert jobctl("ps", "--name", "etl", "-o", "name").text == f"run/{rejected_run}\n"


@pytest.mark.parametrize(
    "line",
    [
        "job list --name etl",
        "ps --name etl --state running",
        "ps --name etl --state waiting",
        "ps --name etl --type command",
        "ps --state failed",  # a script may pass these names to a command for jobs
    ],
)
def test_other_lists_have_no_run(jobctl, rejected_run, line):
    assert jobctl(*line.split(), "-o", "name", code=0).text == ""


def test_start_can_bypass_the_cache(served, jobctl):
    served.api("PUT", "/pipelines/p", {"name": "p", "jobs": {"a": STEP}, "schedule": CRON})
    run_id = jobctl("start", "p", "--no-cache", code=0).text.strip()
    assert served.node.state.get(f"run/{run_id}").record.no_cache
    served.api("POST", "/jobs", STEP | {"name": "j", "trigger": "manual"})
    assert "--no-cache" in jobctl("start", "j", "--no-cache", code=64).err


def test_job_update_names_the_way_to_change_a_schedule(jobctl):
    assert "get --spec backup" in jobctl("job", "update", "backup", "--cron", "@daily", code=64).err
