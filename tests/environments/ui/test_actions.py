"""What can be done on the screens beyond jobs."""

from __future__ import annotations

import re
import shutil
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path

from playwright.sync_api import expect

from tests.environments.ui.tab import Tab
from tests.integration.hooks.receiver import receiving
from tests.integration.node_process import NodeProcess, running, until
from tests.support.nvml.machine import RTX_4090, Machine
from tests.support.parts import need

PIPELINE = """name: ship
inputs: {properties: {tag: {type: string, default: v1}}}
jobs:
  approval: {gate: {}}
  publish:
    needs: [approval]
    type: command
    cmd: echo
    args: ["published ${inputs.tag}"]
"""


def test_a_pipeline_is_written_run_approved_and_rerun(tab: Tab) -> None:
    tab.log_in("/definitions/new?tab=pipeline")
    tab.tolerate("422")
    tab.write(PIPELINE + "    timeot: 1m\n")
    tab.sees("Line 10, column 5")
    expect(tab.main.locator(".cm-lintRange-error")).to_have_text("timeot: 1m")
    tab.write(PIPELINE)
    steps = tab.main.get_by_label("Graph").locator(".step")
    expect(steps).to_have_count(2)
    tab.button("Create pipeline").click()
    tab.act("Run now", {"tag": "v2"})
    expect(steps).to_contain_text(["needs approval", "pending"])
    tab.act("Approve")
    expect(steps).to_contain_text(["succeeded", "succeeded"])
    steps.first.click()
    expect(tab.main.get_by_role("region", name="Step approval")).to_contain_text("Decided byadmin")
    steps.last.click()
    expect(tab.main.get_by_role("log")).to_contain_text("published v2")
    tab.act("Rerun from here")
    tab.sees("Reused from")
    tab.link("ship").click()
    expect(tab.row("publish").get_by_role("link", name="succeeded")).to_have_count(2)


def test_the_graph_marks_a_cached_step_and_links_to_the_original_log(tab: Tab) -> None:
    step = {"type": "command", "shell": "echo prepared"}
    jobs = {"prepare": step | {"cache": "1h"}, "train": step | {"needs": ["prepare"]}}
    tab.node.call("PUT", "/pipelines/twice", {"name": "twice", "jobs": jobs})
    for _ in range(2):
        run = tab.node.call("POST", "/pipelines/twice/trigger", {})["run_id"]
        tab.node.call("GET", f"/runs/{run}?wait=60s")
    tab.log_in(f"/run?id={run}&step=prepare")
    expect(tab.main.get_by_label("Graph").locator(".step")).to_contain_text(["cached", "succeeded"])
    tab.main.get_by_text("There is no log").get_by_role("link").click()
    expect(tab.main.get_by_role("log")).to_contain_text("prepared")


def test_a_failure_stays_listed_when_another_step_of_that_name_succeeds(tab: Tab) -> None:
    tab.node.ended(tab.node.submit(name="check", shell="echo on its own; false"))
    tolerated = {"type": "command", "shell": "echo harmless; false", "continue_on_failure": True}
    for name, shell in (("red", "echo 3 wrong; false"), ("green", "true")):
        steps = {"check": {"type": "command", "shell": shell}, "lint": tolerated}
        tab.node.call("PUT", f"/pipelines/{name}", {"name": name, "jobs": steps})
        run = tab.node.call("POST", f"/pipelines/{name}/trigger", {})["run_id"]
        tab.node.call("GET", f"/runs/{run}?wait=60s")
    tab.log_in()
    broken = tab.main.get_by_role("listitem")
    patterns = ("^red.*failed.*3 wrong", "^check.*failed.*on its own")
    expect(broken).to_have_text([re.compile(pattern) for pattern in patterns])


