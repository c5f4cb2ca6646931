"""The queue shows jobs in starting order, and lets you steer them."""

from __future__ import annotations

from playwright.sync_api import Locator, expect

from actors.core.job.finish import Ending
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import Level
from tests.environments.ui.tab import PHONE, Tab
from tests.unit.jobs.gpu_node import card

GPU = {"gpu": {"count": 1}}


def submit(served, name, **more):
    spec = {"name": name, "type": "command", "cmd": "true"}
    return served.call("POST", "/jobs", spec | more)["id"]


def entry(tab: Tab, name: str) -> Locator:
    return tab.main.get_by_role("listitem", name=name)


def steer(tab: Tab, name: str, action: str, **fields: str) -> None:
    tab.press(action, entry(tab, name))
    tab.confirm(fields)


def sees_order(tab: Tab, *names: str) -> None:
    expect(tab.main.locator("li > a")).to_have_text(names)


def test_a_phone_changes_the_starting_order(memory_tab):
    tab, served = memory_tab, memory_tab.node
    tab.page.set_viewport_size(PHONE["viewport"])
    served.do(served.node.start, submit(served, "busy"))
    for name, priority in (("low", 0), ("middle", 50), ("urgent", 90)):
        submit(served, name, priority=priority)
    tab.log_in("/queue")
    sees_order(tab, "busy", "urgent", "middle", "low")
    expect(entry(tab, "middle")).to_contain_text("queued · #2 · priority 50")
    expect(entry(tab, "busy").locator("[popover] button")).to_have_text(
        ["Hold", "Update", "Cancel"]
    )
    assert tab.page.evaluate("document.documentElement.scrollWidth <= innerWidth")

    steer(tab, "low", "Run next")
    sees_order(tab, "busy", "low", "urgent", "middle")
    # A new timeout must not undo the move.
    steer(tab, "low", "Update", Timeout="20h")
    expect(entry(tab, "low")).to_contain_text("queued · #1 · priority 0 · timeout 20h")
    steer(tab, "low", "Update", Priority="0")
    sees_order(tab, "busy", "urgent", "middle", "low")

    steer(tab, "urgent", "Hold")
    sees_order(tab, "busy", "middle", "low", "urgent")
    expect(entry(tab, "urgent")).to_contain_text("on hold")
    steer(tab, "urgent", "Release")
    sees_order(tab, "busy", "urgent", "middle", "low")

    tab.tolerate("409")
    steer(tab, "busy", "Hold")
    expect(tab.dialog.get_by_role("alert")).to_contain_text("has no checkpoint")


def test_the_gpus_page_and_the_page_of_a_job_steer_too(memory_tab):
    tab, served = memory_tab, memory_tab.node
    served.node.cards = (card(0, 24),)
    served.do(served.node.start, submit(served, "train", resources=GPU))
    submit(served, "backup")
    submit(served, "sweep", resources=GPU, priority=0, timeout="2h")
    submit(served, "eval", resources=GPU, priority=90)
    tab.log_in("/gpus")
    sees_order(tab, "train", "eval", "sweep")
    steer(tab, "sweep", "Run next")
    sees_order(tab, "train", "sweep", "eval")

    tab.link("sweep").click()
    tab.sees("Priority0Timeout2 h")
    tab.act("Update", {"Priority": "70", "Timeout": "20h"})
    tab.sees("Priority70Timeout20h")
    tab.act("Hold")
    expect(tab.main.locator("header")).to_contain_text("on hold")
    expect(tab.button("Run next")).to_have_count(0)


def test_every_list_tells_the_jobs_of_a_sweep_apart(memory_tab):
    tab, served = memory_tab, memory_tab.node
    key = {"concurrency": {"key": "card", "max": 1}}
    first, _ = (submit(served, "train", labels={"sweep.lr": lr}, **key) for lr in ("1e-5", "2e-5"))
    served.do(served.node.start, first)
    tab.page.set_viewport_size(PHONE["viewport"])
    tab.log_in("/queue")
    sees_order(tab, "train lr=1e-5", "train lr=2e-5")
    expect(entry(tab, "train lr=2e-5")).to_contain_text("queued behind the key card")
    tab.link("train lr=2e-5").click()
    expect(tab.main.locator("header").get_by_text("queued behind the key card")).to_be_in_viewport()
    tab.page.goto("/")
    expect(tab.main.locator(".now")).to_contain_text("train lr=2e-5○ queued behind the key card")


def test_a_long_queue_counts_the_jobs_that_it_leaves_out(memory_tab):
    for _ in range(102):
        submit(memory_tab.node, "shard")
    memory_tab.log_in("/queue")
    memory_tab.sees("leaves out 2 jobs")


def test_the_overview_warns_until_an_interrupted_job_saves_again(memory_tab):
    tab, served = memory_tab, memory_tab.node
    served.do(served.node.commit, Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    job = submit(served, "train", checkpoint={})

    def interrupt(*, has_saved):
        ending = Ending("preempted", "evicted", has_saved=has_saved)
        served.do(served.node.end, served.do(served.node.start, job), ending)

    for _ in range(3):
        interrupt(has_saved=False)
    tab.log_in()
    expect(entry(tab, "train")).to_contain_text("interrupted 3 times in a row")
    expect(tab.page).to_have_title("(1) Overview · JobD")
    interrupt(has_saved=True)
    expect(entry(tab, "train")).to_have_count(0)
