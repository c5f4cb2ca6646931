"""Requests that are slow, large or too many at once, over HTTP and on the cluster port."""

from __future__ import annotations

import asyncio
import json
import time
from contextlib import closing
from http.client import HTTPConnection, HTTPSConnection

import pytest

from jobd.node.http.app import build_app, serve_tls
from jobd.tls import FIXED_NAME
from jobd.tls.contexts import ServerContexts
from jobd.tls.pinned import unverified_context
from tests.integration.node_process import Refused, until
from tests.unit.access.certificates import Ca
from tests.unit.client.house import SPEC, House
from tests.unit.limits.lowering import lowered
from tests.unit.limits.reaching import refused, states


@pytest.mark.limits(BODY_TIMEOUT_S=0.05)
@pytest.mark.parametrize(
    ("path", "content_type"), [("jobs", "application/json"), ("filesets", "application/x-tar")]
)
def test_a_body_that_stalls(node, path, content_type) -> None:
    def send_headers() -> None:
        with closing(HTTPConnection("127.0.0.1", node.port, timeout=60)) as slow:
            headers = {"Authorization": f"Bearer {node.token}", "Content-Type": content_type}
            slow.request("POST", f"/api/v1/{path}", headers=headers | {"Content-Length": "1024"})
            response = slow.getresponse()
            raise Refused(response.status, json.load(response))

    refused("BODY_TIMEOUT_S", send_headers).advises("send the request again")
    with lowered(BODY_TIMEOUT_S=60):
        node.submit()


@pytest.mark.slow
@pytest.mark.limits(BODY_TIMEOUT_S=2)
def test_a_body_on_a_slow_link_may_take_longer_than_the_timeout(node) -> None:
    def slowly():
        for _ in range(12):
            yield b" " * 65536
            time.sleep(0.2)
        yield b'{"name": "slow", "type": "command", "cmd": "true"}'

    with closing(HTTPConnection("127.0.0.1", node.port, timeout=60)) as slow:
        headers = {"Authorization": f"Bearer {node.token}", "Content-Type": "application/json"}
        slow.request("POST", "/api/v1/jobs", slowly(), headers)
        assert slow.getresponse().status == 202


@pytest.mark.slow
@pytest.mark.limits(TLS_CONNECTIONS=1)
def test_connections_to_the_public_address(node, tmp_path) -> None:
    def status(connection: HTTPSConnection) -> int:
        connection.request("GET", "/healthz")
        return connection.getresponse().status

    def status_of_another() -> int:
        with closing(HTTPSConnection("127.0.0.1", port, context=unverified_context())) as other:
            return status(other)

    (ca := Ca(tmp_path / "ca")).issue(FIXED_NAME)
    contexts = ServerContexts(ca.files, lambda: None, None)
    app = build_app(node.node.gateway, clock=node.node.clock.now_ms)
    runner, port = node.wait(serve_tls(app, "127.0.0.1", 0, contexts.current))
    with closing(HTTPSConnection("127.0.0.1", port, context=unverified_context())) as first:
        assert (status(first), status_of_another()) == (200, 503)
        node.call("GET", "/status")  # the private port has its own limit
    until(lambda: status_of_another() == 200)
    node.wait(runner.cleanup())


@pytest.mark.limits(BODY_BYTES=100)
def test_a_body_on_the_cluster_port() -> None:
    async def scenario() -> None:
        house = House()
        problem = json.loads((await house.ask("submit_job", body=SPEC.ljust(101))).body)
        assert states("BODY_BYTES", problem["detail"])
        assert "several requests" in problem.get("remedy", "")
        assert (await house.ask("submit_job", body=SPEC.ljust(100))).status == 202
        await house.host.shutdown()

    asyncio.run(scenario())
