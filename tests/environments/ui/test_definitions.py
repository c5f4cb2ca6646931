"""Saved jobs, schedules, triggers and pipelines share one list, one page and one run form."""

import os
import subprocess
import sys

from playwright.sync_api import expect

from actors.core.job.work import put
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.node import NodeRecord
from tests.environments.ui.tab import Tab
from tests.unit.rules.places import FUNCTION
from tests.unit.rules.work import set_level

REPORT = {"name": "report", "type": "command", "cmd": "python3", "args": ["report.py"]}


def test_a_saved_job_is_run_fixed_repeated_and_paused(tab: Tab) -> None:
    tab.node.submit(name="ship", shell="echo old $WHO", trigger="manual")
    tab.log_in("/definition?kind=trigger&name=ship")
    tab.act("Run now", {"Variables": "WHO=ada", "Input, as JSON": '{"order": 7}'})
    expect(tab.main.get_by_role("log")).to_contain_text("old ada")
    first = tab.page.url

    tab.go("Definitions")
    tab.link("ship").click()
    tab.button("Definition").click()
    tab.sees("trigger: manual")
    tab.write("name: ship\ntype: command\nshell: cat\nstdin: input\ntrigger: {event: order}\n")
    tab.button("Save").click()
    tab.sees("Started byevent order")
    tab.act("Pause")
    tab.sees("Events are skipped and counted")

    tab.page.goto(first)
    tab.press("Run again")
    expect(tab.dialog).to_contain_text("--latest")
    expect(tab.dialog).to_contain_text("$WHO")
    tab.confirm()
    expect(tab.main.get_by_role("log")).to_contain_text('"order":7')


def test_a_pipelines_schedule_is_paused_on_its_page(tab: Tab) -> None:
    step = {"type": "command", "cmd": "true"}
    tab.node.call(
        "PUT", "/pipelines/p", {"name": "p", "trigger": {"every": "1h"}, "jobs": {"a": step}}
    )
    tab.log_in("/definition?kind=pipeline&name=p")
    tab.act("Pause")
    assert tab.node.call("GET", "/schedules/p")["state"] == "paused"
    expect(tab.main.locator("header")).to_contain_text("■ paused")
    tab.go("Definitions")
    expect(tab.row("every 1h")).to_contain_text(["■ paused"])
    tab.link("p").click()
    tab.button("Resume").click()
    tab.confirm()
    tab.sees("Next runin ")
    tab.tolerate("404")
    tab.act("Delete")
    expect(tab.page).to_have_url("/definitions")
    assert tab.node.call("GET", "/definitions?name=p")["items"] == []


def shown_job(tab):
    tab.page.wait_for_url("**/job?id=*")
    return tab.node.call("GET", f"/jobs/{tab.page.url.split('id=')[1]}")


def test_the_run_form_opens_with_the_saved_values_and_keeps_them(tab):
    schema = {"properties": {"region": {"type": "string"}, "limit": {"type": "integer"}}}
    saved = {"input": {"region": "eu", "limit": 10}, "environment": {"A": "1", "B": "two\nlines"}}
    tab.node.call("POST", "/jobs", REPORT | saved | {"input_schema": schema, "trigger": "manual"})
    tab.log_in("/definition?name=report")
    tab.press("Run now")
    expect(tab.dialog.locator("pre").first).to_have_text("jobctl start report")
    for label, value in {"region": "eu", "Arguments": "report.py", "$A": "1", "Tasks": "1"}.items():
        expect(tab.dialog.get_by_label(label, exact=True)).to_have_value(value)
    tab.confirm({"limit": "5", "Arguments": "report.py\n--dry-run", "$A": "3"})
    spec = shown_job(tab)["spec"]
    assert spec["input"] == {"region": "eu", "limit": 5}
    assert spec["argv"] == ["python3", "report.py", "--dry-run"]
    assert spec["environment"] == {"A": "3", "B": "two\nlines"}
    tab.sees("Changed for this runlimit, $A, the arguments")

    tab.node.call("POST", "/jobs", REPORT)  # only a namesake
    tab.link("report").click()
    expect(tab.row("report")).to_have_count(1)
    expect(tab.row("report")).to_contain_text('"limit":5')


