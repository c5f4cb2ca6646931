"""A run shows how its pipeline has changed, and continues with the fix."""

import re

from playwright.sync_api import expect

from tests.environments.ui.tab import Tab


def test_a_failed_run_continues_after_a_fix(tab: Tab) -> None:
    def define(upload):
        last = {"type": "command", "shell": upload, "needs": ["train"]}
        jobs = {"train": {"type": "command", "shell": "echo trained"}, "upload": last}
        tab.node.call("PUT", "/pipelines/fixed", {"name": "fixed", "jobs": jobs})

    for upload in ("echo sent", "ehco uploaded"):
        define(upload)
        run = tab.node.call("POST", "/pipelines/fixed/trigger", {})["run_id"]
        tab.node.call("GET", f"/runs/{run}?wait=60s")
    define("echo uploaded")
    tab.log_in(f"/run?id={run}&tab=definition")
    expect(tab.main.locator("pre .bad")).to_contain_text(["echo sent", "ehco uploaded"])
    tab.button("Rerun failed steps").click()
    dialog = tab.page.get_by_role("dialog")
    expect(dialog).to_contain_text("Keeps train: succeeded, and unchanged")
    expect(dialog.locator("pre .good")).to_contain_text("echo uploaded")
    dialog.get_by_role("button", name="Rerun fixed").click()
    tab.sees("2 succeeded")
    tab.link(f"run {run[-6:]}").click()
    tab.sees(re.compile("Latest rerunrun .{6} ✔ succeeded"))
    expect(tab.main.locator("header .main")).to_have_text("Open the rerun")
