"""A trigger's job is run, edited, repeated and paused in the browser."""

from playwright.sync_api import expect

from tests.environments.ui.tab import Tab
from tests.integration.node_process import until


def test_a_saved_job_is_run_fixed_repeated_and_paused(tab: Tab) -> None:
    tab.node.submit(name="ship", shell="echo old $WHO", trigger="manual")
    created = tab.node.call("GET", "/triggers/ship")["revision"]
    tab.log_in("/trigger?name=ship")
    tab.act("Run now", {"Variables": "WHO=ada", "Input, as JSON": '{"order": 7}'})
    expect(tab.main.get_by_role("log")).to_contain_text("old ada")
    first = tab.page.url
    # The node stores the number of runs a second later, which would conflict with the edit.
    until(lambda: tab.node.call("GET", "/triggers/ship")["revision"] > created)

    tab.go("Triggers")
    tab.link("ship").click()
    tab.button("Definition").click()
    tab.sees("trigger: manual")
    tab.write("name: ship\ntype: command\nshell: cat\nstdin: input\ntrigger: {event: order}\n")
    tab.button("Save").click()
    tab.sees("Reacts to order")
    tab.act("Pause")
    tab.sees("Events are skipped and counted")

    tab.page.goto(first)
    tab.press("Run again")
    expect(tab.dialog).to_contain_text("--latest")
    tab.confirm()
    expect(tab.main.get_by_role("log")).to_contain_text('"order":7')


def test_a_pipelines_schedule_is_paused_on_its_page(tab: Tab) -> None:
    step = {"type": "command", "cmd": "true"}
    tab.node.call(
        "PUT", "/pipelines/p", {"name": "p", "trigger": {"every": "1h"}, "jobs": {"a": step}}
    )
    tab.log_in("/pipeline?name=p")
    tab.act("Pause")
    assert tab.node.call("GET", "/schedules/p")["state"] == "paused"
