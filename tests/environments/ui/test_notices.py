"""The pages of a job, a run and a broadcast show their notices, which lead to the manual."""

from __future__ import annotations

import pytest
from playwright.sync_api import expect

WARNS_TWICE = {
    "type": "js",
    "module": "m.js",
    "code": "export const run = () => [NaN, AbortSignal.timeout('soon').aborted]",
    "ignore": ["nonstandard_call"],
}


def job(node):
    return node.submit(**WARNS_TWICE)


def run(node):
    step = WARNS_TWICE | {"map": {"over": [1, 2]}}
    node.call("PUT", "/pipelines/lossy", {"name": "lossy", "jobs": {"a": step}})
    return node.call("POST", "/pipelines/lossy/trigger", {})["run_id"]


def broadcast(node):
    return node.call("POST", "/broadcast", {"name": "lossy", **WARNS_TWICE})["group_id"]


@pytest.mark.parametrize(
    ("start", "heading"),
    [(job, "Warning:"), (run, "Warning for step a/0, step a/1:"), (broadcast, "for node node1:")],
)
def test_a_page_shows_each_notice_that_is_not_ignored(tab, start, heading):
    tab.log_in(f"/{start.__name__}?id={start(tab.node)}")
    notices = tab.main.get_by_role("list", name="Warnings").get_by_role("listitem")
    expect(notices).to_contain_text([f"{heading} NaN becomes null in JSON"])
    expect(notices).to_contain_text(["Convert it to a JSON value yourself"])
    expect(notices).to_have_count(1)
    notices.get_by_role("link", name="lossy_json").click()
    explanation = tab.main.locator("tr[aria-current]")
    expect(explanation).to_contain_text("lost its content")
    expect(explanation).to_be_in_viewport()
