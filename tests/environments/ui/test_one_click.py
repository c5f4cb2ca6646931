"""One click is one action, also on a slow link, and creating something replaces nothing."""

from __future__ import annotations

import re
from contextlib import contextmanager
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import expect

from tests.integration.hooks.receiver import receiving

# These requests only check a text.
CHECKS = re.compile(r"/(plan|validate|preview)$")
SCHEDULE = "name: often\ntype: command\ncmd: 'true'\ntrigger: {every: 1h}\n"
HOOK = "name: told\non: ping\njob: {name: told, type: command, cmd: x}\n"
FORMS = {
    "a job": ("/jobs/new", "Run job", None),
    "a job with a trigger": ("/jobs/new", "Save", SCHEDULE),
    "a schedule": ("/definitions/new?tab=schedule", "Save", None),
    "a pipeline": ("/definitions/new?tab=pipeline", "Create pipeline", None),
    "a hook": ("/hooks/new", "Create hook", HOOK),
    "a module": ("/modules/new", "Create module", None),
    "a broadcast": ("/broadcasts/new", "Start broadcast", None),
    "a query": ("/sql", "Run query", None),
    "a change": ("/definition?name=saved&tab=definition", "Save", None),
}
DIALOGS = {
    "a secret": ("/secrets", "New secret", {"Name": "twice", "Value": "x"}),
    "a topic": ("/topics", "New topic", {"Name": "twice"}),
    "a token": ("/tokens", "New token", {"Name": "twice"}),
    "a start": ("/definition?name=saved", "Run now", {}),
}


@pytest.fixture(scope="module", autouse=True)
def _saved(node):
    spec = {"name": "saved", "type": "command", "cmd": "true", "trigger": "manual"}
    node.call("POST", "/jobs", spec)


@contextmanager
def slow_link(tab):
    """Hold back the next page, and give the requests that act."""
    held, sent = [], []

    def note(request):
        if request.method != "GET" and not CHECKS.search(path := urlsplit(request.url).path):
            sent.append(path)

    tab.page.on("request", note)
    tab.page.route(re.compile(r"\.txt"), lambda route: held.append(route))
    yield sent
    for route in held:
        route.continue_()


def click_twice(tab, button, *, second=2):
    """The second click comes after the node's answer. The system counts it as `second`."""
    expect(button).to_be_enabled()
    button.hover()
    for count in (1, second):
        tab.page.mouse.down(click_count=count)
        tab.page.mouse.up(click_count=count)
        expect(tab.page.get_by_text("Waiting for the node")).to_have_count(0)
        tab.page.wait_for_timeout(250)


@pytest.mark.parametrize("form", FORMS)
def test_a_double_click_sends_a_form_once(tab, form):
    page, label, text = FORMS[form]
    tab.log_in(page)
    if text:
        tab.write(text)
    if form == "a module":
        tab.main.get_by_label("Name").fill("twice")
    with slow_link(tab) as sent:
        # Only a query is meant to be repeated as it stands.
        click_twice(tab, tab.button(label), second=2 if form == "a query" else 1)
        assert len(sent) == 1
        expect(tab.main.get_by_role("alert")).to_have_count(0)
        expect(tab.main).not_to_contain_text("Not saved yet")


@pytest.mark.parametrize("dialog", DIALOGS)
def test_a_double_click_opens_a_dialog_and_sends_it_once(tab, dialog):
    page, label, fields = DIALOGS[dialog]
    tab.log_in(page)
    with slow_link(tab) as sent:
        click_twice(tab, tab.button(label))
        assert not sent and tab.dialog.is_visible()
        for name, value in fields.items():
            tab.dialog.get_by_label(name, exact=True).fill(value)
        click_twice(tab, tab.dialog.locator("button.main"))
        assert len(sent) == 1
        assert tab.dialog.count() == (dialog == "a token")  # which shows the new token


def test_a_form_can_be_sent_again_after_a_change_or_an_error(memory_tab):
    tab = memory_tab
    tab.node.call("PUT", "/modules/lib", {"code": "1"})
    tab.log_in("/module?name=lib")
    tab.write("2")
    tab.tolerate("ERR_FAILED")
    tab.page.route("**/modules/lib", lambda route: route.abort())
    tab.button("Save").click()
    expect(tab.main.locator("form").get_by_role("alert")).to_be_visible()
    tab.page.unroute("**/modules/lib")
    for code in ("2", "3", "2"):
        tab.write(code)
        tab.sees("Not saved yet")
        tab.button("Save").click()
        tab.sees("Saved")
        expect(tab.button("Save")).to_be_disabled()
    assert tab.node.call("GET", "/modules/lib")["code"] == "2"


def test_a_new_alert_replaces_no_secret_and_its_url_can_be_corrected(tab):
    octets = {"Content-Type": "application/octet-stream"}
    tab.node.call("PUT", "/secrets/alert-mine", b"precious", octets)
    tab.tolerate("400", "412")
    tab.log_in("/hooks")
    tab.press("New alert")
    tab.dialog.get_by_label("Name", exact=True).fill("My Phone")
    expect(tab.dialog.get_by_role("alert")).to_contain_text("The name of an alert")
    tab.dialog.get_by_label("Name", exact=True).fill("mine")
    expect(tab.dialog.get_by_role("alert")).to_contain_text("the secret alert-mine")
    # This secret is newer than the dialog.
    revision = tab.node.call("PUT", "/secrets/alert-late", b"precious", octets)["revision"]
    tab.confirm({"Name": "late", "URL": "json://127.0.0.1"})
    expect(tab.dialog.get_by_role("alert")).to_contain_text("Nothing was overwritten")
    assert revision in [each["revision"] for each in tab.node.call("GET", "/secrets")["items"]]
    assert "late" not in [each["name"] for each in tab.node.call("GET", "/hooks")["items"]]

    tab.confirm({"Name": "phone", "URL": "jsno://127.0.0.1"})
    expect(tab.dialog.get_by_role("alert")).to_contain_text("not a valid Apprise URL")
    with receiving() as broken, receiving() as working:
        broken.answer = lambda _: (404, {})
        tab.confirm({"URL": broken.url.replace("http", "json")})
        tab.sees("did not accept")
        tab.act("Change URL", {"URL": working.url.replace("http", "json")})
        expect(tab.main.locator("tbody tr")).to_contain_text(["delivered", "did not accept"])
