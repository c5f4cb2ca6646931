"""A phone logs in at the node's public address, and sees the columns that matter."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from playwright.sync_api import expect

from tests.environments.ui.tab import PHONE
from tests.integration.access.conftest import public_node, public_url
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl
from tests.unit.cli.qr_reader import read_qr_code


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    made = public_node(tmp_path_factory.mktemp("phone") / "cloud")
    made.environment["JOBD_CFG_HOOKS__ALLOWED_NETWORKS"] = "127.0.0.0/8"
    try:
        yield made.start()
    finally:
        made.end()


def test_a_phone_logs_in_with_the_code_that_its_login_page_asks_for(node, new_tab):
    # The phone's owner has accepted the warning about the cluster's own CA.
    phone = new_tab(SimpleNamespace(url=public_url(node)), ignore_https_errors=True, **PHONE)
    phone.tolerate("401")
    phone.page.goto("/")
    phone.sees("Log in to JobD")
    expect(phone.main).not_to_contain_text("admin.token")
    _, *args = phone.main.locator("pre").inner_text().split()
    phone.page.goto(read_qr_code(Jobctl(node.data)(*args, code=0).err))
    expect(phone.main.locator("h1")).to_have_text("Overview")
    assert phone.page.url == f"{public_url(node)}/"


def test_deliveries_and_the_audit_trail_keep_their_facts(node, new_tab):
    node.call("PUT", "/hooks/pager", {"on": "disk:full", "webhook": {"url": f"{node.url}/nothing"}})
    node.call("POST", "/events", {"type": "disk:full"})
    deliveries = "/hooks/pager/deliveries"
    until(lambda: any(each["attempts"] for each in node.call("GET", deliveries)["items"]))
    phone = new_tab(node, **PHONE)
    phone.log_in("/hook?name=pager")
    for text in ("disk:full", "40"):
        expect(phone.row("disk:full").get_by_text(text).first).to_be_visible()
    phone.page.goto("/audit")
    expect(phone.row("put_hook").get_by_text("admin", exact=True)).to_be_visible()


def test_a_broadcast_shows_each_whole_answer(node, new_tab):
    answer = "the disk of this node has 12 GiB free, and its last backup ran on Sunday"
    spec = {"name": "ask", "type": "command", "shell": f"echo {answer}"}
    phone = new_tab(node, **PHONE)
    phone.log_in(f"/broadcast?id={node.call('POST', '/broadcast', spec)['group_id']}")
    shown = phone.main.get_by_label("Nodes").get_by_text(answer)
    expect(shown).to_be_in_viewport(ratio=1)
    assert shown.evaluate("text => text.scrollWidth <= text.clientWidth")


def test_upcoming_runs_show_their_whole_time(node, new_tab):
    node.submit(name="nightly", shell="true", trigger={"cron": "30 3 * * *"})
    phone = new_tab(node, **PHONE)
    phone.log_in("/definition?name=nightly&tab=upcoming")
    cell = phone.main.get_by_label("Upcoming runs").get_by_role("cell", name="03:30:00").first
    assert cell.evaluate("cell => cell.scrollWidth <= cell.clientWidth")
