"""A run records its changes, which its retries keep and the attention list compares."""

import re
import shlex
from unittest.mock import patch

import pytest

from actors.model import keys
from tests.unit.cli.jobs import spec_of
from tests.unit.cli.saved_jobs import (
    PIPELINE,
    TRIGGERS,
    failed,
    is_listed,
    save,
    set_level,
    started,
    succeed,
)
from tests.unit.rules.work import on_terminal

pytestmark = pytest.mark.slow
SAVED = {"environment": {"CUSTOMER": "acme", "DRY": "1", "URL": "a"}, "input": {"a": 1, "b": 1}}
FIXED = {"environment": {"CUSTOMER": "acme", "DRY": "0", "URL": "b"}, "input": {"a": 2, "b": 2}}
CONTAINER = {"type": "container", "cmd": None, "args": None, "image": "alpine"}


@pytest.fixture(autouse=True)
def current_cluster(served):
    set_level(served)


def start(jobctl, *flags):
    return started(jobctl, "start", "ship", *flags)


@pytest.mark.parametrize("kind", ["manual", "schedule", "event"])
def test_latest_applies_the_changes_to_the_new_definition(jobctl, served, kind):
    save(served, trigger=TRIGGERS[kind], **SAVED)
    flags = ("-e", "CUSTOMER=beta", "-e", "DRY=1", "--input", "a=1", "--tasks", "2", "--", "mine")
    jobctl("cancel", old := start(jobctl, *flags), code=0)
    save(served, trigger=TRIGGERS[kind], cmd="printf", **FIXED)
    for flags in (), ("--input", "c=3"), ("--latest", "--input", "d=4"), ("--latest",):
        ran = jobctl("retry", old, *flags, code=0)
        jobctl("cancel", old := ran.text.strip(), code=0)
    spec = spec_of(served, old)
    assert spec["environment"] == {"CUSTOMER": "beta", "DRY": "1", "URL": "b"}
    assert spec["input"] == {"a": 1, "b": 2, "c": 3, "d": 4}
    assert (spec["argv"], spec["tasks"]) == (["printf", "mine"], 2)
    assert "warning" not in ran.err
    assert "beta" not in repr(served.node.state.get(keys.spec(old)).record.changes)


def test_latest_refuses_changes_that_no_longer_fit(jobctl, served):
    save(served)
    old = failed(served, start(jobctl, "--", "mine"))
    save(served, cmd=None, args=None, shell="true")
    assert "don't fit the current definition" in jobctl("retry", old, "--latest").err


def test_a_job_is_outdated_only_if_latest_would_differ(jobctl, served):
    save(served, **SAVED)
    old = start(jobctl, "--input", "a=5", "--", "mine")
    for saved_input, is_outdated in ({"a": 2, "b": 1}, False), ({"a": 1, "b": 2}, True):
        save(served, **SAVED | {"args": ["new"], "input": saved_input})
        assert served.api("GET", f"/jobs/{old}").json["outdated"] is is_outdated


@pytest.mark.parametrize("kind", ["manual", "schedule"])
@pytest.mark.parametrize("flag", ["-e", "--input", "--"])
def test_only_the_same_changes_repair_a_failure(jobctl, served, kind, flag):
    save(served, trigger=TRIGGERS[kind], **SAVED)
    bad = failed(served, start(jobctl, flag, "CUSTOMER=beta"))
    for flags in (flag, "CUSTOMER=acme"), ():
        succeed(served, start(jobctl, *flags))
        assert is_listed(served, bad)
    save(served, trigger=TRIGGERS[kind], args=["fixed"], **FIXED)
    succeed(served, start(jobctl, flag, "CUSTOMER=beta"))
    assert not is_listed(served, bad)


def test_latest_keeps_a_containers_command(jobctl, served):
    save(served, **CONTAINER, command=["old"])
    jobctl("cancel", old := start(jobctl, "--", "mine"), code=0)
    save(served, **CONTAINER | {"image": "debian"})
    backend = spec_of(served, started(jobctl, "retry", old, "--latest"))["backend"]
    assert (backend["image"], backend["command"]) == ("debian", ["mine"])


