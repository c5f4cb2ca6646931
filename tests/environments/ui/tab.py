"""A browser tab on a node's admin UI, and what a user does in it."""

from __future__ import annotations

import re
import shlex
from itertools import takewhile
from typing import Any, Final

from click.testing import CliRunner
from playwright.sync_api import (
    Browser,
    BrowserContext,
    ConsoleMessage,
    Download,
    Locator,
    Request,
    Route,
    expect,
)

from jobd.cli.__main__ import cli
from tests.integration.node_process import NodeProcess

PHONE: Final[dict[str, Any]] = {
    "viewport": {"width": 390, "height": 800},
    "is_mobile": True,
    "has_touch": True,
}
_MENU_OPENER: Final = "xpath=parent::*[@popover]/preceding-sibling::button"


def new_context(browser: Browser, url: str, **options: Any) -> BrowserContext:
    defaults: dict[str, Any] = {"viewport": {"width": 1280, "height": 800}, "locale": "en-GB"}
    return browser.new_context(base_url=url, **defaults | options)


class Tab:
    """`errors` collects console errors, uncaught exceptions and requests to other sites."""

    def __init__(self, context: BrowserContext, node: NodeProcess) -> None:
        self.node = node
        self._sites = [f"{node.url}/"]
        self.errors: list[str] = []
        self._expected: list[str] = []
        self.page = context.new_page()
        self.page.on("console", self._logged)
        self.page.on("pageerror", lambda error: self.errors.append(str(error)))
        self.page.on("request", self._requested)
        self.main = self.page.get_by_role("main")
        self.dialog = self.page.get_by_role("dialog")
        self.editor = self.main.locator(".cm-content")

    def _logged(self, message: ConsoleMessage) -> None:
        if message.type == "error" and not any(part in message.text for part in self._expected):
            self.errors.append(f"{message.text} ({message.location['url']})")

    def _requested(self, request: Request) -> None:
        if not request.url.removeprefix("blob:").startswith(tuple(self._sites)):
            self.errors.append(f"a request to {request.url}")

    def allow_site(self, url: str) -> None:
        """Let the tab visit another local site, without the styles that it links to elsewhere."""

        def without_links(route: Route) -> None:
            response = route.fetch(max_redirects=0)
            route.fulfill(response=response, body=re.sub(r"<link[^>]*>", "", response.text()))

        self._sites.append(f"{url}/")
        self.page.route(lambda each: not each.startswith(tuple(self._sites)), lambda r: r.abort())
        self.page.route(f"{url}/**", without_links)

    def tolerate(self, *parts: str) -> None:
        """Expect console errors that contain one of these: Chromium logs every failed request."""
        self._expected += parts

    def log_in(self, path: str = "/", token: str = "") -> None:
        """Open a screen by a login link."""
        headers = {"Authorization": f"Bearer {token or self.node.token}"}
        link = self.node.call("POST", "/sessions/links", headers=headers)
        self.page.goto(f"{path}#login={link['code']}")
        self.settle()

    def end_session(self) -> None:
        """End the tab's session on the node, as its expiry would, and wait for the login page."""
        session = self.page.evaluate("localStorage.getItem('jobd.token')")
        self.node.call("DELETE", "/sessions/self", headers={"Authorization": f"Bearer {session}"})
        self.sees("Log in to JobD")

    def settle(self) -> None:
        """Wait until the screen has loaded all its parts."""
        self.page.wait_for_selector("main:has(h1):not(:has([aria-busy]))")

    def button(self, name: str) -> Locator:
        """Return a button of the screen."""
        return self.main.get_by_role("button", name=name, exact=True)

    def press(self, name: str, within: Locator | None = None) -> None:
        """Click a button. If it is in a menu of actions, open that menu first."""
        scope = within or self.main
        button = scope.get_by_role("button", name=name, exact=True, include_hidden=True)
        for opener in button.first.element_handle().query_selector_all(_MENU_OPENER):
            opener.click()
        scope.get_by_role("button", name=name, exact=True).click()

    def link(self, name: str) -> Locator:
        """Return the first link of the screen with this name."""
        return self.main.get_by_role("link", name=name, exact=True).first

    def row(self, text: str) -> Locator:
        """Return the rows of tables that contain a text."""
        return self.main.locator("tbody tr", has_text=text)

    def go(self, screen: str) -> None:
        """Choose a screen in the menu."""
        menu = self.page.get_by_label("Screens")
        more = menu.get_by_role("button", name="More")
        if more.get_attribute("aria-expanded") == "false":
            more.click()
        menu.get_by_role("link", name=re.compile(f"^{screen}")).click()
        expect(self.main.locator("h1")).to_have_text(screen)

    def sees(self, text: str | re.Pattern[str]) -> None:
        """Wait until the screen shows a text."""
        expect(self.main).to_contain_text(text)

    def confirm(self, fields: dict[str, str] | None = None) -> None:
        """Fill in the open dialog and submit it."""
        for label, value in (fields or {}).items():
            self.dialog.get_by_label(label, exact=True).fill(value)
        # jobctl must know the command and the options that the dialog shows.
        line = self.dialog.locator("details pre").first.inner_text().splitlines()[0]
        # After `--`, the flag --help would be an argument, and the command would run.
        words = takewhile(lambda word: word != "--", shlex.split(line)[1:])
        parsed = CliRunner().invoke(cli, [*words, "--help"])
        assert parsed.exit_code == 0, parsed.output
        self.dialog.locator("button.main").click()

    def act(self, name: str, fields: dict[str, str] | None = None) -> None:
        """Carry out an action, and wait until it is done."""
        self.press(name)
        self.confirm(fields)
        expect(self.dialog).to_have_count(0)

    def download(self, button: Locator) -> Download:
        """Click a button, and return the download that it starts."""
        with self.page.expect_download() as started:
            button.click()
        return started.value

    def write(self, text: str) -> None:
        """Replace the text of the editor."""
        self.editor.press("Control+a")
        self.page.keyboard.insert_text(text)
