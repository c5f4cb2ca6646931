"""The five things that people open the UI for."""

from __future__ import annotations

import re
import time
from collections.abc import Callable
from pathlib import Path

from playwright.sync_api import expect

from tests.environments.ui.tab import PHONE, Tab
from tests.integration.node_process import NodeProcess, until

RECORD_NOTIFICATIONS = """
window.Notification = class extends Notification {
  constructor(title, options) {
    super(title, options);
    document.documentElement.dataset.notified = title;
  }
};
"""
SET_HIDDEN = "value => { Object.defineProperty(document, 'hidden', {value, configurable: true}) }"


def wait_for(file: Path) -> str:
    """Return a shell line that waits for a file."""
    return f"until [ -e {file} ]; do sleep 0.05; done"


def test_what_broke_overnight_runs_again_from_a_phone(
    node: NodeProcess, new_tab: Callable[..., Tab], tmp_path: Path
) -> None:
    shell = f"seq 1001 1020; [ -e {tmp_path}/room ] || {{ echo disk full; exit 3; }}"
    node.ended(node.submit(name="backup", shell=shell))
    tab = new_tab(node, **PHONE)
    tab.log_in()
    broken = tab.main.get_by_role("listitem", name="backup")
    expect(broken).to_contain_text("Exit code 3")
    expect(broken.locator("pre > span")).to_have_text(["1019", "1020", "disk full"])

    (tmp_path / "room").touch()
    broken.get_by_role("button", name="Run again").tap()
    tab.confirm()
    expect(tab.main.locator("header")).to_contain_text("✔ succeeded")
    tab.page.get_by_role("button", name="Menu").tap()
    tab.go("Overview")
    tab.settle()
    expect(broken).to_have_count(0)


def test_a_log_is_followed_until_it_is_scrolled(tab: Tab, tmp_path: Path) -> None:
    one, two = tmp_path / "one", tmp_path / "two"
    shell = (
        f"seq -f 'row %g.' 1200; {wait_for(one)}; printf '10%%\\r\\033[32mloaded\\033[0m\\n'; "
        f"{wait_for(two)}; echo finished >&2"
    )
    tab.log_in(f"/job?id={tab.node.submit(shell=shell)}")
    log = tab.main.get_by_role("log")
    expect(log.get_by_text("row 1200.")).to_be_in_viewport()
    one.touch()
    expect(log.get_by_text("loaded")).to_be_in_viewport()
    expect(log.get_by_text("loaded")).to_have_css("color", "rgb(31, 122, 84)")
    expect(log).not_to_contain_text("10%")

    log.evaluate("log => log.scrollBy(0, -2000)")
    expect(tab.button("Go to the end")).to_be_visible()
    two.touch()
    expect(log.locator(".stderr")).to_contain_text("finished")
    expect(log.locator(".stderr")).not_to_be_in_viewport()

    tab.main.get_by_label("Search the log").fill("ROW 17.")
    tab.sees("1 matching line")
    tab.link("17").click()
    tab.page.reload()
    expect(log.locator("[aria-current]")).to_contain_text("row 17.")
    expect(log.get_by_text("row 18.")).to_be_in_viewport()
    tab.button("Show later lines").click()
    expect(log).to_contain_text("row 900.")


def test_a_job_says_why_it_does_not_start(tab: Tab) -> None:
    node, key = tab.node, [{"key": "database", "max": 1}]
    unplaceable = node.submit(shell="true", placement={"labels": {"zone": "moon"}})
    tab.log_in(f"/job?id={unplaceable}")
    why = tab.main.get_by_role("region", name="Why this job is waiting")
    expect(why).to_contain_text(re.compile("No node meets the job's requirements.*node1: .*zone"))
    node.call("POST", f"/jobs/{unplaceable}/cancel")

    holder = node.submit(shell="sleep 600", concurrency=key)
    node.call("GET", f"/jobs/{holder}?wait=60s&until=running")
    tab.page.goto(f"/job?id={node.submit(shell='echo my turn', concurrency=key)}")
    tab.sees("queued behind the key database")
    expect(why.get_by_role("link")).to_have_attribute("href", f"/job?id={holder}")
    node.call("POST", f"/jobs/{holder}/cancel")
    expect(tab.main.get_by_role("log")).to_contain_text("my turn")
    expect(why).to_have_count(0)


def test_a_value_is_changed_and_the_job_runs_again(tab: Tab) -> None:
    spec = b"name: fit\ntype: command\nshell: echo rate $R  # keep it low\nenvironment:\n  R: 1"
    job = tab.node.call("POST", "/jobs", spec, {"Content-Type": "application/yaml"})["id"]
    tab.node.ended(job)
    tab.log_in(f"/job?id={job}")
    tab.press("Run with changes")
    editor = tab.main.get_by_role("textbox", name="Spec")
    expect(editor).to_contain_text("# keep it low")
    editor.get_by_text("R: 1").click()
    editor.press("End")
    editor.press("5")
    tab.button("Run job").click()
    expect(tab.main.get_by_role("log")).to_contain_text("rate 15")


def test_a_hidden_tab_counts_and_announces_a_failure(tab: Tab, tmp_path: Path) -> None:
    page = tab.page
    page.context.grant_permissions(["notifications"])
    page.add_init_script(RECORD_NOTIFICATIONS)
    page.clock.install()
    shell = f"{wait_for(tmp_path / 'end')}; [ -e {tmp_path}/data ]"
    job = tab.node.submit(name="train", shell=shell)
    tab.log_in(f"/job?id={job}&tab=spec")
    tab.button("Follow").click()
    tab.go("Overview")
    tab.settle()
    expect(page).to_have_title("Overview · JobD")

    page.evaluate(SET_HIDDEN, True)
    with page.expect_event("requestfailed", lambda request: "/changes" in request.url):
        page.clock.fast_forward(11_000)
    (tmp_path / "end").touch()
    tab.node.ended(job)

    def a_minute_later() -> tuple[str, str | None]:
        page.clock.fast_forward(60_000)
        page.wait_for_timeout(1000)
        return page.title(), page.locator("html").get_attribute("data-notified")

    until(lambda: a_minute_later() == ("(1) Overview · JobD", "train failed"))

    page.evaluate(SET_HIDDEN, False)
    (tmp_path / "data").touch()
    tab.node.submit(name="train", shell=shell)
    expect(page).to_have_title("Overview · JobD")


def test_a_second_after_waking_up_the_page_reads_again(tab: Tab) -> None:
    page = tab.page
    job = tab.node.submit(name="overnight", shell="true", trigger={"delay": "1h"})
    page.clock.install()
    # A connection that slept delivers nothing, and is not closed either.
    dead = True
    page.route("**/changes", lambda route: None if dead else route.continue_())
    tab.log_in("/jobs?q=overnight")
    page.clock.pause_at(time.time() + 3600)
    tab.node.call("POST", f"/jobs/{job}/cancel")
    expect(tab.row("overnight")).to_contain_text("scheduled")

    dead = False
    page.clock.set_system_time(time.time() + 8 * 3600)
    with page.expect_request("**/api/v1/jobs?*"):
        page.clock.run_for(1000)
    page.clock.resume()
    expect(tab.row("overnight")).to_contain_text("cancelled")
