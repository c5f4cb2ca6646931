"""Lists and charts show results over time."""

from __future__ import annotations

from playwright.sync_api import expect

from actors.core.job import Ending
from tests.unit.pipelines.over_http import trigger

JOB = {"name": "nightly", "type": "command", "cmd": "true"}


def test_a_step_gives_no_typical_duration_to_a_job_of_its_name(memory_tab):
    tab, served = memory_tab, memory_tab.node

    def succeed(job, seconds):
        attempt = served.do(served.node.start, job)
        served.node.clock.time_ms += seconds * 1000
        served.do(served.node.end, attempt, Ending("succeeded", "exit", exit_code=0))
        return job

    served.call("PUT", "/pipelines/demo", {"name": "demo", "jobs": {"nightly": {"cmd": "true"}}})
    for _ in range(3):
        succeed(served.call("GET", f"/jobs?run={trigger(served)}")["items"][0]["id"], 1)
    *_, job = (succeed(served.call("POST", "/jobs", JOB)["id"], s) for s in (20, 30, 50))
    tab.log_in(f"/job?id={job}")
    tab.sees("Typical duration30 s")
    expect(tab.main.locator(".results a")).to_have_count(3)


def test_a_schedule_shows_only_its_own_results(memory_tab):
    tab, served = memory_tab, memory_tab.node

    def run(path, body, seconds, outcome):
        attempt = served.do(served.node.start, served.call("POST", path, body)["id"])
        served.node.clock.time_ms += seconds * 1000
        served.do(served.node.end, attempt, Ending(outcome, "exit", exit_code=0))

    for name in ("nightly", "another"):
        served.call("PUT", f"/schedules/{name}", JOB | {"name": name, "trigger": {"every": "1h"}})
    for seconds, outcome in ((10, "succeeded"), (40, "failed"), (10, "succeeded")):
        run("/schedules/nightly/fire", None, seconds, outcome)
    run("/jobs", JOB, 90, "succeeded")

    tab.log_in("/definitions?kind=schedule")
    names = tab.main.locator("tbody td:first-child")
    expect(names).to_have_text(["another", "nightly"])
    tab.button("Name").click()
    tab.button("Name ↑").click()
    expect(names).to_have_text(["nightly", "another"])

    tab.link("nightly").click()
    expect(tab.row("nightly")).to_have_count(3)
    tab.button("Trend").click()
    tab.sees("last 3 jobs: 1 failed, 2 succeeded")
    tab.main.get_by_role("link", name="failed, 40 s").click()
    expect(tab.main.locator("header")).to_contain_text("✘ failed")
    tab.button("Trend").click()
    tab.sees("last 4 jobs: 1 failed, 3 succeeded")

    day = served.call("GET", "/jobs")["items"][0]["submitted_at"][:10]
    tab.go("Jobs")
    tab.page.get_by_label("Times", exact=True).select_option("UTC times")
    tab.main.get_by_label("To", exact=True).fill("2001-01-01")
    tab.sees("No jobs match")
    tab.main.get_by_label("To", exact=True).fill(day)
    tab.main.get_by_label("From", exact=True).fill(day)
    expect(tab.row("nightly")).to_have_count(3)  # the schedule's two successes share a row