def test_a_large_input_with_many_keys_survives_latest(jobctl, served):
    save(served)
    given = {f"key{number}": number for number in range(9000)}
    made = served.api("POST", "/triggers/ship/fire", {"input": given, "merge_input": True})
    new = started(jobctl, "retry", failed(served, made.json["id"]), "--latest")
    assert spec_of(served, new)["input"] == given


def test_a_terminal_is_not_told_that_a_start_is_for_today(jobctl, served):
    save(served, **SAVED)
    now = served.node.clock.time_ms / 1000
    with patch("time.time", lambda: now + 86_400):
        assert "Submitted the job, for 20" in on_terminal(jobctl, "start", "ship")
    with patch("time.time", lambda: now):
        assert "Submitted the job, with a=1" in on_terminal(jobctl, "start", "ship")


def test_a_start_prints_its_date_and_inputs_but_no_variable(jobctl, served):
    save(served, **SAVED)
    ran = jobctl("start", "ship", "--input", "b=two words", "-e", "KEY=hush", code=0)
    today = served.api("GET", f"/jobs/{ran.text.strip()}").json["submitted_at"][:10]
    assert ran.err == f'jobctl: running for {today}, with a=1 b="two words"\n'
    inputs = {"properties": {"target": {"default": "staging"}}}
    schedule = TRIGGERS["schedule"] | {"inputs": {"target": "prod"}}
    served.api("PUT", "/pipelines/p", PIPELINE | {"inputs": inputs, "schedule": schedule})
    assert "target=prod" in jobctl("start", "p", code=0).err


def scheduled(served, properties, inputs):
    declared = {"inputs": {"properties": properties}} if properties else {}
    spec = PIPELINE | declared | {"schedule": TRIGGERS["schedule"] | {"inputs": inputs}}
    assert served.api("PUT", "/pipelines/p", spec).status < 300


@pytest.mark.parametrize("flags", [[], ["--no-cache"]])
def test_pipeline_trigger_offers_both_lines_if_the_schedule_has_other_inputs(jobctl, served, flags):
    properties = {"target": {"default": "eu test"}, "tag": {"default": "1"}, "n": {"default": 1}}
    scheduled(served, properties, {"target": "prod", "tag": ["é"], "n": 1})
    refusal = jobctl("pipeline", "trigger", "p", *flags, code=64).err
    assert "its own value for target, tag;" in refusal
    assert served.api("GET", "/runs").json["items"] == []
    used = []
    for line in re.findall("`jobctl (.*?)`", refusal):
        run = jobctl(*shlex.split(line), *flags, code=0).text.strip()
        used.append(served.api("GET", f"/runs/{run}").json["inputs"])
    assert used == [
        {"target": "prod", "tag": ["é"], "n": 1},
        {"target": "eu test", "tag": "1", "n": 1},
    ]


def test_pipeline_trigger_asks_for_a_scheduled_input_without_a_default(jobctl, served):
    scheduled(served, {"target": {"type": "string"}, "any": True}, {"target": "prod"})
    assert "trigger p --input target=VALUE`" in jobctl("pipeline", "trigger", "p", code=64).err
    assert "target=a" in jobctl("pipeline", "trigger", "p", "--input", "target=a", code=0).err


def test_pipeline_trigger_runs_if_the_schedules_inputs_are_the_defaults(jobctl, served):
    scheduled(served, None, {"target": "prod"})
    assert "target=prod" in jobctl("pipeline", "trigger", "p", code=0).err


def test_a_narrow_token_starts_its_job_and_its_pipeline(jobctl, served, monkeypatch):
    save(served, **SAVED)
    served.api("PUT", "/pipelines/p", PIPELINE)
    made = served.api("POST", "/tokens", {"name": "site", "only": ["job/ship", "pipeline/p"]})
    monkeypatch.setenv("JOBD_TOKEN", made.json["token"])
    assert spec_of(served, start(jobctl, "--input", "b=2"))["input"] == {"a": 1, "b": 2}
    assert "can't change" in jobctl("start", "ship", "-e", "A=1").err
    run_id = started(jobctl, "start", "p")
    assert "today's date" in jobctl("runs", "rerun", run_id, "--input", "{}", code=0).err
