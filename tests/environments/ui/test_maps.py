"""A Python map is one row, which leads to its failed items."""

from __future__ import annotations

import re
from functools import partial

import pytest
from playwright.sync_api import expect

from actors.model.ids import make_id
from jobd.client import Client
from tests.integration.python import functions
from tests.unit.memory.node import NOW_MS


def test_the_failed_item_of_a_map_is_found_from_the_overview(tab, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(tab.node.data))
    with Client() as client:
        invert = functions.invert.options(client=client)
        list(invert.map(range(-13, 47), return_exceptions=True))
    tab.log_in()
    expect(tab.main.get_by_role("listitem", name="invert")).to_contain_text("1 of 60 items failed")
    tab.go("Jobs")
    expect(tab.row("invert")).to_have_count(1)
    expect(tab.row("invert")).to_contain_text("✘ 1 of 60 items failed")
    tab.main.get_by_label("State", exact=True).select_option("failed")
    tab.main.get_by_role("table", name="Maps").get_by_role("link", name="invert.map").click()
    expect(tab.main.get_by_role("log")).to_contain_text("ValueError: no inverse")
    expect(tab.main.locator(".line[aria-current]")).to_contain_text("Item 13 failed:")
    expect(tab.button("Go to the end")).to_have_count(0)  # it would cover the short log
    tab.row("Item 13").get_by_role("link", name="job").click()
    expect(tab.main.locator("header")).to_contain_text(
        re.compile(r"succeeded: 1 of \d+ items? failed")
    )


@pytest.mark.parametrize("path", ["/", "/jobs"])
def test_the_row_of_a_map_counts_its_items_live(memory_tab, path):
    tab, served = memory_tab, memory_tab.node

    def submit(items):
        served.node.clock.time_ms += 1000
        labels = {"map": make_id(NOW_MS, 0), "map.items": items, "map.total": "30"}
        spec = {"name": "embed", "type": "python", "code": "def run(): ...", "labels": labels}
        return served.call("POST", "/jobs", spec)["id"]

    first, second = submit("0-9"), submit("10-19")
    tab.log_in(path)
    expect(tab.row("embed")).to_contain_text("0 of 30 items")
    third = submit("20-29")
    served.do(served.node.run, first)
    expect(tab.row("embed")).to_contain_text("10 of 30 items")
    expect(tab.row("embed").get_by_role("progressbar")).to_have_attribute("value", "10")
    for job in (second, third):
        served.do(served.node.run, job)
    expect(tab.row("embed")).to_contain_text("✔ 30 items succeeded")
    expect(tab.main.locator(".news")).to_have_count(0)


@pytest.mark.parametrize("codes", [(1, 0), (0, 1)])
def test_the_other_jobs_of_a_map_do_not_resolve_its_failed_job(memory_tab, codes):
    tab, served = memory_tab, memory_tab.node
    for items, code in zip(("0-9", "10-19"), codes, strict=True):
        served.node.clock.time_ms += 1000
        labels = {"map": make_id(NOW_MS, 0), "map.items": items, "map.total": "20"}
        spec = {"name": "embed", "type": "python", "code": "def run(): ...", "labels": labels}
        job = served.call("POST", "/jobs", spec)["id"]
        served.do(partial(served.node.run, job, code=code))
    tab.log_in()
    row = tab.main.get_by_role("listitem", name="embed")
    expect(row).to_have_text([re.compile("10 of 20 items failed")])
