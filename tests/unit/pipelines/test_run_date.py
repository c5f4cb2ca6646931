"""The date of a run."""

from __future__ import annotations

from datetime import datetime

from actors.core import schedule
from actors.core.job.run_date import DATE_SCHEMA, date_of
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.level import Level
from tests.unit.pipelines.over_http import advance
from tests.unit.pipelines.world import JOB, World

STEP = JOB | {"args": ["${run.date}"]}


def test_scheduled_and_manual_runs_have_the_local_date(served):
    node, timed = served.node, {"cron": "30 0 10 3 *", "timezone": "Europe/Berlin"}
    served.do(node.commit, Txn((), ((keys.LEVEL, encode(Level(DATE_SCHEMA))),)))
    node.clock.time_ms = int(datetime.fromisoformat("2031-03-09T23:29:30Z").timestamp() * 1000)
    served.api("PUT", "/pipelines/p", {"name": "p", "schedule": timed, "jobs": {"a": STEP}})
    served.api("POST", "/pipelines/p/trigger", {})
    node.clock.time_ms += 86_400_000  # it catches up on the next local day
    served.do(node.commit, schedule.due(node.state, keys.schedule("p"), now_ms=node.clock.time_ms))
    served.api("DELETE", "/pipelines/p")
    dates = []
    for run in served.api("GET", "/runs").json["items"]:
        served.do(advance, served, run["id"])
        job_id = node.state.get(keys.step(run["id"], "a")).noun.job
        dates.append(node.state.get(keys.spec(job_id)).noun.argv[1])
        dates.append(date_of(node.state, node.state.get(keys.job(job_id)).noun))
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
