"""One Chromium for all tests, a node for each file, and tabs that must stay free of errors."""

from __future__ import annotations

import shutil
import socket
from collections.abc import Callable, Iterator
from contextlib import closing
from typing import Any

import pytest
from playwright.sync_api import Browser, expect, sync_playwright

from jobd.ui import STATIC
from tests.environments.ui.tab import Tab, new_context
from tests.environments.ui.warm_context import WarmContext
from tests.integration.node_process import NodeProcess, running
from tests.support.parts import need
from tests.unit.http.facade import Facade

expect.set_options(timeout=30_000)

# The headless shell is the quickest, because it builds no window around each tab.
CHROMIUMS = ("chromium-headless-shell", "chromium", "chromium-browser")
DISABLED_FEATURES = (
    # For every tab, these would start two more renderers, which cost more than the UI itself.
    "SpareRendererForSitePerProcess",
    "WebUIOmniboxAimPopup",
    "WebUIOmniboxPopup",
    # These cost CPU time in each page load, and no page can notice them.
    "PartitionAllocBackupRefPtr",
    "PartitionAllocMemoryReclaimer",
    "RenderDocument",
    "ScriptStreaming",
    # The flag replaces Playwright's own list. These are its entries that affect navigation.
    "AvoidUnnecessaryBeforeUnloadCheckSync",
    "DestroyProfileOnBrowserClose",
    "HttpsUpgrades",
    "PaintHolding",
    # These would contact other hosts.
    "AimEnabled",
    "MediaRouter",
    "NetworkTimeServiceQuerying",
    "OptimizationHints",
    "PreconnectToSearch",
)
CHROMIUM_FLAGS = ("--disable-gpu", f"--disable-features={','.join(DISABLED_FEATURES)}")

# The tabs of a context share a process, and are closed too soon for optimized code to pay off.
FRUGAL_FLAGS = ("--renderer-process-limit=1", "--js-flags=--no-opt --no-maglev --single-threaded")


class NodeInMemory(Facade):
    """A node in memory. It starts at once, and its jobs and its clock move only when told to."""

    def call(self, method, path, body=None, headers=None):
        answer = self.api(method, path, body, headers=headers)
        assert answer.status < 300, answer.body
        return answer.json if answer.body else None


def find_chromium() -> str | None:
    return next(filter(None, map(shutil.which, CHROMIUMS)), None)


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    chromium = find_chromium()
    need("browser", chromium is not None, "chromium-headless-shell or chromium on PATH")
    need("browser", STATIC.exists(), "scripts/ui build")
    with sync_playwright() as playwright:
        flags = CHROMIUM_FLAGS + FRUGAL_FLAGS
        yield playwright.chromium.launch(executable_path=chromium, args=flags)


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    data = tmp_path_factory.mktemp("ui") / "data"
    environment = {"JOBD_CFG_HOOKS__ALLOWED_NETWORKS": "127.0.0.0/8"}
    flags = ("--name=node1", "--slots=8", "--stop-jobs")
    with running(data, *flags, environment=environment) as started:
        yield started
        started.stop()


@pytest.fixture
def new_tab(browser: Browser) -> Iterator[Callable[..., Tab]]:
    """Open tabs that have a context of their own, with empty caches."""
    tabs: list[Tab] = []

    def open_tab(node: NodeProcess, **options: Any) -> Tab:
        tabs.append(Tab(new_context(browser, node.url, **options), node))
        return tabs[-1]

    yield open_tab
    for each in tabs:
        each.page.context.close()
    assert [error for each in tabs for error in each.errors] == []


@pytest.fixture(scope="package")
def warm_context(browser: Browser) -> Iterator[WarmContext]:
    with closing(WarmContext(browser)) as context:
        yield context


@pytest.fixture
def tab(warm_context: WarmContext, node: NodeProcess) -> Iterator[Tab]:
    with warm_context.tab(node) as opened:
        yield opened


@pytest.fixture(scope="package")
def memory_context(browser: Browser) -> Iterator[tuple[WarmContext, int]]:
    """The nodes in memory share a port, which stays reserved between them, and so a context."""
    with closing(WarmContext(browser)) as context, socket.socket() as reserved:
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        yield context, reserved.getsockname()[1]


@pytest.fixture
def memory_tab(memory_context):
    context, port = memory_context
    with closing(NodeInMemory(port=port)) as node, context.tab(node) as opened:
        yield opened
