"""The UI works behind a proxy that serves the node below a path."""

from __future__ import annotations

from contextlib import closing

import pytest
from aiohttp import ClientSession, web
from playwright.sync_api import expect

from jobd.node.http.connections import note_arrival
from tests.environments.ui.conftest import NodeInMemory

PREFIX = "/tools/jobd"


@pytest.fixture
def proxied(new_tab):
    """Return a tab on a proxy that strips the prefix, and that refuses every other path."""

    async def forward(request):
        note_arrival(request)  # or the listener would cut off a stream, as a request that is late
        url = node.url + request.raw_path.removeprefix(PREFIX)
        sent = {"headers": request.headers, "data": await request.read() or None}
        async with (
            ClientSession(auto_decompress=False) as client,
            client.request(request.method, url, **sent) as answer,
        ):
            response = web.StreamResponse(status=answer.status, headers=answer.headers)
            await response.prepare(request)
            async for data in answer.content.iter_any():
                await response.write(data)
            return response

    app = web.Application()
    app.router.add_route("*", PREFIX + "/{path:.*}", forward)
    with closing(NodeInMemory()) as node, closing(NodeInMemory()) as proxy:
        proxy.stop_serving()
        proxy.serve_app(app)
        tab = new_tab(proxy)
        tab.node = node
        yield tab
        tab.page.context.close()


def test_the_ui_works_below_a_path_prefix(proxied):
    tab, page = proxied, proxied.page
    tab.log_in(f"{PREFIX}/jobs/new")
    page.evaluate("window.isSamePage = true")
    tab.write("{name: hello, type: command, cmd: echo}")
    tab.go("Overview")
    expect(page).to_have_url(f"{PREFIX}/")
    tab.link("a new job").click()
    tab.main.get_by_text("Show as jobctl and curl commands").click()
    tab.sees(f"{PREFIX}/api/v1/jobs")
    tab.editor.press("Control+Enter")
    tab.button("Spec").click()
    tab.sees("name: hello")
    assert page.evaluate("window.isSamePage")

    page.reload()
    tab.sees("name: hello")
    expect(page.get_by_role("link", name="Jobs", exact=True)).to_have_attribute(
        "aria-current", "page"
    )
    assert page.evaluate("Object.keys(localStorage)") == [f"jobd{PREFIX}.token"]
