"""The screens of topics, their records and their groups."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Any

from playwright.sync_api import expect

from tests.environments.ui.tab import Tab
from tests.integration.node_process import NodeProcess, until

LONG_ID = "9007199254740993"  # which a JavaScript number would round


def produce(node: NodeProcess, topic: str, *records: dict[str, Any]) -> None:
    node.call("POST", f"/streams/{topic}/records", {"records": records})


def test_a_topic_is_made_followed_browsed_and_deleted(tab: Tab) -> None:
    node = tab.node
    tab.log_in("/topics")
    tab.act("New topic", {"Name": "orders", "Partitions": "2"})
    tab.act("Edit settings", {"Keep records for": "3h"})
    tab.sees("3 h")
    tab.button("Tail").click()
    tab.button("Produce").click()
    tab.confirm({"Value": f'{{"id": {LONG_ID}}}', "Partition": "1", "Headers": "source=shop"})
    expect(tab.dialog).to_contain_text("offset 0 of partition 1")
    tab.page.keyboard.press("Escape")
    expect(tab.row(LONG_ID)).to_be_visible()

    tab.tolerate("400", "404")
    tab.main.get_by_label("Data: path=value").fill("land")
    tab.sees("A filter is path=value")
    tab.main.get_by_label("Data: path=value").fill("land=fr")
    tab.sees("No records match")
    produce(node, "orders", *[{"data": {"land": land}, "partition": 1} for land in ("de", "fr")])
    expect(tab.row("land")).to_have_count(1)
    tab.page.clock.set_fixed_time(time.time())  # all come in one second, however slow the machine
    produce(node, "orders", *[{"data": {"land": "fr"}, "partition": 0}] * 3000)
    tab.sees("Paused: more than 1,000 records")

    tab.button("Records").click()
    tab.sees("3,003 records")
    tab.main.get_by_label("Partition", exact=True).select_option("0")  # it may have opened at 1
    tab.button("Last").click()
    expect(tab.button("2900")).to_be_visible()
    tab.main.get_by_label("Partition", exact=True).select_option("1")
    expect(tab.row(LONG_ID)).to_be_visible()
    tab.button("0").click()
    expect(tab.dialog).to_contain_text('"source": "shop"')
    tab.page.keyboard.press("Escape")
    produce(node, "orders", {"text": "the latest", "partition": 1})
    expect(tab.row("the latest")).to_be_visible()
    tab.act("Delete")
    expect(tab.main.locator("h1")).to_have_text("Topics")
    assert node.call("GET", "/streams?prefix=orders")["items"] == []


def test_a_group_is_reset_with_a_dry_run_and_skips(tab: Tab) -> None:
    node, path = tab.node, "/streams/bills/groups/billing"
    node.call("PUT", "/streams/bills", {})
    produce(node, "bills", *[{"data": n} for n in range(5)])
    node.call("PUT", path, {"start_from": "latest"})
    tab.log_in("/topic?name=bills&tab=groups")
    tab.link("billing").click()
    tab.button("Reset").click()
    expect(tab.dialog).to_contain_text("repeats 5")
    assert node.call("GET", path)["lag_records"] == 0
    reset_to = tab.dialog.get_by_label("Reset to")
    tab.tolerate("400")
    reset_to.fill("soon")
    expect(tab.dialog.get_by_role("alert")).to_contain_text("not a place in the topic")
    reset_to.fill("latest")
    expect(tab.dialog).to_contain_text("no change")
    reset_to.fill("1h30m")
    expect(tab.dialog).to_contain_text("repeats 5")
    tab.confirm({"Reset to": "0 = 1"})
    tab.sees("4 records behind")
    tab.act("Skip", {"Number of records": "3"})
    tab.sees("1 record behind")
    tab.link("bills").click()
    expect(tab.row("billing")).to_contain_text("◔ no consumers, 1 record behind")
    tab.go("Topics")
    expect(tab.row("bills")).to_contain_text("◔ no consumers, 1 record behind")


def test_a_failed_batch_leads_to_its_group_which_redrives_it(tab: Tab, tmp_path: Path) -> None:
    node = tab.node
    node.call("PUT", "/streams/carts", {})
    trigger = {"stream": {"topic": "carts", "batch_size": 1}}
    shell = f"[ -e {tmp_path}/mended ]"
    node.submit(name="price", shell=shell, retry={"max_attempts": 1}, trigger=trigger)
    produce(node, "carts", {"text": "chf"})
    tab.log_in("/definition?kind=trigger&name=price")
    tab.row("failed").get_by_role("link", name="price").click()
    tab.sees("carts, partition 0, offset 0")
    tab.button("Open consumer group").click()
    tab.sees("1 dead letter")
    for screen, text in (("Overview", "◔ 1 dead letter"), ("Definitions", ", 1 dead letter")):
        tab.go(screen)
        tab.sees(text)
        tab.page.go_back()
        expect(tab.button("Redrive")).to_be_visible()
    (tmp_path / "mended").touch()
    tab.button("Redrive").click()
    tab.confirm()
    expect(tab.dialog).to_contain_text("process 1 record again")
    tab.page.keyboard.press("Escape")
    expect(tab.button("Redrive")).to_have_count(0)
    tab.link("trigger price").click()
    tab.sees("Batch limit")  # the group's page has the same title, and its own Pause button
    until(lambda: node.call("GET", "/jobs?name=price&state=succeeded")["items"])
    tab.act("Pause")
    tab.go("Definitions")
    expect(tab.row("price")).to_contain_text("paused")
    tab.go("Overview")
    tab.settle()
    expect(tab.main.get_by_role("listitem", name="price")).to_have_count(0)


def test_the_records_open_at_a_partition_that_has_some(tab: Tab) -> None:
    tab.node.call("PUT", "/streams/skewed", {"partitions": 3})
    produce(tab.node, "skewed", {"partition": 2, "text": "the only record"})
    tab.log_in("/topic?name=skewed&tab=records")
    tab.sees("the only record")
    expect(tab.main.get_by_role("combobox", name="Partition")).to_have_value("2")
    tab.main.get_by_role("combobox", name="Partition").select_option("0")
    tab.sees("Partition 0 is empty")
