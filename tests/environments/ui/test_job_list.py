"""The list of jobs: live rows, filters, bulk actions, and thousands of them."""

from __future__ import annotations

from collections.abc import Callable

from playwright.sync_api import expect

from tests.environments.ui.tab import Tab
from tests.integration.node_process import NodeProcess, until
from tests.integration.wasm.conftest import run
from tests.integration.wasm.guests import program
from tests.unit.cli.saved_jobs import beat, failed, named_job, run_etl, warned
from tests.unit.http.jobs import forget
from tests.unit.pipelines.over_http import advance

LATER = {"type": "command", "shell": "true", "trigger": {"delay": "1h"}}


def test_rows_change_in_place_and_new_ones_wait(tab: Tab) -> None:
    node = tab.node
    tab.log_in("/jobs?q=live&state=scheduled")
    tab.sees("No jobs match")
    first = node.submit(name="live-1", **LATER)
    expect(tab.row("live-1")).to_contain_text("scheduled")
    node.submit(name="live-2", **LATER)
    node.call("POST", f"/jobs/{first}/cancel")
    expect(tab.button("1 new")).to_be_visible()
    expect(tab.row("live-")).to_contain_text("cancelled")
    node.submit(name="live-3", **LATER)
    tab.button("2 new").click()
    expect(tab.row("live-")).to_contain_text(["live-3", "live-2"])
    node.submit(name="live-4", **LATER)
    tab.button("1 new").click()
    expect(tab.row("live-")).to_have_count(3)


def test_filtered_jobs_are_cancelled_and_deleted_together(tab: Tab) -> None:
    node = tab.node
    spared, gone, *_ = [node.submit(name=name, **LATER) for name in ("spared", *["bulk"] * 3)]
    tab.log_in("/jobs")
    tab.main.get_by_label("Name or id").fill("bulk")
    expect(tab.page).to_have_url("/jobs?q=bulk")
    expect(tab.row("spared")).to_have_count(0)
    tab.main.get_by_label("Select all").check()
    tab.act("Cancel 3 jobs")
    expect(tab.row("cancelled")).to_have_count(3)
    assert node.job(spared)["state"] == "scheduled"

    tab.main.get_by_label("Select all").check()
    tab.button("Delete 3 jobs").click()
    node.call("DELETE", f"/jobs/{gone}")
    tab.tolerate("404")
    tab.confirm()
    tab.sees("No jobs match")
    expect(tab.dialog).to_contain_text("2 of 3 requests succeeded")
    tab.page.keyboard.press("Escape")
    tab.button("Clear filters").click()
    expect(tab.row("spared")).to_be_visible()


def test_times_are_in_the_viewers_zone(node: NodeProcess, new_tab: Callable[..., Tab]) -> None:
    job = node.submit(shell="true", trigger={"at": "2035-01-01T00:00:00Z"})
    tab = new_tab(node, timezone_id="Asia/Tokyo")
    tab.log_in(f"/job?id={job}")
    due = tab.main.get_by_role("region", name="Why this job is waiting").locator("time")
    expect(due).to_have_attribute("title", "1 Jan 2035, 09:00:00 GMT+9")


def test_of_thousands_of_jobs_only_those_in_view_are_drawn(tab: Tab) -> None:
    for start in range(0, 2000, 500):
        jobs = [{"name": f"many-{n:04}", **LATER} for n in range(start, start + 500)]
        tab.node.call("POST", "/jobs/batch", {"jobs": jobs})
    tab.log_in("/jobs?q=many")
    table = tab.main.get_by_role("table")

    def scroll_down() -> int:
        table.evaluate("table => table.parentElement.scrollBy(0, 1e6)")
        assert table.locator("tr").count() < 60
        return table.locator("[aria-rowindex='2001']").count()

    until(scroll_down, timeout_s=100)

    # The first of these jobs is four pages away from the newest.
    tab.page.reload()
    first_row = tab.row("many-").first
    for heading, name in (("Name", "0000"), ("Name ↑", "1999")):
        tab.button(heading).click()
        expect(first_row).to_contain_text(f"many-{name}")


def test_a_webassembly_job_is_found_by_its_type_and_shows_its_module(tab: Tab) -> None:
    tab.node.submit(name="resize-by-shell", **LATER)
    run(tab.node, program("unreachable"), name="resize", args=["--width", "200"])
    tab.log_in("/jobs?type=wasm")
    expect(tab.main.get_by_label("Type")).to_have_value("wasm")
    expect(tab.row("resize")).to_contain_text(["app.wasm --width 200"])
    expect(tab.row("resize-by-shell")).to_have_count(0)
    tab.link("resize").click()
    tab.sees("app.wasm trapped")