def test_a_schedule_is_backfilled_and_edited_without_losing_anothers_change(tab: Tab) -> None:
    node = tab.node
    spec = "name: nightly\ntype: command\nshell: echo {}\ntrigger: {{cron: 0 2 * * *}}\n".format
    tab.log_in("/definitions/new?tab=schedule")
    tab.button("Save").click()
    first, last = (f"{datetime.now(UTC) - timedelta(days):%F}T12:00" for days in (4, 2))
    tab.press("Backfill")
    tab.confirm({"From": first, "Until": last})
    expect(tab.dialog).to_contain_text("will start 2 runs")
    tab.page.keyboard.press("Escape")
    until(lambda: len(node.call("GET", "/jobs?name=nightly&state=succeeded")["items"]) >= 2)
    until(lambda: not node.call("GET", "/schedules/nightly")["backfills"])

    tab.button("Definition").click()
    tab.write(spec("mine"))
    tab.sees("Not saved yet")
    tab.button("Past times").click()
    tab.link("schedule nightly").click()
    tab.act("Pause")  # a new revision, but the same text
    tab.sees("■ paused")
    tab.sees(f"-H 'If-Match: \"{node.call('GET', '/schedules/nightly')['revision']}\"'")
    tab.button("Save").click()
    tab.sees("Saved")
    tab.write(spec("mine again"))
    yaml = {"Content-Type": "application/yaml"}
    node.call("PUT", "/schedules/nightly", spec("theirs").replace("0 2", "0 3").encode(), yaml)
    tab.sees("0 3 * * *")
    tab.tolerate("412")
    tab.button("Save").click()
    expect(tab.main.get_by_role("alert")).to_be_visible()
    tab.act("Run now")
    expect(tab.main.get_by_role("log")).to_contain_text("theirs")


def test_the_calendar_shows_a_clock_change(node: NodeProcess, new_tab: Callable[..., Tab]) -> None:
    trigger = {"cron": "30 2 * * *", "timezone": "Europe/Berlin"}
    node.submit(name="early", shell="true", trigger=trigger)
    tab = new_tab(node, timezone_id="Europe/Berlin")
    tab.page.clock.install(time="2035-03-23T12:00:00Z")
    tab.log_in("/definitions?kind=schedule")
    days = tab.main.get_by_role("listitem")
    expect(days.nth(1)).to_contain_text("early02:30")
    expect(days.nth(2)).to_contain_text(re.compile("Clocks go forward 1 h.*early03:"))


def test_a_hook_that_may_never_fire_shows_a_warning(tab: Tab) -> None:
    tab.log_in("/hooks/new")
    tab.write("name: typo\non: job:failed\njob: {name: a, type: command, cmd: id}")
    tab.button("Create hook").click()
    expect(tab.main).to_contain_text("did you mean jobd:job:failed?")
    expect(tab.main.locator(".notice a[href*='reference']")).to_be_visible()


def test_an_event_is_traced_to_its_job_and_its_delivery(tab: Tab) -> None:
    tab.node.submit(name="pack", shell="true", trigger={"event": "order:made"})
    with receiving() as receiver:
        tab.log_in("/hooks/new")
        tab.write(f"name: shop\non: order:made\nwebhook: {{url: '{receiver.url}'}}")
        tab.button("Create hook").click()
        tab.button("Definition").click()
        tab.button("Save").click()
        tab.sees("Saved")
        tab.go("Events")
        tab.act("Emit event", {"Type": "order:made"})
        tab.go("Hooks")
        tab.link("shop").click()
        expect(tab.row("order:made")).to_contain_text("delivered")
        tab.act("Send again")
        until(lambda: len(receiver.came) == 2)
    tab.go("Definitions")
    tab.link("pack").click()
    tab.button("Events").click()
    expect(tab.button("order:made")).to_be_visible()
    tab.main.get_by_role("link", name="job ").click()
    tab.button("History").click()
    tab.sees("event order:made through trigger pack")


def test_a_module_runs_before_and_after_it_is_saved(tab: Tab) -> None:
    tab.log_in("/modules/new")
    tab.main.get_by_label("Name").fill("twice.ts")
    tab.write("export const run = (ctx: any): number => ctx.input * 2;")
    output = tab.main.get_by_role("region", name="Result").locator("pre")
    tab.act("Run", {"Input, as JSON": "21"})
    expect(output).to_have_text("42")
    assert tab.node.call("GET", "/modules")["items"] == []
    tab.button("Create module").click()
    tab.button("Save").click()
    tab.sees("Saved")
    tab.act("Run", {"Input, as JSON": "4"})
    expect(output).to_have_text("8")
    tab.tolerate("404")  # the page may hear of the deletion before it is left
    tab.act("Delete")
    tab.sees("0 modules")


