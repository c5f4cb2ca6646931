"""A real node keeps its list of what needs attention up to date."""

from __future__ import annotations

import pytest

from tests.integration.node_process import running, until
from tests.support.jobctl import Jobctl

STEPS = {"a": {"type": "command", "cmd": "true"}}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running(tmp_path_factory.mktemp("attention") / "data", "--stop-jobs") as started:
        yield started
        started.stop()


def listed(node):
    return {each["name"]: each["detail"] for each in node.call("GET", "/attention")["items"]}


def test_a_job_that_failed_in_front_of_you_is_not_listed(node):
    jobctl = Jobctl(node.data)
    jobctl("run", "--name", "watched", "--", "false", code=1)
    node.ended(node.submit(name="detached", shell="exit 3"))
    status = jobctl("status", code=0).text
    assert "job/detached" in status
    assert "watched" not in status


def test_health_follows_the_objects_that_definitions_name(node):
    def put(name, **more):
        node.call("PUT", f"/pipelines/{name}", {"name": name, "jobs": STEPS, **more})

    put("ingest")
    put("report", trigger={"event": "jobd:pipeline:completed", "filter": {"pipeline": "ingest"}})
    script = {"name": "tidy", "type": "js", "trigger": {"every": "1h"}}
    node.call("PUT", "/schedules/tidy", script | {"module": "tidy"})
    until(lambda: listed(node).get("tidy") == "there is no module tidy")
    assert "report" not in listed(node)
    node.call("DELETE", "/pipelines/ingest")
    node.call("PUT", "/schedules/tidy", script | {"code": "export function run() {}"})
    until(lambda: listed(node).get("report") == "there is no pipeline ingest")
    until(lambda: "tidy" not in listed(node))
    put("ingest")
    until(lambda: "report" not in listed(node))


def test_a_failed_day_is_named_until_it_has_succeeded(node, tmp_path):
    def failed_days():
        return (node.call("GET", "/schedules/load")["health"] or {}).get("failed_days")

    load = {"name": "load", "type": "command", "cmd": "test", "args": ["-e", str(tmp_path / "up")]}
    node.call("PUT", "/schedules/load", load | {"trigger": {"cron": "0 3 1 1 *"}})
    jobctl, backfill = Jobctl(node.data), "schedule backfill load --from 2026-01-01 --to 2026-01-01"
    jobctl(*backfill.split(), code=0)
    assert f"`jobctl {backfill}`" in until(failed_days)
    (tmp_path / "up").touch()
    jobctl(*backfill.split(), code=0)
    until(lambda: not failed_days())