def test_the_run_form_shows_values_that_fit_no_simple_field(memory_tab):
    tab = memory_tab
    box = {"name": "box", "type": "container", "image": "x", "command": ["a\nb", ""], "input": [1]}
    tab.node.call("POST", "/jobs", box | {"trigger": {"every": "1h"}})
    tab.log_in("/definition?name=box")
    tab.press("Run now")
    expect(tab.dialog.get_by_label("Arguments")).to_have_value(r'["a\nb",""]')
    tab.dialog.get_by_label("Input, as JSON").clear()
    expect(tab.dialog.get_by_role("alert")).to_contain_text("has a saved input")
    tab.confirm({"Input, as JSON": "[2]", "Arguments": '["", "c"]'})
    spec = shown_job(tab)["spec"]
    assert (spec["input"], spec["backend"]["command"]) == ([2], ["", "c"])


def test_a_run_lacks_a_key_that_you_have_deleted_in_the_form(memory_tab):
    tab = memory_tab
    tab.node.call("POST", "/jobs", REPORT | {"input": {"bucket": "b"}, "trigger": "manual"})
    tab.log_in("/definition?name=report")
    tab.press("Run now")
    tab.confirm({"Input, as JSON": '{"customer": "c"}'})
    assert shown_job(tab)["spec"]["input"] == {"customer": "c"}


def test_a_pipeline_is_run_with_the_inputs_of_its_schedule(memory_tab):
    tab = memory_tab
    inputs = {"properties": {"env": {"type": "string", "default": "staging"}}}
    spec = {"name": "etl", "inputs": inputs, "jobs": {"ask": {"gate": {}}}}
    schedule = {"every": "1h", "inputs": {"env": "prod"}}
    tab.node.call("PUT", "/pipelines/etl", spec | {"schedule": schedule})
    tab.log_in("/definition?kind=schedule&name=etl")
    tab.press("Run now")
    expect(tab.dialog.get_by_label("env")).to_have_value("prod")
    tab.confirm()
    expect(tab.main.locator("h1")).to_have_text("Run of etl")
    tab.sees("prod")


def test_a_saved_job_shows_its_failure_and_its_file(tab, tmp_path):
    file = tmp_path / "flaky.yaml"
    file.write_text("name: flaky\ntype: command\nshell: exit 3\ntrigger: manual\n")
    environment = {"JOBD_URL": tab.node.url, "JOBD_TOKEN": tab.node.token}
    command = [sys.executable, "-m", "jobd.cli", "apply", "-f", file]
    subprocess.run(command, env=os.environ | environment, check=True)
    tab.node.ended(tab.node.submit(name="flaky", shell="true"))  # only a namesake
    tab.node.call("POST", "/triggers/flaky/fire", {})
    tab.log_in()
    tab.page.keyboard.press("Control+k")
    tab.dialog.get_by_role("combobox").fill("saved")
    tab.page.keyboard.press("Enter")
    expect(tab.main.locator("h1")).to_have_text("Definitions")
    expect(tab.row("flaky")).to_contain_text("✘ active, last run failedexit 3manual")
    expect(tab.row("flaky").locator(".mark")).to_have_class(["mark bad"])
    tab.link("flaky").click()
    expect(tab.main.locator("header")).to_contain_text("last run failed · saved job")
    tab.button("Definition").click()
    tab.sees("flaky.yaml. The next jobctl apply undoes")
    expect(tab.page.get_by_label("Screens")).not_to_contain_text("Key-value")


