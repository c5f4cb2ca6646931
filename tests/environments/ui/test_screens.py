"""What must hold on every screen, with data that looks like markup."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import expect

from actors.model.ids import make_id
from jobd.ui import WEB
from tests.environments.ui.tab import PHONE, Tab
from tests.integration.node_process import NodeProcess, Refused
from tests.support.parts import need

APP = WEB / "src" / "app"
PAGES = {str("/" / file.parent.relative_to(APP)) for file in APP.rglob("page.tsx")}
AXE = WEB / "node_modules" / "axe-core" / "axe.min.js"
MARKUP = "<img src=x onerror=alert(1)>"
FIRST_LOAD_BYTES = 350_000

# Each entry of the menu: a text on it, and the link to an object with a text on that one's page.
SCREENS = {
    "Overview": (MARKUP,),
    "Jobs": ("failed", "broken", MARKUP),
    "Queue": ("No jobs are running or waiting",),
    "Definitions": ("last input rejected", "report", "Steps over time"),
    "Runs": ("failed", "report", MARKUP),
    "Broadcasts": ("failed", "everywhere", "node1"),
    "Apps": ("1 app", "shop", "Versions"),
    "Servers": ("There are no servers",),
    "Hooks": ("starts pipeline report", "react", "no matching events"),
    "Events": (MARKUP,),
    "Topics": ("1 topic", "notes", "in sync"),
    "Workspaces": ("1 workspace", MARKUP, "Last measured size"),
    "Datasets": ("There are no datasets",),
    "Modules": ("1 module", "page.js", MARKUP),
    "Key-value": ("1 namespace", "pages", "home"),
    "SQL": ("Run query",),
    "Cluster": ("Consensus on node1", "node1", "Job types"),
    "GPUs": ("GiB free",),
    "Pools": ("There are no pools",),
    "Actors": ("Mailbox", "/gpus", "GPU"),
    "Secrets": ("orders-key",),
    "Tokens": ("never",),
    "Manual": ("Get started", "Saved jobs", "trigger: manual"),
    "Audit": ("allowed",),
}

SERIOUS_FINDINGS = """async (exclude) => {
  const found = [];
  const lesser = axe._audit.rules.filter(({impact}) => ["minor", "moderate"].includes(impact));
  const rules = Object.fromEntries(lesser.map(({id}) => [id, {enabled: false}]));
  // axe reads the two halves of a `Cut` as two words, although they are drawn without a gap.
  const isWholeInLabel = (id, {element}) =>
    id === "label-content-name-mismatch" && element.ariaLabel === element.textContent;
  for (const [theme, chosen] of [["light", {rules}], ["dark", {runOnly: ["color-contrast"]}]]) {
    document.documentElement.dataset.theme = theme;
    const options = {resultTypes: ["violations"], selectors: false, elementRef: true, ...chosen};
    const {violations} = await axe.run({exclude}, options);
    for (const {id, nodes} of violations) {
      const node = nodes.find((each) => !isWholeInLabel(id, each));
      if (node) found.push([theme, id, node.html]);
    }
  }
  return found;
}"""
BUTTONS = """selector => [...document.querySelectorAll(selector)].map((each) => {
  const {color, backgroundColor} = getComputedStyle(each);
  return [each.textContent, color, backgroundColor, each.matches("header *")];
})"""
DESTRUCTIVE = ("Delete", "Delete job", "Prune", "Cancel", "Revoke", "Reject", "Skip")
RED, BLUE = "rgb(163, 18, 47)", "rgb(21, 70, 184)"
BYTES_LOADED = "performance.getEntries().reduce((sum, each) => sum + (each.transferSize ?? 0), 0)"


@pytest.fixture(scope="module", autouse=True)
def one_of_everything(node: NodeProcess) -> None:
    job = {"type": "command", "shell": f"echo '{MARKUP}'; exit 1"}
    node.ended(node.submit(name="broken", **job))
    labels = {"map": make_id(1, 1), "map.items": "0-1", "map.total": "2"}
    code = f"def run():\n    raise ValueError('{MARKUP}')"
    node.ended(node.submit(name="embed", type="python", code=code, labels=labels))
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
    base = {"name": "run", "type": "python", "code": code, "function": "run"}
    node.call("PUT", "/apps/shop", {"bases": [base], "functions": {"run": {}}})
    node.call("POST", "/apps/shop/call/run", {})
    node.call("PUT", "/hooks/react", {"on": "order:made", "pipeline": "report"})
    node.call("PUT", "/modules/page.js", {"code": f"export const run = () => '{MARKUP}';"})
    node.call("PUT", f"/workspaces/{make_id(2, 2)}", {"folder": MARKUP})
    node.ended(node.submit(shell="date > today", workspace={"id": make_id(2, 2)}))
    node.call("PUT", "/kv/pages/home", MARKUP)
    node.call("POST", "/events", {"type": "note", "subject": MARKUP})
    node.call("PUT", "/streams/notes", {})
    node.call("POST", "/streams/notes/records", {"records": [{"key": MARKUP, "text": MARKUP}]})
    node.call("PUT", "/streams/notes/groups/readers", {"start_from": "earliest"})


def check_loaded(tab: Tab) -> None:
    """Assert that the page has loaded without an error, and shows markup as text."""
    tab.settle()
    expect(tab.main.locator("img, [role=alert]")).to_have_count(0)


def check_buttons(tab: Tab) -> None:
    """Assert that one harmless button is filled, and that only the destructive ones are red."""
    tab.page.mouse.move(0, 0)
    buttons = tab.page.evaluate(BUTTONS, "main button:enabled:not(.plain, .step)")
    red = [label for label, color, *_ in buttons if color == RED]
    assert red == [label for label, *_ in buttons if label in DESTRUCTIVE], tab.page.url
    filled = [label for label, _, background, _ in buttons if background == BLUE]
    offered = [label for label, *_, in_header in buttons if in_header and label not in ("", *red)]
    assert len(filled) == 1 if offered else len(filled) <= 1, (tab.page.url, filled)


def check_view(tab: Tab, *, with_menu: bool = False) -> None:
    """Assert that what is shown is accessible, free of errors, and fits a phone."""
    page = tab.page
    check_loaded(tab)
    page.evaluate("document.documentElement.dataset.theme = 'light'")
    check_buttons(tab)
    # The menu is the same on every screen.
    assert page.evaluate(SERIOUS_FINDINGS, [] if with_menu else [".menu"]) == [], page.url
    wide = page.viewport_size
    assert wide
    page.set_viewport_size(PHONE["viewport"])
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth"), page.url
    page.set_viewport_size(wide)


def check_page(tab: Tab, text: str) -> tuple[str, str]:
    """Assert that a page shows a text, and check each of its views. Return its URL and the text."""
    tab.sees(text)
    url = tab.page.url
    check_view(tab)
    for view in tab.main.get_by_label("Views").get_by_role("button").all()[1:]:
        view.click()
        expect(view).to_have_attribute("aria-current", "true")
        check_view(tab)
    return url, text


def check_screen(tab: Tab, screen: str) -> Iterator[tuple[str, str]]:
    """Check the pages that an entry of the menu leads to. Yield their URLs and texts."""
    text, *inner = SCREENS[screen]
    tab.go(screen)
    yield check_page(tab, text)
    if f"/{screen.lower()}/new" in PAGES:
        tab.main.get_by_role("button", name=f"New {screen[:-1]}").click()
        yield check_page(tab, "as jobctl and curl")
        tab.go(screen)
    if inner:
        tab.link(inner[0]).click()
        tab.page.wait_for_url(lambda url: "?" in url)
        yield check_page(tab, inner[1])
    if screen == "Jobs":
        tab.go(screen)
        tab.link("embed.map").click()
        yield check_page(tab, "Map of embed")
        tab.link("Compare the items").click()
        yield check_page(tab, "with the label map=")
    if screen == "Definitions":
        for name, text in (("yearly", "has not run yet"), ("orders", "Last rejected")):
            tab.go(screen)
            tab.link(name).click()
            yield check_page(tab, text)
    if screen == "Topics":
        tab.link("readers").click()
        yield check_page(tab, "No clients are consuming")


@pytest.mark.timeout(600)
def test_every_screen_opens_by_link_and_by_reload(tab: Tab) -> None:
    need("browser", AXE.exists(), "axe-core, which `scripts/ui check` installs")
    page = tab.page
    tab.log_in()
    # axe is slow to start, so all its checks happen before the first reload.
    page.evaluate(AXE.read_text())
    check_view(tab, with_menu=True)
    visited = [each for screen in SCREENS for each in check_screen(tab, screen)]
    assert {urlsplit(url).path for url, _ in visited} == PAGES
    tab.button("Verify").click()
    check_view(tab)
    page.keyboard.press("Escape")
    page.keyboard.press("Control+k")
    check_view(tab)

    for url, text in visited:
        page.goto(url)
        tab.sees(text)
        check_loaded(tab)


def test_the_check_finds_misnamed_buttons_and_faint_text(tab: Tab) -> None:
    need("browser", AXE.exists(), "axe-core, which `scripts/ui check` installs")
    tab.page.set_content(
        "<html lang=en><title>t</title><button></button><button aria-label=Stop>Start</button>"
        '<p style="color:#eee">faint'
    )
    tab.page.evaluate(AXE.read_text())
    found = [rule for _, rule, _ in tab.page.evaluate(SERIOUS_FINDINGS, [])]
    assert found == [
        "button-name",
        "color-contrast",
        "label-content-name-mismatch",
        "color-contrast",
    ]


def test_the_first_load_is_small(node: NodeProcess, new_tab: Callable[..., Tab]) -> None:
    tab = new_tab(node)
    tab.log_in()
    assert 50_000 < tab.page.evaluate(BYTES_LOADED) <= FIRST_LOAD_BYTES
