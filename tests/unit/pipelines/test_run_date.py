"""The date of a run."""

from __future__ import annotations

from datetime import datetime

import pytest

from actors.core import schedule
from actors.core.job.origin.run_date import date_of
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.event import EventDraft
from actors.model.level import Level
from tests.unit.pipelines.over_http import advance
from tests.unit.pipelines.world import JOB, World

STEP = JOB | {"args": ["${run.date}"]}


def test_scheduled_and_manual_runs_have_the_local_date(served):
    node, timed = served.node, {"cron": "30 0 10 3 *", "timezone": "Europe/Berlin"}
    served.do(node.commit, Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    node.clock.time_ms = int(datetime.fromisoformat("2031-03-09T23:29:30Z").timestamp() * 1000)
    served.api("PUT", "/pipelines/p", {"name": "p", "schedule": timed, "jobs": {"a": STEP}})
    served.api("POST", "/pipelines/p/trigger", {})
    node.clock.time_ms += 86_400_000  # it catches up on the next local day
    served.do(node.commit, schedule.due(node.state, keys.schedule("p"), now_ms=node.clock.time_ms))
    served.api("DELETE", "/pipelines/p")
    dates = []
    for run in served.api("GET", "/runs").json["items"]:
        served.do(advance, served, run["id"])
        job_id = node.state.get(keys.step(run["id"], "a")).record.job
        dates.append(node.state.get(keys.spec(job_id)).record.argv[1])
        dates.append(date_of(node.state, node.state.get(keys.job(job_id)).record))
    assert dates == ["2031-03-10"] * 4


def test_a_rerun_keeps_the_date():
    world = World({"a": STEP})
    world.go_on()
    first = world.spec_of("a").argv
    world.end_job("a", "failed")
    world.go_on()
    world.now += 3 * 86_400_000
    world.run_again()
    assert world.spec_of("a").argv == first


@pytest.mark.parametrize(("inherit_date", "kind"), [(True, "run"), (True, "job"), (False, "run")])
def test_work_after_a_backfilled_run_can_inherit_its_date(node, inherit_date, kind):
    after = {"event": "jobd:pipeline:completed", "filter": {"pipeline": "ingest"}}
    report = {"name": "report", "trigger": after | {"inherit_date": inherit_date}}
    ingest = {"name": "ingest", "schedule": "30 0 * * *", "jobs": {"a": JOB | {"if": "false"}}}
    node.call("PUT", "/pipelines/ingest", ingest)
    if kind == "run":
        node.call("PUT", "/pipelines/report", report | {"jobs": {"a": STEP}})
    else:
        node.call("POST", "/jobs", report | JOB)
    days = {"from": "2025-12-01T00:00:00Z", "to": "2025-12-02T23:00:00Z"}
    node.call("POST", "/schedules/ingest/backfill", days)
    for _ in range(3):
        node.pass_time(1)
    state = node.node.state
    dates = sorted(date_of(state, state.get(keys.job(each)).record) for each in node.stored("job"))
    assert len(dates) == 2
    assert (dates == ["2025-12-01", "2025-12-02"]) is inherit_date


def test_a_trigger_reports_a_date_that_it_cannot_inherit(node):
    trigger = {"event": "jobd:pipeline:completed", "inherit_date": True}
    node.call("POST", "/jobs", {"name": "report", "trigger": trigger} | JOB)
    gone = EventDraft("jobd:pipeline:completed", "run/gone", {"run": "gone"})
    node.do(node.node.commit, Txn((), (), (gone,)))
    node.pass_time(1)
    assert "its date is unknown" in node.call("GET", "/triggers/report")["refusal"]
    assert not node.stored("job")
