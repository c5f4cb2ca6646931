"""A summary never looks healthier than the facts."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest
from msgspec.structs import replace
from playwright.sync_api import expect

from actors.core.job import Ending
from actors.core.job.task_set import advance
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import Event
from actors.model.health import HealthFinding, HealthRecord
from actors.model.hook import Delivery
from tests.unit.cli.contact import lose_contact
from tests.unit.http.members import populate
from tests.unit.memory.node import NOW_MS
from tests.unit.memory.topics import topics_of

JOB = {"name": "nightly", "type": "command", "cmd": "true"}


def test_a_failed_fan_out_shows_the_log_of_the_task_that_failed(memory_tab):
    tab, node = memory_tab, memory_tab.node.node
    job = tab.node.call("POST", "/jobs", JOB | {"tasks": 2})["id"]

    def run_tasks():
        node.commit(advance(node.state, job, NOW_MS))
        for task, outcome in enumerate(("succeeded", "failed")):
            attempt = node.start(job, task)
            node.write_log(attempt, f"this task {outcome}\n".encode())
            node.end(attempt, Ending(outcome, "exit", exit_code=task))
        node.commit(advance(node.state, job, NOW_MS))

    tab.node.do(run_tasks)
    tab.log_in()
    expect(tab.main.get_by_role("listitem")).to_contain_text("this task failed")
    tab.link("nightly").click()
    expect(tab.main.get_by_role("log")).to_contain_text("this task failed")
    tab.button("Attempts").click()
    tab.link("Task 0, attempt 1").click()
    expect(tab.main.get_by_role("log")).to_contain_text("this task succeeded")


def test_an_unhealthy_schedule_has_one_row_however_old_its_failure_is(memory_tab):
    tab, served = memory_tab, memory_tab.node
    served.call("PUT", "/schedules/nightly", JOB | {"trigger": {"every": "1h"}})
    failed = HealthFinding("failed", 1, "exit code 11")
    health = HealthRecord(problem=failed, last=failed, failures=1, since_ms=1)
    served.node.commit(Txn((), ((keys.health("schedule/nightly"), encode(health)),)))
    tab.log_in()
    rows = tab.main.get_by_role("listitem", name="nightly")
    expect(rows).to_contain_text("Exit code 11")

    job = served.call("POST", "/schedules/nightly/fire")["id"]
    served.do(lambda: served.node.run(job, code=1))
    tab.page.reload()
    expect(rows).to_contain_text(["Exit code 11"])
    expect(rows).to_have_count(1)
    tab.go("Definitions")
    expect(tab.row("nightly")).to_contain_text("✘ active, last run failed")


def test_a_dead_voter_missed_runs_and_failed_deliveries_are_shown(memory_tab):
    tab, served = memory_tab, memory_tab.node
    served.call("PUT", "/schedules/nightly", JOB | {"trigger": {"every": "1h"}})
    served.call("POST", "/schedules/nightly/pause")
    served.node.clock.time_ms += 8 * 3_600_000
    served.call("POST", "/schedules/nightly/resume")
    served.call("POST", "/schedules/nightly/fire")  # the latest result is not a miss
    served.call("PUT", "/hooks/pager", {"on": "a", "webhook": {"url": "https://example.com/x"}})
    event = Event(7, 1, NOW_MS, "a", "")
    failed = Delivery(
        event=event, state="pending", created_ms=1, due_ms=0, status=502, detail="502 No upstream"
    )
    served.node.commit(Txn((), ((keys.delivery("pager", 7, 1), encode(failed)),)))
    served.do(populate, served.node)

    tab.log_in("/cluster")
    expect(tab.main.locator("header")).to_contain_text("cannot tolerate the loss of another voter")
    lose_contact(served.node)
    expect(tab.row("name-n2")).to_contain_text(["◔ silent"] * 2)
    tab.go("Definitions")
    expect(tab.row("nightly")).to_contain_text("◔ active, 8 of 8 runs missed")
    tab.go("Hooks")
    expect(tab.row("pager")).to_contain_text("✘ failing")
    tab.link("pager").click()
    tab.sees("The latest delivery attempt failed: 502 No upstream")
    expect(tab.main.get_by_role("cell", name="502 No upstream", exact=True)).to_be_visible()
    tab.go("Overview")
    expect(tab.main.get_by_role("listitem", name="pager")).to_contain_text("can't deliver 502")
    expect(tab.main.get_by_role("listitem", name="name-n2")).to_contain_text("silent")


@pytest.fixture
def tab_with_topics(memory_tab, tmp_path):
    stack = ExitStack()
    stack.enter_context(topics_of(memory_tab.node, tmp_path))
    yield memory_tab
    memory_tab.page.close()
    # Closing blocks, and this thread runs Playwright's event loop.
    with ThreadPoolExecutor() as pool:
        pool.submit(stack.close).result()


def test_damage_and_lagging_replicas_are_shown(tab_with_topics, monkeypatch):
    tab, served = tab_with_topics, tab_with_topics.node
    served.call("PUT", "/streams/orders", {"partitions": 3})
    describe = served.node.gateway.topics.describe

    async def describe_with_faults(requests):
        if not requests:  # the attention list asks about the topics of consumers too
            return []
        first, second, third = await describe(requests)
        damaged = first and replace(first, damaged=(("n1", 5, 9),))
        return [damaged, second and replace(second, in_sync=()), third]

    monkeypatch.setattr(served.node.gateway.topics, "describe", describe_with_faults)
    trouble = "✘ 1 partition damaged, replicas are behind in 1 partition"
    tab.log_in("/topics")
    expect(tab.row("orders")).to_contain_text(trouble)
    tab.go("Overview")
    expect(tab.main.get_by_role("listitem", name="orders")).to_contain_text("✘ 1 partition damaged")
    tab.link("orders").click()
    tab.sees("Partition 0: n1 cannot read the offsets 5 to 8")


def test_a_page_says_when_its_node_is_cut_off(memory_tab):
    tab, node = memory_tab, memory_tab.node.node
    tab.log_in("/jobs")
    lose_contact(node)
    node.clock.monotonic_ms += 120_000
    tab.tolerate("503")
    tab.sees("has been cut off from its cluster for 2 min")
