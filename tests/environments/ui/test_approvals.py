"""Approving a gate."""

from __future__ import annotations

from playwright.sync_api import expect

RELEASE = """name: release
inputs: {properties: {version: {type: string}}}
jobs:
  test-app: {type: command, shell: 'echo ''{"passed": 412}'' > $JOBD_OUTPUT'}
  plan-db: {type: command, shell: 'echo ''{"drops": "orders"}'' > $JOBD_OUTPUT'}
  migrate: {needs: plan-db, gate: {description: Changes the production database}}
  publish: {needs: test-app, gate: {description: Uploads the app to the store}}
"""


def test_the_right_one_of_two_gates_is_approved(tab, new_tab):
    node = tab.node
    node.call("PUT", "/pipelines/release", RELEASE.encode(), {"Content-Type": "application/yaml"})
    run = node.call("POST", "/pipelines/release/trigger", {"inputs": {"version": "2.4"}})["run_id"]
    ada = node.call("POST", "/tokens", {"name": "ada", "scopes": ["read", "run"]})
    reader = node.call("POST", "/tokens", {"name": "reader", "scopes": ["read"]})

    tab.log_in(f"/run?id={run}", ada["token"])
    expect(tab.main.get_by_role("button", name="needs approval")).to_have_count(2)
    tab.sees("Changes the production database")
    tab.main.get_by_role("button", name="publish").click()
    tab.sees("Uploads the app to the store")
    tab.button("Approve").click()
    expect(tab.dialog).to_contain_text("Uploads the app to the store")
    expect(tab.dialog.get_by_role("region", name="Inputs")).to_contain_text('"version": "2.4"')
    expect(tab.dialog.get_by_role("region", name="Output of test-app")).to_contain_text("412")
    expect(tab.dialog).not_to_contain_text("orders")
    tab.confirm()
    tab.sees("Decided byada")
    states = {step["name"]: step["state"] for step in node.call("GET", f"/runs/{run}")["graph"]}
    assert (states["publish"], states["migrate"]) == ("succeeded", "waiting")

    other = new_tab(node)
    other.log_in(f"/run?id={run}&step=publish", reader["token"])
    other.sees("Decided byada")


def test_a_step_says_which_event_it_waits_for(tab):
    paid = {"trigger": {"event": "order:paid", "filter": {"order": 42}}}
    tab.node.call("PUT", "/pipelines/order", {"name": "order", "jobs": {"paid": paid}})
    run = tab.node.call("POST", "/pipelines/order/trigger", {})["run_id"]
    tab.log_in(f"/run?id={run}")
    expect(tab.main.get_by_role("button", name="event order:paid")).to_be_visible()
    tab.sees("it waits for the event order:paid with order = 42")
    expect(tab.main).not_to_contain_text("needs approval")
    tab.button("Continue").click()
    tab.confirm()
    tab.sees("Decided by")
