"""A browser context that successive tests share, because a cold start is a third of their cost."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from playwright.sync_api import Browser, Page

from tests.environments.ui.tab import Tab, new_context
from tests.integration.node_process import NodeProcess


class WarmContext:
    """Each test gets a new tab and an empty storage. Only downloaded and compiled files remain.

    A blank page keeps the renderer's process alive between the tests.
    """

    def __init__(self, browser: Browser) -> None:
        self._browser = browser
        self._blank: Page | None = None

    @contextmanager
    def tab(self, node: NodeProcess) -> Iterator[Tab]:
        """Open a tab on a node. A node with another URL than the last starts cold."""
        if self._blank is None or self._blank.url != f"{node.url}/":
            self.close()
            self._blank = self._open_blank(node.url)
        blank, context = self._blank, self._blank.context
        tab = Tab(context, node)
        yield tab
        for page in set(context.pages) - {blank}:
            page.close()
        context.clear_cookies()
        context.clear_permissions()
        if blank.evaluate("localStorage.clear(), Date !== realDate"):  # a fake clock is for good
            self.close()
        assert not tab.errors, tab.errors

    def _open_blank(self, url: str) -> Page:
        blank = new_context(self._browser, url).new_page()
        blank.route("/", lambda route: route.fulfill(content_type="text/html"), times=1)
        blank.goto("/")
        blank.evaluate("void (globalThis.realDate = Date)")
        return blank

    def close(self) -> None:
        if self._blank is not None:
            self._blank.context.close()
            self._blank = None
