"""Changing one key of an input keeps the others, in every client."""

from __future__ import annotations

import pytest

from actors.model import keys
from jobd.client import Client
from tests.unit.rules.specs import JOB

SAVED = {"month": 1, "dry_run": True, "note": "a"}
GIVEN = {"month": 2, "note": None}
WHOLE = {"month": 2, "dry_run": True, "note": None}
TEXT = '{"month":2,"note":null}'
TRIGGERS = {"triggers": "manual", "schedules": {"cron": "@daily"}}


def newest_input(served):
    newest = served.api("GET", "/jobs").json["items"][0]
    return served.api("GET", f"/jobs/{newest['id']}").json["spec"]["input"]


@pytest.mark.parametrize("section", TRIGGERS)
@pytest.mark.parametrize("client", ["http", "python", "jobctl"])
def test_a_start(served, jobctl, section, client):
    served.api("POST", "/jobs", JOB | {"input": SAVED, "trigger": TRIGGERS[section]})
    if client == "http":
        served.api("POST", f"/{section}/a/fire", {"input": GIVEN})
    elif client == "jobctl":
        assert "warning" not in jobctl("start", "a", "--input", TEXT, code=0).err
    else:
        with Client(served.url, token=served.token) as own:
            getattr(own, section).fire("a", GIVEN)
    assert newest_input(served) == WHOLE


def test_a_program_can_replace_the_whole_input(served):
    served.api("POST", "/jobs", JOB | {"input": SAVED, "trigger": "manual"})
    with Client(served.url, token=served.token) as own:
        own.triggers.fire("a", GIVEN, merge_input=False)
    assert newest_input(served) == GIVEN


def test_a_backfill(served):
    served.api("POST", "/jobs", JOB | {"input": SAVED, "trigger": TRIGGERS["schedules"]})
    days = {"from": "2020-01-01", "to": "2020-01-01"}
    served.api("POST", "/schedules/a/backfill", days | {"input": GIVEN})
    (backfill,) = served.node.state.get(keys.schedule("a")).record.backfills
    assert backfill.input == WHOLE


@pytest.mark.parametrize("way", ["retry", "file", "args", "latest", "changes"])
def test_a_repeat(served, jobctl, tmp_path, way):
    served.api("POST", "/jobs", JOB | {"input": {}, "checkpoint": {}, "trigger": "manual"})
    old = served.api("POST", "/triggers/a/fire", {"input": SAVED}).json["id"]
    served.do(lambda: served.node.run(old, code=1))
    if way == "retry":
        jobctl("retry", old, "--input", TEXT, code=0)
    elif way == "file":
        (file := tmp_path / "a.yaml").write_text(jobctl("get", old, "--spec", code=0).text)
        jobctl("run", "-d", "-f", str(file), "--input", TEXT, code=0)
    elif way == "args":
        served.api("POST", f"/jobs/{old}/retry", {"input": GIVEN, "args": ["b"]})
    elif way == "latest":
        served.api("POST", f"/jobs/{old}/retry?latest=true", {"input": GIVEN})
    else:
        with Client(served.url, token=served.token) as own:
            own.retry(old, resume=True, changes={"input": GIVEN})
    assert newest_input(served) == WHOLE
