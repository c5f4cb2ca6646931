"""What must hold on every screen, with data that looks like markup."""

from __future__ import annotations

import contextlib
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import expect

import jobd.ui
from tests.integration.node_process import NodeProcess, Refused
from tests.parts import need
from tests.ui.tab import PHONE, Tab

WEB = Path(jobd.ui.__file__).with_name("web")
AXE = WEB / "node_modules" / "axe-core" / "axe.min.js"
MARKUP = "<img src=x onerror=alert(1)>"
FIRST_LOAD_BYTES = 300_000

# Each entry of the menu: a text on it, and the link to an object with a text on that one's page.
SCREENS = {
    "Overview": (MARKUP,),
    "Jobs": ("failed", "broken", MARKUP),
    "Pipelines": ("failed", "report", "Steps over time"),
    "Runs": ("failed", "report", MARKUP),
    "Broadcasts": ("failed", "everywhere", "node1"),
    "Schedules": ("Calendar", "yearly", "It has not fired yet"),
    "Triggers": ("webhook orders", "orders", "Last refused"),
    "Hooks": ("starts pipeline report", "react", "No such event"),
    "Events": (MARKUP,),
    "Topics": ("1 topic", "notes", "in sync"),
    "Modules": ("1 module", "page.js", MARKUP),
    "Key-value": ("1 namespace", "pages", "home"),
    "SQL": ("Run query",),
    "Cluster": ("Consensus at node1",),
    "GPUs": ("GiB free",),
    "Actors": ("Mailbox",),
    "Secrets": ("orders-key",),
    "Tokens": ("never",),
    "Audit": ("allowed",),
}

SERIOUS_FINDINGS = """async () => {
  const found = [];
  for (const [theme, rules] of [["light", {}], ["dark", {runOnly: ["color-contrast"]}]]) {
    document.documentElement.dataset.theme = theme;
    const {violations} = await axe.run({resultTypes: ["violations"], ...rules});
    for (const {id, impact, nodes} of violations)
      if (["serious", "critical"].includes(impact)) found.push([theme, id, nodes[0].html]);
  }
  return found;
}"""
BYTES_LOADED = "performance.getEntries().reduce((sum, each) => sum + (each.transferSize ?? 0), 0)"


@pytest.fixture(scope="module", autouse=True)
def one_of_everything(node: NodeProcess) -> None:
    job = {"type": "command", "shell": f"echo '{MARKUP}'; exit 1"}
    node.ended(node.submit(name="broken", **job))
    node.submit(name="yearly", trigger={"cron": "0 0 1 1 *"}, **job)
    node.call("PUT", "/pipelines/report", {"name": "report", "jobs": {"fetch": job}})
    run = node.call("POST", "/pipelines/report/trigger", {})["run_id"]
    node.call("GET", f"/runs/{run}?wait=60s")
    node.call("POST", "/broadcast?wait=60s", {"name": "everywhere", **job})
    node.call(
        "PUT", "/secrets/orders-key", b"open-sesame", {"Content-Type": "application/octet-stream"}
    )
    webhook = {"path": "orders", "auth": {"scheme": "bearer", "secret": "orders-key"}}
    node.call("PUT", "/triggers/orders", {"webhook": webhook, "emit": "order:made"})
    with contextlib.suppress(Refused):
        node.call("POST", "/webhooks/orders", {}, {"Authorization": "Bearer wrong"})
    node.call("PUT", "/hooks/react", {"on": "order:made", "pipeline": "report"})
    node.call("PUT", "/modules/page.js", {"code": f"export const run = () => '{MARKUP}';"})
    node.call("PUT", "/kv/pages/home", MARKUP)
    node.call("POST", "/events", {"type": "note", "subject": MARKUP})
    node.call("PUT", "/streams/notes", {})
    node.call("POST", "/streams/notes/records", {"records": [{"key": MARKUP, "text": MARKUP}]})
    node.call("PUT", "/streams/notes/groups/readers", {"start_from": "earliest"})


def check_view(tab: Tab) -> None:
    """Assert that what is shown is accessible, free of errors, and fits a phone."""
    page = tab.page
    tab.settle()
    expect(tab.main.locator("img, [role=alert]")).to_have_count(0)
    assert page.evaluate(SERIOUS_FINDINGS) == [], page.url
    wide = page.viewport_size
    assert wide
    page.set_viewport_size(PHONE["viewport"])
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth"), page.url
    page.set_viewport_size(wide)


def check_page(tab: Tab, text: str) -> None:
    """Assert that a page shows a text, also after a reload, and check each of its views."""
    tab.sees(text)
    tab.page.reload()
    tab.sees(text)
    check_view(tab)
    for view in tab.main.get_by_label("Views").get_by_role("button").all()[1:]:
        view.click()
        expect(view).to_have_attribute("aria-current", "true")
        check_view(tab)


@pytest.mark.timeout(600)
def test_every_screen_opens_by_link_and_by_reload(tab: Tab) -> None:
    need("browser", AXE.exists(), "axe-core, which `scripts/ui check` installs")
    page = tab.page
    page.add_init_script(path=AXE)
    visited = set()
    page.on("load", lambda _: visited.add(urlsplit(page.url).path))
    tab.log_in()
    app = WEB / "src" / "app"
    pages = {str("/" / file.parent.relative_to(app)) for file in app.rglob("page.tsx")}
    for screen, (text, *inner) in SCREENS.items():
        tab.go(screen)
        check_page(tab, text)
        if f"/{screen.lower()}/new" in pages:
            tab.main.get_by_role("button", name=f"New {screen[:-1]}").click()
            check_page(tab, "As jobctl and curl")
            tab.go(screen)
        if inner:
            tab.link(inner[0]).click()
            page.wait_for_url(lambda url: "?" in url)
            check_page(tab, inner[1])
        if screen == "Topics":
            tab.link("readers").click()
            check_page(tab, "No client reads")
    assert visited == pages

    tab.button("Verify").click()
    check_view(tab)
    page.keyboard.press("Escape")
    page.keyboard.press("Control+k")
    check_view(tab)


def test_the_first_load_is_small(tab: Tab) -> None:
    tab.log_in()
    assert 50_000 < tab.page.evaluate(BYTES_LOADED) <= FIRST_LOAD_BYTES