def test_runs_are_sorted_and_filtered_by_day(memory_tab):
    tab, served = memory_tab, memory_tab.node
    for name in ("beta", "alpha", "gamma"):
        served.node.clock.time_ms += 86_400_000
        served.call("PUT", f"/pipelines/{name}", {"name": name, "jobs": {"ask": {"gate": {}}}})
        served.call("POST", f"/pipelines/{name}/trigger", {})
    tab.log_in("/runs")
    rows = tab.row("a")
    expect(rows).to_contain_text(["gamma", "alpha", "beta"])
    tab.button("Started ↓").click()
    expect(rows).to_contain_text(["beta", "alpha", "gamma"])
    tab.button("Pipeline").click()
    expect(rows).to_contain_text(["alpha", "beta", "gamma"])

    tab.page.get_by_label("Times").select_option("utc")
    (alpha,) = served.call("GET", "/runs?pipeline=alpha")["items"]
    for bound in ("From", "To"):
        tab.main.get_by_label(bound, exact=True).fill(alpha["created_at"][:10])
    expect(rows).to_have_count(1)
    expect(rows).to_contain_text("alpha")


def test_a_job_names_its_pipeline_and_item_and_is_found_by_its_short_id(memory_tab):
    tab, served = memory_tab, memory_tab.node
    steps = {"resize": {"type": "command", "cmd": "true", "map": {"over": ["a", "b"]}}}
    served.call("PUT", "/pipelines/photos", {"name": "photos", "jobs": steps})
    served.do(advance, served, served.call("POST", "/pipelines/photos/trigger", {})["run_id"])
    (job,) = served.call("GET", "/jobs?step=resize/1")["items"]
    tab.log_in("/jobs")
    expect(tab.row("resize")).to_have_count(2)
    tab.main.get_by_label("Name or id").fill(job["id"][-6:])
    expect(tab.row("resize")).to_have_count(1)
    expect(tab.row("resize")).to_contain_text("photos, item 1")


def test_a_step_whose_job_has_not_started_does_not_look_as_if_it_ran(memory_tab):
    tab, served = memory_tab, memory_tab.node
    steps = {"train": {"type": "command", "cmd": "true"}}
    served.call("PUT", "/pipelines/p", {"name": "p", "jobs": steps})
    run = served.call("POST", "/pipelines/p/trigger", {})["run_id"]
    served.do(advance, served, run)
    (step,) = served.call("GET", f"/runs/{run}")["graph"]
    assert step["state"] == "running"
    tab.log_in(f"/run?id={run}")
    box = tab.main.get_by_label("Graph").locator(".step")
    expect(box).to_contain_text("○ queued")
    served.do(served.node.start, step["job"])
    expect(box).to_contain_text("● running")


def test_a_list_says_when_it_lacks_the_history(memory_tab) -> None:
    tab, served = memory_tab, memory_tab.node
    ids = [served.call("POST", "/jobs", {"name": name, **LATER})["id"] for name in ("kept", "gone")]
    served.call("POST", f"/jobs/{ids[1]}/cancel", {})
    forget(served, ids[1], kept=True)
    served.node.past.is_down = True
    tab.tolerate("503")
    tab.log_in()
    tab.sees("The history did not respond in time")
    served.node.past.is_down = False
    tab.main.get_by_role("status").get_by_role("button", name="Try again").click()
    expect(tab.row("gone")).to_be_visible()
    expect(tab.main).not_to_contain_text("did not respond in time")


def test_successes_with_warnings_are_marked(memory_tab) -> None:
    tab, served = memory_tab, memory_tab.node
    warned(served, named_job(served, "train"))
    beat(served, 1)
    served.call("POST", "/triggers/heartbeat/fire", {})
    warned(served, served.call("GET", "/jobs?limit=1")["items"][0]["id"])
    beat(served, 1)
    tab.log_in("/jobs")
    expect(tab.row("train")).to_contain_text("succeeded with warnings")
    tab.link("1 with warnings").click()
    tab.sees("The disk was slow")


def test_the_row_of_a_pipeline_counts_its_successful_runs(memory_tab) -> None:
    tab, served = memory_tab, memory_tab.node
    run_etl(served)
    newest = run_etl(served)
    run_etl(served, load=failed)
    tab.log_in("/jobs")
    rows = tab.main.locator("tbody tr[aria-rowindex]")
    expect(rows).to_have_count(3)
    expect(rows.last).to_contain_text("×2")
    expect(rows.last).to_contain_text(newest[-6:])


def test_unfinished_jobs_come_first_and_a_definition_has_one_row_of_successes(memory_tab) -> None:
    tab, served = memory_tab, memory_tab.node
    served.do(served.node.start, named_job(served, "train"))
    failed(served, named_job(served, "import"))
    beat(served, 3)
    tab.log_in("/jobs")
    rows = tab.main.locator("tbody tr[aria-rowindex]")
    expect(rows).to_contain_text(["train", "×3", "import"])
    beat(served, 1)
    expect(rows).to_contain_text(["train", "×4", "import"])
    expect(tab.row("heartbeat").get_by_role("checkbox")).to_have_count(0)
    tab.button("List every job").click()
    expect(rows).to_contain_text([*["heartbeat"] * 4, "import", "train"])

    tab.page.go_back()
    tab.link("heartbeat").click()
    expect(tab.main).to_contain_text("saved job")
    expect(tab.row("heartbeat")).to_have_count(4)
    served.call("POST", "/jobs/batch", {"jobs": [{"name": "later", **LATER}] * 200})
    tab.go("Jobs")
    tab.sees("3 more, 3 of them unfinished")
