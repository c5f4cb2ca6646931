"""The overview says what has failed and what is waiting, and drops nothing."""

from __future__ import annotations

import re

from playwright.sync_api import expect

from tests.environments.ui.tab import PHONE
from tests.integration.hooks.receiver import receiving
from tests.unit.cli.saved_jobs import failed

JOB = {"type": "command", "cmd": "true"}
THROWS = """
const read = () => { throw new TypeError("the bucket has no owner"); };
const list = () => [read()];
const sync = () => [list()];
export const run = () => [sync()];
"""


def test_the_message_above_a_stack_trace_is_shown(tab):
    script = {"type": "js", "code": THROWS}
    job = tab.node.call("POST", "/jobs", {"name": "sync", **script})["id"]
    tab.node.call("PUT", "/pipelines/mirror", {"name": "mirror", "jobs": {"copy": script}})
    run = tab.node.call("POST", "/pipelines/mirror/trigger", {})["run_id"]
    assert tab.node.call("GET", f"/runs/{run}?wait=60s")["state"] == "failed"
    shallow = "export function run() { throw new TypeError('the bucket has no owner') }"
    tab.node.ended(tab.node.submit(name="prune", type="js", code=shallow))
    tab.node.ended(job)
    tab.log_in()
    for name in ("sync", "mirror", "prune"):
        row = tab.main.get_by_role("listitem", name=name)
        expect(row.locator("pre")).to_contain_text("at run")
        expect(row.locator("p")).to_contain_text("TypeError: the bucket has no owner")
    expect(tab.main.get_by_role("listitem", name="mirror")).to_contain_text("copy failed")
    tab.link("sync").click()
    expect(tab.main.locator("header")).to_contain_text("the bucket has no owner")


def test_the_explanation_of_a_timeout_is_shown_once(tab):
    code = "export const run = () => { console.log('polling'); setInterval(() => {}, 250) }"
    script = {"type": "js", "code": code, "timeout": "1s"}
    job = tab.node.submit(name="poll", **script)
    tab.node.call("PUT", "/pipelines/watch", {"name": "watch", "jobs": {"look": script}})
    run = tab.node.call("POST", "/pipelines/watch/trigger", {})["run_id"]
    assert tab.node.call("GET", f"/runs/{run}?wait=60s")["state"] == "failed"
    tab.node.ended(job)
    tab.log_in()
    for name in ("watch", "poll"):
        row = tab.main.get_by_role("listitem", name=name)
        expect(row).to_contain_text("polling")
        assert row.inner_text().count("waiting for an interval") == 1, row.inner_text()


def test_a_label_starts_the_same_kind_of_run_everywhere(tab):
    jobs = {"build": JOB, "ship": JOB | {"cmd": "false", "needs": "build"}}
    tab.node.call("PUT", "/pipelines/release", {"name": "release", "jobs": jobs})
    run = tab.node.call("POST", "/pipelines/release/trigger", {})["run_id"]
    tab.node.call("GET", f"/runs/{run}?wait=60s")
    tab.log_in()
    button = tab.main.get_by_role("listitem", name="release").get_by_role("button")
    label = button.inner_text()
    button.click()
    title = tab.dialog.locator("h2").inner_text()
    tab.page.goto(f"/run?id={run}")
    tab.button(label).click()
    expect(tab.dialog.locator("h2")).to_have_text(title)


def test_further_failures_are_counted_and_automatic_ones_come_first(memory_tab):
    tab, served = memory_tab, memory_tab.node

    def fail(path, body=None):
        served.node.clock.time_ms += 1000
        job = served.call("POST", path, body)["id"]
        served.do(lambda: served.node.run(job, code=1))

    served.call("PUT", "/schedules/nightly", JOB | {"name": "nightly", "trigger": {"every": "1h"}})
    fail("/schedules/nightly/fire")
    for number in range(10):
        fail("/jobs", JOB | {"name": f"manual{number}"})
    tab.log_in()
    failures = tab.main.get_by_role("listitem").filter(has_text="exit code 1")
    expect(failures).to_have_count(8)
    expect(failures.first).to_contain_text("nightly")
    tab.button("Show 3 more").click()
    expect(failures).to_have_count(11)


def test_a_failed_saved_job_is_not_called_a_trigger(memory_tab):
    tab, served = memory_tab, memory_tab.node
    served.call("PUT", "/triggers/ship", JOB | {"name": "ship", "trigger": "manual"})
    failed(served, served.call("POST", "/triggers/ship/fire", {})["id"])
    tab.log_in()
    tab.main.get_by_role("listitem", name="ship").get_by_role("link", name="saved job").click()
    expect(tab.main.locator("header")).to_contain_text("saved job")


def test_runs_at_the_same_gate_differ_in_their_rows(tab, new_tab):
    inputs = {"properties": {"env": {"type": "string"}}}
    jobs = {"confirm": {"gate": {"description": "Replaces the live site"}}}
    tab.node.call("PUT", "/pipelines/deploy", {"name": "deploy", "inputs": inputs, "jobs": jobs})
    for env in ["prod", *(f"test{number}" for number in range(8))]:
        tab.node.call("POST", "/pipelines/deploy/trigger", {"inputs": {"env": env}})
    tab.log_in()
    tab.main.get_by_role("button", name=re.compile(r"Show \d+ more")).click()
    row = tab.main.get_by_role("listitem").filter(has_text="env=prod")
    expect(row).to_contain_text("confirm: Replaces the live site")
    tab.go("Runs")
    expect(tab.row("env=prod")).to_contain_text("Replaces the live site")
    tab.row("env=prod").get_by_role("link").click()
    tab.sees("Inputsenv=prod")

    phone = new_tab(tab.node, **PHONE)
    phone.log_in("/runs")
    expect(phone.main.get_by_text("env=prod")).to_be_visible()


def test_only_the_same_command_resolves_a_failure(memory_tab):
    tab, served = memory_tab, memory_tab.node

    def train(rate, code):
        served.node.clock.time_ms += 1000
        job = served.call("POST", "/jobs", JOB | {"name": "train", "args": [rate]})["id"]
        served.do(served.node.run, job, code=code)

    for rate, code in (("0.1", 3), ("0.2", 4), ("0.2", 0)):
        train(rate, code)
    tab.log_in()
    tab.sees("Exit code 3")
    train("0.1", 0)
    tab.sees("Nothing needs your attention")


def test_an_alert_is_found_added_and_tested(tab):
    tab.log_in()
    tab.page.keyboard.press("Control+k")
    tab.page.keyboard.type("alerts")
    tab.dialog.get_by_role("option", name="Alerts").first.click()
    with receiving() as receiver:
        tab.act("New alert", {"Name": "phone", "URL": receiver.url.replace("http", "json")})
        expect(tab.row("delivered")).to_have_count(1)
        tab.act("Send test")
        expect(tab.row("delivered")).to_have_count(2)
        assert len(receiver.came) == 2
    tab.go("Secrets")
    tab.row("alert-phone").get_by_role("button", name="Delete").click()
    expect(tab.dialog).to_contain_text("It is still needed by hook/phone")
