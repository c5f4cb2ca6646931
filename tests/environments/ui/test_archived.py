"""Jobs and runs that only the history has can't be run again, and their buttons say so."""

from __future__ import annotations

from playwright.sync_api import expect

from tests.integration.node_process import NodeProcess, until


def test_run_again_is_disabled_after_the_eviction(new_tab, tmp_path) -> None:
    node = NodeProcess(tmp_path / "data")
    node.lower(TERMINAL_KEEP_S=1, FINISHED_KEEP_S=1)
    # The pipeline's health must be recorded before its run is evicted.
    node.patch("from actors.controllers import health; health._IDLE_S = 0.2")
    try:
        job = node.start().submit(shell="exit 1")
        steps = {"a": {"type": "command", "cmd": "false"}}
        node.call("PUT", "/pipelines/nightly", {"name": "nightly", "jobs": steps})
        run = node.call("POST", "/pipelines/nightly/trigger", {})["run_id"]
        until(lambda: node.job(job)["archived"] and node.call("GET", f"/runs/{run}")["archived"])
        tab = new_tab(node)
        tab.log_in()
        for label in ("Run again", "Rerun failed steps"):
            expect(tab.button(f"{label} (no longer kept)")).to_be_disabled()
        tab.page.goto("about:blank")
    finally:
        node.end()
