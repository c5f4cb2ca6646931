"""A reverse proxy responds in place of a node that is down."""

from __future__ import annotations

import pytest
from aiohttp import web

from jobd.api.base.failure import error_of
from jobd.node.http import build_app


@pytest.fixture(autouse=True)
def down_for_two_requests(served):
    @web.middleware
    async def proxy(request, handler):
        return (
            web.Response(status=failures.pop(), text="<p>") if failures else await handler(request)
        )

    app, failures = build_app(served.node.gateway, clock=served.node.clock.now_ms), [502, 502]
    app.middlewares.insert(0, proxy)
    served.stop_serving()
    served.serve_app(app, served.port)


def test_a_short_command_reports_a_server_error(jobctl):
    ran = jobctl("job", "list")
    assert ran.code == 70 and "the node behind the proxy" in ran.err


def test_a_submission_waits_for_the_node(jobctl):
    jobctl("job", "create", "a", "--", "true", code=0)


def test_a_timeout_names_the_setting_of_the_proxy():
    assert "proxy_read_timeout" in error_of(504, b"<p>").remedy
