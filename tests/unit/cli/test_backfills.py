"""A backfill counts its runs and can be cancelled. Its repeats and children keep its dates."""

import pytest

from actors.core import schedule
from actors.core.store.txn import Txn
from actors.model import keys
from tests.unit.cli.saved_jobs import (
    JOB,
    PIPELINE,
    TRIGGERS,
    failed,
    is_listed,
    jobs,
    save,
    set_level,
    started,
    succeed,
)
from tests.unit.pipelines.over_http import advance
from tests.unit.rules.work import on_terminal

pytestmark = pytest.mark.slow
DAYS = ("--from", "2025-12-29", "--to", "2025-12-31")


@pytest.fixture(autouse=True)
def current_cluster(served):
    set_level(served)


def define(served, kind):
    if kind == "jobs":
        save(served, name="p", trigger=TRIGGERS["schedule"])
        return
    inputs = {"properties": {"batch": {"default": 1}}}
    served.api("PUT", "/pipelines/p", PIPELINE | {"schedule": "0 2 * * *", "inputs": inputs})


def start_due(served, kind):
    """Start all due work, and return the ids of all jobs or runs."""
    node = served.node
    while txn := schedule.due(node.state, keys.schedule("p"), now_ms=node.clock.time_ms):
        served.do(node.commit, txn)
    return {work["id"] for work in served.api("GET", f"/{kind}").json["items"]}


def date_of(served, kind, work_id):
    return served.api("GET", f"/{kind}/{work_id}").json["date"]


@pytest.mark.parametrize("kind", ["jobs", "runs"])
@pytest.mark.parametrize(("flags", "dropped"), [((), 2), (("--at-once",), 0)])
def test_a_cancel_ends_one_backfill_with_its_work(jobctl, served, kind, flags, dropped):
    define(served, kind)
    other = started(jobctl, "schedule", "backfill", "p", *DAYS)
    (others_work,) = start_due(served, kind)
    ran = jobctl("schedule", "backfill", "p", *DAYS, *flags, code=0)
    assert "starts 3 runs" in ran.err
    before = start_due(served, kind)
    assert f"{dropped} more runs won't start" in jobctl("cancel", ran.text.strip(), code=0).err
    assert start_due(served, kind) == before
    for work in served.api("GET", f"/{kind}").json["items"]:
        is_stopped = work["state"] == "cancelled" or work.get("stop_requested", False)
        assert is_stopped == (work["id"] != others_work)
    (left,) = served.api("GET", "/schedules/p").json["backfills"]
    assert (left["id"], left["remaining"]) == (other, 2)


def test_a_pause_holds_a_backfill_and_says_so(jobctl, served):
    define(served, "jobs")
    served.api("POST", "/schedules/p/pause")
    ran = jobctl("schedule", "backfill", "p", *DAYS, "-o", "name", code=0)
    assert "p is paused" in ran.err
    assert "remaining: 3" in jobctl("get", ran.text.strip(), "-o", "yaml", code=0).text
    jobctl("cancel", ran.text.strip(), code=0)
    assert "no unfinished backfill" in jobctl("cancel", ran.text.strip()).err
    served.api("POST", "/schedules/p/resume")
    assert not start_due(served, "jobs")


def test_a_rerun_with_other_inputs_keeps_the_date_and_repairs_the_day(jobctl, served):
    def finish(run_id, end):
        served.do(advance, served, run_id)
        end(served, next(job["id"] for job in jobs(served) if job["run"] == run_id))
        served.do(advance, served, run_id)

    define(served, "runs")
    jobctl("schedule", "backfill", "p", *DAYS, code=0)
    (old,) = start_due(served, "runs")
    finish(old, failed)
    assert is_listed(served, old)
    ran = jobctl("retry", old, "--input", "batch=10", code=0)
    assert "running for 2025-12-29, with batch=10" in ran.err
    finish(ran.text.strip(), succeed)
    assert not is_listed(served, old)


def test_a_retry_keeps_its_date_after_its_original_is_gone(jobctl, served):
    define(served, "jobs")
    jobctl("schedule", "backfill", "p", *DAYS, code=0)
    (old,) = start_due(served, "jobs")
    new = started(jobctl, "retry", failed(served, old))
    served.do(served.node.commit, Txn((), ((keys.job(old), None), (keys.spec(old), None))))
    assert date_of(served, "jobs", new) == "2025-12-29"


def test_the_children_of_a_backfilled_job_have_its_date(jobctl, served):
    def submit(parent, trigger=None):
        spec = JOB | {"trigger": trigger}
        return served.api("POST", "/jobs", spec, headers={"JobD-Job": parent}).json["id"]

    define(served, "jobs")
    served.api("PUT", "/pipelines/q", PIPELINE | {"name": "q"})
    jobctl("schedule", "backfill", "p", *DAYS, code=0)
    (parent,) = start_due(served, "jobs")
    grandchild = submit(submit(parent))
    run = served.api("POST", "/pipelines/q/trigger", {}, headers={"JobD-Job": grandchild}).json
    assert date_of(served, "jobs", grandchild) == run["date"] == "2025-12-29"
    successor = submit(parent, {"delay": "1d"})
    served.node.clock.time_ms += 86_400_000
    dates = [date_of(served, "jobs", job_id) for job_id in (parent, successor, submit(successor))]
    assert len(set(dates)) == 3


@pytest.mark.parametrize("kind", ["jobs", "runs"])
@pytest.mark.parametrize("target", ["p", "schedule/p"])
def test_cancelling_one_day_names_the_backfill_that_continues(jobctl, served, kind, target):
    define(served, kind)
    backfill_id = started(jobctl, "schedule", "backfill", "p", *DAYS)
    start_due(served, kind)
    assert f"`jobctl cancel {backfill_id}`" in jobctl("cancel", target, code=0).err


def test_a_backfill_is_announced_once(jobctl, served):
    define(served, "jobs")
    shown = on_terminal(jobctl, "schedule", "backfill", "p", *DAYS, code=0)
    assert "the backfill starts 3 runs" in shown and "Submitted" not in shown
