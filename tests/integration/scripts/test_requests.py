"""`jobd.http.fetch`: what scripts send, and where nothing is sent."""

from __future__ import annotations

import json
import ssl
import time
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from typing import Any

import pytest

from tests.integration.node_process import NodeProcess, running
from tests.integration.scripts.jobs import ended
from tests.support.own_certificate import server_context
from tests.unit.javascript.server import WAIT_S, serving


class Server(BaseHTTPRequestHandler):
    """Answers with what it was asked; `/to/URL` redirects there, `/large` is too much.

    `/echo` answers with the body alone, `/slow` never.
    """

    def do_GET(self) -> None:
        sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        asked = {
            "method": self.command,
            "path": self.path,
            "token": self.headers.get("Authorization"),
            "body": sent.decode(errors="replace"),
        }
        if self.path == "/slow":
            time.sleep(2)
            return
        special = {"/large": b"x" * 3_000_000, "/echo": sent}
        body = special.get(self.path, json.dumps(asked).encode())
        self.send_response(302 if self.path.startswith("/to/") else 200)
        if self.path.startswith("/to/"):
            self.send_header("Location", self.path.removeprefix("/to/"))
        self.send_header("Content-Type", "application/json; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_PUT = do_GET  # noqa: N815 - as the base class wants it

    def log_message(self, *_: Any) -> None:
        """Print nothing."""


@contextmanager
def listening(tls: ssl.SSLContext | None = None) -> Iterator[str]:
    server = ThreadingHTTPServer(("127.0.0.1", 0), Server)
    if tls is not None:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
    Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    yield f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}"
    server.shutdown()
    server.server_close()


@pytest.fixture(scope="module")
def url() -> Iterator[str]:
    with listening() as address:
        yield address


@pytest.fixture(scope="module")
def open_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    environment = {"JOBD_CFG_EXECUTION__JS__EGRESS": "127.0.0.1/32"}
    with running(tmp_path_factory.mktemp("open") / "data", environment=environment) as node:
        yield node


def output(node: NodeProcess, code: str, url: str) -> Any:
    job = ended(node, code, input=url)
    assert job["state"] == "succeeded", job["detail"]
    return node.call("GET", f"/jobs/{job['id']}/output")


def test_requests(open_node: NodeProcess, url: str) -> None:
    code = """export async function run(ctx) {
        const headers = { Authorization: 'Bearer t' };
        const sent = jobd.http.fetch(`${ctx.input}/a`, { method: 'post', body: { n: 1 }, headers });
        const there = `${ctx.input}/to/${ctx.input}/b`;
        const moved = jobd.http.fetch(there, { method: 'POST', body: '' });
        const [a, b] = await Promise.all([sent, moved]);
        return [a.status, a.ok, a.body, b.json().method, b.url.endsWith('/b')];
    }"""
    asked = {"method": "POST", "path": "/a", "token": "Bearer t", "body": '{"n":1}'}
    assert output(open_node, code, url) == [200, True, asked, "GET", True]


def test_failures_can_be_caught(open_node: NodeProcess, url: str) -> None:
    code = """export async function run(ctx) {
        const tried = [`${ctx.input}/large`, 'ftp://a', `${ctx.input}/to/ftp://b`];
        const ends = await Promise.allSettled(tried.map((url) => jobd.http.fetch(url)));
        return ends.map(({ reason }) => `${reason.name}: ${reason.message}`);
    }"""
    large, other, moved = output(open_node, code, url)
    assert large == "HttpError: the response is larger than 2097152 bytes"
    assert other.startswith("HttpError: ftp://a: only http and https")
    assert moved.startswith("HttpError: ftp://b: only http and https")


def test_nothing_is_sent_into_the_nodes_own_network(node: NodeProcess, url: str) -> None:
    job = ended(node, "export const run = (ctx) => jobd.http.fetch(ctx.input)", input=url)
    assert job["detail"].startswith(
        "HttpError: 127.0.0.1 is a loopback address, so requests to it are blocked; "
        "to allow a network, add it to execution.js.egress"
    )


def test_fetch(open_node: NodeProcess, url: str) -> None:
    """The web's `fetch` sends and gets any bytes."""
    code = """export async function run({ input }) {
        const signal = AbortSignal.timeout(50);
        const late = await fetch(`${input}/slow`, { signal }).catch((error) => error.name);
        const body = new URLSearchParams({ b: 'c d' });
        const form = await fetch(`${input}/a`, { method: 'POST', body });
        const bytes = new Uint8Array([0xff, 0x0a, 0x00]);
        const echo = await fetch(`${input}/echo`, { method: 'PUT', body: bytes });
        return [(await form.json()).body, [...(await echo.bytes())], late];
    }"""
    assert output(open_node, code, url) == ["b=c+d", [255, 10, 0], "TimeoutError"]


@pytest.mark.parametrize("fetch", ["fetch", "jobd.http.fetch"])
def test_a_signal_closes_the_connection(open_node: NodeProcess, fetch: str) -> None:
    """`/left` is answered only once the server has seen the first request's connection close."""
    code = f"""export async function run({{ input }}) {{
        const controller = new AbortController();
        const slow = {fetch}(input + '/slow', {{ signal: controller.signal }});
        await {fetch}(input + '/waiting');
        controller.abort();
        const name = await slow.catch((error) => error.name);
        return [name, (await {fetch}(input + '/left')).status];
    }}"""
    with serving() as server:
        server.answers["/slow"] = None
        assert output(open_node, code, server.url) == ["AbortError", 200]


def test_the_requests_of_a_job_end_with_it(open_node: NodeProcess) -> None:
    code = """export async function run({ input }) {
        fetch(input + '/slow');
        await fetch(input + '/waiting');
        throw new Error('enough');
    }"""
    with serving() as server:
        server.answers["/slow"] = None
        assert ended(open_node, code, input=server.url)["state"] == "failed"
        assert server.events["/left"].wait(WAIT_S)


def test_requests_trust_the_nodes_certificate_authorities(tmp_path) -> None:
    tls = server_context(tmp_path)
    environment = {
        "JOBD_CFG_EXECUTION__JS__EGRESS": "127.0.0.1/32",
        "SSL_CERT_FILE": str(tmp_path / "ca.pem"),
    }
    with listening(tls) as url, running(tmp_path / "data", environment=environment) as node:
        assert output(node, "export const run = async (c) => (await fetch(c.input)).ok", url)
        assert node.ended(node.submit(shell='test -z "$SSL_CERT_FILE"'))["state"] == "succeeded"