def test_values_secrets_and_tokens_are_made_and_audited(tab: Tab) -> None:
    tab.log_in("/kv")
    tab.act("New value", {"Namespace": "shop", "Key": "a/b?c", "Value": "1"})
    tab.link("shop").click()
    tab.link("a/b?c").click()
    tab.act("Edit", {"Value": "2"})
    with tab.page.expect_download() as download:
        tab.button("Download").click()
    assert download.value.path().read_text() == "2"

    tab.go("Secrets")
    tab.button("New secret").click()
    tab.dialog.get_by_label("Value").fill("open-sesame")
    expect(tab.dialog.locator("details")).not_to_contain_text("open-sesame")
    tab.confirm({"Name": "door"})
    expect(tab.row("door")).to_be_visible()
    tab.act("Delete")
    tab.sees("There are no secrets")

    tab.node.call("POST", "/tokens", {"name": "shop", "only": ["pipeline/embed", "trigger/llm"]})
    tab.go("Tokens")
    expect(tab.row("shop")).to_contain_text("only pipeline/embed, trigger/llm")
    tab.button("New token").click()
    tab.confirm({"Name": "robot"})
    expect(tab.dialog).to_contain_text(re.compile("Copy the token now.*jobd_"))
    tab.page.keyboard.press("Escape")
    tab.row("robot").get_by_role("button", name="Revoke").click()
    tab.confirm()
    expect(tab.row("robot")).to_have_count(0)

    tab.go("Audit")
    expect(tab.row("put_secret").first).to_contain_text("allowed")
    tab.button("Verify").click()
    tab.confirm()
    expect(tab.dialog).to_contain_text("is intact")


def test_a_query_is_run_by_the_keyboard(tab: Tab) -> None:
    tab.log_in("/sql")
    tab.button("Run query").click()
    expect(tab.main.get_by_role("columnheader", name="median_ms")).to_be_visible()
    tab.write("select 6 * 7 as answer, null as unknown")
    tab.page.keyboard.press("Control+Enter")
    expect(tab.main.get_by_role("cell")).to_have_text(["42", "\N{EN DASH}"])


def test_a_node_is_drained_and_takes_work_again(tab: Tab) -> None:
    tab.log_in("/cluster")
    nodes = tab.main.get_by_role("table", name="Nodes")
    tab.act("Drain")
    expect(nodes).to_contain_text("drained")
    tab.act("Uncordon")
    expect(nodes).to_contain_text("✔ up")


def test_a_broadcast_is_followed_to_its_result(tab: Tab, tmp_path: Path) -> None:
    shell = f"until cp {tmp_path}/answer $JOBD_OUTPUT; do sleep 0.05; done"
    tab.log_in("/broadcasts/new")
    tab.write(f"name: ask\ntype: command\nshell: {shell}\nreduce: {{strategy: sum}}")
    tab.button("Start broadcast").click()
    expect(tab.main.get_by_role("listitem", name="node1")).to_contain_text("running")
    (tmp_path / "draft").write_text("42")
    (tmp_path / "draft").rename(tmp_path / "answer")
    expect(tab.main.get_by_role("region", name="Result", exact=True)).to_contain_text("42")


def test_gpus_show_who_holds_them_and_what_fits(
    new_tab: Callable[..., Tab], tmp_path: Path
) -> None:
    need("compiler", shutil.which("cc") is not None, "cc")
    machine = Machine(tmp_path)
    machine.set(RTX_4090)
    with running(
        tmp_path / "data", "--slots=2", "--stop-jobs", environment=machine.environment
    ) as node:
        tab = new_tab(node)
        tab.log_in("/gpus")
        tab.sees("can run this job")
        node.submit(name="train", shell="sleep 600", resources={"gpu": {"memory": "18GiB"}})
        expect(tab.row("train")).to_contain_text("18 GiB")
        tab.sees("cannot run this job")
        tab.main.get_by_label("Memory per GPU").fill("2GiB")
        tab.sees("can run this job")
        tab.page.close()
        node.stop()
