"""The page of a deployed app: its versions, and the calls of each function."""

from __future__ import annotations

from playwright.sync_api import expect

_CODE = "def send():\n    print('dialling')\n    {}"


def deploy(node, line):
    base = {"name": "send", "type": "python", "code": _CODE.format(line), "function": "send"}
    functions = {"send": {}, "embed": {"keys": {"name": "embed", "resources": {"gpu": 1}}}}
    node.call("PUT", "/apps/shop", {"bases": [base], "functions": functions})


def test_failed_calls_lead_to_their_logs_and_are_retried_together(node, tab):
    deploy(node, "raise OSError('no mail server')")
    node.call("POST", "/apps/shop/functions/embed", {})
    failed = [node.call("POST", "/apps/shop/call/send", {})["id"] for _ in range(2)]
    tab.log_in()
    tab.go("Apps")
    expect(tab.row("shop")).to_contain_text("2 failed calls, 1 waiting call")
    tab.link("shop").click()
    tab.main.get_by_role("link", name="no mail server").click()
    tab.sees("dialling")
    tab.main.get_by_role("link", name="app shop").click()
    deploy(node, "return 'sent'")
    tab.sees("2, current")
    tab.press("Retry failed calls")
    tab.confirm()
    expect(tab.page.get_by_role("dialog")).to_contain_text("Retried 2 calls")
    expect(tab.main.locator(".summary")).not_to_contain_text("failed")
    for job_id in failed:
        retry = node.job(job_id)["retried_by"]
        assert node.call("GET", f"/jobs/{retry}/outcome?wait=60s")["result"] == "sent"


def test_a_backlog_is_cancelled_together(node, tab):
    deploy(node, "pass")
    waiting = node.call("POST", "/apps/shop/functions/embed", {})["id"]
    tab.log_in("/apps")
    tab.link("shop").click()
    tab.press("Cancel backlog")
    tab.confirm()
    expect(tab.dialog).to_contain_text("Cancelled")
    assert node.job(waiting)["state"] == "cancelled"
