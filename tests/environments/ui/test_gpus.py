"""The GPUs page explains each GPU's state, and lets you take the GPUs back."""

from __future__ import annotations

import re

from playwright.sync_api import expect

from actors.core.job.task_set import advance
from tests.unit.jobs.gpu_node import card
from tests.unit.memory.node import NOW_MS


def test_gpus_are_paused_and_resumed(memory_tab):
    tab, served = memory_tab, memory_tab.node
    served.node.cards = (card(0, 24, verdict="other programs use 1.9 GiB"),)
    tab.log_in("/gpus")
    tab.sees("Other programs use 1.9 GiB.")

    tab.tolerate("400", "422")
    tab.button("Pause").click()
    tab.confirm({"Duration": "soon"})
    expect(tab.dialog.get_by_role("alert")).to_contain_text("can't last 'soon'")
    tab.confirm({"Duration": "3h"})
    tab.sees("paused, resumes")
    tab.sees("1 GPU, 1 unavailable, 0 GiB free")
    assert served.call("GET", "/gpus")["items"][0]["paused_until"]

    tab.act("Resume")
    tab.sees("✔ ok")
    tab.act("Pause")
    tab.sees("paused until you resume")

    tab.go("Overview")
    tab.sees("paused until you resume")
    tab.act("Resume")
    assert not served.call("GET", "/gpus")["items"][0]["paused"]


def test_the_form_of_a_job_offers_a_gpu(memory_tab):
    memory_tab.node.node.cards = (card(0, 24),)
    memory_tab.log_in("/jobs/new")
    memory_tab.main.get_by_label("GPUs", exact=True).fill("1")
    expect(memory_tab.editor).to_contain_text("gpu: 1")
    memory_tab.main.get_by_label("GPUs", exact=True).fill("0")
    expect(memory_tab.editor).to_contain_text("gpu: null")
    memory_tab.sees("The cluster can run this job")


def test_jobs_that_wait_for_a_gpu_are_listed(memory_tab):
    tab, served = memory_tab, memory_tab.node
    served.node.cards = (card(0, 24),)
    job = {"type": "command", "cmd": "true"}
    served.call("POST", "/jobs", job | {"name": "backup"})
    served.call("POST", "/jobs", job | {"name": "train", "resources": {"gpu": {"memory": "80GiB"}}})
    tab.log_in()
    items = tab.main.get_by_role("listitem")
    expect(items).to_contain_text([re.compile("cannot start.*No node meets the job's")])
    expect(tab.page).to_have_title("(1) Overview · JobD")
    tab.go("GPUs")
    expect(items).to_contain_text(["has only 24 GiB in total"])
    expect(items).to_have_count(1)


def test_the_waiting_tasks_of_a_fan_out_are_listed(memory_tab):
    tab, served = memory_tab, memory_tab.node
    served.node.cards = (card(0, 24),)
    spec = {"name": "sweep", "type": "command", "cmd": "true", "tasks": 3}
    job = served.call("POST", "/jobs", spec | {"resources": {"gpu": {"memory": "80GiB"}}})["id"]
    served.do(lambda: served.node.commit(advance(served.node.state, job, NOW_MS)))
    assert served.call("GET", f"/jobs/{job}")["state"] == "running"
    tab.log_in()
    item = tab.main.get_by_role("listitem", name="sweep")
    expect(item).to_contain_text(re.compile("cannot start.*No node meets the job's"))
    expect(tab.row("sweep")).to_contain_text("○ tasks waiting")
    tab.go("GPUs")
    expect(item).to_contain_text("3 pending")