def test_a_variant_runs_once_and_replaces_its_schedule_only_after_a_question(memory_tab):
    tab = memory_tab
    tab.node.call("POST", "/jobs", REPORT | {"trigger": {"every": "1h"}})
    tab.log_in("/jobs/new")
    tab.write("name: report\ntype: command\nshell: echo new\ninput: ['1', 1]\ntrigger: manual")
    tab.sees("This spec saves the job")
    expect(tab.main).not_to_contain_text("immediately")
    tab.act("Run once")
    assert shown_job(tab)["spec"]["input"] == ["1", 1]

    tab.page.go_back()
    tab.sees("Saving replaces the schedule report")
    tab.button("Save").click()
    expect(tab.dialog).to_contain_text("Replace schedule report")
    assert tab.node.call("GET", "/definitions/report")["runs"] == "python3 report.py"
    tab.confirm()
    tab.sees("Runsecho newStarted bymanual")

    tab.button("Definition").click()
    tab.write("name: report\ntype: command\nshell: echo new\ntrigger: {every: 2h}")
    tab.tolerate("404")  # the page may ask for the trigger once more
    tab.button("Save").click()
    tab.sees("Started byevery 2h")
    assert len(tab.node.call("GET", "/definitions")["items"]) == 1


def test_a_backfill_counts_its_runs_and_is_cancelled(memory_tab):
    tab = memory_tab
    tab.node.call("POST", "/jobs", REPORT | {"trigger": {"cron": "0 2 * * *", "paused": True}})
    tab.log_in("/definition?name=report")
    tab.press("Backfill")
    tab.dialog.get_by_label("From").fill("2020-01-01T00:00")
    for until_day, runs in (("2020-01-04", "3 runs"), ("2021-01-01", "at least 100 runs")):
        tab.dialog.get_by_label("Until").fill(f"{until_day}T00:00")
        expect(tab.dialog).to_contain_text(f"This period has {runs}")
    tab.confirm()
    expect(tab.dialog).to_contain_text("366 runs. It waits until you resume")
    tab.page.keyboard.press("Escape")
    tab.sees("has started 0 of 366 runs")
    tab.act("Cancel")
    assert tab.node.call("GET", "/schedules/report")["backfills"] == []


def test_the_webhook_of_a_step_keeps_its_page(tab):
    tab.node.call("PUT", "/secrets/key", b"sesame", {"Content-Type": "application/octet-stream"})
    webhook = {"path": "paid", "auth": {"scheme": "bearer", "secret": "key"}}
    step = {"type": "command", "cmd": "true", "trigger": {"webhook": webhook}}
    tab.node.call("PUT", "/pipelines/order", {"name": "order", "jobs": {"send": step}})
    tab.log_in("/definition?kind=trigger&name=step.paid")
    tab.sees("/api/v1/webhooks/paid")
    tab.button("Definition").click()
    tab.sees("a step of pipeline order")


def test_an_app_of_a_lone_node_says_where_it_stays_after_a_join(memory_tab):
    tab, served = memory_tab, memory_tab.node
    node = served.node
    set_level(served, SCHEMA)
    served.do(node.commit, Txn((), (put(keys.node("n1"), NodeRecord("n1")),)))
    served.call("PUT", "/apps/shop", {"bases": [FUNCTION], "functions": {"run": {}}})
    served.do(node.commit, Txn((), (put(keys.node("pc"), NodeRecord("pc")),)))
    tab.log_in("/")
    tab.page.goto(f"{served.url}/app?name=shop")
    tab.sees("runs only on node n1")


def test_a_definition_and_a_hook_say_where_they_run(memory_tab):
    tab, served = memory_tab, memory_tab.node
    nodes = tuple(put(keys.node(name), NodeRecord(name)) for name in ("n1", "pc"))
    served.do(served.node.commit, Txn((), nodes))
    served.call("POST", "/jobs", REPORT | {"trigger": "manual", "placement": {"node": "pc"}})
    served.call("PUT", "/hooks/mail", {"on": "tick", "job": REPORT})
    tab.log_in("/definition?name=report")
    tab.sees("runs on node pc")
    tab.page.goto(f"{served.url}/hook?name=mail")
    tab.sees("runs only on node n1. To allow any node, add placement: {spread: true}")
