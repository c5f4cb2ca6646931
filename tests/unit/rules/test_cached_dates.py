"""The cache never gives one day's result to scheduled work of another day."""

import pytest

from actors.core import schedule
from actors.model import keys
from actors.model.cache import UNDATED_SCHEMA
from actors.model.job import TERMINAL
from tests.unit.cli.saved_jobs import set_level, succeed
from tests.unit.pipelines.over_http import advance

DAY_MS = 86_400_000
NIGHTLY = "0 3 * * *"
STEP = {"type": "command", "shell": "echo $JOBD_DATE"}


def accepted(served, *request):
    answer = served.api(*request)
    assert answer.status < 300, answer.json


def define(served, kind, cache, *, is_scheduled=True):
    set_level(served)
    step = STEP | {"cache": cache}
    if kind == "job":
        trigger = {"cron": NIGHTLY} if is_scheduled else "manual"
        return accepted(served, "POST", "/jobs", step | {"name": "p", "trigger": trigger})
    if kind == "nested":
        accepted(served, "PUT", "/pipelines/inner", {"name": "inner", "jobs": {"s": step}})
        step = {"pipeline": "inner"}
    when = {"schedule": NIGHTLY} if is_scheduled else {}
    return accepted(served, "PUT", "/pipelines/p", {"name": "p", "jobs": {"s": step}} | when)


def settle(served):
    """Start all due work, and let it succeed. Return whether each job so far was a hit."""
    node, revision = served.node, 0
    while revision != node.state.revision:
        revision = node.state.revision
        if txn := schedule.due(node.state, keys.schedule("p"), now_ms=node.clock.time_ms):
            served.do(node.commit, txn)
        for key, _ in list(node.state.scan(keys.RUNS)):
            served.do(advance, served, keys.last(key))
        for key, entry in list(node.state.scan(keys.JOBS)):
            if entry.record.state not in TERMINAL:
                succeed(served, keys.last(key))
    jobs = sorted((e.record for _, e in node.state.scan(keys.JOBS)), key=lambda e: e.submitted_ms)
    return [job.reason == "cached" for job in jobs]


def start_by_hand(served, kind, *, is_scheduled=True):
    route = "/schedules/p/fire" if is_scheduled else "/triggers/p/fire"
    accepted(served, "POST", route if kind == "job" else "/pipelines/p/trigger", {})
    served.node.clock.time_ms += 1000
    return settle(served)


def next_night(served):
    clock = served.node.clock
    clock.time_ms += DAY_MS - (clock.time_ms - DAY_MS // 8) % DAY_MS
    return settle(served)


KINDS = pytest.mark.parametrize("kind", ["job", "step", "nested"])


@KINDS
@pytest.mark.parametrize("cache", ["7d", {"ttl": "7d", "version": 1}])
def test_each_day_gets_its_own_result(served, kind, cache):
    define(served, kind, cache)
    next_night(served)
    assert next_night(served) == [False, False]
    assert start_by_hand(served, kind) == [False, False, True]
    accepted(served, "POST", "/schedules/p/pause", {})
    next_night(served)
    assert start_by_hand(served, kind) == [False, False, True, False]


@KINDS
def test_so_does_each_day_of_a_backfill(served, kind):
    define(served, kind, "7d")
    for _ in range(2):
        accepted(
            served, "POST", "/schedules/p/backfill", {"from": "2025-12-29", "to": "2025-12-31"}
        )
        hits = settle(served)
    assert hits == [False] * 3 + [True] * 3


@KINDS
def test_a_spec_can_leave_the_date_out(served, kind):
    define(served, kind, {"ttl": "7d", "date": False})
    next_night(served)
    assert next_night(served) == [False, True]
    state = served.node.state
    schemas = {state.raw(key)[1][0] for key, _ in state.scan("spec/")}
    heads = [entry.record.schema for key, entry in state.scan("definition/") if key.count("/") == 1]
    assert schemas == {UNDATED_SCHEMA}, "an older node would ignore the key"
    assert kind == "job" or UNDATED_SCHEMA in heads, "an older node would refuse the step"


@KINDS
def test_work_without_a_schedule_hits_on_another_day(served, kind):
    define(served, kind, "7d", is_scheduled=False)
    start_by_hand(served, kind, is_scheduled=False)
    next_night(served)
    assert start_by_hand(served, kind, is_scheduled=False) == [False, True]


@pytest.mark.parametrize("kind", ["job", "step"])
def test_work_that_inherits_a_backfills_date_gets_its_own_result(served, kind):
    define(served, "job", None)
    step = STEP | {"cache": "7d"}
    accepted(served, "PUT", "/pipelines/q", {"name": "q", "jobs": {"s": step}})
    accepted(served, "POST", "/schedules/p/backfill", {"from": "2025-12-29", "to": "2025-12-30"})
    settle(served)
    request = ("/jobs", step | {"name": "child"}) if kind == "job" else ("/pipelines/q/trigger", {})
    for parent in [keys.last(key) for key, _ in served.node.state.scan(keys.JOBS)] * 2:
        served.api("POST", *request, headers={"JobD-Job": parent})
        hits = settle(served)
    assert hits[2:] == [False, False, True, True]


def test_so_does_a_pipeline_that_inherits_the_dates_of_its_events(served):
    set_level(served)
    pipeline = {"name": "p", "jobs": {"s": STEP | {"cache": "7d"}}}
    trigger = {"event": "loaded", "inherit_date": True}
    accepted(served, "PUT", "/pipelines/p", pipeline | {"trigger": trigger})
    for _ in range(2):
        next_night(served)
        hits = start_by_hand(served, "step")
    assert hits == [False, False]
